use super::*;

const SECOND: Duration = Duration::from_secs(1);

fn origin(n: u8) -> Origin {
    Origin::of(&format!("/ip4/10.0.0.{n}/tcp/1").parse().unwrap()).unwrap()
}

/// A node with few places for connections, which it numbers.
struct House {
    guests: Guests,
    next: usize,
    members: BTreeSet<PeerId>,
}

impl House {
    fn with(places: usize) -> Self {
        let rng = SmallRng::seed_from_u64(7);
        Self {
            guests: Guests { places, guests: BTreeMap::new(), rotated: None, rng },
            next: 0,
            members: BTreeSet::new(),
        }
    }

    fn knock(&mut self, now: Instant, from: u8) -> (PeerId, Result<Option<PeerId>, Denied>) {
        self.knock_over(now, from, false)
    }

    fn knock_over(&mut self, now: Instant, from: u8, is_quic: bool) -> (PeerId, Result<Option<PeerId>, Denied>) {
        let (id, peer) = (ConnectionId::new_unchecked(self.next), PeerId::random());
        self.next += 1;
        let members = &self.members;
        let guest = Guest { peer, origin: origin(from), is_quic, since: now };
        let leaves = self.guests.take_in(id, guest, |peer| members.contains(peer));
        (peer, leaves.map(|leaves| leaves.map(|(peer, _)| peer)))
    }

    fn has(&self, peer: &PeerId) -> bool {
        self.guests.guests.values().any(|guest| guest.peer == *peer)
    }
}

#[test]
fn connection_that_enters_no_room_is_evicted() {
    let (mut house, now) = (House::with(3), Instant::now());
    let member = house.knock(now, 1).0;
    house.members.insert(member);
    let idle = [house.knock(now, 1).0, house.knock(now, 2).0];
    assert_eq!(house.knock(now, 1).1, Err(Denied::Full), "these may still enter");
    let (_, leaves) = house.knock(now + WELCOME, 3);
    assert!(leaves.unwrap().is_some_and(|leaves| idle.contains(&leaves)));
    assert!(house.has(&member));
}

#[test]
fn quic_has_fewer_places_and_shuts_nobody_out() {
    let (mut house, now) = (House::with(MAX_GUESTS), Instant::now());
    let member = house.knock(now, 1).0;
    let idle: Vec<_> = (0..MAX_OVER_QUIC).map(|_| house.knock_over(now, 2, true).0).collect();
    assert_eq!(house.knock_over(now, 2, true).1, Err(Denied::Full));
    let (_, leaves) = house.knock_over(now, 3, true);
    assert!(leaves.unwrap().is_some_and(|leaves| idle.contains(&leaves)));
    assert_eq!(house.knock(now, 2).1, Ok(None), "over TCP there are other places");
    assert!(house.has(&member));

    let mut house = House::with(MAX_GUESTS);
    for from in 0..MAX_OVER_QUIC as u8 {
        let peer = house.knock_over(now, from, true).0;
        house.members.insert(peer);
    }
    assert_eq!(house.knock_over(now, 99, true).1, Err(Denied::Full), "members do not displace each other in turn");
}

#[test]
fn host_with_many_keys_shuts_nobody_out() {
    let (mut house, now) = (House::with(20), Instant::now());
    // All places are taken by room members from two addresses.
    for n in 0..20 {
        let peer = house.knock(now, 1 + n % 2).0;
        house.members.insert(peer);
    }
    let (honest, leaves) = house.knock(now + SECOND, 9);
    assert!(leaves.unwrap().is_some());
    house.members.insert(honest);
    for n in 0..1000_u16 {
        let (peer, _) = house.knock(now + 2 * SECOND, 1 + (n % 2) as u8);
        house.members.insert(peer);
    }
    assert!(house.has(&honest), "of one address there are fewer than of theirs");
    assert_eq!(house.guests.guests.len(), 20);
}

#[test]
fn oldest_connections_are_never_evicted() {
    let (mut house, now) = (House::with(KEPT + 4), Instant::now());
    let old: Vec<_> = (0..KEPT as u8).map(|n| house.knock(now, n).0).collect();
    house.members.extend(&old);
    for n in 0..1000_usize {
        let (peer, _) = house.knock(now + SECOND, 100 + (n % 100) as u8);
        house.members.insert(peer);
    }
    assert!(old.iter().all(|peer| house.has(peer)));
}

#[test]
fn connections_and_attempts_are_limited_per_address() {
    let (mut house, now) = (House::with(1000), Instant::now());
    for _ in 0..MAX_OF_ONE {
        assert_eq!(house.knock(now, 1).1, Ok(None));
    }
    assert_eq!(house.knock(now, 1).1, Err(Denied::OfOne));
    assert_eq!(house.knock(now, 2).1, Ok(None));

    let mut knocks = Knocks::default();
    assert_eq!((0..1000).filter(|_| knocks.may(now, origin(1))).count(), KNOCKS.burst as usize);
    assert!(knocks.may(now, origin(2)));
    let later = now + SECOND;
    assert_eq!((0..1000).filter(|_| knocks.may(later, origin(1))).count(), KNOCKS.per_second as usize);
    for n in 0..10_000_u32 {
        knocks.may(later, Origin(IpAddr::from(n.to_be_bytes())));
    }
    assert!(knocks.0.len() <= MAX_KNOCKERS);
}

#[test]
fn ipv6_prefix_counts_as_one_address() {
    let of = |address: &str| Origin::of(&format!("/ip6/{address}/tcp/1").parse().unwrap()).unwrap();
    assert_eq!(of("fd00::1"), of("fd00::2:3"));
    assert_ne!(of("fd00::1"), of("fd00:0:0:1::1"));
}

#[test]
fn full_node_rotates_members_slowly() {
    let (mut house, now) = (House::with(KEPT + 4), Instant::now());
    let mut admitted = |at, from| {
        let (peer, leaves) = house.knock(at, from);
        house.members.insert(peer);
        leaves.is_ok()
    };
    assert_eq!((0..100).filter(|from| admitted(now, *from)).count(), KEPT + 4 + 1);
    assert_eq!((100..200).filter(|from| admitted(now + ROTATION, *from)).count(), 1);
}
