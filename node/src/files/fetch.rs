//! One attempt to fetch a file: carries out its [`Plan`] until the copy is whole, or no peer has more.

use std::{
    collections::BTreeMap,
    ops::Range,
    sync::{Arc, Mutex, Weak},
    time::{Duration, Instant},
};

use distchat_crdt::file::wire::{Request, Response};
use futures::{StreamExt, stream::FuturesUnordered};
use libp2p::PeerId;
use tokio::sync::Semaphore;

use super::{
    Service,
    copy::{CopyId, FileCopy, Role},
    lock,
    plan::{Answer, Plan},
    ranges::{self, ByteRanges},
    wants::Job,
};
use crate::{
    model::{
        error::RoomError,
        file::{FileError, FileState},
    },
    net::{Network, REQUESTS_PER_PEER},
    util::time::ticker,
};

const TICK: Duration = Duration::from_millis(100);
/// How long an attempt waits for peers that are fetching, too.
const LINGER: Duration = Duration::from_secs(2);
/// Over how long the rate is averaged.
const RATE_OVER: Duration = Duration::from_secs(2);
/// After how many bytes the copy is synced. Otherwise one long sync at the end would hold up the history's.
const SYNC_EVERY: u64 = 16 << 20;
/// How many bytes all fetches together may have under way.
const MEMORY: usize = 24 << 20;

/// How an attempt has ended.
#[derive(Debug)]
pub(super) enum End {
    Whole,
    /// No peer has more. `fault` is set if one has claimed to.
    NoHolder {
        done: u64,
        fault: Option<FileError>,
    },
}

/// What all fetches share.
#[derive(Debug)]
pub(super) struct Limits {
    memory: Semaphore,
    streams: Mutex<BTreeMap<PeerId, Weak<Semaphore>>>,
}

impl Default for Limits {
    fn default() -> Self {
        Self { memory: Semaphore::new(MEMORY), streams: Mutex::default() }
    }
}

impl Limits {
    /// Sends a request once the peer has a stream for it. Returns the response, and how long it took from then.
    pub(super) async fn request(
        &self,
        network: &Network,
        peer: PeerId,
        request: Request,
    ) -> Option<(Response, Duration)> {
        let _stream = self.streams_to(peer).acquire_owned().await.ok()?;
        let sent = Instant::now();
        Some((network.request_file(peer, request).await?, sent.elapsed()))
    }

    fn streams_to(&self, peer: PeerId) -> Arc<Semaphore> {
        let mut all = lock(&self.streams);
        all.get(&peer).and_then(Weak::upgrade).unwrap_or_else(|| {
            let streams = Arc::new(Semaphore::new(REQUESTS_PER_PEER));
            all.retain(|_, streams| streams.strong_count() > 0);
            all.insert(peer, Arc::downgrade(&streams));
            streams
        })
    }
}

pub(super) async fn attempt(service: &Arc<Service>, job: &Job) -> Result<End, FileError> {
    let (id, rank_ms, known) = (job.id, job.rank_ms, service.catalog.get(&job.id));
    let held = match known.clone() {
        Some(copy) => service.blocking(move |service| copy.scan(&service.stop)).await?,
        None => ByteRanges::empty(),
    };
    let mut plan = Plan::new(id.content, &held, rand::random());
    let (mut open, mut syncing) = (FuturesUnordered::new(), FuturesUnordered::new());
    let (mut copy, mut synced, mut supplied) = (None::<Arc<FileCopy>>, plan.done(), Instant::now());
    let mut meter = Meter { at: supplied, done: plan.done(), rate: None };
    let mut ticks = ticker(TICK);
    while !plan.is_complete() {
        tokio::select! {
            biased;
            _ = ticks.tick() => {
                plan.set_peers(Instant::now(), job.peers());
                let done = plan.done();
                if plan.has_supply() {
                    service.report(job, FileState::Fetching { done, rate: meter.rate(Instant::now(), done) });
                } else if supplied.elapsed() > LINGER {
                    service.report(job, FileState::Waiting { done });
                }
            }
            Some(result) = syncing.next() => result?,
            Some((peer, range, answer)) = open.next() => plan.answered(Instant::now(), &peer, &range, answer?),
        }
        let now = Instant::now();
        open.extend(plan.questions(now).into_iter().map(|peer| exchange(service, id, None, peer, 0..0)));
        if !plan.has_supply() {
            if !plan.is_complete() && plan.has_asked_all() && (!plan.has_fellows() || now > supplied + LINGER) {
                return Ok(End::NoHolder { done: plan.done(), fault: plan.fault() });
            }
            continue;
        }
        supplied = now;
        // Nothing is evicted for a file that nobody holds.
        let copy = match &copy {
            Some(copy) => copy,
            None => copy.insert(service.blocking(move |service| allocate(service, id, rank_ms)).await?),
        };
        let requests = plan.requests(Instant::now(), meter.rate.unwrap_or_default() as u64).into_iter();
        open.extend(requests.map(|(peer, range)| exchange(service, id, Some(copy.clone()), peer, range)));
        if syncing.is_empty() && plan.done() - synced > SYNC_EVERY {
            let copy = copy.clone();
            syncing.push(service.blocking(move |_| copy.sync()));
            synced = plan.done();
        }
    }
    // The system reports a failed write only once.
    syncing.next().await.transpose()?;
    let copy = copy.or(known).ok_or(FileError::NotHeld)?;
    // The device that has shared it may be gone, so the quota must not evict an own file.
    let role = if job.file.author == service.shared.signer.author() { Role::Own } else { Role::Fetched };
    service.blocking(move |_| finish(&copy, role, rank_ms)).await
}

