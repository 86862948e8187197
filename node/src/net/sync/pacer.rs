//! Paces the pages of peers that share a slow link.
//!
//! A *page* is the batch of messages that answers a *fetch*. Each fetch also *acknowledges* the last page that has arrived.
//!
//! An asker cannot have less than one page under way, nor TCP less than a few packets. Thus many askers overflow the
//! queue of a link that they share, and a new message waits for TCP's retransmission timeouts. Only the answerer sees all
//! of them. It sends their short pages in turn, with a *gap* between any two. The gap grows when a page is acknowledged
//! late, and shrinks when one is early.
//!
//! The right gap keeps the link's queue from growing, but does not shorten it. So while pages seem to be stuck in that
//! queue (a *backlog*), turns are left out, and the queue drains. Peers that come together begin with a backlog, because the
//! answer to each one's first request carries the newest messages.
//!
//! A peer whose pages are early time after time is not behind that queue. It earns *credit*: pages that need not wait.

use std::{
    collections::VecDeque,
    time::{Duration, Instant},
};

use distchat_crdt::sync::{Request, Response};
use libp2p::PeerId;

use crate::util::sorted_map::SortedMap;

/// The shortest page that askers ask for. The gap is meant for a page of this length, and is scaled for others.
const PAGE: usize = 8 * 1024;
/// The longest page that is paced. An asker that wants longer ones can still slow down by itself, by asking for less.
const MAX_PACED: usize = 2 * PAGE;
/// The shortest page whose time can be compared with that of others.
const MIN_TIMED: usize = PAGE * 3 / 4;
/// Pages are held only while at least this many peers are fetching.
const MIN_FETCHING: usize = 3;
/// A peer that has acknowledged a page this quickly is not behind a slow link.
const FAST_ACK: Duration = Duration::from_millis(20);
/// How much longer than its peer's quickest a page should take. Beyond that it is late.
const QUEUE_DELAY: Duration = Duration::from_millis(80);
/// By what fraction one acknowledgement changes the gap at most.
const GAP_STEP: f64 = 0.015;
/// By what fraction of the gap it also moves the next turn at most. Without this, the queue's length would swing.
const TURN_STEP: f64 = 0.15;
/// The gap at first, which is about 1 Mbit/s, and at least and at most.
const FIRST_GAP: Duration = Duration::from_millis(70);
const MIN_GAP: Duration = Duration::from_millis(1);
const MAX_GAP: Duration = Duration::from_secs(2);
/// How many turns in a row a backlog leaves out at most. Peers that have gone silent must not stop the others.
const MAX_SKIPPED: usize = 3;
/// How much of a delay, such as a late timer, is made up for by the next page.
const MAX_MADE_UP_DELAY: Duration = Duration::from_millis(20);
/// The credit of a new peer.
const NEW_CREDIT: i8 = -2;
/// The credit after a late page.
const LATE_CREDIT: i8 = -8;
/// As many short pages as an asker requests at a time.
const MAX_CREDIT: i8 = 4;
/// How long a page is held at most. Askers wait 15 s.
const MAX_HOLD: Duration = Duration::from_secs(4);
/// For how long after its last page a peer counts as fetching.
const FETCHING_WINDOW: Duration = Duration::from_secs(5);
/// How many unacknowledged pages of a peer are remembered.
const MAX_SENT: usize = 16;

/// Identifies the page that answers a fetch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct PageId {
    peer: PeerId,
    handle: u32,
    number: u32,
}

/// A page that is paced.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PacedPage {
    id: PageId,
    bytes: usize,
    /// Whether the page calls for another fetch, which will acknowledge it.
    has_more: bool,
}

/// Holds a `T`, the response to send, for each page. The number of pages is limited by [`super::send_buffer`].
#[derive(Debug)]
pub(crate) struct Pacer<T> {
    flows: SortedMap<PeerId, Flow<T>>,
    gap: Duration,
    /// When the next turn is, without a backlog.
    turn: Instant,
}

/// The pages to one peer.
#[derive(Debug)]
struct Flow<T> {
    /// The room that it fetches from.
    handle: u32,
    held: VecDeque<HeldPage<T>>,
    /// The pages that are not acknowledged yet.
    sent: VecDeque<(Instant, PacedPage)>,
    /// When the last page was sent.
    served: Option<Instant>,
    /// When the last page was acknowledged.
    acknowledged: Instant,
    /// The shortest time from sending a page to its acknowledgement.
    quickest: Option<Duration>,
    /// How many pages may be under way out of turn. If negative, that many must be early first.
    credit: i8,
    /// Whether the peer's pages never wait: its link is fast, or slow for reasons that pacing cannot help.
    is_exempt: bool,
}

