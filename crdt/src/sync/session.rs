//! The asking side: one session with one peer, from the first hello to equal sets.
//!
//! A *region* is all keys with one prefix, and the *search* narrows down the regions in which the two sets differ. A
//! session covers the messages up to a time, its *upper end*. [`crate::sync`] has the steps and the other terms.
//!
//! # Termination
//! A session has three kinds of work: ranges to fetch, messages to offer, and regions known to differ. Processing a
//! region replaces it by strictly smaller regions, ranges and offers. Processing a range finishes it or replaces it by
//! smaller ones. The upper end is fixed, so messages written in the meantime add no work. A session ends when an answer
//! makes no progress, or when the peer has cost too many bytes without anything new. So a lying peer costs a bounded
//! number of bytes.
//!
//! # Order
//! The newest messages come first, and messages come before hashes. This fills the screen at once, and the older
//! messages that follow are vouched for by those already here.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

pub(super) use super::answer::last_key;
use super::{
    Blob, Branch, Fetch, Filter, List, MAX_NODE_ITEMS, MAX_SHORTS, Nodes, Page, Range, Region, Request, RoomGreeting,
    RoomHello, SHORT_LEN, Summaries, Summary, Wanted,
    answer::{self, DIGIT_BITS, MAX_CHILDREN, lacking},
    offers::Offers,
    pages::WaitingPages,
    replica::{
        Gain,
        transfer::{self, Piece},
    },
    short::{Short, Shortener, shorts},
    want::Want,
};
use crate::{
    Fingerprint, Key, Room, Timestamp,
    index::{LEAF_KEYS, Part, Prefix},
    plant::Bug,
};

/// The debt beyond which a peer's session ends, in bytes: one full page, and half as much again.
const MAX_DEBT: usize = super::MAX_PAGE + 512 * 1024;
/// What each answer adds to the debt besides its length, in bytes.
pub(super) const ANSWER_COST: usize = 1024;
/// How many bytes of tree nodes a peer may send before they lead to a new message, with [`ANSWER_COST`] for each answer.
///
/// Until then only [`REGIONS_ON_TRUST`] regions are asked about at once, the newest first. This is enough for the tree
/// of a correct peer: two levels of it cost a fifth of this limit, however much differs there.
const INITIAL_SEARCH_BUDGET: usize = 64 * 1024;
/// New messages earn a peer the right to send more tree nodes, up to this many bytes.
const MAX_SEARCH_BUDGET: usize = 1024 * 1024;
/// How many regions may be asked about at once before the peer has earned anything.
const REGIONS_ON_TRUST: usize = 4;
/// What the summaries in an answer cost: a [`Summary::Keys`] without its list, a [`Summary::Branch`], and the most
/// for one region, in bytes.
const KEYS_COST: usize = 48;
const BRANCH_COST: usize = 192;
const REGION_COST: usize = MAX_CHILDREN as usize * BRANCH_COST;
/// How many bytes of debt one byte of a new message pays off. Finding one message in a million takes about 1,500 bytes.
/// A peer that only now and then sends something new among much that is known still reaches the limit.
const CREDIT_PER_NEW_BYTE: usize = 8;
/// How long a session may go on without anything new in either direction. A slow peer is worth waiting for, a silent
/// one is not.
const PATIENCE: Duration = Duration::from_secs(15);
/// How many small ranges, and how many regions, one request contains. More would delay the first answer.
const RANGES_AT_ONCE: usize = 256;
const REGIONS_AT_ONCE: usize = 64;
/// How many bytes of messages a small range is expected to bring.
const RANGE_YIELD: usize = 256;
/// If this side holds at most this many keys in a region, it lists them and fetches everything else, instead of asking
/// where the region differs.
///
/// A list costs 6 bytes per key and saves a round trip. Measured with the `difference` benchmark, 48 keys cost least
/// where much differs. Where little differs, the saved round trip is worth more than the bytes of a longer list, so the
/// limit is higher while few regions are open.
const FEW_KEYS: u64 = 48;
const FEW_KEYS_OF_A_LONE_REGION: u64 = 128;
/// Up to how many open regions the higher limit applies.
const LONE_REGIONS: usize = 4;
/// If a peer lists a few keys of a region in which this side holds more than this many, the two are not compared.
///
/// Comparing costs one hash per key held here, and a liar can list a single key for a region with all messages. So
/// everything in the region is offered, and the listed keys are fetched. This costs at most [`LEAF_KEYS`] duplicates
/// each way.
const MAX_COMPARED: u64 = 256;
/// How many hellos a session sends before it leaves the rest to the next session.
const MAX_HELLOS: u32 = 4;

