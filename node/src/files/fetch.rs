//! One attempt to fetch a file: carries out its [`FetchPlan`] until the copy is whole, or no peer has more. The room's relay
//! is tried before far peers, whose uplinks are slow, and after near ones.
//!
//! There is *supply* while some peer holds bytes that are missing here.

use std::{
    ops::Range,
    sync::{Arc, Mutex, Weak},
    time::{Duration, Instant},
};

use distchat_crdt::file::wire::{Request, Response};
use futures::{StreamExt, stream::FuturesUnordered};
use libp2p::PeerId;
use tokio::{sync::Semaphore, time::timeout};

use super::{
    FileService,
    copy::{CopyId, CopyRole, FileCopy},
    lock,
    plan::{FetchPlan, PeerAnswer, QUESTION},
    ranges::{self, ByteRanges},
    relay::{route::serving_relay, search::whole_deposit},
    transfer::{RelayFile, TransferError},
    wants::FetchJob,
};
use crate::{
    model::{
        error::RoomError,
        file::{FileError, FileState},
    },
    net::{Network, REQUESTS_PER_PEER},
    util::{sorted_map::SortedMap, time::ticker},
};

const TICK: Duration = Duration::from_millis(100);
/// How long an attempt without supply waits for peers that are fetching, too, and may soon have more.
const SUPPLY_TIMEOUT: Duration = Duration::from_secs(2);
/// A relay that takes longer to answer comes after the far peers.
const RELAY_HEAD_START: Duration = Duration::from_secs(1);
/// Over how long the rate is averaged.
const RATE_WINDOW: Duration = Duration::from_secs(2);
/// After how many bytes the copy is synced to disk. One long sync at the end would hold up the writing of messages.
const SYNC_EVERY: u64 = 16 << 20;
/// How many bytes all fetches together may have under way.
const MAX_BYTES_IN_FLIGHT: usize = 24 << 20;

/// How an attempt has ended.
#[derive(Debug)]
pub(super) enum AttemptEnd {
    Whole,
    /// No peer has any of the missing bytes. `fault` is set if a peer has sent a wrong answer.
    NoHolder {
        done: u64,
        fault: Option<FileError>,
    },
}

/// What all fetches share.
#[derive(Debug)]
pub(super) struct FetchLimits {
    /// One permit for each byte that is under way.
    memory: Semaphore,
    /// One permit for each open request to a peer.
    streams: Mutex<SortedMap<PeerId, Weak<Semaphore>>>,
}

impl Default for FetchLimits {
    fn default() -> Self {
        Self { memory: Semaphore::new(MAX_BYTES_IN_FLIGHT), streams: Mutex::default() }
    }
}

impl FetchLimits {
    /// Sends a request once fewer than [`REQUESTS_PER_PEER`] are open to the peer.
    /// Returns the response, and the time from sending to its arrival. `None` if the request has failed.
    pub(super) async fn request(
        &self,
        network: &Network,
        peer: PeerId,
        request: Request,
    ) -> Option<(Response, Duration)> {
        let _stream = self.streams_to(peer).acquire_owned().await.ok()?;
        let sent = Instant::now();
        let response = network.request_file(peer, request).await?;
        Some((response, sent.elapsed()))
    }

    fn streams_to(&self, peer: PeerId) -> Arc<Semaphore> {
        let mut all = lock(&self.streams);
        if let Some(streams) = all.get(&peer).and_then(Weak::upgrade) {
            return streams;
        }
        let streams = Arc::new(Semaphore::new(REQUESTS_PER_PEER));
        all.retain(|_, streams| streams.strong_count() > 0);
        all.insert(peer, Arc::downgrade(&streams));
        streams
    }
}

pub(super) async fn attempt(service: &Arc<FileService>, job: &FetchJob) -> Result<AttemptEnd, FileError> {
    let uses_relay = job.asks_relay() && serving_relay(&service.shared, &job.slot).is_some();
    if !uses_relay {
        return Box::pin(from_peers(service, job, Reach::All)).await;
    }
    if !Reach::Near.peers(service, job).is_empty() {
        let end = Box::pin(from_peers(service, job, Reach::Near)).await?;
        if matches!(end, AttemptEnd::Whole) {
            return Ok(end);
        }
    }

    let answer = timeout(RELAY_HEAD_START, Box::pin(whole_deposit(service, &job.slot, &job.file))).await;
    let has_answered = answer.is_ok();
    if let Ok(Some(remote)) = answer
        && let Some(end) = Box::pin(from_relay(service, job, remote)).await?
    {
        return Ok(end);
    }
    let with_peers = Box::pin(from_peers(service, job, Reach::All)).await?;
    if has_answered || matches!(with_peers, AttemptEnd::Whole) {
        return Ok(with_peers);
    }
    let Some(remote) = Box::pin(whole_deposit(service, &job.slot, &job.file)).await else { return Ok(with_peers) };
    let with_relay = Box::pin(from_relay(service, job, remote)).await?;
    Ok(with_relay.unwrap_or(with_peers))
}

