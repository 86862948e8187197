use super::{
    found::{
        FIRST_YIELD_DELAY, FORGET_AFTER, MAX_ADDRESSES, MAX_KNOWN, MAX_ON_HOST, MAX_UNSURE, NEWCOMER_DELAY, YIELD_DELAY,
    },
    *,
};

const SECOND: Duration = Duration::from_secs(1);
const SOMEWHERE: &str = "/ip4/10.0.0.99/tcp/9";

fn addr(text: &str) -> Multiaddr {
    text.parse().unwrap()
}

/// A dialer, a peer with a higher id, and one with a lower id.
fn setup() -> (Dialer, Instant, PeerId, PeerId) {
    let mut ids: Vec<PeerId> = (0..3).map(|_| PeerId::random()).collect();
    ids.sort();
    (Dialer::new(ids[1], 6, 7), Instant::now(), ids[2], ids[0])
}

/// Makes all dials that are due now and fails them. Returns how many there were.
fn fail_all(dialer: &mut Dialer, now: Instant) -> usize {
    let mut count = 0;
    while let Some(dial) = dialer.next(now) {
        dialer.on_failure(now, &dial.target, &dial.address, Failure::Unreachable);
        count += 1;
        assert!(count < 1000, "no end");
    }
    count
}

/// Completes a dial that reaches the intended peer.
fn meet(dialer: &mut Dialer, now: Instant, dial: &Dial) {
    let peer = dial.peer.unwrap();
    dialer.reached(&dial.target, peer, &dial.address);
    dialer.connected(now, peer, &dial.address);
}

#[test]
fn the_lower_id_dials_at_once_and_the_higher_one_waits() {
    let (mut dialer, now, higher, lower) = setup();
    dialer.note_announced(now, AnnouncedBy::Network, higher, &addr("/ip4/10.0.0.1/tcp/1"));
    dialer.note_announced(now, AnnouncedBy::Network, lower, &addr("/ip4/10.0.0.2/tcp/1"));
    assert_eq!(dialer.next(now).unwrap().target, Target::Found(higher));
    assert_eq!(dialer.next(now), None);
    assert_eq!(dialer.deadline(now), Some(now + FIRST_YIELD_DELAY));
    assert_eq!(dialer.next(now + FIRST_YIELD_DELAY).unwrap().target, Target::Found(lower));
}

#[test]
fn only_a_few_restarts_are_dialled_while_a_dial_to_their_host_hangs() {
    let (mut dialer, start, ..) = setup();
    let mut dials = 0;
    for second in 0..10 {
        let now = start + second * SECOND;
        dialer.note_announced(now, AnnouncedBy::Network, PeerId::random(), &addr(SOMEWHERE));
        dials += std::iter::from_fn(|| dialer.next(now + FIRST_YIELD_DELAY)).count();
    }
    assert_eq!(dials, 4);
}

#[test]
fn younger_node_on_a_machine_dials_first() {
    let (mut dialer, now, younger, older) = setup();
    for (peer, port) in [(younger, 1), (older, 2)] {
        dialer.note_announced(now, AnnouncedBy::Machine, peer, &addr(&format!("/ip4/127.0.0.1/tcp/{port}")));
        dialer.note_start_order(now, &peer, peer == older);
    }
    assert_eq!(dialer.next(now).unwrap().target, Target::Found(older));
    assert_eq!(dialer.deadline(now), Some(now + NEWCOMER_DELAY));
}

#[test]
fn connected_peer_is_not_dialled() {
    let (mut dialer, now, _, lower) = setup();
    dialer.note_announced(now, AnnouncedBy::Network, lower, &addr("/ip4/10.0.0.2/tcp/1"));
    dialer.connected(now + SECOND, lower, &addr(SOMEWHERE));
    assert_eq!(dialer.next(now + YIELD_DELAY), None);
    assert_eq!(dialer.deadline(now), None);
    dialer.disconnected(now + 5 * SECOND, lower);
    assert_eq!(dialer.next(now + 5 * SECOND + YIELD_DELAY), None);
    assert!(dialer.next(now + 6 * SECOND + YIELD_DELAY).is_some());
}