/// Returns a peer's debt after one more answer, which had `bytes` bytes and brought `gain`.
fn debt_after(before: usize, bytes: usize, gain: Gain) -> usize {
    (before + bytes + ANSWER_COST).saturating_sub(gain.bytes.saturating_mul(CREDIT_PER_NEW_BYTE))
}

pub(super) fn exceeds_debt_limit(debt: usize) -> bool {
    debt > MAX_DEBT && !Bug::LiarNeverLeft.is_planted()
}

/// Why a session must end before the sets are equal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Abort {
    /// The peer broke the protocol in this way.
    Offence(&'static str),
    /// Too many bytes, or too much time, brought nothing new.
    Fruitless,
    /// The peer's tree keeps differing, but has led to nothing new.
    SearchExhausted,
}

/// What to do after a greeting.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum AfterGreeting {
    /// Both sides hold the same messages.
    Equal,
    /// There is work to do.
    Differs,
    /// Another hello is needed, with a later upper end.
    Again,
    /// The peer lacks messages, but will ask for them itself.
    LeaveToPeer,
}

/// A request in flight, and what it asked for.
#[derive(Debug)]
pub(super) enum SessionRequest {
    Hello,
    Nodes(Vec<Prefix>),
    Fetch(Vec<Want>),
    Piece(Piece),
    /// With what the peer gains if all of the offer is new to it.
    Offer(Gain),
}

impl SessionRequest {
    /// Where each region of the request begins, or its range. Of a fetch only the newest range matters, because
    /// [`Session::next_fetch`] never spans other open work.
    pub(super) fn starts(&self) -> Vec<Key> {
        match self {
            Self::Fetch(wants) => wants.iter().take(1).map(Want::start).collect(),
            Self::Piece(piece) => vec![piece.from],
            Self::Nodes(regions) => regions.iter().map(Prefix::first).collect(),
            Self::Hello | Self::Offer(_) => Vec::new(),
        }
    }

    pub(super) fn is_piece(&self) -> bool {
        matches!(self, Self::Piece(_))
    }
}

#[derive(Debug)]
pub(super) struct Session {
    /// The peer's number for the room.
    pub(super) handle: u32,
    short: Shortener,
    pub(super) upper: Timestamp,
    /// This side's count and fingerprint, as last compared with the peer's. Zeros before the first hello.
    compared: (u64, Fingerprint),
    /// The newest message that the last hello covered.
    newest_at_hello: Option<Key>,
    hello_count: u32,
    /// Whether the peers have just met. Then the other side is about to ask as well.
    pub(super) has_just_met: bool,
    /// Newly found pieces, until the transfer takes them over to fetch them from this peer or from others.
    pub(super) pieces: Vec<Piece>,
    /// The ranges to fetch, by their first key and a serial number, which `want_serial` counts.
    wants: BTreeMap<(Key, u64), Want>,
    want_serial: u64,
    pub(super) offers: Offers,
    pub(super) pages: WaitingPages,
    /// The regions that are known to differ and have yet to be asked about, by their first key.
    regions: BTreeMap<Key, Prefix>,
    /// How many requests are open. An offer counts from when its messages are read from the store.
    pub(super) in_flight: usize,
    /// How many new messages the peer has delivered.
    pub(super) received: u64,
    /// How many messages had moved in either direction at the last hello.
    moved_at_hello: u64,
    /// Whether others have delivered some of the wanted messages since the last hello.
    pub(super) overtaken: bool,
    /// The peer's debt: the bytes it has cost without anything new, less the credit for new messages.
    pub(super) debt: usize,
    /// How much of the debt comes from messages that were neither validly signed nor vouched for when they arrived.
    pub(super) unvouched_bytes: usize,
    /// Whether to send one request at a time, strictly newest first, so that each message arrives after the one that
    /// vouches for it.
    pub(super) careful: bool,
    /// How many more bytes of tree nodes the peer may send.
    search_budget: usize,
    /// How many regions are in open nodes requests.
    regions_in_flight: usize,
    /// When anything new last moved in either direction. At first, when the session began.
    progress_at: Duration,
}