/// Which of a room's peers are asked.
#[derive(Clone, Copy, PartialEq)]
enum Reach {
    Near,
    All,
}

impl Reach {
    fn peers(self, service: &FileService, job: &FetchJob) -> Vec<(PeerId, bool)> {
        let mut peers = job.peers();
        if self == Self::Near
            && let Some(links) = service.shared.network.links()
        {
            let far: Vec<PeerId> = links.far_peers().iter().map(|far| far.peer_id).collect();
            peers.retain(|(peer, _)| !far.contains(peer));
        }
        peers
    }
}

/// Returns `None` unless the relay delivers all that is missing.
async fn from_relay(
    service: &Arc<FileService>,
    job: &FetchJob,
    remote: RelayFile,
) -> Result<Option<AttemptEnd>, FileError> {
    let id = job.id;
    let rank_ms = job.rank_ms;
    let copy = service.blocking(move |service| allocate(service, id, rank_ms)).await?;
    let scanned = copy.clone();
    let held = service.blocking(move |service| scanned.scan(&service.stop)).await?;

    let mut meter = RateMeter { at: Instant::now(), done: ranges::bytes(&held), rate: None };
    let progress = |done: u64| {
        // A damaged range lowers `done`, and the meter counts only upwards.
        let most_done = done.max(meter.done);
        meter.record(Instant::now(), most_done);
        service.report(job, FileState::Fetching { done, rate: meter.rate() });
    };
    match Box::pin(remote.fetch(&copy, progress)).await {
        Ok(()) => {}
        Err(TransferError::File(error)) if error != FileError::WrongBytes => return Err(error),
        // Not even wrong bytes end the fetch: a relay must not be able to keep it from a later holder.
        Err(error) => {
            tracing::info!(%error, "the relay has not delivered a file");
            return Ok(None);
        }
    }
    let role = finished_role(service, job);
    service.blocking(move |_| finish(&copy, role, rank_ms)).await.map(Some)
}

async fn from_peers(service: &Arc<FileService>, job: &FetchJob, reach: Reach) -> Result<AttemptEnd, FileError> {
    let id = job.id;
    let rank_ms = job.rank_ms;
    let existing_copy = service.catalog.get(&id);
    let held = match existing_copy.clone() {
        Some(copy) => service.blocking(move |service| copy.scan(&service.stop)).await?,
        None => ByteRanges::empty(),
    };
    let mut plan = FetchPlan::new(id.content, &held, rand::random());

    let mut exchanges = FuturesUnordered::new();
    // At most one sync to disk, which runs beside the exchanges.
    let mut syncing = FuturesUnordered::new();
    let mut allocated_copy: Option<Arc<FileCopy>> = None;
    let mut synced_bytes = plan.done();
    let mut last_supply = Instant::now();
    let mut meter = RateMeter { at: last_supply, done: plan.done(), rate: None };
    let mut ticks = ticker(TICK);
    while !plan.is_complete() {
        tokio::select! {
            biased;
            _ = ticks.tick() => {
                plan.set_peers(Instant::now(), reach.peers(service, job));
                let done = plan.done();
                if plan.has_supply() {
                    meter.record(Instant::now(), done);
                    service.report(job, FileState::Fetching { done, rate: meter.rate() });
                } else if last_supply.elapsed() > SUPPLY_TIMEOUT {
                    service.report(job, FileState::Waiting { done });
                }
            }
            Some(result) = syncing.next() => result?,
            Some(Exchange { peer, range, answer }) = exchanges.next() => {
                plan.note_answer(Instant::now(), &peer, &range, answer?);
            }
        }

        let now = Instant::now();
        for peer in plan.begin_questions(now) {
            exchanges.push(exchange(service, id, None, peer, QUESTION));
        }
        if !plan.has_supply() {
            let is_worth_waiting = plan.has_fetching_peers() && now <= last_supply + SUPPLY_TIMEOUT;
            if !plan.is_complete() && plan.have_all_answered() && !is_worth_waiting {
                return Ok(AttemptEnd::NoHolder { done: plan.done(), fault: plan.fault() });
            }
            continue;
        }
        last_supply = now;

        // Space is allocated only now, so that nothing is evicted for a file that nobody holds.
        let copy = match &allocated_copy {
            Some(copy) => copy,
            None => allocated_copy.insert(service.blocking(move |service| allocate(service, id, rank_ms)).await?),
        };
        for (peer, range) in plan.begin_requests(Instant::now(), meter.rate()) {
            exchanges.push(exchange(service, id, Some(copy.clone()), peer, range));
        }
        if syncing.is_empty() && plan.done() - synced_bytes > SYNC_EVERY {
            let copy = copy.clone();
            syncing.push(service.blocking(move |_| copy.sync()));
            synced_bytes = plan.done();
        }
    }

    // The system reports a failed write only once, so the result of a running sync must not be dropped.
    if let Some(result) = syncing.next().await {
        result?;
    }
    // Nothing was allocated if the existing copy already had every byte.
    let copy = allocated_copy.or(existing_copy).ok_or(FileError::NotHeld)?;
    let role = finished_role(service, job);
    service.blocking(move |_| finish(&copy, role, rank_ms)).await
}

