//! One thread that looks once a second for changes of which the system does not tell: in files and network interfaces.
//!
//! A timer of the runtime with a blocking task would wake threads four or five times for each check. This wakes one thread
//! once for all checks of a node together, and the runtime only when one of them has found something.

use std::{
    fmt,
    ops::ControlFlow,
    panic::{AssertUnwindSafe, catch_unwind, resume_unwind},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    thread,
    time::Duration,
};

use tokio::sync::oneshot;

const PERIOD: Duration = Duration::from_secs(1);

/// A check, which returns whether it is to be run again.
type Check = Box<dyn FnMut() -> ControlFlow<()> + Send>;

/// A handle to the thread, which runs only while somebody waits.
#[derive(Clone, Default)]
pub(crate) struct Poller(Arc<Mutex<Schedule>>);

#[derive(Default)]
struct Schedule {
    /// The checks that the thread takes over in its next round.
    added: Vec<Check>,
    is_running: bool,
}

impl fmt::Debug for Poller {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Poller").finish_non_exhaustive()
    }
}

impl Poller {
    /// Calls `check` once a second until it returns something. The check may block for a moment, and its panic reaches
    /// the caller. If this future is cancelled, `check` is dropped in the next round.
    pub(crate) async fn until<T: Send + 'static>(&self, mut check: impl FnMut() -> Option<T> + Send + 'static) -> T {
        let (sender, found) = oneshot::channel();
        // Sending consumes the sender. So each round takes it out, and puts it back if the check has found nothing.
        let mut sender = Some(sender);
        self.schedule().added.push(Box::new(move || {
            let Some(waiting) = sender.take() else { return ControlFlow::Break(()) };
            if waiting.is_closed() {
                return ControlFlow::Break(());
            }
            let result = match catch_unwind(AssertUnwindSafe(&mut check)) {
                Ok(None) => {
                    sender = Some(waiting);
                    return ControlFlow::Continue(());
                }
                Ok(Some(value)) => Ok(value),
                Err(panic) => Err(panic),
            };
            // This fails if the caller has just stopped waiting.
            waiting.send(result).ok();
            ControlFlow::Break(())
        }));
        while let Err(error) = self.start() {
            tracing::warn!(%error, "changes of files and interfaces are not noticed until a thread can be started");
            tokio::time::sleep(10 * PERIOD).await;
        }
        match found.await {
            Ok(Ok(value)) => value,
            Ok(Err(panic)) => resume_unwind(panic),
            // The thread itself has panicked, and dropped the check.
            Err(closed) => resume_unwind(Box::new(closed)),
        }
    }

    fn start(&self) -> std::io::Result<()> {
        let mut schedule = self.schedule();
        if !schedule.is_running {
            let poller = self.clone();
            thread::Builder::new().name("poller".to_owned()).spawn(move || poller.run())?;
            schedule.is_running = true;
        }
        Ok(())
    }

    fn run(&self) {
        let mut checks = Vec::new();
        loop {
            thread::sleep(PERIOD);
            let mut schedule = self.schedule();
            checks.append(&mut schedule.added);
            if checks.is_empty() {
                schedule.is_running = false;
                return;
            }
            drop(schedule);
            checks.retain_mut(|check| check().is_continue());
        }
    }

    fn schedule(&self) -> MutexGuard<'_, Schedule> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;

    #[tokio::test]
    async fn panic_reaches_its_caller_and_other_checks_go_on() {
        let poller = Poller::default();
        let mut calls = 0;
        let panicking = AssertUnwindSafe(poller.until::<()>(|| panic!("as the test wants"))).catch_unwind();
        let counting = poller.until(move || {
            calls += 1;
            (calls == 2).then_some(calls)
        });
        let (panicked, counted) = tokio::join!(panicking, counting);
        assert!(panicked.is_err());
        assert_eq!(counted, 2);
    }

    #[tokio::test]
    async fn cancelled_check_is_dropped() {
        let (held, dropped) = oneshot::channel::<()>();
        assert!(Poller::default().until(move || held.is_closed().then_some(())).now_or_never().is_none());
        assert!(dropped.await.is_err());
    }
}
