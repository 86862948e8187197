use super::*;

const MS: Duration = Duration::from_millis(1);
/// How long a page takes on a link. The pacer has to find that out.
const PAGE_TIME: Duration = Duration::from_millis(100);

/// Peers that fetch without end, two pages at a time, in simulated time.
struct Fetching {
    pacer: Pacer<(usize, PageId)>,
    now: Instant,
    round_trip: Duration,
    /// The link of each peer, and until when each link is busy.
    links: Vec<usize>,
    busy: SortedMap<usize, Instant>,
    under_way: Vec<Acknowledgement>,
}

struct Acknowledgement {
    arrives: Instant,
    /// The peer's index in `links`.
    index: usize,
    id: PageId,
}

/// What happened during some time.
struct Traffic {
    pages: Vec<u32>,
    longest_queue: Duration,
}

fn page(peer: PeerId, number: u32) -> PacedPage {
    PacedPage { id: PageId { peer, handle: 1, number }, bytes: PAGE, has_more: true }
}

impl Fetching {
    fn start(links: impl IntoIterator<Item = usize>, round_trip: Duration) -> Self {
        let now = Instant::now();
        let links: Vec<usize> = links.into_iter().collect();
        let mut pacer = Pacer::new(now);
        for index in 0..links.len() {
            let peer = PeerId::random();
            for page in [page(peer, 1), page(peer, 2)] {
                pacer.add(now, page, (index, page.id));
            }
        }
        Self { pacer, now, round_trip, links, busy: SortedMap::new(), under_way: Vec::new() }
    }

    fn run(&mut self, seconds: u32) -> Traffic {
        let mut traffic = Traffic { pages: vec![0; self.links.len()], longest_queue: Duration::ZERO };
        for _ in 0..seconds * 200 {
            self.now += 5 * MS;
            let now = self.now;
            for Acknowledgement { index, id, .. } in self.under_way.extract_if(.., |ack| ack.arrives <= now) {
                traffic.pages[index] += 1;
                self.pacer.on_acknowledgement(now, id);
                let next = page(id.peer, id.number + 2);
                self.pacer.add(now, next, (index, next.id));
            }
            while let Some((index, id)) = self.pacer.next(now) {
                let busy = self.busy.entry(self.links[index]).or_insert(now);
                *busy = now.max(*busy) + PAGE_TIME;
                traffic.longest_queue = traffic.longest_queue.max(*busy - now);
                self.under_way.push(Acknowledgement { arrives: *busy + self.round_trip, index, id });
            }
        }
        traffic
    }
}

#[test]
fn shared_link_stays_busy_with_a_short_queue() {
    for round_trip in [Duration::ZERO, 300 * MS] {
        let mut fetching = Fetching::start([0; 10], round_trip);
        fetching.run(30);
        let Traffic { pages, longest_queue } = fetching.run(30);
        assert!(pages.iter().sum::<u32>() >= 285, "{pages:?} of 300");
        assert!(pages.iter().all(|pages| *pages >= 15), "{pages:?}");
        assert!(longest_queue <= 3 * PAGE_TIME, "{longest_queue:?}");
    }
}

#[test]
fn queue_of_the_greetings_drains() {
    for round_trip in [Duration::ZERO, 300 * MS] {
        let mut fetching = Fetching::start([0; 10], round_trip);
        fetching.busy.insert(0, fetching.now + 10 * PAGE_TIME);
        fetching.run(2);
        let Traffic { pages, longest_queue } = fetching.run(10);
        assert!(longest_queue <= 6 * PAGE_TIME, "{longest_queue:?}");
        assert!(pages.iter().sum::<u32>() >= 90, "{pages:?} of 100");
    }
}

#[test]
fn separate_links_are_not_slowed() {
    let mut fetching = Fetching::start(0..10, 300 * MS);
    fetching.run(5);
    // Two pages in each 400 ms.
    let pages = fetching.run(40).pages;
    assert!(pages.iter().all(|pages| *pages >= 198), "{pages:?}");
}

#[test]
fn peer_on_its_own_link_passes_a_crowd() {
    let mut fetching = Fetching::start([1].into_iter().chain([0; 10]), 300 * MS);
    fetching.run(10);
    let pages = fetching.run(40).pages;
    assert!(pages[0] >= 198, "{pages:?}");
}

#[test]
fn two_peers_are_never_held() {
    let mut fetching = Fetching::start([0; 2], Duration::ZERO);
    for _ in 0..5 {
        fetching.run(1);
        assert!(fetching.pacer.deadline().is_none());
    }
}

#[test]
fn peers_that_acknowledge_nothing_hold_nobody_for_long() {
    let now = Instant::now();
    let mut pacer = Pacer::new(now);
    let peers: Vec<PeerId> = (0..100).map(|_| PeerId::random()).collect();
    for peer in &peers {
        pacer.add(now, page(*peer, 1), *peer);
    }
    let sent: Vec<PeerId> = std::iter::from_fn(|| pacer.next(now)).collect();
    assert_eq!(sent.len(), 1);
    let gone = peers.iter().find(|peer| !sent.contains(peer)).unwrap();
    assert_eq!(pacer.remove_peer(gone).collect::<Vec<_>>(), [*gone]);
    assert_eq!(pacer.deadline(), Some(now + 2 * FIRST_GAP));
    assert_eq!(std::iter::from_fn(|| pacer.next(now + MAX_HOLD)).count(), 98);
}

#[test]
fn only_page_of_another_room_is_not_paced() {
    let now = Instant::now();
    let peer = PeerId::random();
    let mut pacer = Pacer::new(now);
    pacer.add(now, page(peer, 1), ());
    let last = Response::Page(distchat_crdt::sync::Page {
        done: 1,
        messages: Default::default(),
        cuts: Default::default(),
        lacks: Default::default(),
    });
    assert_eq!([1, 2].map(|handle| pacer.page(PageId { peer, handle, number: 2 }, &last).is_some()), [true, false]);
}
