//! A value that has to be read from the node, and is reported when it differs from the last one.

use futures::FutureExt;
use futures::future::BoxFuture;

/// Reads a value when it may have changed, one read at a time.
pub struct Watched<T> {
    read: Box<dyn Fn() -> BoxFuture<'static, Option<T>> + Send>,
    reading: Option<PendingRead<T>>,
    /// Whether another read must begin, and whether its result is reported in any case.
    due: Option<ReadReason>,
    last: Option<T>,
}

struct PendingRead<T> {
    reason: ReadReason,
    result: BoxFuture<'static, Option<T>>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum ReadReason {
    Poll,
    Invalidated,
}

impl<T: Clone + PartialEq> Watched<T> {
    /// `read` gets a copy of `source`, and returns `None` if it fails. The first read is due at once.
    pub fn new<Source, Read>(source: Source, read: fn(Source) -> Read) -> Self
    where
        Source: Clone + Send + 'static,
        Read: Future<Output = Option<T>> + Send + 'static,
    {
        let read = Box::new(move || read(source.clone()).boxed());
        Self { read, reading: None, due: Some(ReadReason::Invalidated), last: None }
    }

    /// Schedules a read of the value, which is reported if it has changed.
    pub fn poll(&mut self) {
        self.due.get_or_insert(ReadReason::Poll);
    }

    /// Schedules a read of the value, which is reported in any case.
    pub fn invalidate(&mut self) {
        self.due = Some(ReadReason::Invalidated);
    }

    /// Waits until there is a value to report. Cancel safe.
    pub async fn changed(&mut self) -> T {
        loop {
            if self.reading.is_none()
                && let Some(reason) = self.due.take()
            {
                self.reading = Some(PendingRead { reason, result: (self.read)() });
            }
            // A read can only become due after the caller has dropped this future, so nothing needs to wake it.
            let Some(reading) = &mut self.reading else { return std::future::pending().await };
            let result = reading.result.as_mut().await;
            let must_report = reading.reason == ReadReason::Invalidated;
            self.reading = None;
            if let Some(value) = result
                && (must_report || self.last.as_ref() != Some(&value))
            {
                self.last = Some(value.clone());
                return value;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::{AtomicU32, Ordering};

    use super::*;

    #[test]
    fn poll_reports_only_a_change() {
        let number = Arc::new(AtomicU32::new(1));
        let mut watched = Watched::new(number.clone(), |number| async move { Some(number.load(Ordering::Relaxed)) });
        assert_eq!(watched.changed().now_or_never(), Some(1));

        watched.poll();
        assert_eq!(watched.changed().now_or_never(), None);
        watched.invalidate();
        assert_eq!(watched.changed().now_or_never(), Some(1));

        number.store(2, Ordering::Relaxed);
        assert_eq!(watched.changed().now_or_never(), None);
        watched.poll();
        assert_eq!(watched.changed().now_or_never(), Some(2));
    }
}
