//! The periods of rooms that forget, each in a history of its own.
//!
//! The invariant: all that a period's history writes to disk is in one folder, whose name says when it expires. SQLite leaves
//! parts of deleted rows in pages that stay in use, so only removing files erases for certain. That also takes no turn on the
//! writer of other rooms, can be repeated after a kill, and needs no other file of the profile.

use std::{
    collections::BTreeMap,
    fs, io,
    path::{Path, PathBuf},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use distchat_crdt::{AuthorId, RoomId, RoomName, Topic, private::Period};
use tokio::{sync::Notify, task::spawn_blocking};

use super::{Closed, RoomNo, Store, StoreError};
use crate::util::{durable, private};

pub(crate) const PERIODS: &str = "periods";
/// A history in a file of this name has no threads for reading, and its search index in memory.
pub(super) const HISTORY: &str = "period.sqlite3";

/// A period as its folder names it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct PeriodId {
    pub(crate) expiry_ms: u64,
    pub(crate) topic: Topic,
}

impl PeriodId {
    pub(crate) fn of(room: &RoomName, period: Period) -> Self {
        Self { expiry_ms: period.expiry_ms(), topic: RoomId::of(&period.name(room)).topic() }
    }

    /// Whether this is a period of the room with this full name.
    pub(crate) fn is_of(self, room: &RoomName) -> bool {
        room.lifetime().is_some_and(|lifetime| {
            let start_ms = self.expiry_ms.saturating_sub(lifetime.millis() + lifetime.period_ms());
            Self::of(room, lifetime.period_at(start_ms)) == self
        })
    }

    /// Lists the periods of a profile. Blocks.
    pub(crate) fn all(profile: &Path) -> io::Result<Vec<Self>> {
        let parse = |entry: fs::DirEntry| {
            let name = entry.file_name();
            let (expiry_ms, topic) = name.to_str()?.split_once('-')?;
            Some(Self { expiry_ms: expiry_ms.parse().ok()?, topic: Topic::from_hex(topic)? })
        };
        match fs::read_dir(profile.join(PERIODS)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Vec::new()),
            entries => entries?.filter_map(|entry| entry.map(parse).transpose()).collect(),
        }
    }
}

#[derive(Default)]
enum State {
    #[default]
    Unopened,
    Open(Store, RoomNo),
    /// It is being erased, or the node has shut down.
    Ended,
}

type Known = BTreeMap<PeriodId, Arc<tokio::sync::Mutex<State>>>;

/// The histories of a profile's periods. Each is opened when it is first needed.
pub(crate) struct PeriodStores {
    /// `None` for a profile in memory.
    folder: Option<PathBuf>,
    own: AuthorId,
    /// `None` once the node has shut down.
    known: Mutex<Option<Known>>,
    /// Wakes the task that opens and erases periods.
    pub(crate) due: Notify,
}

impl PeriodStores {
    /// Blocks.
    pub(crate) fn load(profile: Option<&Path>, own: AuthorId) -> Result<Self, StoreError> {
        let all = profile.map(|at| PeriodId::all(at).map_err(|error| StoreError::io(&at.join(PERIODS), &error)));
        let known = all.transpose()?.into_iter().flatten().map(|id| (id, Arc::default())).collect();
        Ok(Self { folder: profile.map(|at| at.join(PERIODS)), own, known: Some(known).into(), due: Notify::new() })
    }

    /// Returns all periods, the one that expires first at the start.
    pub(crate) fn ids(&self) -> Vec<PeriodId> {
        self.known().iter().flat_map(BTreeMap::keys).copied().collect()
    }

    /// Returns the history of a period, if there is one.
    pub(crate) async fn get(&self, room: &RoomName, period: Period) -> Result<Option<(Store, RoomNo)>, StoreError> {
        let id = PeriodId::of(room, period);
        let Some(state) = self.known().as_ref().ok_or(Closed)?.get(&id).cloned() else { return Ok(None) };
        let mut state = state.lock_owned().await;
        if matches!(*state, State::Unopened) {
            let (folder, own) = (self.path(id), self.own);
            // The lock is held until the history is open, even if the caller stops waiting.
            let (opened, store) = spawn_blocking(move || (state, open(folder, own))).await.map_err(|_| Closed)?;
            let (store, name) = (store?, period.name(room));
            state = opened;
            *state = State::Open(store.clone(), store.room(&name).await?);
        }
        Ok(if let State::Open(store, number) = &*state { Some((store.clone(), *number)) } else { None })
    }

    /// Like [`Self::get`], but creates the history if there is none.
    pub(crate) async fn get_or_add(&self, room: &RoomName, period: Period) -> Result<(Store, RoomNo), StoreError> {
        self.known().as_mut().ok_or(Closed)?.entry(PeriodId::of(room, period)).or_default();
        Ok(self.get(room, period).await?.ok_or(Closed)?)
    }

    /// Closes a period's history, which no room must use, and removes it.
    pub(crate) async fn erase(&self, id: PeriodId) -> Result<(), StoreError> {
        let Some(state) = self.known().as_ref().ok_or(Closed)?.get(&id).cloned() else { return Ok(()) };
        end(&state).await;
        let erased = match self.path(id) {
            Some(folder) => {
                spawn_blocking(move || remove(&folder).map_err(|error| StoreError::io(&folder, &error))).await
            }
            None => Ok(Ok(())),
        };
        let erased = erased.unwrap_or(Err(Closed.into()));
        if let Some(known) = self.known().as_mut() {
            // A corrected clock may open it again. If it could not be removed, that is tried again.
            known.remove(&id);
            known.extend(erased.is_err().then(|| (id, Arc::default())));
        }
        erased
    }

    pub(crate) async fn close(&self) {
        let known = self.known().take().unwrap_or_default();
        futures::future::join_all(known.values().map(|state| end(state))).await;
    }

    fn path(&self, PeriodId { expiry_ms, topic }: PeriodId) -> Option<PathBuf> {
        self.folder.as_ref().map(|folder| folder.join(format!("{expiry_ms}-{topic}")))
    }

    /// The map is consistent at any time, so a poisoned lock can be used.
    fn known(&self) -> MutexGuard<'_, Option<Known>> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

async fn end(state: &tokio::sync::Mutex<State>) {
    let mut state = state.lock().await;
    if let State::Open(store, _) = std::mem::replace(&mut *state, State::Ended) {
        store.close().await;
    }
}

/// Blocks.
fn open(folder: Option<PathBuf>, own: AuthorId) -> Result<Store, StoreError> {
    let Some(folder) = folder else { return Store::open(None) };
    if !folder.exists() {
        let created = private::create_dir(&folder);
        let synced = created.and_then(|()| folder.ancestors().skip(1).take(2).try_for_each(durable::sync_dir));
        synced.map_err(|error| StoreError::io(&folder, &error))?;
    }
    let (store, reports) = super::open(&folder.join(HISTORY), own)?;
    reports.iter().for_each(|report| tracing::warn!("{report}"));
    store.clear_reports();
    Ok(store)
}

/// Blocks.
fn remove(folder: &Path) -> io::Result<()> {
    match fs::remove_dir_all(folder) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        removed => removed.and_then(|()| folder.parent().map_or(Ok(()), durable::sync_dir)),
    }
}
