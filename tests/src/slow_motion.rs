//! Slow motion, which finds races in tests. `DISTCHAT_SLOW_MOTION=1` turns it on.
//!
//! A test usually sees several frames or lines of a program at once. If it waits for the first and then relies on the
//! second, it fails only on a busy machine. In slow motion, output is held back until the test waits for more, so such
//! a test can fail on an idle machine too.

use std::{
    env,
    sync::{Condvar, LazyLock, Mutex, PoisonError},
    thread,
    time::{Duration, Instant},
};

/// After this time, output is passed on even if the test does not wait for it.
const LONGEST_HOLD: Duration = Duration::from_millis(300);
/// Long enough for a program to draw a frame.
const TYPING_PAUSE: Duration = Duration::from_millis(80);

pub(crate) fn is_on() -> bool {
    static IS_ON: LazyLock<bool> = LazyLock::new(|| env::var_os("DISTCHAT_SLOW_MOTION").is_some());
    *IS_ON
}

/// Lets a program draw typed text in its input line before it gets the next key.
pub(crate) fn pause_after_typing() {
    if is_on() {
        thread::sleep(TYPING_PAUSE);
    }
}

/// Lets a program's output through to the test, one frame or line at a time.
#[derive(Default)]
pub(crate) struct Turnstile {
    is_open: Mutex<bool>,
    opened: Condvar,
}

impl Turnstile {
    /// Called by a test that has seen all output so far, and waits for more.
    pub(crate) fn open(&self) {
        *self.is_open.lock().unwrap_or_else(PoisonError::into_inner) = true;
        self.opened.notify_all();
    }

    /// Waits until the test may see the next frame or line of the output that was read at `read_at`.
    pub(crate) fn pass(&self, read_at: Instant) {
        if !is_on() {
            return;
        }
        let time_left = LONGEST_HOLD.saturating_sub(read_at.elapsed());
        let is_open = self.is_open.lock().unwrap_or_else(PoisonError::into_inner);
        let waited = self.opened.wait_timeout_while(is_open, time_left, |is_open| !*is_open);
        let (mut is_open, _timeout) = waited.unwrap_or_else(PoisonError::into_inner);
        *is_open = false;
    }
}