impl Session {
    /// Starts a session with a peer that still has this debt from earlier sessions.
    pub(super) fn new(handle: u32, nonce: u64, upper: Timestamp, debt: usize, now: Duration) -> Self {
        Self {
            handle,
            short: Shortener { nonce },
            upper,
            compared: (0, Fingerprint([0; 32])),
            newest_at_hello: None,
            hello_count: 0,
            has_just_met: false,
            pieces: Vec::new(),
            wants: BTreeMap::new(),
            want_serial: 0,
            offers: Offers::default(),
            pages: WaitingPages::default(),
            regions: BTreeMap::new(),
            in_flight: 0,
            received: 0,
            moved_at_hello: 0,
            overtaken: false,
            debt,
            unvouched_bytes: 0,
            careful: false,
            search_budget: INITIAL_SEARCH_BUDGET,
            regions_in_flight: 0,
            progress_at: now,
        }
    }

    /// The nonce, which also identifies the session.
    pub(super) fn nonce(&self) -> u64 {
        self.short.nonce
    }

    /// Returns the next hello, up to the time `upper`, or `None` after [`MAX_HELLOS`] of them.
    pub(super) fn next_hello(&mut self, room: &Room, upper: Timestamp) -> Option<RoomHello> {
        self.hello_count += 1;
        self.upper = upper;
        self.moved_at_hello = self.received + self.offers.taken;
        self.overtaken = false;
        let (count, root) = room.index().root_to(&last_key(upper));
        self.compared = (count, root);
        self.newest_at_hello = room.index().last_to(&last_key(upper));
        (self.hello_count <= MAX_HELLOS).then_some(RoomHello { handle: self.handle, upper, count, root })
    }

    /// The peer's debt, with that for its waiting pages.
    pub(super) fn whole_debt(&self) -> usize {
        self.debt + self.pages.debt()
    }

    /// Whether the session has sent only its first hello.
    pub(super) fn is_at_first_hello(&self) -> bool {
        self.hello_count == 1
    }

    /// Whether all known work is done. Pieces do not count, because the transfer has taken them over.
    pub(super) fn is_done(&self) -> bool {
        let is_all_fetched = self.wants.is_empty() && self.regions.is_empty() && self.pages.is_empty();
        self.in_flight == 0 && is_all_fetched && self.offers.is_empty()
    }

    /// Handles the answer to a hello, except for the messages of its tail.
    pub(super) fn on_greeting(&mut self, room: &Room, greeting: &RoomGreeting) -> Result<AfterGreeting, Abort> {
        let last = last_key(self.upper);
        let (own_count, own_root) = room.index().root_to(&last);
        let difference = match greeting {
            RoomGreeting::Equal(later) => {
                let own_later = room.index().len() - own_count;
                let has_later_messages = *later > 0 || own_later > 0;
                return Ok(if has_later_messages && self.upper < Timestamp::MAX {
                    AfterGreeting::Again
                } else {
                    AfterGreeting::Equal
                });
            }
            // The caller has dealt with refusals already.
            RoomGreeting::Refused(_) => return Ok(AfterGreeting::LeaveToPeer),
            RoomGreeting::Differs(difference) => difference,
        };
        if let Some(tail) = &difference.tail {
            self.pieces = transfer::pieces(self.tail_range(), &tail.cuts)?;
            return Ok(AfterGreeting::Differs);
        }
        if (difference.count, difference.root) == (own_count, own_root) {
            // The sets differed when the hello was sent, but are equal by now. Another hello compares any
            // messages beyond the upper end.
            self.compared = (own_count, own_root);
            return Ok(if self.upper < Timestamp::MAX { AfterGreeting::Again } else { AfterGreeting::Equal });
        }
        let peer_holds_prefix =
            difference.count < own_count && room.index().root_of_first(difference.count) == difference.root;
        if !peer_holds_prefix {
            // The search begins with the region of all keys.
            self.regions.insert(Key::MIN, Prefix::EMPTY);
            return Ok(AfterGreeting::Differs);
        }
        // The peer lacks only the newest messages. If its own hello is about to come, the answer to that brings them.
        if self.has_just_met {
            return Ok(AfterGreeting::LeaveToPeer);
        }
        let from = room.index().select(difference.count).unwrap_or(last);
        self.offer(from, last.next());
        Ok(AfterGreeting::Differs)
    }

