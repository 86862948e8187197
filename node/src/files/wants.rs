//! The files that are to be fetched, and when the next attempt is due for each.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::{Duration, Instant},
};

use distchat_crdt::Topic;
use libp2p::PeerId;
use tokio_util::sync::CancellationToken;

use super::{AUTO_FETCH, copy::CopyId, fetch::End};
use crate::{
    model::{
        file::{FileError, FileState, FileStatus, SharedFile},
        update::Update,
    },
    room::Slot,
};

/// How many fetches may be unfinished. Automatic ones leave a tenth to the user.
const MAX_WANTS: usize = 10_000;
/// How many attempts run at a time in each [lane](Want::lane).
const RUNNING: usize = 4;
/// The pause after an attempt without a holder. It doubles each time, and a new peer ends it.
const PAUSE: Duration = Duration::from_millis(500);
const LONGEST_PAUSE: Duration = Duration::from_secs(60);
/// After so many attempts in a row that found only faulty holders, the fetch fails.
const MAX_FAULTY: u32 = 4;

/// What an attempt works on.
#[derive(Clone)]
pub(super) struct Job {
    pub(super) id: CopyId,
    pub(super) slot: Arc<Slot>,
    pub(super) file: SharedFile,
    pub(super) rank_ms: u64,
    /// Cancelled when the file is no longer wanted, or the room is left.
    pub(super) stop: CancellationToken,
}

impl Job {
    pub(super) fn new(slot: &Arc<Slot>, file: SharedFile, rank_ms: u64) -> Self {
        let id = CopyId { topic: slot.id.topic(), content: file.content() };
        Self { id, slot: slot.clone(), file, rank_ms, stop: slot.stop.child_token() }
    }

    /// The peers in the room, and whether each is the sender.
    pub(super) fn peers(&self) -> Vec<(PeerId, bool)> {
        self.slot.status.borrow().peers.iter().map(|peer| (peer.peer, peer.author == self.file.author)).collect()
    }

    pub(super) fn update(&self, state: FileState) -> Update {
        let status = FileStatus { file: self.file.clone(), state, earlier: None };
        Update::Transfer { room: self.slot.name.clone(), status: status.into() }
    }
}

struct Want {
    job: Job,
    is_requested: bool,
    state: FileState,
    is_running: bool,
    due: Instant,
    pause: Duration,
    faulty: u32,
}

impl Want {
    /// Large files must not hold up small ones, nor automatic fetches those of the user.
    fn lane(&self) -> (bool, bool) {
        (self.is_requested, self.job.id.content.size > AUTO_FETCH)
    }

    /// Sets the state. Returns an update if it is of another kind than before.
    fn set(&mut self, state: FileState) -> Option<Update> {
        let before = std::mem::replace(&mut self.state, state.clone());
        (std::mem::discriminant(&before) != std::mem::discriminant(&state)).then(|| self.job.update(state))
    }
}

#[derive(Default)]
pub(super) struct Wants {
    wants: BTreeMap<CopyId, Want>,
    /// Fetches that have failed or were cancelled. They do not begin again by themselves.
    ended: BTreeMap<CopyId, FileError>,
    /// The peers of the rooms with wants, as last seen.
    peers: BTreeMap<Topic, BTreeSet<PeerId>>,
}

impl Wants {
    pub(super) fn is_empty(&self) -> bool {
        self.wants.is_empty()
    }

    pub(super) fn state(&self, id: &CopyId) -> Option<FileState> {
        self.wants.get(id).map(|want| want.state.clone())
    }

    pub(super) fn failure(&self, id: &CopyId) -> Option<FileError> {
        self.ended.get(id).cloned()
    }

    pub(super) fn in_room(&self, topic: Topic) -> Vec<CopyId> {
        self.wants.keys().filter(|id| id.topic == topic).copied().collect()
    }

