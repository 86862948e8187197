//! The *window* is how many bytes are requested from one holder at a time.
//!
//! Chat shares the link, and waits behind whatever is queued there. So the window follows the delay, as in FAST TCP: it
//! settles where a response takes a little longer than the fastest one did.

use std::time::Duration;

use distchat_crdt::file::{BLOCK, wire::MAX_RANGE};

use crate::net::REQUESTS_PER_PEER;

const MIN_WINDOW: u64 = 2 * BLOCK;
/// A response may wait in queues for this long, plus an eighth of the least latency.
const QUEUEING: Duration = Duration::from_millis(40);
/// A response that exceeds the flow control limit of its stream takes a second round trip. Below this latency, that is cheap.
const LOW_LATENCY: Duration = Duration::from_millis(10);
/// The longest request to a holder without [`LOW_LATENCY`]. Its response takes one round trip.
const ONE_TRIP_RANGE: u64 = 15 * BLOCK;
/// No request counts as late before this time has passed.
const MIN_WAIT: Duration = Duration::from_secs(3);
/// The latency of a holder that has not sent any content yet.
const ASSUMED_LATENCY: Duration = Duration::from_millis(500);
/// Requests to fast holders are lengthened until a fetch sends about this many in a second. A request costs as much
/// processor time as two blocks of content, so on a busy machine more of them would only add to the delay.
const REQUESTS_PER_SECOND: u64 = 50;

#[derive(Debug)]
pub(super) struct Window {
    bytes: u64,
    least_latency: Option<Duration>,
}

impl Default for Window {
    fn default() -> Self {
        Self { bytes: MIN_WINDOW, least_latency: None }
    }
}

impl Window {
    /// Returns the length of the next request, if one may be sent beside those under way. `rate` is that of the whole fetch.
    pub(super) fn next_length(&self, open_requests: usize, open_bytes: u64, rate: u64) -> Option<u64> {
        let min_length = if self.is_fast() { rate / REQUESTS_PER_SECOND } else { 0 };
        // A third of the window, so that several requests overlap.
        let blocks = min_length.max(self.bytes / 3) / BLOCK;
        let length = (blocks * BLOCK).clamp(BLOCK, self.max_request_length());
        let fits = open_requests < REQUESTS_PER_PEER && open_bytes + length <= self.bytes;
        if open_requests == 0 || fits { Some(length) } else { None }
    }

    /// Whether the holder has ever delivered a range in less time than [`QUEUEING`].
    pub(super) fn is_fast(&self) -> bool {
        self.least_latency.is_some_and(|least| least < QUEUEING)
    }

    /// Adjusts the window to a response with this many bytes.
    pub(super) fn note_answer(&mut self, bytes: u64, latency: Duration) {
        let least = self.least_latency.unwrap_or(latency).min(latency);
        self.least_latency = Some(least);
        let queueing = least / 8 + QUEUEING;
        // Without a queue, the window doubles in each round trip. With one, it grows below the target latency, and shrinks
        // above it.
        let has_queue = latency >= least + queueing / 2;
        let target_latency = least + queueing;
        let gain = if has_queue { target_latency.div_duration_f64(latency) - 1. } else { 1. };
        let change = (bytes as f64 * gain) as i64;
        let max_window = self.max_request_length() * REQUESTS_PER_PEER as u64;
        self.bytes = self.bytes.saturating_add_signed(change).clamp(MIN_WINDOW, max_window);
    }

    /// After how long a request is so late that another holder is asked, too.
    pub(super) fn late_after(&self) -> Duration {
        MIN_WAIT + 4 * self.least_latency.unwrap_or(ASSUMED_LATENCY)
    }

    fn max_request_length(&self) -> u64 {
        if self.least_latency.is_some_and(|least| least < LOW_LATENCY) { MAX_RANGE } else { ONE_TRIP_RANGE }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::VecDeque;

    use super::*;

    /// The times are in seconds.
    struct SimTransfer {
        sent: f64,
        arrived: f64,
        length: u64,
    }

    /// Fetches over a link with one queue for a minute. Returns the use of the link, and the last delay in the queue.
    fn simulate(kilobits: f64, round_trip: f64) -> (f64, f64) {
        let rate = kilobits * 1000. / 8.;
        let mut window = Window::default();
        let mut open = VecDeque::<SimTransfer>::new();
        let mut now = 0_f64;
        let mut link_free = 0_f64;
        let mut got = 0_u64;
        while now < 60. {
            while let Some(length) =
                window.next_length(open.len(), open.iter().map(|transfer| transfer.length).sum(), 0)
            {
                link_free = link_free.max(now + round_trip) + length as f64 / rate;
                open.push_back(SimTransfer { sent: now, arrived: link_free, length });
            }
            let SimTransfer { sent, arrived, length } = open.pop_front().unwrap();
            window.note_answer(length, Duration::from_secs_f64(arrived - sent));
            now = arrived;
            got += length;
        }
        (got as f64 / rate / now, link_free - now - round_trip)
    }

    #[test]
    fn fills_the_link_and_keeps_its_queue_short() {
        for (kilobits, round_trip) in [(64., 0.3), (1e3, 0.001), (1e3, 0.3), (1e5, 0.001), (1e5, 0.05), (5e4, 0.3)] {
            let (used, queued) = simulate(kilobits, round_trip);
            assert!(used > 0.9, "{kilobits} kbit/s, {round_trip} s: {used}");
            assert!(kilobits < 1e4 || queued < 0.1, "{kilobits} kbit/s, {round_trip} s: {queued}");
        }
    }
}
