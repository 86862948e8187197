//! Flow control for one peer: how long a page may be, and how many requests may be in flight.
//!
//! The *window* is the number of bytes in flight. It is sized so that a request is answered within a *target* time of
//! a little more than the shortest possible. That keeps the link busy, and bounds the queue behind which a new
//! message waits. Each answer is a sample: if it came early the window grows, and if it came late it shrinks.

use std::{collections::VecDeque, time::Duration};

use super::{FetchNumbers, MAX_PAGE, Request, Response, RoomGreeting, answer::SUMMARY_LEN};
use crate::MAX_MESSAGE;

/// The shortest page. A request and its framing cost some 500 bytes.
pub(super) const MIN_PAGE: usize = 8 * 1024;
/// The longest page on a *long link*: one with a round trip of [`LONG_LINK`] or more.
/// The transport lets one answer deliver only 256 KiB in a round trip.
const LONG_LINK_PAGE: usize = 240 * 1024;
const LONG_LINK: Duration = Duration::from_millis(20);
/// How many pages a window is divided into, unless they would be too short or too long.
const PAGES_PER_WINDOW: usize = 4;
/// The largest window, for one peer and for all peers of a transfer together.
pub(super) const MAX_WINDOW: usize = 6 * MAX_PAGE;
/// How many requests may be in flight on a long link.
const MAX_REQUESTS: usize = 24;
/// How many bytes the window may grow for each byte delivered. Growth is limited because a short burst can pass even a
/// slow link at full speed.
const GROWTH: usize = 3;
/// How long data may queue on the link.
const MAX_QUEUE_TIME: Duration = Duration::from_millis(250);
/// The longest round trip that is believed. A longer one was measured behind a queue.
const MAX_ROUND_TRIP: Duration = Duration::from_millis(500);
/// The longest time that the peer's disk is believed to take for any page.
const MAX_DISK_TIME: Duration = Duration::from_secs(1);
/// How much longer than usual a slow link is waited for, at most.
const MAX_SLACK: Duration = Duration::from_secs(40);
/// How many unanswered requests are remembered.
const MAX_SENT: usize = 2 * MAX_REQUESTS;

/// What is known about the link to a peer.
#[derive(Debug, Default)]
pub(super) struct Window {
    /// The size of the window. Even at 0, a page of [`MIN_PAGE`] may be asked for.
    bytes: usize,
    /// The shortest time that any answer took.
    round_trip: Option<Duration>,
    /// The shortest time that a page or an offer took, which includes the peer's disk, and the bytes in flight then.
    quickest: Option<Sample>,
    /// How long the last exchange took that moved at least half of [`MIN_PAGE`].
    latency: Duration,
    /// Like `latency`, but it falls only slowly: on a congested link, quick answers alternate with long stalls.
    peak_latency: Duration,
    /// How many bytes have been delivered in either direction.
    delivered: usize,
    /// The numbers of the last request, and of the last one that was answered with a page.
    numbers: FetchNumbers,
    sent: VecDeque<SentRequest>,
}

/// How long an answer took, and how many bytes were in flight meanwhile.
#[derive(Clone, Copy, Debug)]
struct Sample {
    took: Duration,
    in_flight: usize,
}

/// A request, and the state of the window when it was sent.
#[derive(Debug)]
struct SentRequest {
    id: u64,
    /// See [`FetchNumbers::own`].
    number: u32,
    at: Duration,
    /// The bytes of messages in the request. Only an offer has any.
    offered: usize,
    page_limit: usize,
    window: usize,
    delivered: usize,
}

impl Window {
    /// The longest page to ask for or to offer now.
    pub(super) fn page_limit(&self) -> usize {
        let pages = (self.bytes / MIN_PAGE).clamp(1, PAGES_PER_WINDOW);
        (self.bytes / pages).clamp(MIN_PAGE, if self.is_long() { LONG_LINK_PAGE } else { MAX_PAGE })
    }

    /// How many requests may be in flight.
    pub(super) fn max_requests(&self) -> usize {
        // With one request the link idles for a round trip after each page. That matters unless a page takes far longer.
        let idling_matters = self.round_trip() * 20 > self.latency;
        let most = if self.is_long() { MAX_REQUESTS } else { PAGES_PER_WINDOW };
        let least = if idling_matters { 2 } else { 1 };
        (self.bytes / self.page_limit()).clamp(least, most)
    }

    /// The bytes of the window that are travelling, rather than waiting in a queue. Of the target time,
    /// [`MAX_QUEUE_TIME`] is spent waiting, and the window divides in the same proportion.
    pub(super) fn travelling_bytes(&self) -> usize {
        scale(self.bytes, self.target() - MAX_QUEUE_TIME, self.target())
    }

    /// How much longer than usual to wait for this peer, because its answers have been slow.
    pub(super) fn slack(&self) -> Duration {
        (self.peak_latency.saturating_sub(self.target()) * 4).min(MAX_SLACK)
    }

