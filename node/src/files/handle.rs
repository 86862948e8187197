//! What users do with the files of a room.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use distchat_crdt::{
    AuthorId, Key,
    file::wire::{MAX_RANGE, Request, Response},
};
use futures::future::join_all;

use super::{
    FileInPart, Service, Upload, blob,
    copy::{CopyId, Role},
    lock, ranges,
    reader::{CopyOnDisk, blocks_at},
    wants::Job,
};
use crate::{
    model::{
        error::RoomError,
        file::{FileError, FileState, FileStatus, SharedFile},
    },
    room::{Room, Slot},
    store::{Selection, StoredFile},
    util::time::now_ms,
};

/// The most bytes that [`Files::read`] returns at once.
pub const MAX_READ: usize = 2 * MAX_RANGE as usize;
/// How often [`Files::fetched`] looks at the fetch.
const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// How long a peer may take to say what it holds.
const ANSWER: Duration = Duration::from_secs(5);

/// The shared files of an open room. A file is addressed by the key of its line. Cloning is cheap.
///
/// ```
/// # #[tokio::main]
/// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// use distchat_node::Node;
///
/// # let start = |name: &str| {
/// #     let listen = ["/ip4/127.0.0.1/tcp/0".parse().unwrap()];
/// #     Node::builder().profile(name).memory(true).mdns(false).same_machine(false).listen(listen).start()
/// # };
/// let [alice, bob] = [start("alice").await?, start("bob").await?];
/// let general = "general".parse()?;
/// let (hers, his) = (alice.open_room(&general).await?, bob.open_room(&general).await?);
/// alice.connect(bob.listeners().remove(0)).await?;
///
/// let mut upload = alice.files(&hers).upload("notes.txt", "for Friday", 0).await?;
/// upload.write(b"bring cake".to_vec()).await?;
/// let file = upload.share().await?;
/// hers.on_disks(file.key, 1).await?;
///
/// let files = bob.files(&his);
/// files.fetched(file.key).await?;
/// assert_eq!(files.read(file.key, 0).await?, b"bring cake");
/// # alice.shutdown().await;
/// # bob.shutdown().await;
/// # Ok(())
/// # }
/// ```
#[derive(Clone)]
pub struct Files {
    service: Arc<Service>,
    room: Room,
}

impl std::fmt::Debug for Files {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Files").field("room", &self.room).finish_non_exhaustive()
    }
}

impl Files {
    pub(crate) fn new(service: Arc<Service>, room: Room) -> Self {
        Self { service, room }
    }

    /// Begins to share a file. If `expected_size` cannot fit, that is an error at once; give 0 if it is not known.
    ///
    /// # Errors
    /// If the caption is too long, the file is too large, or the disk is full or fails.
    pub async fn upload(&self, name: &str, caption: &str, expected_size: u64) -> Result<Upload, FileError> {
        Upload::begin(self.service.clone(), self.room.clone(), (name, caption), expected_size).await
    }

    /// Returns the newest files before a place, or of all, the newest first. Deleted ones are left out.
    ///
    /// # Errors
    /// If the room was left, or the history cannot be read.
    pub async fn list(&self, before: Option<Key>, newest: usize) -> Result<Vec<FileStatus>, FileError> {
        self.select(Selection::Before(before, newest)).await
    }

    /// Returns the files among these lines.
    ///
    /// # Errors
    /// As for [`Files::list`].
    pub async fn among(&self, lines: &[Key]) -> Result<Vec<FileStatus>, FileError> {
        self.select(Selection::Keys(lines.to_vec())).await
    }

    /// Begins to fetch a file. The fetch waits for holders, and goes on after a restart once the room is open.
    ///
    /// # Errors
    /// If there is no such file, or it does not fit into the quota or on the disk.
    pub async fn fetch(&self, key: Key) -> Result<(), FileError> {
        let (slot, file) = self.source(key).await?;
        if !self.room.is_accepted().await? {
            return Err(FileError::NotAccepted);
        }
        let held = self.id(&file);
        let is_elsewhere = slot.as_ref().is_none_or(|slot| slot.id.topic() != held.topic);
        if file.size == 0 || (is_elsewhere && self.service.outcome(&held) == Some(Ok(()))) {
            return Ok(());
        }
        let job = Job::new(&slot.filter(|slot| !slot.access.is_thinned).ok_or(FileError::NotHeld)?, file, now_ms());
        let (id, rank_ms) = (job.id, job.rank_ms);
        let ask = move |service: &Service| {
            let is_new = service.catalog.get(&id).is_none();
            if is_new {
                service.catalog.check_quota(id.content.size)?;
            }
            let copy = service.catalog.get_or_add(id, rank_ms)?;
            if is_new && let Err(error) = copy.check_space() {
                return service.catalog.remove(&id).and(Err(error));
            }
            copy.update(Role::Wanted, rank_ms).map(|()| copy.is_whole())
        };
        if self.service.blocking(ask).await? { Ok(()) } else { self.service.want(job, true) }
    }

