//! Shared files. A room holds only a file's *manifest*: a message with its name, its size, and its hash, the *root*. The
//! content moves between the members in verified ranges. A *holder* is a peer that has some or all of it.
//!
//! The [`catalog`] lists this node's [copies](copy), each a [`blob`]. Four supervised tasks work on it:
//! * [`serve`] answers peers.
//! * [`reconcile`] follows the rooms, and notes in [`wants`] what is to be fetched.
//! * [`scheduler`] runs attempts to [`fetch`] those files, each by a [`plan`].
//! * [`relay::deposits`] leaves the user's own files at their rooms' relays.

mod blob;
mod catalog;
mod copy;
mod fetch;
mod handle;
mod medium;
mod plan;
mod ranges;
mod reader;
mod reconcile;
mod relay;
mod scheduler;
mod serve;
mod transfer;
mod upload;
mod wants;
mod window;

use std::{
    ops::Range,
    sync::{Arc, Mutex, MutexGuard, PoisonError, Weak},
};

use distchat_crdt::{AuthorId, RoomId, RoomName, Timestamp, Topic, clock::Clocks, file::ContentId};
use tokio::sync::{Notify, mpsc};
use tokio_util::{sync::CancellationToken, task::TaskTracker};

pub(crate) use self::{
    catalog::Catalog,
    relay::deposits::{FetchedRosters, MailRound},
};
use self::{
    copy::{CopyId, FileCopy, ReadFn},
    fetch::FetchLimits,
    relay::deposits::Deposits,
    transfer::RelayWindows,
    wants::Wants,
};
pub use self::{
    handle::{Files, MAX_READ},
    reader::{CopyOnDisk, CopyReader},
    upload::Upload,
};
use crate::{
    model::error::Code,
    model::{error::RoomError, file::FileError, update::Update},
    net::FileRequest,
    room::{FileChange, RoomContext, Slot, Span},
    store::{Selection, StoredFile},
    util::{restart, sorted_map::SortedMap, time::now_ms},
};

/// The size up to which the program fetches files unasked: 5 MB.
pub const AUTO_FETCH: u64 = 5 << 20;

#[derive(Clone, Copy, Debug)]
pub(crate) struct FileSettings {
    /// How many bytes fetched copies may take.
    pub(crate) quota: u64,
    /// The size up to which files are fetched unasked. `u64::MAX` also includes a room's old files.
    pub(crate) fetch_up_to: u64,
}

/// What a node knows about files.
pub(crate) struct FileService {
    shared: Arc<RoomContext>,
    settings: FileSettings,
    catalog: Catalog,
    rooms: Mutex<SortedMap<Topic, Weak<Slot>>>,
    wants: Mutex<Wants>,
    /// Wakes the scheduler.
    wanted: Notify,
    limits: FetchLimits,
    deposits: Deposits,
    relay_windows: RelayWindows,
    /// The peers' requests. They are kept here, so that [`serve`] finds them again after a crash.
    requests: tokio::sync::Mutex<mpsc::Receiver<FileRequest>>,
    /// Locked between adding an upload and posting its manifest. If the same content was deleted before, [`reconcile`]
    /// would otherwise remove the new copy.
    posting: tokio::sync::Mutex<()>,
    tasks: TaskTracker,
    stop: CancellationToken,
}

/// A file in one of a room's *parts*: the room itself, an earlier room that it continues, or a period.
struct FileInPart {
    stored: StoredFile,
    /// The part that has its line.
    part: Topic,
    /// The room in which it is fetched. A period's file is fetched in that period, so that the copy is erased with it. Any
    /// other file is fetched in the newest room, so that no peer needs to have an earlier room open.
    source: Topic,
    /// The earlier room in which it was shared, if any.
    earlier: Option<RoomName>,
}

impl FileService {
    pub(crate) fn start(
        shared: Arc<RoomContext>,
        settings: FileSettings,
        catalog: Catalog,
        requests: mpsc::Receiver<FileRequest>,
    ) -> Arc<Self> {
        let service = Arc::new(Self {
            shared,
            settings,
            catalog,
            rooms: Mutex::default(),
            wants: Mutex::default(),
            wanted: Notify::new(),
            limits: FetchLimits::default(),
            deposits: Deposits::default(),
            relay_windows: RelayWindows::default(),
            requests: requests.into(),
            posting: tokio::sync::Mutex::default(),
            tasks: TaskTracker::new(),
            stop: CancellationToken::new(),
        });
        service.supervise(serve::run);
        service.supervise(reconcile::run);
        service.supervise(scheduler::run);
        service.supervise(relay::deposits::run);
        service
    }

