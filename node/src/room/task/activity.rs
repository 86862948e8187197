//! When a room was last used, and so when it may sleep.

use std::time::Duration;

use tokio::time::Instant;

/// How long a room stays awake after messages were stored in it.
const SLEEP_AFTER_USE: Duration = if cfg!(test) { Duration::from_millis(3) } else { Duration::from_secs(60) };
/// How long a room stays awake after anything else, such as a caller that has only read it, or another peer that was
/// found to hold the same messages.
const SLEEP_AFTER_READ: Duration = if cfg!(test) { Duration::from_millis(2) } else { Duration::from_secs(3) };
/// While too many rooms are awake, [`SLEEP_AFTER_READ`] is divided by this.
const TOO_MANY_AWAKE_DIVISOR: u32 = 16;

pub(super) struct Activity {
    /// When messages were last handed to the store.
    stored: Option<Instant>,
    /// When the last command or input of a peer came.
    heard: Instant,
    /// When a caller last asked whether the messages written here were delivered.
    watched: Option<Instant>,
}

impl Activity {
    pub(super) fn new() -> Self {
        Self { stored: None, heard: Instant::now(), watched: None }
    }

    pub(super) fn note_commit(&mut self) {
        self.stored = Some(Instant::now());
    }

    pub(super) fn note_input(&mut self) {
        self.heard = Instant::now();
    }

    pub(super) fn note_delivery_check(&mut self) {
        self.watched = Some(Instant::now());
    }

    /// When the room falls asleep. That is sooner if too many rooms are awake. `delivered` says whether a peer has
    /// confirmed all own posts.
    pub(super) fn sleeps_at(&self, are_too_many_awake: bool, delivered: bool) -> Instant {
        let idle_time = if are_too_many_awake { SLEEP_AFTER_READ / TOO_MANY_AWAKE_DIVISOR } else { SLEEP_AFTER_READ };
        let earliest = self.heard + idle_time;
        // A caller that waits for a delivery keeps the room awake for as long as a new message does.
        let last_used = if delivered { self.stored } else { self.stored.max(self.watched) };
        match last_used {
            Some(used) => earliest.max(used + SLEEP_AFTER_USE),
            None => earliest,
        }
    }
}
