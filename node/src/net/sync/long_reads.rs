//! Limits the memory of the long requests that are being read, for all peers together.
//!
//! A peer may begin long requests and never finish them. If others had to wait for these, a stranger with a single connection
//! could keep out everybody's long requests. So when no memory is left, the slowest request is put off in favour of a faster
//! one. Only requests that have taken a second already can be put off: on a LAN, an honest one takes less.
//!
//! To *put off* a request is to stop reading it, and to answer "busy".

use std::{
    collections::BTreeMap,
    io,
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    time::Duration,
};

use tokio::{
    sync::{Notify, Semaphore, SemaphorePermit},
    time::{Instant, timeout},
};

use super::codec::Malformed;

/// How many bytes of a request are read before it takes a part of [`MEMORY_KIB`].
const UNCOUNTED_BYTES: usize = 16 * 1024;
/// How many KiB of requests, beyond the first [`UNCOUNTED_BYTES`] bytes of each, may be in memory while they are read.
/// They are taken as bytes arrive, so a merely announced length blocks nobody.
pub(super) const MEMORY_KIB: usize = 16 * 1024;
/// How many requests may wait for a part of that. Meanwhile their data stays in their connections, up to 256 KiB each, which
/// is what any stream may hold unread (see [`crate::net::transport::muxer`]). Further requests are put off.
const MAX_WAITING: usize = 32;
/// How long they may wait. Two requests may each wait for the memory that the other holds. And unread data can hold up a
/// whole connection (see [`crate::net::transport::unread`]), which the other side takes for dead after 9 s.
const MEMORY_TIMEOUT: Duration = Duration::from_secs(4);
/// For how long a request cannot be put off in favour of another.
const UNDISTURBED: Duration = Duration::from_secs(1);

/// The long requests that are being read.
#[derive(Debug)]
pub(super) struct LongReads {
    memory: Semaphore,
    waiting: Semaphore,
    /// The requests that hold a part of the memory, by number.
    holding: Mutex<BTreeMap<u64, Arc<ReadProgress>>>,
    next_number: AtomicU64,
}

impl Default for LongReads {
    fn default() -> Self {
        Self {
            memory: Semaphore::new(MEMORY_KIB),
            waiting: Semaphore::new(MAX_WAITING),
            holding: Mutex::default(),
            next_number: AtomicU64::new(0),
        }
    }
}

/// How much of a request has arrived.
#[derive(Debug)]
struct ReadProgress {
    began: Instant,
    bytes: AtomicU64,
    /// For how many milliseconds the request had to wait for memory, and whether it does now.
    waited_ms: AtomicU64,
    is_waiting: AtomicBool,
    put_off: Notify,
}

impl ReadProgress {
    /// Returns the average rate in bytes a second, not counting the time for which it had to wait.
    fn rate(&self, now: Instant) -> u64 {
        let millis = u64::try_from(now.saturating_duration_since(self.began).as_millis()).unwrap_or(u64::MAX);
        let took = millis.saturating_sub(self.waited_ms.load(Ordering::Relaxed)).max(1);
        self.bytes.load(Ordering::Relaxed) * 1000 / took
    }

    /// Whether this request can be put off in favour of another. One that waits for memory is not slow by its own fault.
    fn can_be_put_off(&self, now: Instant) -> bool {
        now.saturating_duration_since(self.began) >= UNDISTURBED && !self.is_waiting.load(Ordering::Relaxed)
    }
}

impl LongReads {
    /// Begins to read a request, which may turn out to be long.
    pub(super) fn begin(&self) -> LongRead<'_> {
        self.begin_at(Instant::now())
    }

    fn begin_at(&self, began: Instant) -> LongRead<'_> {
        let progress = Arc::new(ReadProgress {
            began,
            bytes: AtomicU64::new(0),
            waited_ms: AtomicU64::new(0),
            is_waiting: AtomicBool::new(false),
            put_off: Notify::new(),
        });
        LongRead { all: self, number: self.next_number.fetch_add(1, Ordering::Relaxed), progress, held: None }
    }

    /// Nothing can panic while the lock is held.
    fn holding(&self) -> MutexGuard<'_, BTreeMap<u64, Arc<ReadProgress>>> {
        self.holding.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Puts off the slowest request, if it is slower than this one.
    fn put_off_a_slower_one(&self, than: &ReadProgress) {
        let now = Instant::now();
        let mut holding = self.holding();
        let yielding = holding.iter().filter(|(_, other)| other.can_be_put_off(now));
        if let Some((rate, number)) = yielding.map(|(number, other)| (other.rate(now), *number)).min()
            && rate < than.rate(now)
            && let Some(slowest) = holding.remove(&number)
        {
            slowest.put_off.notify_one();
        }
    }
}