/// A file that the user has shared from another device counts as own, and is never evicted: that device may be gone.
fn finished_role(service: &FileService, job: &FetchJob) -> CopyRole {
    if job.file.author == service.shared.signer.author() { CopyRole::Own } else { CopyRole::Fetched }
}

fn allocate(service: &FileService, id: CopyId, rank_ms: u64) -> Result<Arc<FileCopy>, FileError> {
    let copy = service.catalog.get_or_add(id, rank_ms)?;
    service.catalog.allocate(&copy)?;
    Ok(copy)
}

fn finish(copy: &FileCopy, role: CopyRole, rank_ms: u64) -> Result<AttemptEnd, FileError> {
    let done = ranges::bytes(&copy.held());
    // A range may have turned out to be damaged meanwhile.
    if done < copy.id.content.size {
        return Ok(AttemptEnd::NoHolder { done, fault: None });
    }
    copy.sync()?;
    copy.update(role, rank_ms)?;
    Ok(AttemptEnd::Whole)
}

/// A finished request.
struct Exchange {
    peer: PeerId,
    range: Range<u64>,
    answer: Result<PeerAnswer, FileError>,
}

async fn exchange(
    service: &Arc<FileService>,
    id: CopyId,
    copy: Option<Arc<FileCopy>>,
    peer: PeerId,
    range: Range<u64>,
) -> Exchange {
    let answer = ask(service, id, copy, peer, range.clone()).await;
    if let Ok(PeerAnswer::Wrong(fault)) = &answer {
        tracing::info!(%peer, ?range, %fault, "a holder is not used for this file");
    }
    Exchange { peer, range, answer }
}

/// Requests a range and stores it in the copy. For a [`QUESTION`], which only asks what the peer holds, `copy` is `None`.
async fn ask(
    service: &Arc<FileService>,
    CopyId { topic, content }: CopyId,
    copy: Option<Arc<FileCopy>>,
    peer: PeerId,
    range: Range<u64>,
) -> Result<PeerAnswer, FileError> {
    let length = (range.end - range.start) as u32;
    let _memory = service.limits.memory.acquire_many(length).await.map_err(|_| RoomError::Closed)?;
    let request = Request { topic, content, range: range.clone() };
    let Some((response, latency)) = service.limits.request(&service.shared.network, peer, request).await else {
        return Ok(PeerAnswer::Nothing);
    };

    let answer = match (response, copy) {
        (Response::Absent | Response::Busy, _) => PeerAnswer::Nothing,
        (Response::OtherSize(held), _) => PeerAnswer::Wrong(FileError::WrongSize { claimed: content.size, held }),
        (Response::Held(held), None) if held.iter().all(|range| content.is_aligned(range)) => {
            PeerAnswer::Holds(ranges::union(held))
        }
        (Response::Data(encoded), Some(copy)) => match service.blocking(move |_| copy.store(&range, &encoded)).await {
            Ok(()) => PeerAnswer::Stored(latency),
            Err(FileError::WrongBytes) => PeerAnswer::Wrong(FileError::WrongBytes),
            Err(error) => return Err(error),
        },
        // The response does not fit the request.
        _ => PeerAnswer::Wrong(FileError::WrongBytes),
    };
    Ok(answer)
}

/// A moving average of the rate.
struct RateMeter {
    at: Instant,
    done: u64,
    rate: Option<f64>,
}

impl RateMeter {
    fn record(&mut self, now: Instant, done: u64) {
        let passed = now - self.at;
        let has_progressed = done > self.done && !passed.is_zero();
        let has_stalled = passed > 2 * RATE_WINDOW;
        if has_progressed || has_stalled {
            let sample = (done - self.done) as f64 / passed.as_secs_f64();
            let weight = passed.div_duration_f64(RATE_WINDOW).min(1.);
            let rate = match self.rate {
                Some(rate) => rate + (sample - rate) * weight,
                None => sample,
            };
            *self = Self { at: now, done, rate: Some(rate) };
        }
    }

    /// In bytes a second.
    fn rate(&self) -> u64 {
        self.rate.unwrap_or_default() as u64
    }
}