    /// [Fetches](Files::fetch) a file, and waits until it is here, however long that takes.
    ///
    /// # Errors
    /// As for [`Files::fetch`], and if the fetch fails or is cancelled.
    pub async fn fetched(&self, key: Key) -> Result<(), FileError> {
        self.fetch(key).await?;
        let id = self.id(&self.file(key).await?);
        while lock(&self.service.wants).state(&id).is_some() && !self.room.slot().stop.is_cancelled() {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        self.file(key).await?;
        self.service.outcome(&id).unwrap_or(Err(FileError::NotHeld))
    }

    /// Ends the fetch of a file, and discards what has arrived. Returns whether there was one.
    ///
    /// # Errors
    /// If there is no such file, or its part cannot be removed.
    pub async fn cancel(&self, key: Key) -> Result<bool, FileError> {
        let id = self.id(&self.file(key).await?);
        let was_wanted = lock(&self.service.wants).state(&id).is_some();
        self.service.end(&id, Err(FileError::Cancelled));
        if self.service.catalog.get(&id).is_some_and(|copy| !copy.state().role.is_finished()) {
            self.service.blocking(move |service| service.catalog.remove(&id)).await?;
        }
        Ok(was_wanted)
    }

    /// Returns up to [`MAX_READ`] bytes of a file from an offset on, verified. At the end it returns none.
    ///
    /// # Errors
    /// If there is no such file, or these bytes are not here or damaged.
    pub async fn read(&self, key: Key, offset: u64) -> Result<Vec<u8>, FileError> {
        let id = self.id(&self.file(key).await?);
        let Some(range) = blocks_at(offset, id.content.size) else { return Ok(Vec::new()) };
        let start = range.start;
        let copy = self.service.catalog.get(&id).ok_or(FileError::NotHeld)?;
        let mut bytes = self.service.read(copy, range, blob::Blob::read).await?;
        bytes.drain(..(offset - start) as usize);
        Ok(bytes)
    }

    /// Returns this node's copy of a file, for a [`CopyReader`](super::CopyReader). `None` if it has none on disk.
    ///
    /// # Errors
    /// If there is no such file.
    pub async fn on_disk(&self, key: Key) -> Result<Option<CopyOnDisk>, FileError> {
        let Some(copy) = self.service.catalog.get(&self.id(&self.file(key).await?)) else { return Ok(None) };
        let held = ranges::list(&copy.held()).collect();
        self.service.blocking(move |_| Ok(copy.path().map(|path| CopyOnDisk { path, held }))).await
    }

    /// Asks the peers in the room, and returns the other authors whose nodes say that they hold all of a file.
    ///
    /// # Errors
    /// If there is no such file.
    pub async fn holders(&self, key: Key) -> Result<Vec<AuthorId>, FileError> {
        let (slot, file) = self.source(key).await?;
        if file.size == 0 {
            return Ok(self.room.receipt(key).await?.on);
        }
        let Some(slot) = slot else { return Ok(Vec::new()) };
        let (topic, content, peers) = (slot.id.topic(), file.content(), slot.status.borrow().peers.clone());
        let Service { limits, shared, .. } = &*self.service;
        let asked = peers.iter().filter(|peer| peer.author != shared.signer.author()).map(|peer| async move {
            let asking = limits.request(&shared.network, peer.peer, Request { topic, content, range: 0..0 });
            let Ok(Some((Response::Held(held), _))) = tokio::time::timeout(ANSWER, asking).await else { return None };
            ranges::covers(&ranges::union(held), &(0..content.size)).then_some(peer.author)
        });
        Ok(join_all(asked).await.into_iter().flatten().collect::<BTreeSet<_>>().into_iter().collect())
    }

    fn id(&self, file: &SharedFile) -> CopyId {
        self.service.copy_id(self.room.slot(), file.content())
    }

    async fn file(&self, key: Key) -> Result<SharedFile, FileError> {
        Ok(self.source(key).await?.1)
    }

    /// Returns a file, and the room in which it is fetched, if that is open.
    async fn source(&self, key: Key) -> Result<(Option<Arc<Slot>>, SharedFile), FileError> {
        let found = self.stored(Selection::Keys(vec![key])).await?.pop().ok_or(FileError::Unknown)?;
        let own = Some(self.room.slot()).filter(|slot| slot.id.topic() == found.source);
        Ok((own.cloned().or_else(|| self.service.slot(&found.source)), found.stored.file))
    }

    async fn select(&self, selection: Selection) -> Result<Vec<FileStatus>, FileError> {
        let most = if let Selection::Before(_, count) = selection { count } else { usize::MAX };
        let status = |FileInPart { stored: StoredFile { file, .. }, earlier, .. }| FileStatus {
            state: self.service.state(self.room.slot(), &file),
            file,
            earlier,
        };
        Ok(self.stored(selection).await?.into_iter().take(most).map(status).collect())
    }

    async fn stored(&self, selection: Selection) -> Result<Vec<FileInPart>, FileError> {
        if self.room.slot().stop.is_cancelled() {
            return Err(RoomError::Left(self.room.name().clone()).into());
        }
        let stored = Box::pin(self.service.stored_in_parts(self.room.slot(), selection)).await?.into_iter();
        Ok(stored.filter(|found| !found.stored.is_deleted).collect())
    }
}

impl Service {
    pub(crate) fn state(&self, room: &Slot, file: &SharedFile) -> FileState {
        let id = &self.copy_id(room, file.content());
        let fetching = lock(&self.wants).state(id);
        fetching.unwrap_or_else(|| match self.outcome(id) {
            Some(Ok(())) => FileState::Held,
            Some(Err(error)) => error.into(),
            None => FileState::Remote,
        })
    }

    /// Returns how the last fetch has ended, or success if none is needed.
    fn outcome(&self, id: &CopyId) -> Option<Result<(), FileError>> {
        match id.content.size {
            0 => Some(if id.content.root == blob::empty_root() { Ok(()) } else { Err(FileError::WrongBytes) }),
            _ if self.catalog.get(id).is_some_and(|copy| copy.is_whole()) => Some(Ok(())),
            _ => lock(&self.wants).failure(id).map(Err),
        }
    }
}
