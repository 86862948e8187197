//! Decides which range is requested from which peer. It does no I/O, and reads no clock.
//!
//! A fetch reads forward from random offsets, so peers that fetch at the same time soon hold different parts. A peer with
//! the whole file is first asked for the *rare* ranges, which no partial holder has.

use std::{
    ops::Range,
    time::{Duration, Instant},
};

use distchat_crdt::file::{BLOCK, ContentId};
use libp2p::PeerId;
use rand::{RngExt, SeedableRng, rngs::SmallRng, seq::SliceRandom};

use super::{
    ranges::{self, ByteRanges},
    window::Window,
};
use crate::model::file::FileError;
use crate::util::sorted_map::SortedMap;

/// With this many useful holders, no further peers are asked.
const ENOUGH_HOLDERS: usize = 12;
/// How many fast holders are used at a time. More would only share the same link.
const MAX_FAST_HOLDERS: usize = 3;
/// How many *searches* run at a time: questions to peers that are not known to hold anything.
const MAX_SEARCHES: usize = 6;
/// The pause before a peer is asked again what it holds. It doubles while the answer stays the same.
const PAUSE: Duration = Duration::from_millis(250);
const LONGEST_PAUSE: Duration = Duration::from_secs(30);

/// A request for this empty range is a *question*: it asks what the peer holds.
pub(super) const QUESTION: Range<u64> = 0..0;

/// A peer's answer to a request.
#[derive(Debug)]
pub(super) enum PeerAnswer {
    Holds(ByteRanges),
    /// The range is verified and stored. Its response took this long.
    Stored(Duration),
    /// Absent, busy, or no answer.
    Nothing,
    Wrong(FileError),
}

/// What a fetch knows about one peer.
#[derive(Debug)]
struct Supplier {
    /// The bytes that it has. Empty if it has only begun to fetch, and `None` if it has no copy, as far as is known.
    held: Option<ByteRanges>,
    window: Window,
    open: Vec<OpenRequest>,
    /// Where the last request ended.
    last_end: Option<u64>,
    /// When it was asked what it holds, if it has not answered yet.
    asked: Option<Instant>,
    /// When it may be asked again, which is `pause` after its last answer.
    ask_at: Instant,
    pause: Duration,
    has_answered: bool,
    /// Why it is no longer used.
    fault: Option<FileError>,
}

/// A request for content that is under way.
#[derive(Debug)]
struct OpenRequest {
    range: Range<u64>,
    sent: Instant,
}

#[derive(Debug)]
pub(super) struct FetchPlan {
    content: ContentId,
    missing: ByteRanges,
    suppliers: SortedMap<PeerId, Supplier>,
    /// The peers in the order in which they are asked.
    order: Vec<PeerId>,
    random: SmallRng,
}

impl FetchPlan {
    pub(super) fn new(content: ContentId, held: &ByteRanges, seed: u64) -> Self {
        let missing = &ByteRanges::from(0..content.size) - held;
        Self { content, missing, suppliers: SortedMap::new(), order: Vec::new(), random: SmallRng::seed_from_u64(seed) }
    }

    /// Sets who is in the room, and whether each is the file's sender, who is asked first.
    pub(super) fn set_peers(&mut self, now: Instant, mut peers: Vec<(PeerId, bool)>) {
        peers.shuffle(&mut self.random);
        peers.sort_by_key(|(_, is_sender)| !is_sender);
        self.order = peers.into_iter().map(|(peer, _)| peer).collect();
        let mut known = std::mem::take(&mut self.suppliers);
        for peer in &self.order {
            let supplier = known.remove(peer).unwrap_or(Supplier::new(now));
            self.suppliers.insert(*peer, supplier);
        }
    }

    pub(super) fn done(&self) -> u64 {
        self.content.size - ranges::bytes(&self.missing)
    }

    pub(super) fn is_complete(&self) -> bool {
        self.missing.is_empty()
    }

    /// Whether some peer holds something that is missing.
    pub(super) fn has_supply(&self) -> bool {
        self.suppliers.values().any(|supplier| supplier.supplies(&self.missing))
    }