    /// The range that a tail covers: everything after the newest message held at the hello. Gossip may have brought
    /// some of it since.
    pub(super) fn tail_range(&self) -> Piece {
        Piece { from: self.newest_at_hello.map_or(Key::MIN, |key| key.next()), below: last_key(self.upper).next() }
    }

    /// Adds what remains of a range below its cuts to the wanted ranges.
    fn want_rest(&mut self, want: &Want, cuts: &[Key]) -> Result<(), Abort> {
        let (from, below) = want.range.bounds(last_key(self.upper));
        // The messages in an `only` list are few. Dividing their range would only copy the list.
        let cuts = if let Filter::Only(_) = want.range.filter { transfer::undivided(cuts) } else { cuts };
        for piece in transfer::pieces(Piece { from, below }, cuts)? {
            let mut excepted = want.excepted.clone();
            excepted.retain(|key| (piece.from..piece.below).contains(key));
            let filter = match &want.range.filter {
                Filter::Except(_) => Filter::Except(Blob::cut(self.short.keys(&excepted))),
                only @ Filter::Only(_) => only.clone(),
            };
            let range = Range { region: want.range.region, from: Some(piece.from), below: Some(piece.below), filter };
            match transfer::as_piece(&range, self.upper) {
                Some(piece) => self.pieces.push(piece),
                None => self.want(Want { range, excepted }),
            }
        }
        Ok(())
    }

    pub(super) fn want(&mut self, want: Want) {
        let (from, _) = want.range.bounds(last_key(self.upper));
        self.want_serial += 1;
        self.wants.insert((from, self.want_serial), want);
    }

    pub(super) fn has_wants(&self) -> bool {
        !self.wants.is_empty()
    }

    /// Where the newest range or region begins that the peer has yet to be asked about.
    pub(super) fn newest_unrequested_start(&self) -> Option<Key> {
        let of_want = self.wants.last_key_value().map(|((from, _), _)| *from);
        let of_region = self.regions.last_key_value().map(|(first, _)| *first);
        of_want.max(of_region)
    }

    /// Whether every wanted range begins before this key.
    pub(super) fn is_newer_than_wants(&self, key: Key) -> bool {
        self.wants.last_key_value().is_none_or(|((from, _), _)| key > *from)
    }

    /// Whether a region to ask about is newer than all wanted ranges, and than the piece that starts at `piece_start`.
    pub(super) fn is_newest_a_region(&self, piece_start: Option<Key>) -> bool {
        let Some((region_start, _)) = self.regions.last_key_value() else { return false };
        self.is_newer_than_wants(*region_start) && piece_start.is_none_or(|piece_start| *region_start > piece_start)
    }

    fn want_region(&mut self, region: Prefix, filter: Filter, excepted: Vec<Key>) {
        self.want(Want { range: Range { region, from: None, below: None, filter }, excepted });
    }

    fn offer(&mut self, from: Key, below: Key) {
        self.offers.add(from, below.min(last_key(self.upper).next()));
    }

    /// Returns the next request for a page of at most `limit` bytes. Ranges that the page does not reach are asked for
    /// again, so a short page gets a short request.
    ///
    /// A page is merged as a whole, so one request must not cover ranges on both sides of another open range or region.
    /// `other_starts` are the starts of those that this session does not keep itself.
    pub(super) fn next_fetch(
        &mut self,
        room: &Room,
        limit: usize,
        other_starts: &[Key],
    ) -> Option<(SessionRequest, Request)> {
        let (&(newest_start, _), _) = self.wants.last_key_value()?;
        let next_region_start = self.regions.range(..newest_start).next_back().map(|(first, _)| first);
        let older_starts = other_starts.iter().filter(|start| **start < newest_start);
        let next_other_start = older_starts.chain(next_region_start).max().copied();
        let mut asked: Vec<Want> = Vec::new();
        let mut listed_bytes = 0;
        // The lists of a request may be a sixteenth as long as its page.
        let max_listed_bytes = MAX_SHORTS.min(limit / 16);
        let max_ranges = RANGES_AT_ONCE.min(limit / RANGE_YIELD);
        while let Some((place, want)) = self.wants.pop_last() {
            if want.is_overtaken(room, self.upper) {
                self.overtaken = true;
                continue;
            }
            let (Filter::Except(list) | Filter::Only(list)) = &want.range.filter;
            let fits = listed_bytes + list.len() <= max_listed_bytes && asked.len() < max_ranges;
            let (start, _) = place;
            let is_below_other = next_other_start.is_some_and(|other_start| start < other_start);
            if !asked.is_empty() && (!fits || is_below_other) {
                self.wants.insert(place, want);
                break;
            }
            listed_bytes += list.len();
            asked.push(want);
        }
        if asked.is_empty() {
            return None;
        }
        let items = asked.iter().map(|want| Wanted::Range(want.range.clone())).collect();
        let request = Request::Fetch(Fetch::limited(self.handle, self.upper, self.nonce(), items, limit));
        Some((SessionRequest::Fetch(asked), request))
    }

