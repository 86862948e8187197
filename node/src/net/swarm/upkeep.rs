//! The network task's periodic work, and when it is done.
//!
//! Most of that work follows from what peers do. So a node whose peers are quiet, or that has none, hardly sets a timer for it,
//! and does it whenever something else has woken the task.

use std::{
    pin::Pin,
    time::{Duration, Instant},
};

use tokio::time::{Sleep, sleep_until};
use tracing::debug;

use super::NetworkTask;
use crate::net::counters::{Counters, LiveCounters};

/// The shortest time between two *turns*, in each of which the work is done once.
const TICK: Duration = Duration::from_secs(1);
/// How often [`NetworkTask::review_members`] runs although no member has come or gone: discovery may have found or lost
/// one. With many peers, a review in every turn would be costly.
const REVIEW_MEMBERS: Duration = Duration::from_secs(10);
/// How often member records are refreshed.
const REFRESH_MEMBERS: Duration = Duration::from_secs(300);
/// How often the counters are logged, if they have changed.
const LOG_COUNTERS: Duration = Duration::from_secs(60);

/// How urgent the work is.
#[derive(Clone, Copy)]
pub(super) enum Pace {
    Busy,
    Quiet,
    Alone,
}

impl Pace {
    /// The longest time between two turns.
    fn pause(self) -> Duration {
        match self {
            Self::Busy => TICK,
            // A flood of frames that gossipsub drops gives the task no event. It counts as a flood after 10 s, so the task
            // looks twice in that time.
            Self::Quiet => Duration::from_secs(5),
            Self::Alone => Duration::from_secs(60),
        }
    }
}

pub(super) struct Upkeep {
    timer: Pin<Box<Sleep>>,
    last_run: Option<Instant>,
    review: Every,
    refresh: Every,
    log: Every,
    /// The counters as they were last logged.
    logged: Counters,
}

impl Upkeep {
    pub(super) fn new(now: Instant) -> Self {
        Self {
            timer: Box::pin(sleep_until(now.into())),
            last_run: None,
            review: Every::new(now, REVIEW_MEMBERS),
            refresh: Every::new(now, REFRESH_MEMBERS),
            log: Every::new(now, LOG_COUNTERS),
            logged: Counters::default(),
        }
    }

    /// Logs the counters if they have changed.
    pub(super) fn log_counters(&mut self, live: &LiveCounters) {
        let counters = live.snapshot();
        if counters != self.logged {
            self.logged = counters;
            debug!(?counters, "so far");
        }
    }

    /// Waits until the work is due. Cancel safe.
    ///
    /// The task calls this anew after each event. If a [`TICK`] has passed by then, the work is due at once, whatever the
    /// pace.
    pub(super) async fn due(&mut self, pace: Pace) {
        if let Some(last_run) = self.last_run.filter(|last_run| last_run.elapsed() < TICK) {
            let at = (last_run + pace.pause()).into();
            // A timer that is merely reset to a later time still wakes the runtime at the earlier one.
            if self.timer.deadline() != at {
                self.timer.set(sleep_until(at));
            }
            self.timer.as_mut().await;
        }
        self.last_run = Some(Instant::now());
    }
}

impl NetworkTask {
    pub(super) fn pace(&self) -> Pace {
        if self.listeners.is_retrying() {
            Pace::Busy
        } else if self.peers.is_empty() {
            Pace::Alone
        } else if self.swarm.behaviour().chat.gossip.is_lively() || self.rooms.entered.has_changed() || self.has_far() {
            Pace::Busy
        } else {
            Pace::Quiet
        }
    }

    pub(super) fn do_upkeep(&mut self, upkeep: &mut Upkeep) {
        let now = Instant::now();
        let members_have_changed = self.rooms.entered.take_changed();
        let is_review_due = upkeep.review.take_due(now);
        if members_have_changed || is_review_due {
            self.review_members();
        }
        self.maintain(now);
        self.listeners.retry(&mut self.swarm, now);
        if upkeep.refresh.take_due(now) {
            self.refresh_members();
        }
        if upkeep.log.take_due(now) {
            upkeep.log_counters(&self.out.counting);
        }
    }

    fn maintain(&mut self, now: Instant) {
        self.drop_misbehaving_peers(now);
        self.out.counting.gossip_dropped.add_all(self.rooms.take_displaced());
        self.end_expired_refusals(now);
        for handle in self.rooms.abandoned() {
            self.leave(handle);
        }
        self.maintain_far(now);
        self.learn_vpn_addresses();
        self.update_book();
        let connected_by_address = self.dialer.working().map(|(_, peer, _)| peer).collect();
        self.supervised.members().tick(connected_by_address);
        if let Some(peer) = self.dialer.rotate(now) {
            // This fails if the peer has disconnected by itself.
            let _ = self.swarm.disconnect_peer_id(peer);
        }
        self.dialer.forget_expired(now);
        self.out.counting.known_dropped.add_all(self.dialer.take_dropped());
    }
}

/// Work that is done in only some of the turns.
struct Every {
    period: Duration,
    last_run: Instant,
}

impl Every {
    fn new(now: Instant, period: Duration) -> Self {
        Self { period, last_run: now }
    }

    /// Returns whether the work is to be done now. If so, the next period begins.
    fn take_due(&mut self, now: Instant) -> bool {
        let is_due = now.saturating_duration_since(self.last_run) >= self.period;
        if is_due {
            self.last_run = now;
        }
        is_due
    }
}
