//! Slow motion, which finds races in tests. `DISTCHAT_SLOW_MOTION=1` turns it on.
//!
//! A test usually sees several frames or lines of a program at once. If it waits for the first and then relies on the
//! second, it fails only on a busy machine. In slow motion it sees them one by one, and fails nearly every time.

use std::{env, thread, time::Duration};

/// Long enough for a waiting test to wake up and go on.
const PAUSE: Duration = Duration::from_millis(40);
/// After so many pauses a stream runs at full speed, so that tests with long histories still end.
const MOST_PAUSES: u32 = 300;

/// Slows down one stream from or to a program.
pub(crate) struct SlowMotion {
    pauses_left: u32,
}

impl SlowMotion {
    pub(crate) fn from_env() -> Self {
        let is_on = env::var_os("DISTCHAT_SLOW_MOTION").is_some();
        let pauses_left = if is_on { MOST_PAUSES } else { 0 };
        Self { pauses_left }
    }

    pub(crate) fn is_on(&self) -> bool {
        self.pauses_left > 0
    }

    /// Waits a moment, if slow motion is on.
    pub(crate) fn pause(&mut self) {
        if self.is_on() {
            self.pauses_left -= 1;
            thread::sleep(PAUSE);
        }
    }
}