#[test]
fn addresses_are_tried_in_turn_and_the_last_working_one_first() {
    let (mut dialer, now, peer, _) = setup();
    let quic = addr("/ip4/10.0.0.1/udp/1/quic-v1");
    let tcp = addr("/ip4/10.0.0.1/tcp/1");
    dialer.note_announced(now, AnnouncedBy::Network, peer, &quic);
    dialer.note_announced(now, AnnouncedBy::Network, peer, &tcp);
    let first = dialer.next(now).unwrap();
    assert_eq!(first.address, tcp);
    dialer.on_failure(now, &first.target, &tcp, Failure::Unreachable);
    let second = dialer.next(now).unwrap();
    assert_eq!(second.address, quic, "the other one, without a pause");
    meet(&mut dialer, now, &second);
    dialer.disconnected(now, peer);
    assert_eq!(dialer.next(now + SECOND).unwrap().address, quic);
}

#[test]
fn once_reached_peer_is_redialled_often_and_others_back_off() {
    let (mut dialer, start, peer, _) = setup();
    let address = addr("/ip4/10.0.0.1/tcp/1");
    let pauses = |dialer: &mut Dialer, start: Instant| {
        let mut now = start;
        let mut pauses = Vec::new();
        for _ in 0..10 {
            assert_eq!(fail_all(dialer, now), 1);
            let next = dialer.deadline(now).unwrap();
            pauses.push(next - now);
            now = next;
        }
        (pauses, now)
    };
    dialer.note_announced(start, AnnouncedBy::Network, peer, &address);
    let (strange, now) = pauses(&mut dialer, start);
    assert!(strange[0] < 2 * SECOND && strange[9] > 200 * SECOND, "{strange:?}");
    let dial = dialer.next(now).unwrap();
    meet(&mut dialer, now, &dial);
    dialer.disconnected(now, peer);
    let lost = dialer.deadline(now).unwrap();
    assert!(lost < now + SECOND);
    let (known, _) = pauses(&mut dialer, lost);
    assert!(known[0] < SECOND && known[9] > 3 * SECOND && known[9] < 7 * SECOND, "{known:?}");
}

#[test]
fn local_peer_is_never_penalised() {
    let (mut dialer, start, peer, _) = setup();
    dialer.note_announced(start, AnnouncedBy::Machine, peer, &addr("/ip4/127.0.0.1/tcp/1"));
    let mut now = start;
    for _ in 0..20 {
        assert_eq!(fail_all(&mut dialer, now), 1);
        now = dialer.deadline(now).unwrap();
    }
    assert!(now < start + 100 * SECOND);
}

#[test]
fn host_announced_for_hundreds_of_peers_is_dialled_a_few_times() {
    let (mut dialer, start, ..) = setup();
    let mut dials = Vec::new();
    for second in 0..600 {
        let now = start + second * SECOND;
        for n in 0..10 {
            let port = 1 + (second * 10 + n) % 60_000;
            dialer.note_announced(
                now,
                AnnouncedBy::Network,
                PeerId::random(),
                &addr(&format!("/ip4/10.0.0.1/tcp/{port}")),
            );
        }
        assert!(dialer.found.len() <= MAX_ON_HOST);
        if fail_all(&mut dialer, now) > 0 {
            dials.push(second);
        }
    }
    assert!(dials.len() < 16, "{dials:?}");
    assert!(dialer.take_dropped() > 5000);
}

#[test]
#[ignore = "slow"]
fn a_crowd_of_forged_hosts_does_not_keep_an_honest_one_waiting() {
    // Before and after all the forged hosts have been tried.
    for comes in [5, 60] {
        let waited = wait_in_a_crowd(comes, false);
        assert!(waited.is_some_and(|waited| waited <= 4 * SECOND), "{waited:?} after {comes} s");
    }
}

#[test]
fn peer_that_waits_for_its_dial_is_not_evicted_by_forged_hosts() {
    for comes in 5..12 {
        let waited = wait_in_a_crowd(comes, true);
        assert!(waited.is_some_and(|waited| waited <= YIELD_DELAY + 4 * SECOND), "{waited:?} after {comes} s");
    }
}