    /// Returns the next question about where the sets differ, for an answer of about `limit` bytes.
    ///
    /// Regions in which this side holds few keys need no question: everything except these keys becomes a range to
    /// fetch.
    pub(super) fn next_nodes(&mut self, room: &Room, limit: usize) -> Option<(SessionRequest, Request)> {
        let max_listed_keys = if self.regions.len() <= LONE_REGIONS { FEW_KEYS_OF_A_LONE_REGION } else { FEW_KEYS };
        let last = last_key(self.upper);
        // Any budget above the initial one was earned by new messages, and pays for further regions.
        let paid = self.search_budget.saturating_sub(INITIAL_SEARCH_BUDGET) / REGION_COST;
        let affordable = (REGIONS_ON_TRUST + paid).saturating_sub(self.regions_in_flight);
        let fitting_page = (limit / REGION_COST).max(REGIONS_ON_TRUST);
        let max_regions = REGIONS_AT_ONCE.min(MAX_NODE_ITEMS).min(affordable).min(fitting_page);

        let mut items = Vec::new();
        while items.len() < max_regions {
            let Some((_, region)) = self.regions.pop_last() else { break };
            let count = room.index().region(&region, &last).map_or(0, |(count, _)| count);
            match room.index().part(&region, &last) {
                Part::Inner { prefix, children } if count > max_listed_keys => {
                    items.push(Region { region, branch: answer::branch(self.short, prefix, &children) });
                }
                _ => {
                    let (from, below) = self.bounds(&region);
                    self.want_except(region, room.index().newest(&from, &below, usize::MAX));
                }
            }
        }
        if items.is_empty() {
            return None;
        }
        self.regions_in_flight += items.len();
        let asked = SessionRequest::Nodes(items.iter().map(|item| item.region).collect());
        let nodes = Nodes { handle: self.handle, upper: self.upper, nonce: self.nonce(), items: List::cut(items) };
        Some((asked, Request::Nodes(nodes)))
    }

    fn want_except(&mut self, region: Prefix, keys: Vec<Key>) {
        let filter = Filter::Except(Blob::cut(self.short.keys(&keys)));
        self.want_region(region, filter, keys);
    }

    /// Handles the answer to a nodes request.
    pub(super) fn on_summaries(&mut self, room: &Room, asked: Vec<Prefix>, answer: &Summaries) -> Result<(), Abort> {
        let done = usize::try_from(answer.done).unwrap_or(usize::MAX);
        self.regions_in_flight = self.regions_in_flight.saturating_sub(asked.len());
        if done == 0 || done > asked.len() {
            return Err(Abort::Offence("an answer to nothing that was asked"));
        }
        for region in asked.iter().skip(done) {
            self.regions.insert(region.first(), *region);
        }
        check_regions(&asked[..done], &answer.summaries)?;
        for summary in answer.summaries.iter() {
            match summary {
                Summary::Keys(region, list) => self.compare_keys(room, region, list)?,
                Summary::Branch(region, branch) => self.compare_branch(room, region, branch)?,
            }
        }
        let bytes = answer.summaries.iter().map(|summary| match summary {
            Summary::Keys(_, list) => list.len() + KEYS_COST,
            Summary::Branch(..) => BRANCH_COST,
        });
        self.charge_for_search(bytes.sum())
    }

