//! Decides when gossipsub is polled. gossipsub's *heartbeat*, the periodic upkeep of its meshes and caches, runs only then.
//!
//! A beat wakes several threads and looks at every topic, but has work only for a while after something has happened.
//! Gossip is *lively* during that while, and *rests* afterwards.
//!
//! A *graft* asks to join a peer's mesh, and a *prune* leaves it. A *back-off* is the time after a prune in which no
//! graft may follow.

use std::time::{Duration, Instant};

use super::{FromHandler, control::is_one_of};

/// How long the heartbeat goes on after a frame: until the frame has left the cache.
const AFTER_FRAME: Duration = Duration::from_secs(6);
/// The same after something that may change a mesh: until its back-offs are over.
const AFTER_CHANGE: Duration = Duration::from_secs(90);
/// The time between beats after that, while there are connections. Beats do not stop altogether, because a peer may
/// have asked for a back-off that outlasts [`AFTER_CHANGE`].
const RESTING_INTERVAL: Duration = Duration::from_secs(15);

#[derive(Debug)]
pub(super) struct Heartbeat {
    rests_at: Instant,
    /// When gossipsub was last found to have nothing more to report. `None` if something has happened since.
    drained: Option<Instant>,
}

impl Heartbeat {
    pub(super) fn new(now: Instant) -> Self {
        Self { rests_at: now, drained: Some(now) }
    }

    /// Notes that a frame was published, received or judged.
    pub(super) fn note_frame(&mut self, now: Instant) {
        self.beat_until(now + AFTER_FRAME);
    }

    /// Notes a change of connections or subscriptions, a graft or a prune.
    pub(super) fn note_change(&mut self, now: Instant) {
        self.beat_until(now + AFTER_CHANGE);
    }

    /// Notes an event from a connection.
    pub(super) fn note_received(&mut self, now: Instant, event: &FromHandler) {
        if changes_mesh(event) {
            self.note_change(now);
        } else {
            self.note_frame(now);
        }
    }

    fn beat_until(&mut self, until: Instant) {
        self.rests_at = self.rests_at.max(until);
        self.drained = None;
    }

    /// Notes that gossipsub was polled until it had nothing more to report.
    pub(super) fn note_drained(&mut self, now: Instant) {
        self.drained = Some(now);
    }

    pub(super) fn is_lively(&self, now: Instant) -> bool {
        now < self.rests_at
    }

    /// Whether gossipsub is to be polled.
    pub(super) fn is_due(&self, now: Instant, is_connected: bool) -> bool {
        if self.is_lively(now) {
            return true;
        }
        match self.drained {
            Some(drained_at) => is_connected && drained_at + RESTING_INTERVAL <= now,
            None => true,
        }
    }
}

fn changes_mesh(event: &FromHandler) -> bool {
    let FromHandler::Message { rpc, .. } = event else { return false };
    !rpc.subscriptions.is_empty() || rpc.control_msgs.iter().any(|message| is_one_of(message, &["Graft", "Prune"]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rests_only_after_back_offs_and_with_nothing_to_report() {
        let start = Instant::now();
        let mut heartbeat = Heartbeat::new(start);
        let later = start + AFTER_CHANGE;
        heartbeat.note_change(start);
        heartbeat.note_frame(start);
        assert!(heartbeat.is_lively(later - AFTER_FRAME) && !heartbeat.is_lively(later));
        assert!(heartbeat.is_due(later, false), "the process was stopped with an event waiting");
        heartbeat.note_drained(later);
        assert!(!heartbeat.is_due(later + RESTING_INTERVAL / 2, true));
        assert!(heartbeat.is_due(later + RESTING_INTERVAL, true) && !heartbeat.is_due(later + RESTING_INTERVAL, false));
    }
}