/// Returns how long it takes until a peer is dialled that comes this many seconds after 250 forged hosts.
fn wait_in_a_crowd(comes: u32, is_lower: bool) -> Option<Duration> {
    let (mut dialer, start, higher, lower) = setup();
    let peer = if is_lower { lower } else { higher };
    let mut under_way: Vec<(Instant, Dial)> = Vec::new();
    let comes = 10 * comes;
    let mut reached = None;
    for tenth in 0..comes + 300 {
        let now = start + SECOND / 10 * tenth;
        for n in 0..6 {
            let address = format!("/ip4/10.0.1.{}/tcp/{}", (tenth * 6 + n) % 250, 1 + n);
            dialer.note_announced(now, AnnouncedBy::Network, PeerId::random(), &addr(&address));
        }
        if tenth == comes {
            dialer.note_announced(now, AnnouncedBy::Network, peer, &addr("/ip4/10.0.0.1/tcp/1"));
        }
        // A dial to an address where nobody is fails after some seconds.
        for (_, dial) in under_way.extract_if(.., |(since, _)| now - *since >= 3 * SECOND) {
            dialer.on_failure(now, &dial.target, &dial.address, Failure::Unreachable);
        }
        while let Some(dial) = dialer.next(now) {
            if dial.peer == Some(peer) {
                reached.get_or_insert(SECOND / 10 * (tenth - comes));
            }
            under_way.push((now, dial));
        }
        assert!(under_way.len() <= MAX_UNSURE);
        if is_lower && reached.is_some() {
            break;
        }
    }
    reached
}

#[test]
fn a_restart_on_the_same_host_is_found_at_once() {
    let (mut dialer, start, ..) = setup();
    let mut now = start;
    for port in 1..20 {
        let mut peer = PeerId::random();
        while peer < dialer.me {
            peer = PeerId::random();
        }
        dialer.note_announced(now, AnnouncedBy::Network, peer, &addr(&format!("/ip4/10.0.0.1/tcp/{port}")));
        let mut dials = std::iter::from_fn(|| dialer.next(now)).collect::<Vec<_>>();
        let at = dials.iter().position(|dial| dial.peer == Some(peer)).expect("it is dialled at once");
        let dial = dials.swap_remove(at);
        meet(&mut dialer, now, &dial);
        for dial in dials {
            dialer.on_failure(now, &dial.target, &dial.address, Failure::Unreachable);
        }
        now += SECOND;
        dialer.disconnected(now, peer);
        now += 20 * SECOND;
    }
}

#[test]
fn dials_to_a_program_that_has_ended_do_not_hold_up_the_next_one() {
    let (mut dialer, now, next, ended) = setup();
    let addresses = [addr("/ip4/10.0.0.1/tcp/1"), addr("/ip4/10.0.0.1/udp/1/quic-v1")];
    for address in &addresses {
        dialer.note_announced(now, AnnouncedBy::Network, ended, address);
    }
    // It has dialled this node, so none of its addresses was reached.
    dialer.connected(now, ended, &addr("/ip4/10.0.0.1/tcp/50000"));
    dialer.disconnected(now + 2 * SECOND, ended);
    let later = now + 10 * SECOND;
    let refused = dialer.next(later).unwrap();
    dialer.on_failure(later, &refused.target, &refused.address, Failure::Unreachable);
    assert_eq!(dialer.next(later).unwrap().address, addresses[1]);
    dialer.note_announced(later, AnnouncedBy::Network, next, &addresses[0]);
    assert_eq!(dialer.next(later).unwrap().target, Target::Found(next));
}

#[test]
fn peers_and_addresses_are_bounded_and_the_largest_host_is_evicted() {
    let (mut dialer, now, higher, _) = setup();
    let mut known = Vec::new();
    for port in 1..=20 {
        dialer.note_announced(now, AnnouncedBy::Network, higher, &addr(&format!("/ip4/10.0.0.1/tcp/{port}")));
    }
    assert_eq!(dialer.found.addresses(&higher).unwrap().len(), MAX_ADDRESSES);
    for n in 0..20 {
        let peer = PeerId::random();
        dialer.note_announced(now, AnnouncedBy::Network, peer, &addr(&format!("/ip4/10.0.2.{n}/tcp/1")));
        known.push(peer);
    }
    for n in 0..2 * MAX_KNOWN {
        let address = addr(&format!("/ip4/10.1.0.{}/tcp/{}", n % 30, n + 1));
        dialer.note_announced(now + SECOND, AnnouncedBy::Network, PeerId::random(), &address);
    }
    assert_eq!(dialer.found.len(), MAX_KNOWN);
    assert!(known.iter().all(|peer| dialer.found.addresses(peer).is_some()), "one on a host stays");
    assert_eq!(dialer.take_dropped(), (2 * MAX_KNOWN + 21 - MAX_KNOWN) as u64);
    let later = now + 10 * SECOND;
    let dials: Vec<Dial> = std::iter::from_fn(|| dialer.next(later)).collect();
    assert_eq!(dials.len(), MAX_UNSURE);
    dialer.want(later, &addr("/ip4/10.0.0.7/tcp/1"), Reason::Given).unwrap();
    assert!(dialer.next(later).is_some(), "there is always a place for whom a person wants");
    assert_eq!(dialer.deadline(later), None, "a dial has to end first");
    dialer.on_failure(later, &dials[0].target, &dials[0].address, Failure::Unreachable);
    assert!(dialer.next(later).is_some());
}