    /// Whether every peer has answered at least once, and no request for content is under way.
    pub(super) fn have_all_answered(&self) -> bool {
        self.suppliers.values().all(|supplier| supplier.has_answered && supplier.open.is_empty())
    }

    /// Whether any peer has a copy. Without [supply](Self::has_supply), such a copy is unfinished, and may soon hold more.
    pub(super) fn has_fetching_peers(&self) -> bool {
        self.suppliers.values().any(|supplier| supplier.held.is_some())
    }

    pub(super) fn fault(&self) -> Option<FileError> {
        self.suppliers.values().find_map(|supplier| supplier.fault.clone())
    }

    /// Returns the peers to ask now what they hold. They count as asked from here on.
    pub(super) fn begin_questions(&mut self, now: Instant) -> Vec<PeerId> {
        let holders = self.suppliers.values().filter(|supplier| supplier.supplies(&self.missing)).count();
        let searching = self.suppliers.values().filter(|supplier| supplier.is_being_searched(now)).count();
        let mut searches_left = if holders < ENOUGH_HOLDERS { MAX_SEARCHES.saturating_sub(searching) } else { 0 };

        let whole = 0..self.content.size;
        let mut asked = Vec::new();
        // Those who have never answered come first.
        self.order.sort_by_key(|peer| self.suppliers.get(peer).is_some_and(|supplier| supplier.has_answered));
        for peer in &self.order {
            let Some(supplier) = self.suppliers.get_mut(peer) else { continue };
            let is_due = supplier.asked.is_none() && supplier.fault.is_none() && supplier.ask_at <= now;
            if !is_due {
                continue;
            }
            match &supplier.held {
                Some(held) if ranges::covers(held, &whole) => continue,
                // It is fetching, too, and may hold more by now.
                Some(_) => {}
                None if searches_left == 0 => continue,
                None => searches_left -= 1,
            }
            supplier.asked = Some(now);
            asked.push(*peer);
        }
        asked
    }

    /// Returns the requests for content to send now, and counts them as open. `rate` is in bytes a second, so far.
    pub(super) fn begin_requests(&mut self, now: Instant, rate: u64) -> Vec<(PeerId, Range<u64>)> {
        let mut free = &self.missing - &self.expected_ranges(now);
        let common = self.common_ranges();
        let mut fast_in_use = self.suppliers.values().filter(|supplier| supplier.is_fast_and_in_use(now)).count();

        let mut requests = Vec::new();
        for peer in &self.order {
            let Some(supplier) = self.suppliers.get_mut(peer) else { continue };
            // The limit applies to the other holders, so take this one out of the count until its requests are chosen.
            if supplier.is_fast_and_in_use(now) {
                fast_in_use -= 1;
            }
            let may_use = fast_in_use < MAX_FAST_HOLDERS || !supplier.window.is_fast();
            if may_use {
                while let Some(range) = supplier.choose(&free, &common, rate, &mut self.random) {
                    free -= ByteRanges::from(range.clone());
                    supplier.last_end = Some(range.end);
                    supplier.open.push(OpenRequest { range: range.clone(), sent: now });
                    requests.push((*peer, range));
                }
            }
            if supplier.is_fast_and_in_use(now) {
                fast_in_use += 1;
            }
        }
        requests
    }

    /// Returns the ranges that are requested, and not late yet.
    fn expected_ranges(&self, now: Instant) -> ByteRanges {
        let mut expected = ByteRanges::empty();
        for supplier in self.suppliers.values() {
            for request in &supplier.open {
                if supplier.is_in_time(request.sent, now) {
                    expected |= ByteRanges::from(request.range.clone());
                }
            }
        }
        expected
    }

    /// Returns the ranges that some partial holder has.
    fn common_ranges(&self) -> ByteRanges {
        let whole = 0..self.content.size;
        let mut common = ByteRanges::empty();
        for held in self.suppliers.values().filter_map(|supplier| supplier.held.as_ref()) {
            if !ranges::covers(held, &whole) {
                common |= held.clone();
            }
        }
        common
    }