    /// Compares a leaf of the peer, given as short hashes, with the keys here. Offers and wants what either side lacks.
    fn compare_keys(&mut self, room: &Room, region: &Prefix, list: &[u8]) -> Result<(), Abort> {
        if !list.len().is_multiple_of(SHORT_LEN) || list.len() > LEAF_KEYS * SHORT_LEN {
            return Err(Abort::Offence("a list that is no leaf's"));
        }
        let (from, below) = self.bounds(region);
        if list.is_empty() {
            self.offer(from, below);
            return Ok(());
        }
        if (Piece { from, below }).held(room) > MAX_COMPARED {
            self.offer(from, below);
            self.want_region(*region, Filter::Only(Blob::cut(list.to_vec())), Vec::new());
            return Ok(());
        }
        let theirs: BTreeSet<Short> = shorts(list).collect();
        let mut missing_here = theirs.clone();
        // Walk down this side's keys. Between two that the peer has lies a run that it lacks, which is offered as one range.
        let mut run_end = below;
        let mut run_start = None;
        room.index().descend(&from, &below, &mut |key| {
            let short = self.short.key(&key);
            if theirs.contains(&short) {
                missing_here.remove(&short);
                if let Some(from) = run_start.take() {
                    self.offers.add(from, run_end);
                }
                run_end = key;
            } else {
                run_start = Some(key);
            }
            true
        });
        if let Some(from) = run_start {
            self.offers.add(from, run_end);
        }
        if !missing_here.is_empty() {
            let wanted: Vec<u8> = missing_here.into_iter().flatten().collect();
            self.want_region(*region, Filter::Only(Blob::cut(wanted)), Vec::new());
        }
        Ok(())
    }

    /// Compares an inner node of the peer with this side's tree. Children that differ become regions to ask about.
    fn compare_branch(&mut self, room: &Room, region: &Prefix, branch: &Branch) -> Result<(), Abort> {
        let theirs = answer::children(branch).map_err(|_| Abort::Offence("a node with missing hashes"))?;
        // An inner node has at least two children and lies in its region. Otherwise the search might never end.
        if theirs.len() < 2 || !region.contains(&branch.prefix) {
            return Err(Abort::Offence("a node where none can be"));
        }
        let last = last_key(self.upper);
        let (from, below) = self.bounds(region);
        let (inner_from, inner_below) = self.bounds(&branch.prefix);
        // All keys that the peer has in the region begin with its node's prefix. So it lacks those before and after.
        self.offer(from, inner_from);
        self.offer(inner_below, below);
        for digit in 0..MAX_CHILDREN {
            let child = branch.prefix.child::<DIGIT_BITS>(digit);
            let other = theirs.iter().find(|(at, _)| *at == digit).map(|(_, hash)| *hash);
            match (room.index().region(&child, &last), other) {
                (None, None) => {}
                (None, Some(_)) => self.want_region(child, no_filter(), Vec::new()),
                (Some(_), None) => {
                    let (from, below) = self.bounds(&child);
                    self.offer(from, below);
                }
                (Some((_, mine)), Some(other)) if self.short.hash(&mine) == other => {}
                (Some(_), Some(_)) => {
                    self.regions.insert(child.first(), child);
                }
            }
        }
        Ok(())
    }

    fn bounds(&self, region: &Prefix) -> (Key, Key) {
        Range { region: *region, from: None, below: None, filter: no_filter() }.bounds(last_key(self.upper))
    }

    /// Handles a page, except for its messages. `cuts` are those by which the rest of a range is to be divided. Returns
    /// the ranges that the page has answered.
    pub(super) fn on_page(&mut self, mut asked: Vec<Want>, page: &Page, cuts: &[Key]) -> Result<Vec<Want>, Abort> {
        let done = usize::try_from(page.done).unwrap_or(usize::MAX);
        // The fetch may have had its page limit as one more item.
        let max_done = asked.len() + 1;
        let is_empty = done == 0 && page.messages.is_empty();
        if done > max_done || is_empty {
            return Err(Abort::Offence("a page of nothing that was asked"));
        }
        let mut rest = asked.split_off(done.min(asked.len())).into_iter();
        let excepted: Vec<Key> = asked.iter().flat_map(|want| want.excepted.iter().copied()).collect();
        for key in lacking(page, &excepted) {
            self.offers.add(key, key.next());
        }
        if let Some(cut) = cuts.first() {
            // The next range was answered only from the first cut upwards.
            let mut partial = rest.next().ok_or(Abort::Offence("cuts of nothing"))?;
            self.want_rest(&partial, cuts)?;
            partial.range.from = partial.range.from.max(Some(*cut));
            asked.push(partial);
        }
        for want in rest {
            self.want(want);
        }
        Ok(asked)
    }

