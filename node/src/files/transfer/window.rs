//! The *window* is how many parts are under way in one direction of a link to a relay. All transfers share it, and take turns.
//!
//! Messages wait behind those parts, so the window follows the delay, like a [holder's](crate::files::window). But a part cannot be
//! shortened, and on a slow link a single one is a long queue. So the delay is measured against the link's round trip, and not
//! against the fastest part.

use std::{
    sync::{Arc, Mutex, Weak},
    time::Duration,
};

use libp2p::PeerId;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::{
    files::lock,
    net::relay::{MAX_FILE_REQUESTS, wire::PART_LEN},
    util::sorted_map::SortedMap,
};

/// A part may wait in queues and for the relay's disk for this long, plus a round trip. While TCP's own window grows, a part often
/// takes that second round trip.
const QUEUEING: Duration = Duration::from_millis(30);
/// A single part leaves the link idle for a round trip. So there are at least two, unless a part takes this many round trips.
const SLOW_PART_TRIPS: u32 = 8;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Direction {
    Up,
    Down,
}

/// A node's windows. Each lasts while a transfer uses it.
#[derive(Debug, Default)]
pub(in crate::files) struct RelayWindows(Mutex<SortedMap<(PeerId, Direction), Weak<SharedWindow>>>);

impl RelayWindows {
    pub(super) fn get(&self, relay: PeerId, direction: Direction, round_trip: Duration) -> Arc<SharedWindow> {
        let mut all = lock(&self.0);
        if let Some(window) = all.get(&(relay, direction)).and_then(Weak::upgrade) {
            return window;
        }
        let size = WindowSize::new(round_trip);
        let turns = Arc::new(Semaphore::new(size.whole_parts()));
        let window = Arc::new(SharedWindow { size: Mutex::new(size), turns });
        all.retain(|_, window| window.strong_count() > 0);
        all.insert((relay, direction), Arc::downgrade(&window));
        window
    }
}

#[derive(Debug)]
pub(super) struct SharedWindow {
    size: Mutex<WindowSize>,
    /// One permit for each part that fits.
    turns: Arc<Semaphore>,
}

impl SharedWindow {
    /// Waits until another part fits. Cancel safe. `None` stands for a closed semaphore, and nothing closes it.
    pub(super) async fn turn(self: &Arc<Self>) -> Option<Turn> {
        let permit = self.turns.clone().acquire_owned().await.ok()?;
        Some(Turn { window: self.clone(), permit })
    }
}

/// One part's place in the window. Dropping it frees the place.
#[derive(Debug)]
pub(super) struct Turn {
    window: Arc<SharedWindow>,
    permit: OwnedSemaphorePermit,
}

impl Turn {
    /// Adjusts the window to how long a part of this many bytes has taken.
    pub(super) fn finish(self, bytes: u64, latency: Duration) {
        let Self { window, permit } = self;
        let mut size = lock(&window.size);
        let before = size.whole_parts();
        size.note_answer(bytes, latency);
        let after = size.whole_parts();
        if after < before {
            permit.forget();
        } else {
            window.turns.add_permits(after - before);
        }
    }
}

#[derive(Debug)]
struct WindowSize {
    parts: f64,
    round_trip: Duration,
}

impl WindowSize {
    fn new(round_trip: Duration) -> Self {
        Self { parts: 1., round_trip }
    }

    fn whole_parts(&self) -> usize {
        self.parts as usize
    }

    /// Changes the size by one part at most.
    fn note_answer(&mut self, bytes: u64, latency: Duration) {
        self.round_trip = self.round_trip.min(latency);
        let queueing = self.round_trip + QUEUEING;
        // Without a queue, the window doubles in each round trip.
        let has_queue = latency >= self.round_trip + queueing / 2;
        let target_latency = self.round_trip + queueing;
        let gain = if has_queue { target_latency.div_duration_f64(latency) - 1. } else { 1. };
        let weight = bytes as f64 / PART_LEN as f64;
        let is_slow = latency >= self.round_trip * SLOW_PART_TRIPS;
        let min_parts = if is_slow { 1. } else { 2. };
        self.parts = (self.parts + gain * weight).clamp(min_parts, MAX_FILE_REQUESTS as f64);
    }
}

#[cfg(test)]
mod tests {
    use std::collections::VecDeque;

    use futures::FutureExt;

    use super::*;

    /// Moves 25 MB over a link with one queue. Returns the use of the link, and the longest delay in its queue, in seconds.
    fn simulate(megabits: f64, round_trip: f64) -> (f64, f64) {
        const PARTS: u32 = 400;
        let part_time = PART_LEN as f64 * 8e-6 / megabits;
        let windows = RelayWindows::default();
        let relay = PeerId::random();
        // Two transfers must not queue more than one does.
        let transfers = [(); 2].map(|()| windows.get(relay, Direction::Up, Duration::from_secs_f64(round_trip)));
        let mut open = VecDeque::new();
        let mut now = 0_f64;
        let mut link_free = 0_f64;
        let mut longest_delay = 0_f64;
        for _ in 0..PARTS {
            while let Some(turn) = transfers.iter().find_map(|window| window.turn().now_or_never()) {
                link_free = link_free.max(now) + part_time;
                open.push_back((turn.unwrap(), now, link_free + round_trip));
            }
            longest_delay = longest_delay.max(link_free - now);
            let (turn, sent, answered) = open.pop_front().unwrap();
            turn.finish(PART_LEN as u64, Duration::from_secs_f64(answered - sent));
            now = answered;
        }
        (f64::from(PARTS) * part_time / now, longest_delay)
    }

    #[test]
    fn parts_fill_the_link_and_keep_its_queue_short() {
        for (megabits, round_trip, max_delay) in
            [(1., 0.05, 0.6), (5., 0.05, 0.25), (100., 0.05, 0.15), (100., 0.001, 0.1), (5., 0.3, 0.6)]
        {
            let (used, delay) = simulate(megabits, round_trip);
            assert!(used > 0.88, "{megabits} Mbit/s, {round_trip} s: {used}");
            assert!(delay < max_delay, "{megabits} Mbit/s, {round_trip} s: {delay}");
        }
    }
}