    pub(super) fn note_answer(&mut self, now: Instant, peer: &PeerId, range: &Range<u64>, answer: PeerAnswer) {
        if matches!(answer, PeerAnswer::Stored(_)) {
            self.missing -= ByteRanges::from(range.clone());
        }
        let Some(supplier) = self.suppliers.get_mut(peer) else { return };
        supplier.open.retain(|request| request.range != *range);
        let was_question = range.is_empty();
        if was_question {
            supplier.asked = None;
        }
        supplier.has_answered = true;
        match answer {
            PeerAnswer::Stored(latency) => supplier.window.note_answer(range.end - range.start, latency),
            // A peer that has sent a wrong answer is not believed any more.
            PeerAnswer::Holds(_) if supplier.fault.is_some() => supplier.learn(now, None),
            PeerAnswer::Holds(held) => supplier.learn(now, Some(held)),
            // All requests on a connection fail together, as when a direct connection replaces a circuit. The first failure
            // has cleared `held`, and the others must not double the pause.
            PeerAnswer::Nothing if !was_question && supplier.held.is_none() => {}
            PeerAnswer::Nothing => supplier.learn(now, None),
            PeerAnswer::Wrong(fault) => {
                supplier.held = None;
                supplier.fault = Some(fault);
            }
        }
    }
}

impl Supplier {
    fn new(now: Instant) -> Self {
        Self {
            held: None,
            window: Window::default(),
            open: Vec::new(),
            last_end: None,
            asked: None,
            ask_at: now,
            pause: PAUSE,
            has_answered: false,
            fault: None,
        }
    }

    fn supplies(&self, missing: &ByteRanges) -> bool {
        self.held.as_ref().is_some_and(|held| held.intersects(missing))
    }

    fn is_fast_and_in_use(&self, now: Instant) -> bool {
        self.window.is_fast() && self.open.iter().any(|request| self.is_in_time(request.sent, now))
    }

    /// Whether the peer is not known to hold anything, and its answer to a question is still expected.
    fn is_being_searched(&self, now: Instant) -> bool {
        self.held.is_none() && self.asked.is_some_and(|asked| self.is_in_time(asked, now))
    }

    fn is_in_time(&self, sent: Instant, now: Instant) -> bool {
        now < sent + self.window.late_after()
    }

    /// Notes what the peer holds, and when to ask it again.
    fn learn(&mut self, now: Instant, held: Option<ByteRanges>) {
        self.pause = if held == self.held { LONGEST_PAUSE.min(2 * self.pause) } else { PAUSE };
        self.held = held;
        self.ask_at = now + self.pause;
    }

    /// Chooses the next range among the `free` bytes, which are missing and not expected from any peer. Avoids the `common`
    /// ones if it can.
    fn choose(&self, free: &ByteRanges, common: &ByteRanges, rate: u64, random: &mut SmallRng) -> Option<Range<u64>> {
        let open = ranges::union(self.open.iter().map(|request| request.range.clone()));
        let length = self.window.next_length(self.open.len(), ranges::bytes(&open), rate)?;
        let held = self.held.as_ref()?;
        let held_and_free = held & free;
        // A late request is free again, but only for other peers.
        let offered = &held_and_free - &open;
        let rare = &offered - common;
        let candidates: Vec<Range<u64>> = ranges::list(if rare.is_empty() { &offered } else { &rare }).collect();

        // Continue where the last request ended, if that is possible.
        if let Some(last_end) = self.last_end
            && let Some(run) = candidates.iter().find(|run| run.contains(&last_end))
        {
            return Some(last_end..run.end.min(last_end + length));
        }

        if candidates.is_empty() {
            return None;
        }
        let index: usize = random.random_range(0..candidates.len());
        let run = candidates.get(index)?;
        // Other fetchers choose among the same rare bytes, so each begins at a random block of them.
        let blocks = (run.end - run.start).div_ceil(BLOCK);
        let first_block: u64 = if rare.is_empty() { 0 } else { random.random_range(0..blocks) };
        let start = run.start + BLOCK * first_block;
        Some(start..run.end.min(start + length))
    }
}

#[cfg(test)]
#[path = "plan_tests.rs"]
mod tests;