    /// Notes a request, and numbers it if it is a fetch.
    pub(super) fn on_request(&mut self, now: Duration, id: u64, request: &mut Request) {
        if self.sent.len() >= MAX_SENT {
            self.sent.pop_front();
        }
        self.numbers.own = self.numbers.own.wrapping_add(1);
        if let Request::Fetch(fetch) = request {
            fetch.set_numbers(self.numbers);
        }
        let offered = if let Request::Offer(offer) = request { offer.messages.len() } else { 0 };
        self.sent.push_back(SentRequest {
            id,
            number: self.numbers.own,
            at: now,
            offered,
            page_limit: self.page_limit(),
            window: self.bytes,
            delivered: self.delivered,
        });
    }

    /// Takes an answer as a sample, even if its session is over: the link has carried it.
    pub(super) fn on_answer(&mut self, now: Duration, id: u64, response: &Response) {
        let Some(position) = self.sent.iter().position(|sent| sent.id == id) else { return };
        let Some(sent) = self.sent.remove(position) else { return };
        let took = now.saturating_sub(sent.at);
        self.round_trip = Some(self.round_trip.map_or(took, |shortest| shortest.min(took)));
        let mut bytes = sent.offered + length(response);
        if let Response::Page(page) = response {
            self.numbers.acknowledged = sent.number;
            // A full page ends before its limit if the next message is long. The unused space counts as delivered, because
            // only delivered bytes let the window grow.
            let is_full = !page.cuts.is_empty();
            if is_full {
                bytes += sent.page_limit.saturating_sub(bytes).min(MAX_MESSAGE);
            }
        }
        self.delivered = self.delivered.wrapping_add(bytes);
        // What was delivered while this request was open has shared the link with it.
        let in_flight = self.delivered.wrapping_sub(sent.delivered);
        let sample = Sample { took, in_flight };
        if bytes >= MIN_PAGE / 2 {
            self.latency = took;
            self.peak_latency = took.max(self.peak_latency * 7 / 8);
            let is_quickest = self.quickest.is_none_or(|quickest| took < quickest.took);
            // Tree nodes come from memory, so they say nothing about the peer's disk.
            if is_quickest && !matches!(response, Response::Nodes(_)) {
                self.quickest = Some(sample);
            }
        }

        if took > self.target() {
            self.shrink(took, sent.window);
        } else {
            self.grow(sample, bytes);
        }
    }

    /// Shrinks the window after a late answer.
    fn shrink(&mut self, took: Duration, window_when_sent: usize) {
        // A large window overflows short queues on the way. Resending the lost packet delays all later answers by a round
        // trip or two. That is no time in a queue, so it does not count.
        let recovery = if self.bytes > LONG_LINK_PAGE { 2 * self.round_trip() } else { Duration::ZERO };
        let queued = took.saturating_sub(recovery);
        let target = self.target();
        if queued > target {
            self.bytes = self.bytes.min(scale(window_when_sent, target, queued));
        }
    }

    /// Grows the window after an answer that delivered these bytes in time.
    fn grow(&mut self, sample: Sample, delivered: usize) {
        let Sample { took, in_flight } = sample;
        // If twice the bytes take about the same time, the link is not the bottleneck.
        let has_spare_capacity =
            self.quickest.is_some_and(|quickest| took <= quickest.took * 9 / 8 && in_flight >= 2 * quickest.in_flight);
        let capacity = if has_spare_capacity { MAX_WINDOW } else { scale(in_flight, self.target(), took) };
        let grown = capacity.min(self.bytes + GROWTH * delivered);
        self.bytes = self.bytes.max(grown).min(MAX_WINDOW);
    }

    /// Begins again with the smallest window, because a request was not answered.
    pub(super) fn on_no_answer(&mut self) {
        self.bytes = 0;
    }

    fn round_trip(&self) -> Duration {
        self.round_trip.unwrap_or_default().min(MAX_ROUND_TRIP)
    }

    fn is_long(&self) -> bool {
        self.round_trip() >= LONG_LINK
    }

    /// How long a request should take: what it takes without a queue, and the allowed time in one.
    fn target(&self) -> Duration {
        let quickest = self.quickest.map_or(Duration::ZERO, |sample| sample.took.min(MAX_DISK_TIME));
        quickest.max(self.round_trip() * 3 / 2) + MAX_QUEUE_TIME
    }
}

/// Returns `bytes * times / by`.
fn scale(bytes: usize, times: Duration, by: Duration) -> usize {
    usize::try_from(bytes as u128 * times.as_micros() / by.as_micros().max(1)).unwrap_or(usize::MAX)
}

/// The approximate length of the messages or tree nodes in an answer.
fn length(response: &Response) -> usize {
    let tail = |room: &RoomGreeting| match room {
        RoomGreeting::Differs(difference) => difference.tail.as_ref().map_or(0, |tail| tail.messages.len()),
        RoomGreeting::Equal(_) | RoomGreeting::Refused(_) => 0,
    };
    match response {
        Response::Page(page) => page.messages.len(),
        Response::Hello(greeting) => greeting.rooms.iter().map(tail).sum(),
        Response::Nodes(nodes) => nodes.summaries.len() * SUMMARY_LEN,
        Response::Entered(_) | Response::Offered(_) | Response::Have(_) | Response::Refused(_) => 0,
    }
}
