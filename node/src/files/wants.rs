//! The files that are to be fetched, and when the next attempt is due for each.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet, btree_map::Entry},
    sync::Arc,
    time::{Duration, Instant},
};

use distchat_crdt::Topic;
use libp2p::PeerId;
use tokio_util::sync::CancellationToken;

use super::{AUTO_FETCH, copy::CopyId, fetch::AttemptEnd, relay::route::serving_relay};
use crate::{
    model::{
        file::{FileError, FileState, FileStatus, SharedFile},
        update::Update,
    },
    net::Search,
    room::{RoomContext, Slot},
};

/// How many fetches may be unfinished. The last tenth is reserved for the user's requests.
const MAX_WANTS: usize = 10_000;
/// How many attempts run at a time in each [`Lane`].
const MAX_RUNNING_PER_LANE: usize = 4;
/// The pause after an attempt without a holder. It doubles each time, and a new peer ends it.
const FIRST_PAUSE: Duration = Duration::from_millis(500);
const LONGEST_PAUSE: Duration = Duration::from_secs(60);
/// After this many attempts in a row that found only faulty holders, the fetch fails.
const MAX_FAULTY_ATTEMPTS: u32 = 4;
/// How many attempts of an automatic fetch ask the relay. They cover five minutes, in which a deposit may be under way.
const RELAY_ATTEMPTS: u32 = 12;
/// For how long a search in a hall goes on unless it is repeated.
pub(super) const SEARCH_TIME: Duration = Duration::from_secs(2);
/// For how many files at a time a hall is searched.
const MAX_SEARCHED: usize = 8;

/// What an attempt works on.
#[derive(Clone)]
pub(super) struct FetchJob {
    pub(super) id: CopyId,
    pub(super) slot: Arc<Slot>,
    pub(super) file: SharedFile,
    /// When the file was shared or asked for. A later time is fetched first, and evicted last.
    pub(super) rank_ms: u64,
    /// When the fetch began, or the user last asked for the file.
    pub(super) wanted_at: Instant,
    /// Cancelled when the file is no longer wanted, or the room is left.
    pub(super) stop: CancellationToken,
    /// How many more attempts ask the relay. A new peer or link renews them.
    relay_attempts: u32,
}

impl FetchJob {
    pub(super) fn new(slot: &Arc<Slot>, file: SharedFile, rank_ms: u64) -> Self {
        let id = CopyId { topic: slot.id.topic(), content: file.content() };
        let stop = slot.stop.child_token();
        Self { id, slot: slot.clone(), file, rank_ms, wanted_at: Instant::now(), stop, relay_attempts: RELAY_ATTEMPTS }
    }

    pub(super) fn asks_relay(&self) -> bool {
        self.relay_attempts > 0
    }

    /// The peers in the room, and whether each is the file's sender.
    pub(super) fn peers(&self) -> Vec<(PeerId, bool)> {
        self.slot.status.borrow().peers.iter().map(|peer| (peer.peer, peer.author == self.file.author)).collect()
    }

    pub(super) fn update(&self, state: FileState) -> Update {
        let status = FileStatus { file: self.file.clone(), state, earlier: None, relay: None, is_only_here: false };
        Update::Transfer { room: self.slot.name.clone(), status: status.into() }
    }
}

/// Why a file is fetched.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum FetchCause {
    UserRequest,
    Automatic,
}

/// A fetch that has not ended yet.
struct Want {
    job: FetchJob,
    is_requested: bool,
    state: FileState,
    is_running: bool,
    due: Instant,
    pause: Duration,
    /// How many attempts in a row have found only faulty holders.
    faulty_attempts: u32,
    /// Whether an attempt has found no holder.
    has_lacked_holder: bool,
}

/// A class of fetches with its own limit, so that large files do not hold up small ones, nor automatic fetches the user's.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Lane {
    is_requested: bool,
    is_large: bool,
}

impl Want {
    fn lane(&self) -> Lane {
        Lane { is_requested: self.is_requested, is_large: self.job.id.content.size > AUTO_FETCH }
    }

