//! Who connects to whom on a large LAN.

use std::time::Duration;

use distchat_simulator::{hall::Hall, scenario::crowd};

const MINUTE: Duration = Duration::from_secs(60);

#[track_caller]
fn assert_whole(hall: &Hall) {
    assert!(!hall.is_large_room_split());
    assert_eq!(hall.split_private_rooms(), 0);
}

#[track_caller]
fn assert_welcoming(hall: &mut Hall) {
    let arrival = hall.welcome_newcomer().unwrap();
    assert!(arrival.first_peer.as_secs() < 5 && arrival.private_room.as_secs() < 10, "{arrival:?}");
}

#[test]
fn office_of_64_is_a_full_mesh_without_marks() {
    let hall = Hall::gather(1, 64, 1, 0.0);
    assert_eq!(hall.hosts_in_hall(), 0);
    assert_eq!(hall.connections().len(), 64 * 63 / 2);
}

#[test]
fn forged_hall_does_not_split_an_office() {
    let mut hall = Hall::gather(2, 10, 1, 0.0);
    hall.forge(1000);
    assert_eq!(hall.hosts_in_hall(), 10);
    assert_welcoming(&mut hall);
    assert_whole(&hall);
}

#[test]
#[ignore = "slow"]
fn hall_keeps_few_connections_while_people_come_and_go() {
    let mut hall = Hall::gather(3, 200, 1, 0.05);
    assert_whole(&hall);
    assert_eq!(hall.hosts_in_hall(), 200);
    let replicas = crowd(3, 200, hall.connections(), 20).unwrap();
    assert!(replicas.bytes < 100 * replicas.transcript_bytes, "{replicas:?}");
    assert_welcoming(&mut hall);

    hall.come_and_go(40, Duration::from_secs(2));
    let cost = hall.measure();
    assert!(cost.connections <= 20, "{cost:?}");
    assert_whole(&hall);
}

#[test]
#[ignore = "slow"]
fn two_halls_merge_and_become_an_office_when_most_have_left() {
    let mut hall = Hall::gather(4, 160, 2, 0.0);
    hall.merge();
    assert!(hall.time_until(5 * MINUTE, |hall| !hall.is_large_room_split()).is_some());
    assert!(hall.time_until(30 * MINUTE, |hall| hall.split_private_rooms() == 0).is_some());

    hall.empty_to(12);
    hall.wait(MINUTE);
    assert_whole(&hall);
    hall.wait(40 * MINUTE);
    assert_eq!(hall.hosts_in_hall(), 0);
    assert_eq!(hall.connections().len(), 12 * 11 / 2);
}