    /// Charges the peer for an answer to a nodes request.
    fn charge_for_search(&mut self, bytes: usize) -> Result<(), Abort> {
        self.debt = debt_after(self.debt, bytes, Gain::default());
        let cost = bytes + ANSWER_COST;
        let is_over_budget = cost > self.search_budget;
        self.search_budget = self.search_budget.saturating_sub(cost);
        if exceeds_debt_limit(self.debt) {
            return Err(Abort::Fruitless);
        }
        if is_over_budget && !Bug::LiarNeverLeft.is_planted() {
            return Err(Abort::SearchExhausted);
        }
        Ok(())
    }

    /// Whether nothing new has moved in either direction for too long. `slack` is the extra time for a slow link.
    pub(super) fn is_stuck(&self, now: Duration, slack: Duration) -> bool {
        now > self.progress_at + PATIENCE + slack
    }

    /// Restarts the wait for progress, because the delay so far was not the peer's fault.
    pub(super) fn excuse_delay(&mut self, now: Duration) {
        self.progress_at = now;
    }

    /// Charges the peer for a page of `bytes` bytes, of which `gain` was new.
    pub(super) fn charge_for_page(&mut self, now: Duration, bytes: usize, gain: Gain) -> Result<(), Abort> {
        self.debt = debt_after(self.debt, bytes, gain);
        self.unvouched_bytes += gain.unvouched_bytes;
        self.received += gain.messages as u64;
        self.pages.earn(gain.bytes * CREDIT_PER_NEW_BYTE);
        self.note_progress(now, gain);
        if exceeds_debt_limit(self.debt) { Err(Abort::Fruitless) } else { Ok(()) }
    }

    /// Counts `taken` messages of an offer, which the peer says were new to it, if that is credible.
    pub(super) fn on_offer_answer(
        &mut self,
        now: Duration,
        offered: Gain,
        taken: u32,
        credible: bool,
    ) -> Result<(), Abort> {
        let gain = self.offers.on_answer(offered, taken, credible)?;
        self.debt = self.debt.saturating_sub(gain.bytes * CREDIT_PER_NEW_BYTE);
        self.note_progress(now, gain);
        Ok(())
    }

    /// Notes messages that were new to either side. They restart the wait for progress, and pay for further tree nodes.
    fn note_progress(&mut self, now: Duration, gain: Gain) {
        if gain.messages > 0 {
            self.progress_at = now;
        }
        self.search_budget = self.search_budget.saturating_add(gain.bytes * CREDIT_PER_NEW_BYTE).min(MAX_SEARCH_BUDGET);
    }

    /// Whether anything new has moved in either direction since the last hello, or others have delivered wanted
    /// messages.
    pub(super) fn has_exchanged(&self) -> bool {
        self.overtaken || self.received + self.offers.taken > self.moved_at_hello
    }

    /// The fingerprint that was last compared with the peer's.
    pub(super) fn compared_fingerprint(&self) -> Fingerprint {
        let (_, fingerprint) = self.compared;
        fingerprint
    }

    /// Whether this side's set, up to the upper end, is still the one that was compared.
    pub(super) fn is_comparison_current(&self, room: &Room) -> bool {
        room.index().root_to(&last_key(self.upper)) == self.compared
    }
}

/// Checks that the summaries lie within the regions that were asked about, and do not overlap.
fn check_regions(asked: &[Prefix], summaries: &[Summary]) -> Result<(), Abort> {
    let mut regions = BTreeMap::new();
    for summary in summaries {
        let (Summary::Keys(region, _) | Summary::Branch(region, _)) = summary;
        let was_asked = asked.iter().any(|asked| asked.contains(region));
        if !was_asked {
            return Err(Abort::Offence("a region that was not asked about"));
        }
        regions.insert((region.first(), region.digits::<DIGIT_BITS>()), *region);
    }

    // With overlapping regions, one answer could cause the same work many times over.
    let mut neighbours = regions.values().zip(regions.values().skip(1));
    let overlap = neighbours.any(|(one, next)| one.contains(next));
    if overlap || regions.len() < summaries.len() {
        return Err(Abort::Offence("a region told twice"));
    }
    Ok(())
}

fn no_filter() -> Filter {
    Filter::Except(Blob::default())
}