    fn supervise<F: Future<Output = ()> + Send + 'static>(self: &Arc<Self>, task: fn(Arc<Self>) -> F) {
        let service = self.clone();
        self.tasks.spawn(self.stop.clone().run_until_cancelled_owned(async move {
            let has_finished = restart::supervise("a task for files", || task(service.clone())).await;
            if !has_finished {
                service
                    .warn(Code::FilesStopped, "file transfers keep crashing: restart distchat; nothing is lost".into());
            }
        }));
    }

    /// Ends all transfers, and waits until nothing writes to the profile.
    pub(crate) async fn stop(&self) {
        self.stop.cancel();
        self.tasks.close();
        self.tasks.wait().await;
    }

    /// Looks after the files of a room that was opened, or of a conversation that was accepted.
    pub(crate) fn watch(&self, slot: &Arc<Slot>) {
        let topic = slot.id.topic();
        let mut rooms = lock(&self.rooms);
        rooms.insert(topic, Arc::downgrade(slot));
        // Closed rooms are swept out only now and then, so that opening many rooms stays cheap.
        if rooms.len().is_power_of_two() {
            rooms.retain(|_, slot| slot.strong_count() > 0);
        }
        self.shared.changed_files.mark(topic, FileChange::Any);
    }

    /// Removes all copies of a room that is not open.
    pub(crate) async fn forget(self: &Arc<Self>, topic: Topic) -> Result<(), FileError> {
        self.blocking(move |service| service.catalog.remove_room(topic)).await
    }

    /// Removes the copies of the files that were shared in `room`, which is not open. All names are full names.
    ///
    /// A copy belongs to the room in which it was fetched, which may be a successor of `room`. `fetched_through` lists
    /// the rooms to look in. A copy stays if:
    /// - `author` is given, and somebody else has shared the same content in `room`;
    /// - it belongs to another room than `room`, where the same content was shared, too.
    pub(crate) async fn remove_shared(
        self: &Arc<Self>,
        room: &RoomName,
        author: Option<AuthorId>,
        fetched_through: &[RoomName],
    ) -> Result<(), FileError> {
        for copy_room in fetched_through {
            for id in self.catalog.in_room(RoomId::of(copy_room).topic()).iter().map(|copy| copy.id) {
                let sharers = self.sharers(room, id.content).await?;
                let has_other_sharer = author.is_some_and(|author| sharers.iter().any(|sharer| *sharer != author));
                if sharers.is_empty() || has_other_sharer {
                    continue;
                }
                let is_shared_there_too = copy_room != room && !self.sharers(copy_room, id.content).await?.is_empty();
                if !is_shared_there_too {
                    self.remove_deleted(id).await?;
                }
            }
        }
        Ok(())
    }

    /// Ends the fetch of a file that no longer exists, and removes its copy.
    async fn remove_deleted(self: &Arc<Self>, id: CopyId) -> Result<(), FileError> {
        self.end(&id, Err(FileError::Unknown));
        self.blocking(move |service| service.catalog.remove(&id)).await
    }

    async fn sharers(&self, room: &RoomName, content: ContentId) -> Result<Vec<AuthorId>, RoomError> {
        let Some(number) = self.shared.store.find_room(room).await? else { return Ok(Vec::new()) };
        let files = self.shared.store.files(number, Selection::Content(content), Timestamp::MAX).await?;
        Ok(files.iter().map(|stored| stored.file.author).collect())
    }

    /// Returns the sizes of a room's copies that take space.
    pub(crate) fn sizes(&self, topic: Topic) -> Vec<u64> {
        let copies = self.catalog.in_room(topic).into_iter();
        copies.filter(|copy| copy.state().is_allocated).map(|copy| copy.id.content.size).collect()
    }

    /// Returns the copy that stands for some content in a room. It may belong to any of the room's parts: a whole copy
    /// comes first, then one that is being fetched, then one that is unfinished or has failed.
    fn copy_id(&self, room: &Slot, content: ContentId) -> CopyId {
        let current = CopyId { topic: room.id.topic(), content };
        if room.access.lineage.is_plain() {
            return current;
        }
        let ids: Vec<CopyId> =
            room.access.lineage.topics(now_ms()).into_iter().map(|topic| CopyId { topic, content }).collect();
        if let Some(whole) = ids.iter().find(|id| self.catalog.has_whole(id)) {
            return *whole;
        }
        if let Some(wanted) = ids.iter().find(|id| lock(&self.wants).contains(id)) {
            return *wanted;
        }
        let begun = ids.iter().find(|id| lock(&self.wants).failure(id).is_some() || self.catalog.get(id).is_some());
        begun.copied().unwrap_or(current)
    }

    fn slot(&self, topic: &Topic) -> Option<Arc<Slot>> {
        lock(&self.rooms).get(topic)?.upgrade().filter(|slot| !slot.stop.is_cancelled())
    }

    /// Reads manifests from the history of this slot alone.
    async fn stored(&self, slot: &Slot, selection: Selection) -> Result<Vec<StoredFile>, RoomError> {
        let horizon = Clocks::default().read(self.shared.now()).horizon;
        let mut files = slot.store.files(slot.number, selection, horizon).await?;
        // An import can bring a third author's files into a conversation. They count as deleted.
        for stored in &mut files {
            if !slot.access.admits(&stored.file.author) {
                stored.is_deleted = true;
            }
        }
        Ok(files)
    }

    /// Like [`Self::stored`], for all parts of a room.
    async fn stored_in_parts(&self, slot: &Slot, selection: Selection) -> Result<Vec<FileInPart>, RoomError> {
        let current = slot.id.topic();
        let is_single_part = slot.access.lineage.is_plain() || slot.access.period.is_some();
        if is_single_part {
            let files = self.stored(slot, selection).await?.into_iter();
            return Ok(files
                .map(|stored| FileInPart { stored, part: current, source: current, earlier: None })
                .collect());
        }
        let horizon = Clocks::default().read(self.shared.now()).horizon;
        let span = Span::of(slot, &self.shared, horizon).await?;
        let files = span.files(&selection).await?.into_iter().map(|(part, stored)| FileInPart {
            stored,
            part: part.topic,
            source: if part.period.is_some() { part.topic } else { current },
            earlier: part.earlier.as_ref().map(|earlier| earlier.name.clone()),
        });
        Ok(files.collect())
    }

    /// Whether the manifest of a file with this content was erased, in any part of a room.
    async fn is_erased(&self, slot: &Slot, content: ContentId) -> Result<bool, RoomError> {
        let is_single_part = slot.access.lineage.is_plain() || slot.access.period.is_some();
        if is_single_part {
            return Ok(slot.store.is_file_erased(slot.number, content).await?);
        }
        let horizon = Clocks::default().read(self.shared.now()).horizon;
        Ok(Span::of(slot, &self.shared, horizon).await?.is_file_erased(content).await?)
    }

    /// Returns a verified range. If the copy is damaged there, fails, and asks [`reconcile`] to repair it.
    async fn read(
        self: &Arc<Self>,
        copy: Arc<FileCopy>,
        range: Range<u64>,
        read_fn: ReadFn,
    ) -> Result<Vec<u8>, FileError> {
        let CopyId { topic, content } = copy.id;
        let was_whole = copy.is_whole();
        let read = self.blocking(move |_| copy.read(&range, read_fn)).await;
        if read == Err(FileError::Damaged) {
            self.shared.changed_files.mark(topic, FileChange::Any);
            if was_whole {
                let root = content.root.short();
                let why = FileError::Damaged;
                self.warn(why.code(), format!("the file with the hash {root}: {why}"));
            }
        }
        read
    }

    async fn blocking<T: Send + 'static>(
        self: &Arc<Self>,
        work: impl FnOnce(&Self) -> Result<T, FileError> + Send + 'static,
    ) -> Result<T, FileError> {
        let service = self.clone();
        // After the stop, another process may own the profile.
        let work = move || if service.stop.is_cancelled() { Err(RoomError::Closed.into()) } else { work(&service) };
        self.tasks.spawn_blocking(work).await.map_err(|error| FileError::Io(error.to_string()))?
    }

    fn warn(&self, code: Code, message: String) {
        self.shared.events.emit(Update::Warning { code, message });
    }
}

/// Locks a mutex. The data here is consistent at any time, so a poisoned one can be used.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
