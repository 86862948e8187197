//! Decides which range is requested from which peer. It does no I/O, and reads no clock.
//!
//! A fetch goes forward from random places, so a class that fetches together soon holds different parts. Whoever holds all
//! is asked first for what nobody else has.

use std::{
    collections::BTreeMap,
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

/// With so many useful holders, no further peers are asked.
const ENOUGH_HOLDERS: usize = 12;
/// How many fast holders are used at a time. More would only share the same link.
const FAST_HOLDERS: usize = 3;
/// How many peers that are not known to hold anything are asked at a time.
const SEARCHING: usize = 6;
/// The pause before a peer is asked again what it holds. It doubles while the answer stays the same.
const PAUSE: Duration = Duration::from_millis(250);
const LONGEST_PAUSE: Duration = Duration::from_secs(30);

/// What a peer has answered. An empty range has asked what it holds.
#[derive(Debug)]
pub(super) enum Answer {
    Holds(ByteRanges),
    /// The range is verified and stored. Its response took this long.
    Stored(Duration),
    /// Absent, busy, or no answer.
    Nothing,
    Wrong(FileError),
}

#[derive(Debug)]
struct Source {
    /// `None` if it has nothing and is not fetching, as far as is known.
    held: Option<ByteRanges>,
    window: Window,
    /// The requests for content that are under way, and when each was sent.
    open: Vec<(Range<u64>, Instant)>,
    /// Where the last request ended.
    cursor: Option<u64>,
    /// When it was asked what it holds, if it has not answered yet.
    asked: Option<Instant>,
    ask_at: Instant,
    pause: Duration,
    has_answered: bool,
    /// Why it is no longer used.
    fault: Option<FileError>,
}

#[derive(Debug)]
pub(super) struct Plan {
    content: ContentId,
    missing: ByteRanges,
    sources: BTreeMap<PeerId, Source>,
    /// The peers in the order in which they are asked.
    order: Vec<PeerId>,
    random: SmallRng,
}

impl Plan {
    pub(super) fn new(content: ContentId, held: &ByteRanges, seed: u64) -> Self {
        let missing = &ByteRanges::from(0..content.size) - held;
        Self { content, missing, sources: BTreeMap::new(), order: Vec::new(), random: SmallRng::seed_from_u64(seed) }
    }

    /// Sets who is in the room, and whether each is the sender, who is asked first.
    pub(super) fn set_peers(&mut self, now: Instant, mut peers: Vec<(PeerId, bool)>) {
        peers.shuffle(&mut self.random);
        peers.sort_by_key(|(_, is_sender)| !is_sender);
        self.order = peers.into_iter().map(|(peer, _)| peer).collect();
        let mut known = std::mem::take(&mut self.sources);
        self.sources = self.order.iter().map(|peer| (*peer, known.remove(peer).unwrap_or(Source::new(now)))).collect();
    }

    pub(super) fn done(&self) -> u64 {
        self.content.size - ranges::bytes(&self.missing)
    }

    pub(super) fn is_complete(&self) -> bool {
        self.missing.is_empty()
    }

    /// Whether some peer holds something that is missing.
    pub(super) fn has_supply(&self) -> bool {
        self.sources.values().any(|source| source.supplies(&self.missing))
    }

    pub(super) fn has_asked_all(&self) -> bool {
        self.sources.values().all(|source| source.has_answered && source.open.is_empty())
    }

    /// Whether peers are fetching, too, and may soon hold more.
    pub(super) fn has_fellows(&self) -> bool {
        self.sources.values().any(|source| source.held.is_some())
    }

    pub(super) fn fault(&self) -> Option<FileError> {
        self.sources.values().find_map(|source| source.fault.clone())
    }

    /// Returns the peers to ask now what they hold.
    pub(super) fn questions(&mut self, now: Instant) -> Vec<PeerId> {
        let holders = self.sources.values().filter(|source| source.supplies(&self.missing)).count();
        let is_searched = |source: &&Source| {
            source.held.is_none() && source.asked.is_some_and(|asked| now < asked + source.window.patience())
        };
        let searched = self.sources.values().filter(is_searched).count();
        let mut places = if holders < ENOUGH_HOLDERS { SEARCHING.saturating_sub(searched) } else { 0 };
        let (whole, mut asked) = (0..self.content.size, Vec::new());
        // Those who were never asked come first.
        self.order.sort_by_key(|peer| self.sources.get(peer).is_some_and(|source| source.has_answered));
        for peer in &self.order {
            let Some(source) = self.sources.get_mut(peer) else { continue };
            let is_due = source.asked.is_none() && source.fault.is_none() && source.ask_at <= now;
            if is_due && source.held.as_ref().map_or(places > 0, |held| !ranges::covers(held, &whole)) {
                places -= usize::from(source.held.is_none());
                source.asked = Some(now);
                asked.push(*peer);
            }
        }
        asked
    }

    /// Returns the requests for content to send now. `rate` is that of the fetch so far.
    pub(super) fn requests(&mut self, now: Instant, rate: u64) -> Vec<(PeerId, Range<u64>)> {
        let whole = 0..self.content.size;
        let in_time = self.sources.values().flat_map(|source| {
            source
                .open
                .iter()
                .filter(|(_, sent)| now < *sent + source.window.patience())
                .map(|(range, _)| range.clone())
        });
        let mut free = &self.missing - &ranges::union(in_time);
        let mut common = ByteRanges::empty();
        for held in self.sources.values().filter_map(|source| source.held.as_ref()) {
            if !ranges::covers(held, &whole) {
                common |= held.clone();
            }
        }
        let mut requests = Vec::new();
        let mut in_use = self.sources.values().filter(|source| source.is_fast_and_in_use(now)).count();
        for peer in &self.order {
            let Some(source) = self.sources.get_mut(peer) else { continue };
            in_use -= usize::from(source.is_fast_and_in_use(now));
            while (in_use < FAST_HOLDERS || !source.window.is_fast())
                && let Some(range) = source.choose(&free, &common, rate, &mut self.random)
            {
                free -= ByteRanges::from(range.clone());
                source.cursor = Some(range.end);
                source.open.push((range.clone(), now));
                requests.push((*peer, range));
            }
            in_use += usize::from(source.is_fast_and_in_use(now));
        }
        requests
    }

    pub(super) fn answered(&mut self, now: Instant, peer: &PeerId, range: &Range<u64>, answer: Answer) {
        if matches!(answer, Answer::Stored(_)) {
            self.missing -= ByteRanges::from(range.clone());
        }
        let Some(source) = self.sources.get_mut(peer) else { return };
        source.open.retain(|(open, _)| open != range);
        source.asked.take_if(|_| range.is_empty());
        source.has_answered = true;
        match answer {
            Answer::Stored(latency) => source.window.answered(range.end - range.start, latency),
            Answer::Holds(held) if source.fault.is_none() => source.learn(now, Some(held)),
            // All requests on a connection fail together, as when a punched one replaces a circuit. That counts once.
            Answer::Nothing if !range.is_empty() && source.held.is_none() => {}
            Answer::Holds(_) | Answer::Nothing => source.learn(now, None),
            Answer::Wrong(fault) => (source.held, source.fault) = (None, Some(fault)),
        }
    }
}

impl Source {
    fn new(now: Instant) -> Self {
        let (held, window, open, cursor, asked, has_answered, fault) = Default::default();
        Self { held, window, open, cursor, asked, ask_at: now, pause: PAUSE, has_answered, fault }
    }

    fn supplies(&self, missing: &ByteRanges) -> bool {
        self.held.as_ref().is_some_and(|held| held.intersects(missing))
    }

    fn is_fast_and_in_use(&self, now: Instant) -> bool {
        self.window.is_fast() && self.open.iter().any(|(_, sent)| now < *sent + self.window.patience())
    }

    fn learn(&mut self, now: Instant, held: Option<ByteRanges>) {
        self.pause = if held == self.held { LONGEST_PAUSE.min(2 * self.pause) } else { PAUSE };
        (self.held, self.ask_at) = (held, now + self.pause);
    }

    /// Chooses among the `free` bytes, and avoids the `common` ones if it can.
    fn choose(&self, free: &ByteRanges, common: &ByteRanges, rate: u64, random: &mut SmallRng) -> Option<Range<u64>> {
        let open = ranges::union(self.open.iter().map(|(range, _)| range.clone()));
        let length = self.window.allows(self.open.len(), ranges::bytes(&open), rate)?;
        let offered = &(self.held.as_ref()? & free) - &open;
        let rare = &offered - common;
        let candidates: Vec<Range<u64>> = ranges::list(if rare.is_empty() { &offered } else { &rare }).collect();
        let next = self.cursor.and_then(|at| candidates.iter().find(|run| run.contains(&at)).map(|run| at..run.end));
        let run = next.or_else(|| {
            let run = candidates.get(random.random_range(0..candidates.len().max(1)))?;
            // Other fetchers choose among the same rare bytes.
            let blocks = if rare.is_empty() { 1 } else { (run.end - run.start).div_ceil(BLOCK) };
            Some(run.start + BLOCK * random.random_range(0..blocks)..run.end)
        })?;
        Some(run.start..run.end.min(run.start + length))
    }
}

#[cfg(test)]
#[path = "plan_tests.rs"]
mod tests;