#[test]
fn once_connected_peers_are_not_evicted() {
    let (mut dialer, now, higher, lower) = setup();
    for (peer, host) in [(higher, 1), (lower, 2)] {
        dialer.note_announced(now, AnnouncedBy::Network, peer, &addr(&format!("/ip4/10.0.0.{host}/tcp/1")));
        dialer.connected(now, peer, &addr(SOMEWHERE));
    }
    dialer.disconnected(now, lower);
    for n in 0..4 * MAX_KNOWN {
        let address = addr(&format!("/ip4/10.1.{}.{}/tcp/1", n / 200, n % 200));
        dialer.note_announced(now + SECOND, AnnouncedBy::Network, PeerId::random(), &address);
    }
    assert_eq!(dialer.found.len(), MAX_KNOWN);
    assert!(dialer.found.addresses(&higher).is_some() && dialer.found.addresses(&lower).is_some());
}

#[test]
fn unreachable_peer_is_forgotten_unless_announced_again() {
    let (mut dialer, now, peer, _) = setup();
    let address = addr("/ip4/10.0.0.1/tcp/1");
    dialer.note_announced(now, AnnouncedBy::Network, peer, &address);
    fail_all(&mut dialer, now);
    dialer.forget_expired(now + FORGET_AFTER - SECOND);
    dialer.note_announced(now + FORGET_AFTER - SECOND, AnnouncedBy::Network, peer, &address);
    dialer.forget_expired(now + FORGET_AFTER);
    assert!(dialer.deadline(now).is_some());
    dialer.forget_expired(now + 2 * FORGET_AFTER);
    assert_eq!(dialer.deadline(now), None);
}

#[test]
fn banned_peers_are_not_dialled_for_a_while() {
    let (mut dialer, now, peer, _) = setup();
    let address = addr("/ip4/10.0.0.1/tcp/1");
    dialer.refuse(now, peer, now + 60 * SECOND);
    dialer.note_announced(now + SECOND, AnnouncedBy::Network, peer, &address);
    assert_eq!(dialer.deadline(now), None);
    dialer.note_announced(now + 60 * SECOND, AnnouncedBy::Network, peer, &address);
    assert!(dialer.next(now + 60 * SECOND).is_some());
}

#[test]
fn full_ban_list_drops_the_shortest_remaining_ban() {
    let (mut dialer, now, ..) = setup();
    let mut peers: Vec<PeerId> = (0..=MAX_REFUSED).map(|_| PeerId::random()).collect();
    peers.sort();
    // The lowest peer id is refused for the longest time.
    for (peer, left) in peers.iter().zip((60..).map(|seconds| 1000 - seconds)) {
        dialer.refuse(now, *peer, now + left * SECOND);
    }
    for peer in &peers {
        dialer.note_announced(now, AnnouncedBy::Machine, *peer, &addr("/ip4/10.0.0.1/tcp/1"));
    }
    let known: Vec<&PeerId> = peers.iter().filter(|peer| dialer.found.addresses(peer).is_some()).collect();
    assert_eq!(known, [&peers[MAX_REFUSED - 1]], "the last one was added afterwards");
}

#[test]
fn a_dial_that_was_not_needed_does_not_count_against_a_peer() {
    let (mut dialer, now, peer, _) = setup();
    dialer.note_announced(now, AnnouncedBy::Network, peer, &addr("/ip4/10.0.0.1/tcp/1"));
    let dial = dialer.next(now).unwrap();
    dialer.on_failure(now, &dial.target, &dial.address, Failure::Unneeded);
    assert_eq!(dialer.found.failed_dials(&peer), Some(0));
}

#[test]
fn an_address_of_somebody_else_is_dropped() {
    let (mut dialer, now, peer, _) = setup();
    let address = addr("/ip4/10.0.0.1/tcp/1");
    dialer.note_announced(now, AnnouncedBy::Network, peer, &address);
    let dial = dialer.next(now).unwrap();
    dialer.on_failure(now, &dial.target, &address, Failure::OtherPeer);
    assert_eq!(dialer.found.len(), 0);
}