    /// Adds a file, unless it is there already. `is_requested`: by the user.
    pub(super) fn add(&mut self, now: Instant, job: Job, is_requested: bool) -> Result<(), FileError> {
        if self.ended.contains_key(&job.id) && !is_requested {
            return Ok(());
        }
        if let Some(want) = self.wants.get_mut(&job.id).filter(|want| !want.job.stop.is_cancelled()) {
            if is_requested {
                (want.is_requested, want.job.rank_ms, want.due) = (true, job.rank_ms, now);
            }
            return Ok(());
        }
        let limit = if is_requested { MAX_WANTS } else { MAX_WANTS / 10 * 9 };
        if self.wants.len() >= limit {
            return Err(FileError::TooMany(limit));
        }
        self.ended.remove(&job.id);
        let state = FileState::Queued;
        self.wants
            .insert(job.id, Want { job, is_requested, state, is_running: false, due: now, pause: PAUSE, faulty: 0 });
        Ok(())
    }

    /// Ends a fetch. With a reason, it does not begin again by itself.
    pub(super) fn remove(&mut self, id: &CopyId, reason: Option<FileError>) -> Option<Job> {
        let Want { job, .. } = self.wants.remove(id)?;
        job.stop.cancel();
        if self.ended.len() >= MAX_WANTS {
            self.ended.pop_first();
        }
        self.ended.extend(reason.map(|reason| (*id, reason)));
        Some(job)
    }

    /// Forgets the attempts of a task that has crashed.
    pub(super) fn reset(&mut self) {
        self.wants.values_mut().for_each(|want| want.is_running = false);
    }

    /// Returns the attempts to begin now, the newest files first.
    pub(super) fn due(&mut self, now: Instant) -> Vec<Job> {
        self.wants.retain(|_, want| !want.job.stop.is_cancelled());
        let before = std::mem::take(&mut self.peers);
        let (mut grown, mut running) = (BTreeMap::new(), BTreeMap::<_, usize>::new());
        for (id, want) in &mut self.wants {
            let has_new_peer = *grown.entry(id.topic).or_insert_with(|| {
                let peers =
                    self.peers.entry(id.topic).or_insert(want.job.peers().iter().map(|(peer, _)| *peer).collect());
                before.get(&id.topic).is_some_and(|before| !peers.is_subset(before))
            });
            if has_new_peer {
                (want.due, want.pause) = (now, PAUSE);
            }
            *running.entry(want.lane()).or_default() += usize::from(want.is_running);
        }
        let mut due: Vec<&mut Want> =
            self.wants.values_mut().filter(|want| !want.is_running && want.due <= now).collect();
        due.sort_by_key(|want| Reverse(want.job.rank_ms));
        let begin = |want: &mut Want| {
            let running = running.entry(want.lane()).or_default();
            *running += 1;
            want.is_running = *running <= RUNNING;
            want.is_running.then(|| want.job.clone())
        };
        due.into_iter().filter_map(begin).collect()
    }

    pub(super) fn report(&mut self, job: &Job, state: FileState) -> Option<Update> {
        self.wants.get_mut(&job.id).filter(|_| !job.stop.is_cancelled())?.set(state)
    }

    /// Notes the end of an attempt. Returns the result of the fetch, if that has ended, too.
    pub(super) fn attempted(
        &mut self,
        now: Instant,
        job: &Job,
        end: Result<End, FileError>,
    ) -> Option<Result<(), FileError>> {
        let want = self.wants.get_mut(&job.id).filter(|_| !job.stop.is_cancelled())?;
        match end {
            Ok(End::Whole) => Some(Ok(())),
            Ok(End::NoHolder { fault, .. }) => {
                want.faulty = if fault.is_some() { want.faulty + 1 } else { 0 };
                (want.is_running, want.due) = (false, now + want.pause);
                want.pause = LONGEST_PAUSE.min(2 * want.pause);
                fault.filter(|_| want.faulty >= MAX_FAULTY).map(Err)
            }
            Err(error) => Some(Err(error)),
        }
    }
}