/// A page that waits for its turn.
#[derive(Debug)]
struct HeldPage<T> {
    since: Instant,
    page: PacedPage,
    item: T,
}

impl<T> Pacer<T> {
    pub(crate) fn new(now: Instant) -> Self {
        Self { flows: SortedMap::new(), gap: FIRST_GAP, turn: now }
    }

    /// Takes the acknowledgement in a request. Returns the id of the page that it asks for. `None` unless it is a fetch
    /// whose asker numbers its fetches, without which it cannot acknowledge a page.
    pub(crate) fn on_request(&mut self, now: Instant, peer: PeerId, request: &Request) -> Option<PageId> {
        let Request::Fetch(fetch) = request else { return None };
        let numbers = fetch.numbers()?;
        let handle = fetch.handle;
        self.on_acknowledgement(now, PageId { peer, handle, number: numbers.acknowledged });
        Some(PageId { peer, handle, number: numbers.own })
    }

    /// How long the answer to a request may be, or `usize::MAX` for no limit. A peer that must wait for its turns gets the
    /// shortest pages, because a longer one would overflow the link's queue by itself.
    pub(crate) fn space(&self, peer: &PeerId, request: &Request) -> usize {
        let is_short = matches!(request, Request::Fetch(fetch) if fetch.page_limit() <= MAX_PACED);
        let waits = self.flows.get(peer).is_some_and(|flow| !flow.is_exempt && flow.credit <= 0);
        if is_short && waits && self.is_contended() { PAGE } else { usize::MAX }
    }

    fn on_acknowledgement(&mut self, now: Instant, id: PageId) {
        let is_holding = self.flows.values().any(|flow| !flow.held.is_empty());
        let Some(flow) = self.flows.get_mut(&id.peer).filter(|flow| !flow.is_exempt) else { return };
        let Some(at) = flow.sent.iter().position(|(_, page)| page.id == id) else { return };
        // The earlier pages are acknowledged with this one, but only this one is timed.
        let Some((sent_at, page)) = flow.sent.drain(..=at).next_back() else { return };
        let took = now - sent_at;
        // This leaves out the wait for the peer's own previous page, which other peers have not caused.
        let took_alone = now - sent_at.max(flow.acknowledged);
        flow.acknowledged = now;
        if page.bytes < MIN_TIMED {
            return;
        }

        let quickest = match flow.quickest {
            Some(before) => before.min(took),
            None => took,
        };
        // If this page is far quicker than all earlier ones, those waited in a queue, and the timing starts afresh.
        let is_first_timing = flow.quickest.is_none_or(|before| before > took + QUEUE_DELAY);
        flow.quickest = Some(quickest);

        let is_late = took_alone > quickest + QUEUE_DELAY;
        let is_early = took < quickest + QUEUE_DELAY / 2;
        if is_late {
            flow.credit = LATE_CREDIT;
        } else if is_early {
            flow.credit = (flow.credit + 1).min(MAX_CREDIT);
        }
        // If a late page took well less than the gap, it has met no other page in the queue. Pacing cannot help then.
        let is_late_by_itself = is_late && self.gap > took_alone * 3 / 2;
        flow.is_exempt = took < FAST_ACK || is_late_by_itself;
        // While no page is held, the gap is not what determines the times.
        if is_holding && !is_first_timing {
            let queued = if is_late {
                // One retransmission must not count as a long queue.
                (took_alone - quickest).min(2 * QUEUE_DELAY)
            } else {
                // A page that was not late must not widen the gap.
                (took - quickest).min(QUEUE_DELAY)
            };
            let lateness = queued.div_duration_f64(QUEUE_DELAY) - 1.;
            self.adjust(lateness);
        }
    }

    /// Adjusts the pace to a page that was early (down to -1) or late (up to 1).
    fn adjust(&mut self, lateness: f64) {
        self.gap = self.gap.mul_f64(1. + lateness * GAP_STEP).clamp(MIN_GAP, MAX_GAP);
        let shift = self.gap.mul_f64(lateness.abs() * TURN_STEP);
        self.turn = if lateness > 0. { self.turn + shift } else { self.turn.checked_sub(shift).unwrap_or(self.turn) };
    }

    /// Returns the page in a response, if it is to be paced.
    ///
    /// Pacing begins with the first page of a room that leaves more to fetch. If a room needs only one page, no further
    /// fetch would acknowledge it.
    pub(crate) fn page(&self, id: PageId, response: &Response) -> Option<PacedPage> {
        let Response::Page(page) = response else { return None };
        let bytes = page.messages.len();
        // `cuts` divide what did not fit into the page.
        let has_more = !page.cuts.is_empty();
        let is_fetching = has_more || self.flows.get(&id.peer).is_some_and(|flow| flow.handle == id.handle);
        if is_fetching && bytes <= MAX_PACED { Some(PacedPage { id, bytes, has_more }) } else { None }
    }