#[test]
fn a_wanted_address_is_dialled_for_ever() {
    let (mut dialer, start, peer, _) = setup();
    let address = addr("/ip4/10.0.0.1/tcp/1");
    dialer.want(start, &address, Reason::Given).unwrap();
    let mut now = start;
    let mut told = 0;
    for _ in 0..2000 {
        let dial = dialer.next(now).unwrap();
        assert_eq!(dial, Dial { target: Target::Wanted(address.clone()), peer: None, address: address.clone() });
        let should_warn = dialer.on_failure(now, &dial.target, &address, Failure::Unreachable);
        if should_warn {
            told += 1;
        }
        let next = dialer.deadline(now).unwrap();
        assert!(next - now < 20 * SECOND);
        now = next;
        dialer.forget_expired(now);
    }
    assert_eq!(told, 1);
    let dial = dialer.next(now).unwrap();
    dialer.reached(&dial.target, peer, &address);
    dialer.connected(now, peer, &addr(SOMEWHERE));
    assert_eq!(dialer.deadline(now), None, "not while it is connected");
    dialer.disconnected(now, peer);
    assert!(dialer.deadline(now).unwrap() < now + 2 * SECOND);
}

#[test]
fn a_wanted_peer_that_has_restarted_is_taken_as_it_is() {
    let (mut dialer, now, before, after) = setup();
    let bare = addr("/ip4/10.0.0.1/tcp/1");
    dialer.want(now, &bare.clone().with_p2p(before).unwrap(), Reason::Given).unwrap();
    let dial = dialer.next(now).unwrap();
    assert_eq!(dial.peer, Some(before));
    dialer.on_failure(now, &dial.target, &bare, Failure::OtherPeer);
    let dial = dialer.next(now).unwrap();
    assert_eq!(dial.peer, None);
    dialer.reached(&dial.target, after, &bare);
    dialer.connected(now, after, &addr(SOMEWHERE));
    assert_eq!(dialer.deadline(now), None);
}

#[test]
fn invalid_wanted_address_names_its_cause() {
    let (mut dialer, now, _, _) = setup();
    let me = dialer.me;
    let own = addr("/ip4/10.0.0.1/tcp/1").with_p2p(me).unwrap();
    assert_eq!(dialer.want(now, &own, Reason::Given), Err(ConnectError::Own(own)));
    let strange = addr("/dns4/example.org/udp/1");
    assert_eq!(dialer.want(now, &strange, Reason::Given), Err(ConnectError::Unsupported(strange)));
    for port in 1..=MAX_WANTED {
        dialer.want(now, &addr(&format!("/ip4/10.0.0.1/tcp/{port}")), Reason::Given).unwrap();
    }
    assert_eq!(dialer.want(now, &addr("/ip4/10.0.0.2/tcp/1"), Reason::Given), Err(ConnectError::TooMany(MAX_WANTED)));
    dialer.want(now, &addr("/ip4/10.0.0.1/tcp/1"), Reason::Given).unwrap();
}

#[test]
fn own_address_is_reported_once_and_redialled() {
    let (mut dialer, now, _, _) = setup();
    let address = addr("/ip4/10.0.0.1/tcp/1");
    dialer.want(now, &address, Reason::Given).unwrap();
    let dial = dialer.next(now).unwrap();
    assert!(dialer.on_failure(now, &dial.target, &address, Failure::Myself));
    let later = dialer.deadline(now).unwrap();
    assert!(later > now + 10 * SECOND);
    assert!(dialer.next(later).is_some());
    assert!(!dialer.on_failure(later, &dial.target, &address, Failure::Myself));
}

#[test]
fn dial_limit_keeps_connections_and_rotates_slowly() {
    let (mut dialer, start, ..) = setup();
    for n in 0..MAX_FOUND_DIALLED + 10 {
        dialer.note_announced(
            start,
            AnnouncedBy::Network,
            PeerId::random(),
            &addr(&format!("/ip4/10.0.0.{}/tcp/1", n + 1)),
        );
    }
    let mut dials = 0;
    let mut rotations = 0;
    for second in 0..3600 {
        let now = start + second * SECOND;
        while let Some(dial) = dialer.next(now) {
            meet(&mut dialer, now, &dial);
            dials += 1;
        }
        if let Some(peer) = dialer.rotate(now) {
            dialer.disconnected(now, peer);
            rotations += 1;
        }
    }
    assert!((4..=8).contains(&rotations), "{rotations}");
    assert_eq!(dials, MAX_FOUND_DIALLED + rotations);
}

