//! The periods of rooms that forget, each in a history of its own.
//!
//! The invariant: all that a period's history writes to disk is in one folder, whose name says when it expires. SQLite leaves
//! parts of deleted rows in pages that stay in use, so only removing files erases for certain. Removing a folder has further
//! advantages: it does not hold up the writer of other rooms, can be repeated after a kill, and needs no other file.

mod cache;
mod driver;
mod pool;
#[cfg(test)]
mod tests;

use std::{
    fs, io,
    path::{Path, PathBuf},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use distchat_crdt::{AuthorId, RoomId, RoomName, Topic, private::Period};
use tokio::{
    sync::{Notify, Semaphore, mpsc},
    task::{JoinHandle, spawn_blocking},
};

pub(super) use self::cache::Cache;
use self::{driver::Driver, pool::Pool};
use super::{
    Closed, QUEUE, QUEUE_KIB, RoomNo, SharedStore, Store, StoreError, disk::Disk, repair::file_watch::FileWatch, search,
};
use crate::util::durable;
use crate::util::sorted_map::SortedMap;

pub(crate) const PERIODS: &str = "periods";
/// The number of the one room in the history of a period.
const ROOM: RoomNo = RoomNo(1);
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
enum PeriodSlot {
    /// The period has a folder, and was not asked for yet.
    #[default]
    Stored,
    /// It has no folder yet.
    New,
    Running(Store, JoinHandle<Result<(), Closed>>),
    /// It is being erased, or the node has shut down.
    Ended,
}

type PeriodSlots = SortedMap<PeriodId, Arc<tokio::sync::Mutex<PeriodSlot>>>;

/// The histories of a profile's periods. Each has a [`driver`], and no thread of its own.
pub(crate) struct PeriodStores {
    /// `None` for a profile in memory.
    folder: Option<PathBuf>,
    own: AuthorId,
    pool: Arc<Pool>,
    /// `None` once the node has shut down.
    known: Mutex<Option<PeriodSlots>>,
    /// Wakes the task that opens and erases periods.
    pub(crate) due: Notify,
}

impl PeriodStores {
    /// Blocks.
    pub(crate) fn load(profile: Option<&Path>, own: AuthorId) -> Result<Self, StoreError> {
        let ids = match profile {
            Some(profile) => PeriodId::all(profile).map_err(|error| StoreError::io(&profile.join(PERIODS), &error))?,
            None => Vec::new(),
        };
        let known: PeriodSlots = ids.into_iter().map(|id| (id, Arc::default())).collect();
        Ok(Self {
            folder: profile.map(|at| at.join(PERIODS)),
            own,
            pool: Pool::new().into(),
            known: Some(known).into(),
            due: Notify::new(),
        })
    }

    /// Returns all periods, the one that expires first at the start.
    pub(crate) fn ids(&self) -> Vec<PeriodId> {
        self.known().iter().flat_map(SortedMap::keys).copied().collect()
    }

    /// Returns the history of a period, if there is one.
    pub(crate) async fn get(&self, room: &RoomName, period: Period) -> Result<Option<(Store, RoomNo)>, StoreError> {
        let id = PeriodId::of(room, period);
        let Some(state) = self.known().as_ref().ok_or(Closed)?.get(&id).cloned() else { return Ok(None) };
        let mut state = state.lock().await;
        match *state {
            PeriodSlot::Stored => *state = self.start(id, period.name(room), driver::HistoryState::Unexamined),
            PeriodSlot::New => *state = self.start(id, period.name(room), driver::HistoryState::Blank),
            PeriodSlot::Running(..) | PeriodSlot::Ended => {}
        }
        Ok(if let PeriodSlot::Running(store, _) = &*state { Some((store.clone(), ROOM)) } else { None })
    }

    fn start(&self, id: PeriodId, name: RoomName, state: driver::HistoryState) -> PeriodSlot {
        let path = self.path(id).map(|folder| folder.join(HISTORY));
        let (writer, queue) = mpsc::channel(QUEUE);
        let history = search::History {
            source: search::HistoryConnection::Writer(writer.downgrade()),
            suspects: Default::default(),
            filters: Default::default(),
            retry: Default::default(),
            path: path.clone(),
        };
        let disk = Arc::new(Disk::new(None));
        let cache = Arc::<Cache>::default();
        let inner = SharedStore {
            writer,
            readers: None,
            period_cache: Some(cache.clone()),
            queue_space: Semaphore::new(QUEUE_KIB).into(),
            loading: Default::default(),
            disk: disk.clone(),
            file_watch: FileWatch::without_files(disk.clone()).into(),
            retry: history.retry.clone(),
            suspects: history.suspects.clone(),
            filters: history.filters.clone(),
            search: search::Search::on_demand(history),
            scrubbed: Default::default(),
            threads: Default::default(),
            has_reports: false.into(),
            path: path.clone(),
        };
        let driver = Box::new(Driver {
            path,
            name,
            own: self.own,
            state,
            commit_failure: None,
            pool: self.pool.clone(),
            cache,
            disk,
            suspects: inner.suspects.clone(),
            retry: inner.retry.clone(),
            search: inner.search.clone(),
        });
        PeriodSlot::Running(Store { shared: inner.into() }, tokio::spawn(driver.run(queue)))
    }

    /// Like [`Self::get`], but adds the period if it is new. Its first change creates its folder.
    pub(crate) async fn get_or_add(&self, room: &RoomName, period: Period) -> Result<(Store, RoomNo), StoreError> {
        self.known()
            .as_mut()
            .ok_or(Closed)?
            .entry(PeriodId::of(room, period))
            .or_insert_with(|| Arc::new(PeriodSlot::New.into()));
        Ok(self.get(room, period).await?.ok_or(Closed)?)
    }

    /// Closes a period's history, which no room must use, and removes it.
    pub(crate) async fn erase(&self, id: PeriodId) -> Result<(), StoreError> {
        let Some(state) = self.known().as_ref().ok_or(Closed)?.get(&id).cloned() else { return Ok(()) };
        end(&state).await;
        let erased = match self.path(id) {
            Some(folder) => {
                let removal = spawn_blocking(move || remove(&folder).map_err(|error| StoreError::io(&folder, &error)));
                removal.await.unwrap_or(Err(StoreError::Closed))
            }
            None => Ok(()),
        };
        if let Some(known) = self.known().as_mut() {
            // The entry must not stay `Ended`: after the clock is corrected, the period may be needed again.
            known.remove(&id);
            if erased.is_err() {
                // It stays listed, so that erasing is tried again.
                known.insert(id, Arc::new(PeriodSlot::Stored.into()));
            }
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
    fn known(&self) -> MutexGuard<'_, Option<PeriodSlots>> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

async fn end(state: &tokio::sync::Mutex<PeriodSlot>) {
    let mut state = state.lock().await;
    if let PeriodSlot::Running(store, driver) = std::mem::replace(&mut *state, PeriodSlot::Ended) {
        store.close().await;
        if !matches!(driver.await, Ok(Ok(()))) {
            tracing::error!("the history of a period was not closed cleanly; nothing is lost");
        }
    }
}

/// Blocks.
fn remove(folder: &Path) -> io::Result<()> {
    match fs::remove_dir_all(folder) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        Err(error) => Err(error),
        Ok(()) => match folder.parent() {
            Some(parent) => durable::sync_dir(parent),
            None => Ok(()),
        },
    }
}
