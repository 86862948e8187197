use super::*;

const SECOND: Duration = Duration::from_secs(1);

fn origin(n: u8) -> Origin {
    Origin::of(&format!("/ip4/10.0.0.{n}/tcp/1").parse().unwrap()).unwrap()
}

/// A node with few places for connections, which it numbers.
struct AdmissionFixture {
    connections: InboundConnections,
    next: usize,
    members: BTreeSet<PeerId>,
}

impl AdmissionFixture {
    fn with(places: usize) -> Self {
        let rng = SmallRng::seed_from_u64(7);
        Self {
            connections: InboundConnections { places, connections: SortedMap::new(), rotated: None, rng },
            next: 0,
            members: BTreeSet::new(),
        }
    }

    fn connect(&mut self, now: Instant, from: u8) -> (PeerId, Result<Option<PeerId>, Denied>) {
        self.connect_over(now, from, false)
    }

    fn connect_over(&mut self, now: Instant, from: u8, is_quic: bool) -> (PeerId, Result<Option<PeerId>, Denied>) {
        let id = ConnectionId::new_unchecked(self.next);
        let peer = PeerId::random();
        self.next += 1;
        let members = &self.members;
        let inbound = InboundConnection { peer, origin: origin(from), is_quic, since: now };
        let evicted = self.connections.admit(id, inbound, |peer| members.contains(peer));
        (peer, evicted.map(|evicted| evicted.map(|(peer, _)| peer)))
    }

    fn has(&self, peer: &PeerId) -> bool {
        self.connections.connections.values().any(|inbound| inbound.peer == *peer)
    }
}

#[test]
fn connection_that_enters_no_room_is_evicted() {
    let mut fixture = AdmissionFixture::with(3);
    let now = Instant::now();
    let member = fixture.connect(now, 1).0;
    fixture.members.insert(member);
    let idle = [fixture.connect(now, 1).0, fixture.connect(now, 2).0];
    assert_eq!(fixture.connect(now, 1).1, Err(Denied::Full), "these may still enter");
    let (_, evicted) = fixture.connect(now + TIME_TO_ENTER, 3);
    assert!(evicted.unwrap().is_some_and(|evicted| idle.contains(&evicted)));
    assert!(fixture.has(&member));
}

#[test]
fn quic_has_fewer_places_and_shuts_nobody_out() {
    let mut fixture = AdmissionFixture::with(MAX_INBOUND);
    let now = Instant::now();
    let member = fixture.connect(now, 1).0;
    let idle: Vec<_> = (0..MAX_OVER_QUIC).map(|_| fixture.connect_over(now, 2, true).0).collect();
    assert_eq!(fixture.connect_over(now, 2, true).1, Err(Denied::Full));
    let (_, evicted) = fixture.connect_over(now, 3, true);
    assert!(evicted.unwrap().is_some_and(|evicted| idle.contains(&evicted)));
    assert_eq!(fixture.connect(now, 2).1, Ok(None), "over TCP there are other places");
    assert!(fixture.has(&member));

    let mut fixture = AdmissionFixture::with(MAX_INBOUND);
    for from in 0..MAX_OVER_QUIC as u8 {
        let peer = fixture.connect_over(now, from, true).0;
        fixture.members.insert(peer);
    }
    assert_eq!(fixture.connect_over(now, 99, true).1, Err(Denied::Full), "members do not displace each other in turn");
}

#[test]
fn host_with_many_keys_shuts_nobody_out() {
    let mut fixture = AdmissionFixture::with(20);
    let now = Instant::now();
    // All places are taken by room members from two addresses.
    for n in 0..20 {
        let peer = fixture.connect(now, 1 + n % 2).0;
        fixture.members.insert(peer);
    }
    let (honest, evicted) = fixture.connect(now + SECOND, 9);
    assert!(evicted.unwrap().is_some());
    fixture.members.insert(honest);
    for n in 0..1000_u16 {
        let (peer, _) = fixture.connect(now + 2 * SECOND, 1 + (n % 2) as u8);
        fixture.members.insert(peer);
    }
    assert!(fixture.has(&honest), "of one address there are fewer than of theirs");
    assert_eq!(fixture.connections.connections.len(), 20);
}

#[test]
fn oldest_connections_are_never_evicted() {
    let mut fixture = AdmissionFixture::with(KEPT_MEMBERS + 4);
    let now = Instant::now();
    let old: Vec<_> = (0..KEPT_MEMBERS as u8).map(|n| fixture.connect(now, n).0).collect();
    fixture.members.extend(&old);
    for n in 0..1000_usize {
        let (peer, _) = fixture.connect(now + SECOND, 100 + (n % 100) as u8);
        fixture.members.insert(peer);
    }
    assert!(old.iter().all(|peer| fixture.has(peer)));
}

#[test]
fn connections_and_attempts_are_limited_per_address() {
    let mut fixture = AdmissionFixture::with(1000);
    let now = Instant::now();
    for _ in 0..MAX_PER_ORIGIN {
        assert_eq!(fixture.connect(now, 1).1, Ok(None));
    }
    assert_eq!(fixture.connect(now, 1).1, Err(Denied::TooManyFromAddress));
    assert_eq!(fixture.connect(now, 2).1, Ok(None));

    let mut attempts = AttemptLimiter::default();
    assert_eq!((0..1000).filter(|_| attempts.try_attempt(now, origin(1))).count(), ATTEMPT_RATE.burst as usize);
    assert!(attempts.try_attempt(now, origin(2)));
    let later = now + SECOND;
    assert_eq!((0..1000).filter(|_| attempts.try_attempt(later, origin(1))).count(), ATTEMPT_RATE.per_second as usize);
    for n in 0..10_000_u32 {
        attempts.try_attempt(later, Origin(IpAddr::from(n.to_be_bytes())));
    }
    assert!(attempts.0.len() <= MAX_ORIGINS);
}

#[test]
fn ipv6_prefix_counts_as_one_address() {
    let of = |address: &str| Origin::of(&format!("/ip6/{address}/tcp/1").parse().unwrap()).unwrap();
    assert_eq!(of("fd00::1"), of("fd00::2:3"));
    assert_ne!(of("fd00::1"), of("fd00:0:0:1::1"));
}

#[test]
fn full_node_rotates_members_slowly() {
    let mut fixture = AdmissionFixture::with(KEPT_MEMBERS + 4);
    let now = Instant::now();
    let mut admitted = |at, from| {
        let (peer, evicted) = fixture.connect(at, from);
        fixture.members.insert(peer);
        evicted.is_ok()
    };
    assert_eq!((0..100).filter(|from| admitted(now, *from)).count(), KEPT_MEMBERS + 4 + 1);
    assert_eq!((100..200).filter(|from| admitted(now + ROTATION, *from)).count(), 1);
}