#[test]
fn peer_that_closes_at_once_is_dialled_ever_less() {
    let (mut dialer, start, peer, _) = setup();
    dialer.note_announced(start, AnnouncedBy::Network, peer, &addr(SOMEWHERE));
    let mut now = start;
    for _ in 0..10 {
        let dial = dialer.next(now).unwrap();
        meet(&mut dialer, now, &dial);
        dialer.disconnected(now, peer);
        now = dialer.deadline(now).unwrap();
    }
    assert!(now > start + 120 * SECOND);
}

#[test]
fn well_connected_node_pauses_after_a_slow_handshake() {
    let (mut dialer, start, ..) = setup();
    for n in 0..20 {
        dialer.note_announced(
            start,
            AnnouncedBy::Network,
            PeerId::random(),
            &addr(&format!("/ip4/10.0.0.{}/tcp/1", n + 1)),
        );
    }
    let mut now = start + 10 * SECOND;
    for _ in 0..8 {
        let dial = dialer.next(now).unwrap();
        now += SECOND / 10;
        meet(&mut dialer, now, &dial);
    }
    assert_eq!(dialer.deadline(now), Some(now + 2 * SECOND));
}

#[test]
fn crowd_spreads_its_dials_to_a_newcomer() {
    let (dialer, now, newcomer, _) = setup();
    let crowd: Vec<PeerId> = (0..200).map(|_| PeerId::random()).collect();
    let delay = |seed| {
        let mut dialer = Dialer::new(dialer.me, 6, seed);
        for peer in &crowd {
            dialer.connected(now, *peer, &addr(SOMEWHERE));
        }
        dialer.note_announced(now, AnnouncedBy::Network, newcomer, &addr("/ip4/10.0.0.1/tcp/1"));
        dialer.deadline(now).unwrap() - now
    };
    let delays: Vec<Duration> = (0..100).map(delay).collect();
    let early = delays.iter().filter(|delay| **delay < SECOND / 2).count();
    assert!((1..25).contains(&early), "{delays:?}");
    assert!(delays.iter().all(|delay| *delay < 5 * SECOND), "{delays:?}");
}

/// A dialler in a hall, and the only other member of its room, which has the lower id.
fn setup_hall() -> (Dialer, Instant, PeerId) {
    let (mut dialer, now, _, member) = setup();
    let room = Interest([1; 32]);
    dialer.enter_hall(now);
    dialer.set_interests(now, &[(room, Role::Member)].into_iter().collect());
    let marks = Some([room.mark(&member)].into());
    dialer.note_heard(now, &Announcement { peer: member, address: addr("/ip4/10.0.0.2/tcp/1"), marks });
    (dialer, now, member)
}

fn dial_after_review(dialer: &mut Dialer, now: Instant) -> Option<Dial> {
    dialer.review_hall(now, &|_, _| false);
    dialer.next(now)
}

#[test]
fn member_of_a_hall_that_dials_and_hangs_up_is_dialled_at_once() {
    for is_chosen_before in [false, true] {
        let (mut dialer, now, member) = setup_hall();
        if is_chosen_before {
            dialer.review_hall(now, &|_, _| false);
        }
        dialer.connected(now, member, &addr(SOMEWHERE));
        dialer.disconnected(now, member);
        let dial = dial_after_review(&mut dialer, now);
        assert_eq!(dial.map(|dial| dial.target), Some(Target::Found(member)), "chosen before: {is_chosen_before}");
    }
}

#[test]
fn member_of_a_hall_gets_time_to_dial_first_after_a_lasting_connection() {
    let (mut dialer, start, member) = setup_hall();
    dialer.connected(start, member, &addr(SOMEWHERE));
    let now = start + 20 * SECOND;
    dialer.disconnected(now, member);
    assert_eq!(dial_after_review(&mut dialer, now), None);
    assert!(dialer.next(now + YIELD_DELAY).is_some());
}

#[test]
fn member_of_a_hall_that_turns_a_dial_down_gets_a_pause() {
    let (mut dialer, now, member) = setup_hall();
    let dial = dial_after_review(&mut dialer, now).unwrap();
    meet(&mut dialer, now, &dial);
    dialer.disconnected(now, member);
    assert_eq!(dial_after_review(&mut dialer, now + SECOND), None);
    assert!(dial_after_review(&mut dialer, now + 10 * SECOND).is_some());
}