fn allocate(service: &Service, id: CopyId, rank_ms: u64) -> Result<Arc<FileCopy>, FileError> {
    let copy = service.catalog.get_or_add(id, rank_ms)?;
    service.catalog.allocate(&copy).map(|()| copy)
}

fn finish(copy: &FileCopy, role: Role, rank_ms: u64) -> Result<End, FileError> {
    let done = ranges::bytes(&copy.held());
    // A part may have turned out to be damaged meanwhile.
    if done < copy.id.content.size {
        return Ok(End::NoHolder { done, fault: None });
    }
    copy.sync()?;
    copy.update(role, rank_ms).map(|()| End::Whole)
}

/// Requests a range and stores it in the copy. Without a copy, asks what the peer holds.
async fn exchange(
    service: &Arc<Service>,
    CopyId { topic, content }: CopyId,
    copy: Option<Arc<FileCopy>>,
    peer: PeerId,
    range: Range<u64>,
) -> (PeerId, Range<u64>, Result<Answer, FileError>) {
    let answer = async {
        let length = (range.end - range.start) as u32;
        let _memory = service.limits.memory.acquire_many(length).await.map_err(|_| RoomError::Closed)?;
        let request = Request { topic, content, range: range.clone() };
        Ok(match (service.limits.request(&service.shared.network, peer, request).await, copy) {
            (None | Some((Response::Absent | Response::Busy, _)), _) => Answer::Nothing,
            (Some((Response::OtherSize(held), _)), _) => {
                Answer::Wrong(FileError::WrongSize { claimed: content.size, held })
            }
            (Some((Response::Held(held), _)), None) if held.iter().all(|range| content.is_aligned(range)) => {
                Answer::Holds(ranges::union(held))
            }
            (Some((Response::Data(encoded), latency)), Some(copy)) => {
                let range = range.clone();
                match service.blocking(move |_| copy.store(&range, &encoded)).await {
                    Err(FileError::WrongBytes) => Answer::Wrong(FileError::WrongBytes),
                    stored => stored.map(|()| Answer::Stored(latency))?,
                }
            }
            _ => Answer::Wrong(FileError::WrongBytes),
        })
    }
    .await;
    if let Ok(Answer::Wrong(fault)) = &answer {
        tracing::info!(%peer, ?range, %fault, "a holder is not used for this file");
    }
    (peer, range, answer)
}

/// A moving average of the rate.
struct Meter {
    at: Instant,
    done: u64,
    rate: Option<f64>,
}

impl Meter {
    fn rate(&mut self, now: Instant, done: u64) -> u64 {
        let passed = now - self.at;
        if done > self.done && !passed.is_zero() || passed > 2 * RATE_OVER {
            let (sample, weight) =
                ((done - self.done) as f64 / passed.as_secs_f64(), passed.div_duration_f64(RATE_OVER));
            let rate = self.rate.map_or(sample, |rate| rate + (sample - rate) * weight.min(1.));
            *self = Self { at: now, done, rate: Some(rate) };
        }
        self.rate.unwrap_or_default() as u64
    }
}
