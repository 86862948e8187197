//! Rooms fall asleep at every possible moment, and miss nothing.

use std::{collections::BTreeSet, time::Duration};

use rand::{RngExt, SeedableRng, rngs::StdRng};
use tokio::time::{sleep, timeout};

use super::*;
use crate::model::error::Code;
use crate::{Update, node::registry::MAX_ROOMS};

/// Longer than anything here takes on a busy machine.
const PATIENCE: Duration = Duration::from_secs(120);

fn name(text: &str) -> RoomName {
    text.parse().unwrap()
}

async fn start(profile: &str) -> Node {
    let node = config(profile).start().await.unwrap();
    node.inner.shared.wakes.let_all_sleep();
    node
}

impl Node {
    fn slot(&self, room: &str) -> Arc<Slot> {
        self.inner.rooms.registry().get(&name(room)).unwrap().clone()
    }

    async fn until_asleep(&self, room: &str) {
        let slot = self.slot(room);
        timeout(PATIENCE, async {
            while slot.is_awake() {
                sleep(Duration::from_millis(1)).await;
            }
        })
        .await
        .unwrap();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_room_that_sleeps_is_shown_as_it_was_and_wakes_when_it_is_used() {
    let node = start("alice").await;
    let room = node.open_room(&name("general")).await.unwrap();
    assert!(!node.slot("general").is_awake(), "nobody has asked for anything yet");
    room.post(&Post::text("hello")).await.unwrap();
    let awake = room.fingerprint().await.unwrap();
    node.until_asleep("general").await;
    let info = room.info();
    assert_eq!((info.messages, info.fingerprint, info.state), (awake.messages, awake.fingerprint, RoomState::Open));
    assert_eq!(info.nick.as_deref(), Some("alice"));
    assert_eq!(room.lines(Page::Newest(10)).await.unwrap()[0].text(), "hello");
    node.leave_room(&name("general")).await.unwrap();

    let mut events = node.subscribe();
    let room = node.open_room(&name("general")).await.unwrap();
    assert!(!node.slot("general").is_awake());
    let timeless = |info: RoomInfo| RoomInfo { horizon: distchat_crdt::Timestamp(0), ..info };
    assert_eq!(timeless(room.info()), timeless(info));
    let opened = events.next().await.unwrap();
    assert!(matches!(opened, Update::Room { messages, state: RoomState::Open, .. } if messages == awake.messages));
    node.shutdown().await;
}

#[expect(clippy::print_stdout, reason = "a random test says how to repeat it")]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn posts_arrive_while_rooms_fall_asleep() {
    let seed: u64 = rand::random();
    println!("seed {seed}");
    let mut rng = StdRng::seed_from_u64(seed);
    let alice = start("alice").await;
    let bob = start("bob").await;
    let names: Vec<String> = (0..8).map(|n| format!("room{n}")).collect();
    let mut rooms = Vec::new();
    for room in &names {
        rooms.push([alice.open_room(&name(room)).await.unwrap(), bob.open_room(&name(room)).await.unwrap()]);
    }
    alice.connect(bob.listeners().remove(0)).await.unwrap();
    let mut said = vec![BTreeSet::new(); rooms.len()];
    for round in 0..2 {
        for n in 0..200 {
            let at = rng.random_range(0..rooms.len());
            let who = rng.random_range(0..2_usize);
            let text = format!("round {round} line {n}");
            timeout(PATIENCE, rooms[at][who].post(&Post::text(&text))).await.expect("an answer").unwrap();
            said[at].insert(text);
            // About as long as a room takes to fall asleep.
            sleep(Duration::from_micros(rng.random_range(0..8000))).await;
        }
        for (both, said) in rooms.iter().zip(&said) {
            for room in both {
                let texts = async || {
                    let messages = room.lines(Page::Newest(1000)).await.unwrap();
                    messages.into_iter().map(|line| line.text().to_owned()).collect::<BTreeSet<String>>()
                };
                timeout(PATIENCE, async {
                    while *said != texts().await {
                        sleep(Duration::from_millis(20)).await;
                    }
                })
                .await
                .unwrap_or_else(|_| panic!("{} of {}", room.info().messages, said.len()));
            }
            assert_eq!(both[0].fingerprint().await.unwrap(), both[1].fingerprint().await.unwrap());
        }
        for room in &names {
            alice.until_asleep(room).await;
            bob.until_asleep(room).await;
        }
    }
    let woken = alice.inner.shared.wakes.count() + bob.inner.shared.wakes.count();
    assert!(woken >= 4 * rooms.len(), "they did not sleep: woken {woken} times");
    let info = alice.rooms().remove(0);
    assert_eq!((info.peers, info.sync), (1, crate::SyncState::InSync), "who was there is there");
    bob.shutdown().await;
    timeout(PATIENCE, async {
        while alice.rooms().iter().any(|room| room.peers > 0) {
            sleep(Duration::from_millis(1)).await;
        }
    })
    .await
    .expect("who is gone is gone");
    alice.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_room_that_sleeps_in_between_does_not_crash_more_often() {
    let node = start("alice").await;
    let room = node.open_room(&name("general")).await.unwrap();
    let mut events = node.subscribe();
    for _ in 0..=crate::util::restart::MAX_RESTARTS {
        node.until_asleep("general").await;
        room.crash().await.unwrap();
        let told = |event: &Update| matches!(event, Update::Room { state, .. } if *state != RoomState::Open);
        while !told(&events.next().await.unwrap()) {}
    }
    assert_eq!(room.info().state, RoomState::Failed);
    assert!(room.post(&Post::text("hello")).await.is_err());
    room.restart().await.unwrap();
    room.post(&Post::text("hello")).await.unwrap();
    node.until_asleep("general").await;
    node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_room_that_sleeps_while_the_disk_fails_goes_on_once_it_works() {
    let node = config("alice").room_limit(20_000).start().await.unwrap();
    node.inner.shared.wakes.let_all_sleep();
    let full = node.open_room(&name("full")).await.unwrap();
    let room = node.open_room(&name("general")).await.unwrap();
    let long = "x".repeat(16_000);
    let store = node.inner.shared.store.clone();
    let mut events = node.subscribe();
    for _ in 0..2 {
        full.post(&Post::text(&long)).await.unwrap();
    }
    store.sql("PRAGMA max_page_count = 1").await;
    assert_eq!(room.post(&Post::text(&long)).await.unwrap_err().code(), Code::RoomPaused);
    for room in [&full, &room] {
        node.until_asleep(room.name().as_str()).await;
        assert_eq!(room.info().state, RoomState::Paused);
    }
    store.sql("PRAGMA max_page_count = 4294967294").await;
    let goes_on = async {
        let open =
            |event| matches!(event, Update::Room { room, state: RoomState::Open, .. } if room == name("general"));
        while !open(events.next().await.unwrap()) {}
    };
    timeout(PATIENCE, goes_on).await.expect("users are told");
    assert_eq!([full.info().state, room.info().state], [RoomState::Paused, RoomState::Open]);
    assert!(!node.slot("general").is_awake(), "it need not wake for this");
    node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn number_of_rooms_is_bounded() {
    let node = start("alice").await;
    let room = node.open_room(&name("general")).await.unwrap();
    let slot = node.slot("general");
    for n in 1..MAX_ROOMS {
        node.inner.rooms.registry().add_as(name(&format!("room{n}")), slot.clone());
    }
    let refused = node.open_room(&name("more")).await.unwrap_err();
    assert_eq!(refused, RoomError::TooManyRooms { max: MAX_ROOMS });
    assert_eq!(node.open_room(&name("general")).await.unwrap().name(), room.name(), "it is open");
    node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn title_is_listed_without_the_rooms_task() {
    let node = start("alice").await;
    let general = node.teams().create("acme", None, None).await.unwrap().name().clone();
    node.teams().rename_room(&general, Some("Front Desk")).await.unwrap();
    node.leave_room(&general).await.unwrap();
    assert_eq!(node.teams().get("acme").await.unwrap().titles[&general], "Front Desk");
    node.shutdown().await;
}