    /// Sets the state. Returns an update if it is of another kind than before.
    fn set(&mut self, state: FileState) -> Option<Update> {
        let before = std::mem::replace(&mut self.state, state.clone());
        let is_same_kind = std::mem::discriminant(&before) == std::mem::discriminant(&state);
        if is_same_kind { None } else { Some(self.job.update(state)) }
    }
}

#[derive(Default)]
pub(super) struct Wants {
    wants: BTreeMap<CopyId, Want>,
    /// Fetches that have failed or were cancelled. They do not begin again by themselves.
    failures: BTreeMap<CopyId, FileError>,
    /// The peers and relays of the rooms with wants, as last seen.
    peers: BTreeMap<Topic, BTreeSet<PeerId>>,
}

impl Wants {
    pub(super) fn is_empty(&self) -> bool {
        self.wants.is_empty()
    }

    pub(super) fn contains(&self, id: &CopyId) -> bool {
        self.wants.contains_key(id)
    }

    pub(super) fn state(&self, id: &CopyId) -> Option<FileState> {
        self.wants.get(id).map(|want| want.state.clone())
    }

    pub(super) fn failure(&self, id: &CopyId) -> Option<FileError> {
        self.failures.get(id).cloned()
    }

    pub(super) fn in_room(&self, topic: Topic) -> Vec<CopyId> {
        self.wants.keys().filter(|id| id.topic == topic).copied().collect()
    }

    /// Adds a fetch. A user's request also makes an existing fetch due now, and only such a request repeats a failed one.
    pub(super) fn add(&mut self, now: Instant, job: FetchJob, cause: FetchCause) -> Result<(), FileError> {
        let is_requested = cause == FetchCause::UserRequest;
        if self.failures.contains_key(&job.id) && !is_requested {
            return Ok(());
        }
        if let Some(want) = self.wants.get_mut(&job.id).filter(|want| !want.job.stop.is_cancelled()) {
            if is_requested {
                want.is_requested = true;
                want.job.wanted_at = now;
                want.job.relay_attempts = RELAY_ATTEMPTS;
                want.job.rank_ms = want.job.rank_ms.max(job.rank_ms);
                want.due = now;
            }
            return Ok(());
        }
        let limit = if is_requested { MAX_WANTS } else { MAX_WANTS / 10 * 9 };
        if self.wants.len() >= limit {
            return Err(FileError::TooMany(limit));
        }
        self.failures.remove(&job.id);
        let state = FileState::Queued;
        let want = Want {
            job,
            is_requested,
            state,
            is_running: false,
            due: now,
            pause: FIRST_PAUSE,
            faulty_attempts: 0,
            has_lacked_holder: false,
        };
        self.wants.insert(want.job.id, want);
        Ok(())
    }

    /// Ends a fetch. With a failure, it does not begin again by itself.
    pub(super) fn remove(&mut self, id: &CopyId, failure: Option<FileError>) -> Option<FetchJob> {
        let Want { job, .. } = self.wants.remove(id)?;
        job.stop.cancel();
        if self.failures.len() >= MAX_WANTS {
            self.failures.pop_first();
        }
        if let Some(failure) = failure {
            self.failures.insert(*id, failure);
        }
        Some(job)
    }

    /// Forgets the attempts of a task that has crashed.
    pub(super) fn reset(&mut self) {
        for want in self.wants.values_mut() {
            want.is_running = false;
        }
    }

