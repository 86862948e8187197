//! Decides whether and when a crashed task is restarted: OTP's restart intensity, with a growing pause.
//!
//! ```
//! use std::time::Duration;
//!
//! use distchat_node::restart::{Decision, Intensity};
//! use tokio::time::Instant;
//!
//! let now = Instant::now();
//! let mut intensity = Intensity::default();
//! assert_eq!(intensity.crashed(now), Decision::Restart(Duration::ZERO));
//! assert_eq!(intensity.crashed(now), Decision::Restart(Duration::from_millis(10)));
//! assert_eq!(intensity.crashed(now), Decision::Restart(Duration::from_millis(20)));
//! ```

use std::{collections::VecDeque, panic::AssertUnwindSafe, time::Duration};

use futures::FutureExt;
use tokio::time::Instant;

/// How many restarts are allowed within [`WINDOW`]. After one more crash the task stays down.
pub const MAX_RESTARTS: usize = 5;
/// How long a crash counts towards [`MAX_RESTARTS`].
pub const WINDOW: Duration = Duration::from_secs(60);
/// The pause before the second restart within [`WINDOW`]. It doubles with each further one. The first restart is
/// immediate.
const PAUSE: Duration = Duration::from_millis(10);

/// What to do about a crash.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Decision {
    /// Restart the task after this pause.
    Restart(Duration),
    /// Leave the task down until somebody intervenes: it crashes too often for restarts to help.
    GiveUp,
}

/// The recent crashes of one task.
#[derive(Debug, Default)]
pub struct Intensity {
    crashes: VecDeque<Instant>,
}

impl Intensity {
    /// Counts a crash, and decides what to do about it.
    pub fn crashed(&mut self, now: Instant) -> Decision {
        while self.crashes.front().is_some_and(|crash| now.duration_since(*crash) >= WINDOW) {
            self.crashes.pop_front();
        }
        if self.crashes.len() >= MAX_RESTARTS {
            return Decision::GiveUp;
        }
        let earlier_crashes = self.crashes.len();
        self.crashes.push_back(now);
        let pause = match earlier_crashes.checked_sub(1) {
            None => Duration::ZERO,
            Some(doublings) => PAUSE * (1 << doublings),
        };
        Decision::Restart(pause)
    }
}

/// Runs a task, and restarts it like a room whenever it panics. Returns false if that has happened too often.
pub(crate) async fn supervise<F: Future<Output = ()>>(name: &str, task: impl Fn() -> F) -> bool {
    let mut intensity = Intensity::default();
    while AssertUnwindSafe(task()).catch_unwind().await.is_err() {
        let Decision::Restart(pause) = intensity.crashed(Instant::now()) else { return false };
        tracing::error!(?pause, "{name} crashed and is being restarted");
        tokio::time::sleep(pause).await;
    }
    true
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Checks what is decided for crashes at these times, in seconds: `r` restarts the task, `-` gives it up.
    #[track_caller]
    fn check(crashes: &[f64], expect: &str) {
        let start = Instant::now();
        let mut intensity = Intensity::default();
        let decisions: String = crashes
            .iter()
            .map(|at| match intensity.crashed(start + Duration::from_secs_f64(*at)) {
                Decision::Restart(_) => 'r',
                Decision::GiveUp => '-',
            })
            .collect();
        assert_eq!(decisions, expect, "{crashes:?}");
    }

    #[test]
    fn five_in_a_minute_are_restarted_and_the_sixth_is_not() {
        check(&[0., 1., 2., 3., 4., 5.], "rrrrr-");
        check(&[0., 0., 0., 0., 0., 0., 0.], "rrrrr--");
        check(&[0., 10., 20., 30., 40., 59.9], "rrrrr-");
    }

    #[test]
    fn crashes_of_long_ago_do_not_count() {
        check(&[0., 10., 20., 30., 40., 60.], "rrrrrr");
        check(&[0., 61., 122., 183., 244., 305., 366.], "rrrrrrr");
        check(&[0., 1., 2., 3., 4., 5., 60.], "rrrrr-r");
    }

    #[test]
    fn the_pause_grows_from_nothing() {
        let now = Instant::now();
        let mut intensity = Intensity::default();
        let pauses: Vec<Decision> = (0..5).map(|_| intensity.crashed(now)).collect();
        let expect = [0, 10, 20, 40, 80].map(|millis| Decision::Restart(Duration::from_millis(millis)));
        assert_eq!(pauses, expect);
    }
}