/// A request that is being read, and its part of the memory.
pub(super) struct LongRead<'a> {
    all: &'a LongReads,
    number: u64,
    progress: Arc<ReadProgress>,
    held: Option<SemaphorePermit<'a>>,
}

impl<'a> LongRead<'a> {
    /// Waits until there is memory for this many bytes of the request.
    ///
    /// # Errors
    /// [`Malformed::Crowded`] if too many requests wait already, or if it takes too long.
    pub(super) async fn grow(&mut self, bytes: usize) -> io::Result<()> {
        self.progress.bytes.store(bytes as u64, Ordering::Relaxed);
        let held_kib = self.held.as_ref().map_or(0, SemaphorePermit::num_permits);
        let missing_kib = bytes.saturating_sub(UNCOUNTED_BYTES).div_ceil(1024).saturating_sub(held_kib);
        if missing_kib == 0 {
            return Ok(());
        }
        let missing_kib = u32::try_from(missing_kib).map_err(io::Error::other)?;
        let more = match self.all.memory.try_acquire_many(missing_kib) {
            Ok(more) => more,
            Err(_) => {
                self.all.put_off_a_slower_one(&self.progress);
                self.wait(missing_kib).await?
            }
        };
        match &mut self.held {
            Some(held) => held.merge(more),
            None => {
                self.held = Some(more);
                self.all.holding().insert(self.number, Arc::clone(&self.progress));
            }
        }
        Ok(())
    }

    async fn wait(&self, kib: u32) -> io::Result<SemaphorePermit<'a>> {
        let _place = self.all.waiting.try_acquire().map_err(|_| Malformed::Crowded)?;
        let progress = &self.progress;
        let since = Instant::now();
        progress.is_waiting.store(true, Ordering::Relaxed);
        let more = timeout(MEMORY_TIMEOUT, self.all.memory.acquire_many(kib)).await;
        progress.is_waiting.store(false, Ordering::Relaxed);
        progress.waited_ms.fetch_add(since.elapsed().as_millis() as u64, Ordering::Relaxed);
        // The semaphore is never closed.
        match more {
            Ok(Ok(permit)) => Ok(permit),
            Ok(Err(_)) | Err(_) => Err(Malformed::Crowded.into()),
        }
    }

    /// Waits until the request is put off in favour of another. Returns the error to end with.
    pub(super) fn until_put_off(&self) -> impl Future<Output = io::Error> + use<> {
        let progress = Arc::clone(&self.progress);
        async move {
            progress.put_off.notified().await;
            Malformed::Crowded.into()
        }
    }
}

impl Drop for LongRead<'_> {
    fn drop(&mut self) {
        if self.held.is_some() {
            self.all.holding().remove(&self.number);
        }
    }
}

#[cfg(test)]
mod tests {
    use futures::future::join_all;

    use super::*;

    impl LongReads {
        pub(in crate::net::sync) fn free(&self) -> usize {
            self.memory.available_permits()
        }
    }

    const MIB: usize = 1024 * 1024;

    /// Takes all memory with requests that began five seconds ago and go no further. Each ends once it is put off.
    async fn stall(all: &Arc<LongReads>) {
        let began = Instant::now() - 5 * UNDISTURBED;
        for _ in 0..MEMORY_KIB / 512 {
            let all = Arc::clone(all);
            tokio::spawn(async move {
                let mut read = all.begin_at(began);
                read.grow(UNCOUNTED_BYTES + 512 * 1024).await.unwrap();
                read.until_put_off().await
            });
        }
        while all.free() > 0 {
            tokio::task::yield_now().await;
        }
    }

    #[tokio::test]
    async fn stalled_requests_are_evicted() {
        let all = Arc::<LongReads>::default();
        stall(&all).await;
        let reads = (0..10).map(|_| async {
            let mut read = all.begin();
            for bytes in (0..=MIB).step_by(UNCOUNTED_BYTES) {
                read.grow(bytes).await.unwrap();
            }
        });
        join_all(reads).await;
        assert!(all.free() > 0 && all.free() < MEMORY_KIB, "{} KiB: no more than necessary", all.free());
    }

    #[tokio::test]
    async fn a_request_that_is_no_faster_has_to_wait() {
        let all = Arc::<LongReads>::default();
        stall(&all).await;
        let mut slow = all.begin_at(Instant::now() - 10 * UNDISTURBED);
        let grown = timeout(Duration::from_millis(50), slow.grow(UNCOUNTED_BYTES + 1)).await;
        assert!(grown.is_err() && all.free() == 0);
    }
}