    /// Returns the attempts to begin now, the newest files first, and counts them as running.
    pub(super) fn begin_due_attempts(&mut self, now: Instant, shared: &RoomContext) -> Vec<FetchJob> {
        self.wants.retain(|_, want| !want.job.stop.is_cancelled());
        self.retry_in_rooms_with_new_peers(now, shared);
        if shared.network.is_in_hall() {
            self.search_hall(shared);
        }

        let mut running = BTreeMap::<Lane, usize>::new();
        for want in self.wants.values().filter(|want| want.is_running) {
            *running.entry(want.lane()).or_default() += 1;
        }
        let mut due: Vec<&mut Want> =
            self.wants.values_mut().filter(|want| !want.is_running && want.due <= now).collect();
        due.sort_by_key(|want| Reverse(want.job.rank_ms));

        let mut jobs = Vec::new();
        for want in due {
            let in_lane = running.entry(want.lane()).or_default();
            if *in_lane < MAX_RUNNING_PER_LANE {
                *in_lane += 1;
                want.is_running = true;
                jobs.push(want.job.clone());
                if !want.is_requested {
                    want.job.relay_attempts = want.job.relay_attempts.saturating_sub(1);
                }
            }
        }
        jobs
    }

    /// Calls the senders of the files that the user has asked for and no peer has. If one does not come, others may have it.
    fn search_hall(&self, shared: &RoomContext) {
        let interests = shared.network.interests();
        let is_unsupplied = |want: &&Want| want.has_lacked_holder && !matches!(want.state, FileState::Fetching { .. });
        let mut unsupplied: Vec<&Want> =
            self.wants.values().filter(|want| want.is_requested).filter(is_unsupplied).collect();
        unsupplied.sort_by_key(|want| Reverse(want.job.rank_ms));
        for want in unsupplied.into_iter().take(MAX_SEARCHED) {
            let room = want.job.slot.access.lineage.topic;
            interests.search(Search::Author(room, want.job.file.author), SEARCH_TIME);
            if matches!(want.state, FileState::Waiting { .. }) {
                interests.search(Search::MoreMembers(room), SEARCH_TIME);
            }
        }
    }

    /// Ends the pauses in each room that has gained a peer or its relay since the last call, because either may have the file.
    fn retry_in_rooms_with_new_peers(&mut self, now: Instant, shared: &RoomContext) {
        let before = std::mem::take(&mut self.peers);
        let mut rooms_with_new_peers = BTreeSet::new();
        for (id, want) in &mut self.wants {
            if let Entry::Vacant(entry) = self.peers.entry(id.topic) {
                let mut peers: BTreeSet<PeerId> = want.job.peers().iter().map(|(peer, _)| *peer).collect();
                peers.extend(serving_relay(shared, &want.job.slot));
                if before.get(&id.topic).is_some_and(|before| !peers.is_subset(before)) {
                    rooms_with_new_peers.insert(id.topic);
                }
                entry.insert(peers);
            }
            if rooms_with_new_peers.contains(&id.topic) {
                want.due = now;
                want.pause = FIRST_PAUSE;
                want.job.relay_attempts = RELAY_ATTEMPTS;
            }
        }
    }

    /// Returns `None` for a cancelled job, because a newer fetch may have its id by now.
    fn want_of(&mut self, job: &FetchJob) -> Option<&mut Want> {
        if job.stop.is_cancelled() { None } else { self.wants.get_mut(&job.id) }
    }

    pub(super) fn report(&mut self, job: &FetchJob, state: FileState) -> Option<Update> {
        self.want_of(job)?.set(state)
    }

    /// Notes the end of an attempt. Returns the result of the fetch if that has ended, too. The caller then removes it.
    pub(super) fn end_attempt(
        &mut self,
        now: Instant,
        job: &FetchJob,
        end: Result<AttemptEnd, FileError>,
    ) -> Option<Result<(), FileError>> {
        let want = self.want_of(job)?;
        match end {
            Ok(AttemptEnd::Whole) => Some(Ok(())),
            Ok(AttemptEnd::NoHolder { fault, .. }) => {
                want.faulty_attempts = if fault.is_some() { want.faulty_attempts + 1 } else { 0 };
                want.is_running = false;
                want.has_lacked_holder = true;
                want.due = now + want.pause;
                want.pause = LONGEST_PAUSE.min(2 * want.pause);
                if want.faulty_attempts >= MAX_FAULTY_ATTEMPTS { fault.map(Err) } else { None }
            }
            Err(error) => Some(Err(error)),
        }
    }
}