    /// Adds a page, which [`Self::next`] returns when it may be sent.
    pub(crate) fn add(&mut self, now: Instant, page: PacedPage, item: T) {
        self.flows.retain(|_, flow| !flow.held.is_empty() || flow.served.is_some_and(|at| now < at + FETCHING_WINDOW));
        // The next peers may be behind another link, so the gap is found anew.
        if self.flows.is_empty() {
            *self = Self::new(now);
        }
        let flow = self.flows.entry(page.id.peer).or_insert_with(|| Flow::new(now, page.id.handle));
        flow.handle = page.id.handle;
        flow.held.push_back(HeldPage { since: now, page, item });
    }

    /// When to call [`Self::next`] again, if any page is held.
    pub(crate) fn deadline(&self) -> Option<Instant> {
        let oldest = self.flows.values().filter_map(|flow| flow.held.front()).map(|held| held.since).min()?;
        Some(self.next_turn().min(oldest + MAX_HOLD))
    }

    /// Returns a page that may be sent now.
    pub(crate) fn next(&mut self, now: Instant) -> Option<T> {
        let is_contended = self.is_contended();
        if let Some(flow) = self.flows.values_mut().find(|flow| flow.passes(now, is_contended)) {
            return flow.send(now).map(|(_, item)| item);
        }
        let turn = self.next_turn();
        if now < turn {
            return None;
        }
        let waiting = self.flows.values_mut().filter(|flow| !flow.held.is_empty());
        let longest_unserved = waiting.min_by_key(|flow| flow.served)?;
        let (page, item) = longest_unserved.send(now)?;
        let gap = self.gap.mul_f64(page.bytes as f64 / PAGE as f64);
        let delay = (now - turn).min(MAX_MADE_UP_DELAY);
        self.turn = now + gap.saturating_sub(delay);
        Some(item)
    }

    /// Forgets a peer, and returns its held pages.
    pub(crate) fn remove_peer(&mut self, peer: &PeerId) -> impl Iterator<Item = T> + use<T> {
        self.flows.remove(peer).into_iter().flat_map(|flow| flow.held).map(|held| held.item)
    }

    fn next_turn(&self) -> Instant {
        self.turn + self.gap * self.backlog(self.turn).min(MAX_SKIPPED) as u32
    }

    /// How many turns to leave out: one for each peer whose first page is under way, and one for each late peer but the
    /// first.
    fn backlog(&self, at: Instant) -> usize {
        let mut untimed = 0;
        let mut late: usize = 0;
        for flow in self.flows.values() {
            let Some(sent) = flow.unacknowledged_since() else { continue };
            match flow.quickest {
                // A peer's first timing needs an empty queue. Otherwise its `quickest` would include a wait, and all
                // its pages would seem early.
                None => untimed += 1,
                Some(quickest) if at > sent + quickest + QUEUE_DELAY => late += 1,
                Some(_) => {}
            }
        }
        // A single peer may be late for reasons of its own.
        untimed + late.saturating_sub(1)
    }

    fn is_contended(&self) -> bool {
        self.flows.values().filter(|flow| !flow.is_exempt).count() >= MIN_FETCHING
    }
}

impl<T> Flow<T> {
    fn new(now: Instant, handle: u32) -> Self {
        Self {
            handle,
            held: VecDeque::new(),
            sent: VecDeque::new(),
            served: None,
            acknowledged: now,
            quickest: None,
            credit: NEW_CREDIT,
            is_exempt: false,
        }
    }

    /// When the oldest page was sent whose acknowledgement is still to come.
    fn unacknowledged_since(&self) -> Option<Instant> {
        if self.is_exempt {
            return None;
        }
        let (sent, _) = self.sent.iter().find(|(_, page)| page.has_more)?;
        Some(*sent)
    }

    /// Whether a page is held that need not wait for its turn.
    fn passes(&self, now: Instant, is_contended: bool) -> bool {
        let has_credit = usize::try_from(self.credit).is_ok_and(|credit| self.sent.len() < credit);
        let is_free = !is_contended || self.is_exempt || has_credit;
        self.held.front().is_some_and(|held| is_free || now >= held.since + MAX_HOLD)
    }

    fn send(&mut self, now: Instant) -> Option<(PacedPage, T)> {
        let HeldPage { page, item, .. } = self.held.pop_front()?;
        if self.sent.len() == MAX_SENT {
            self.sent.pop_front();
        }
        self.sent.push_back((now, page));
        self.served = Some(now);
        Some((page, item))
    }
}

#[cfg(test)]
#[path = "pacer_tests.rs"]
mod tests;
