//! What users do with the files of a room.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use distchat_crdt::{
    AuthorId, Key,
    file::wire::{MAX_RANGE, Request, Response},
};
use futures::{StreamExt, future::join_all, stream::FuturesUnordered};
use libp2p::PeerId;

use super::{
    FileInPart, FileService, Upload, blob,
    copy::{CopyId, CopyRole, SPARE_RANK},
    lock,
    plan::QUESTION,
    ranges,
    reader::{CopyOnDisk, blocks_at},
    relay::{MAX_AGE, age, search::whole_deposit},
    wants::{FetchCause, FetchJob, SEARCH_TIME},
};
use crate::{
    model::{
        error::RoomError,
        file::{FileDeposit, FileError, FileState, FileStatus, SharedFile},
    },
    net::Search,
    room::{Room, Slot},
    store::{Selection, StoredFile},
    util::time::now_ms,
};

/// The most bytes that [`Files::read`] returns at once.
pub const MAX_READ: usize = 2 * MAX_RANGE as usize;
/// How often [`Files::fetched`] looks at the fetch.
const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// How long a peer may take to say what it holds.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(5);
/// How long it may take if the file is given up without its answer.
const LAST_ANSWER_TIMEOUT: Duration = Duration::from_secs(20);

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
/// let alice = start("alice").await?;
/// let bob = start("bob").await?;
/// let general = "general".parse()?;
/// let hers = alice.open_room(&general).await?;
/// let his = bob.open_room(&general).await?;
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
    service: Arc<FileService>,
    room: Room,
}

impl std::fmt::Debug for Files {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Files").field("room", &self.room).finish_non_exhaustive()
    }
}

impl Files {
    pub(crate) fn new(service: Arc<FileService>, room: Room) -> Self {
        Self { service, room }
    }

    /// Begins to share a file. If `expected_size` cannot fit, that is an error at once; give 0 if it is not known.
    ///
    /// # Errors
    /// If the caption is too long, the file is too large, or the disk is full or fails.
    pub async fn upload(&self, name: &str, caption: &str, expected_size: u64) -> Result<Upload, FileError> {
        Upload::begin(self.service.clone(), self.room.clone(), name, caption, expected_size).await
    }

    /// Returns up to `limit` files, the newest first. With `before`, only those that are older than this key. Deleted and
    /// hidden files are left out.
    ///
    /// # Errors
    /// If the room was left, or the history cannot be read.
    pub async fn list(&self, before: Option<Key>, limit: usize) -> Result<Vec<FileStatus>, FileError> {
        let mut listed: Vec<FileInPart> = Vec::new();
        let mut page_end = before;
        // Hidden files are left out only after a page is read, so further pages may be needed.
        loop {
            let wanted = limit - listed.len();
            let mut page = self.undeleted(Selection::Before(page_end, wanted)).await?;
            // Each part of the room returns up to `wanted` files, so the merged list is cut again.
            page.truncate(wanted);
            let is_last_page = page.len() < wanted;
            page_end = page.last().map(|oldest| oldest.stored.file.key);
            listed.extend(self.without_hidden(page).await?);
            if is_last_page || listed.len() == limit {
                return Ok(self.with_states(listed));
            }
        }
    }

    /// Returns the files among these lines.
    ///
    /// # Errors
    /// As for [`Files::list`].
    pub async fn among(&self, lines: &[Key]) -> Result<Vec<FileStatus>, FileError> {
        let stored = self.undeleted(Selection::Keys(lines.to_vec())).await?;
        let shown = self.without_hidden(stored).await?;
        Ok(self.with_states(shown))
    }

    /// Brings [`FileStatus::relay`] of these files up to date, since a relay does not announce that it has deleted one. It gets
    /// two seconds to answer.
    ///
    /// # Errors
    /// As for [`Files::list`].
    pub async fn confirm_deposits(&self, lines: &[Key]) -> Result<(), FileError> {
        let mut files = self.among(lines).await?;
        files.retain(|status| matches!(status.relay, Some(FileDeposit::Waiting | FileDeposit::Deposited)));
        let uncertain: Vec<Key> = files.iter().map(|status| status.file.key).collect();
        if !uncertain.is_empty() {
            self.service.confirm_deposits(self.room.slot().access.lineage.topic, &uncertain).await;
        }
        Ok(())
    }

    /// Begins to fetch a file. The fetch waits for holders, and goes on after a restart once the room is open.
    ///
    /// # Errors
    /// If there is no such file, or it does not fit into the quota or on the disk.
    pub async fn fetch(&self, key: Key) -> Result<(), FileError> {
        self.begin_fetch(key, CopyRole::Wanted, now_ms()).await
    }

    /// Begins to fetch a file that is only read once. Its copy evicts only others of this kind, even if it then exceeds
    /// the quota, and is the first to be evicted. The fetch does not go on after a restart.
    ///
    /// # Errors
    /// As for [`Files::fetch`], and [`FileError::NotHeld`] if neither this node nor a peer nor the relay has the whole file.
    #[doc(hidden)]
    pub async fn fetch_spare(&self, key: Key) -> Result<(), FileError> {
        let (slot, file) = self.source(key).await?;
        if self.service.state(self.room.slot(), &file) == FileState::Held {
            return Ok(());
        }
        let slot = slot.ok_or(FileError::NotHeld)?;
        tokio::select! {
            Some(_) = Box::pin(whole_deposit(&self.service, &slot, &file)) => {}
            true = self.service.has_holder(&slot, &file) => {}
            else => return Err(FileError::NotHeld),
        }
        self.begin_fetch(key, CopyRole::WantedOnce, SPARE_RANK).await
    }

    async fn begin_fetch(&self, key: Key, role: CopyRole, rank_ms: u64) -> Result<(), FileError> {
        let (slot, file) = self.source(key).await?;
        if !self.room.is_accepted().await? {
            return Err(FileError::NotAccepted);
        }
        if file.size == 0 {
            return Ok(());
        }
        // A whole copy in an earlier room or another period needs no fetch. Nor does one in `slot`, but that one goes on to
        // `mark_wanted`, which raises its rank, so that it is evicted later than others.
        let existing = self.copy_id(&file);
        let is_in_other_part = slot.as_ref().is_none_or(|slot| slot.id.topic() != existing.topic);
        if is_in_other_part && self.service.catalog.has_whole(&existing) {
            return Ok(());
        }

        let job = match slot {
            Some(slot) if !slot.access.is_thinned => FetchJob::new(&slot, file, rank_ms),
            // A room that is closed, or from which an author's messages were deleted, has no peers to fetch from.
            _ => return Err(FileError::NotHeld),
        };
        let id = job.id;
        let is_whole = self.service.blocking(move |service| service.mark_wanted(id, role, rank_ms)).await?;
        if is_whole { Ok(()) } else { self.service.want(job, FetchCause::UserRequest) }
    }

    /// [Fetches](Files::fetch) a file, and waits until it is here, however long that takes.
    ///
    /// # Errors
    /// As for [`Files::fetch`], and if the fetch fails or is cancelled.
    pub async fn fetched(&self, key: Key) -> Result<(), FileError> {
        self.fetch(key).await?;
        let id = self.copy_id(&self.file(key).await?);
        while lock(&self.service.wants).contains(&id) && !self.room.slot().stop.is_cancelled() {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        // This fails if the file was deleted, or the room was left, meanwhile.
        self.file(key).await?;
        self.service.outcome(&id).unwrap_or(Err(FileError::NotHeld))
    }

    /// Ends the fetch of a file, and discards what has arrived. Returns whether there was one.
    ///
    /// # Errors
    /// If there is no such file, or what has arrived cannot be removed.
    pub async fn cancel(&self, key: Key) -> Result<bool, FileError> {
        // The file may have been hidden since its fetch began.
        let found = self.undeleted(Selection::Keys(vec![key])).await?.pop().ok_or(FileError::Unknown)?;
        let id = self.copy_id(&found.stored.file);
        let was_wanted = lock(&self.service.wants).contains(&id);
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
        let id = self.copy_id(&self.file(key).await?);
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
        let id = self.copy_id(&self.file(key).await?);
        let Some(copy) = self.service.catalog.get(&id) else { return Ok(None) };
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
            // An empty file has no copy. Whoever has its message has all of it.
            return Ok(self.room.receipt(key).await?.on);
        }
        let Some(slot) = slot else { return Ok(Vec::new()) };
        let user = self.service.shared.signer.author();
        // In a hall, whoever asks again then hears of further members.
        let search = Search::MoreMembers(slot.access.lineage.topic);
        self.service.shared.network.interests().search(search, SEARCH_TIME);
        Ok(self.service.ask_for_holders(&slot, &file, user).await)
    }

    fn copy_id(&self, file: &SharedFile) -> CopyId {
        self.service.copy_id(self.room.slot(), file.content())
    }

    async fn file(&self, key: Key) -> Result<SharedFile, FileError> {
        let (_, file) = self.source(key).await?;
        Ok(file)
    }

    /// Returns the room in which a file is fetched, if that room is open, and the file.
    async fn source(&self, key: Key) -> Result<(Option<Arc<Slot>>, SharedFile), FileError> {
        let stored = self.undeleted(Selection::Keys(vec![key])).await?;
        let found = self.without_hidden(stored).await?.pop().ok_or(FileError::Unknown)?;
        let current = self.room.slot();
        let slot = if current.id.topic() == found.source {
            Some(Arc::clone(current))
        } else {
            self.service.slot(&found.source)
        };
        Ok((slot, found.stored.file))
    }

    fn with_states(&self, files: Vec<FileInPart>) -> Vec<FileStatus> {
        let status = |FileInPart { stored: StoredFile { file, .. }, earlier, .. }| {
            let mut status = FileStatus { file, state: FileState::Remote, earlier, relay: None, is_only_here: false };
            self.service.fill_in(self.room.slot(), &mut status);
            status
        };
        files.into_iter().map(status).collect()
    }

    async fn without_hidden(&self, mut files: Vec<FileInPart>) -> Result<Vec<FileInPart>, FileError> {
        let keys: BTreeSet<Key> = files.iter().map(|found| found.stored.file.key).collect();
        let hidden = self.room.hidden_among(&keys).await?;
        files.retain(|found| !hidden.contains(found.stored.file.key));
        Ok(files)
    }

    async fn undeleted(&self, selection: Selection) -> Result<Vec<FileInPart>, FileError> {
        if self.room.slot().stop.is_cancelled() {
            return Err(RoomError::Left(self.room.name().clone()).into());
        }
        let stored = Box::pin(self.service.stored_in_parts(self.room.slot(), selection)).await?.into_iter();
        Ok(stored.filter(|found| !found.stored.is_deleted).collect())
    }
}

impl FileService {
    /// Sets where a file's content is: here, at the relay, and with others.
    pub(crate) fn fill_in(&self, room: &Slot, status: &mut FileStatus) {
        status.state = self.state(room, &status.file);
        status.relay = self.deposit_state(room, &status.file);
        let id = self.copy_id(room, status.file.content());
        // A file that nobody wants must not keep its sender online for ever.
        let needs_advice = status.relay.is_some() && age(status.file.key) < MAX_AGE;
        status.is_only_here = needs_advice && self.catalog.get(&id).is_some_and(|copy| copy.has_unserved());
    }

    pub(crate) fn state(&self, room: &Slot, file: &SharedFile) -> FileState {
        let id = &self.copy_id(room, file.content());
        let fetching = lock(&self.wants).state(id);
        if let Some(state) = fetching {
            return state;
        }
        match self.outcome(id) {
            Some(Ok(())) => FileState::Held,
            Some(Err(error)) => error.into(),
            None => FileState::Remote,
        }
    }

    /// Records on disk that the user wants a file. Returns whether its copy is whole already. Blocks.
    fn mark_wanted(&self, id: CopyId, role: CopyRole, rank_ms: u64) -> Result<bool, FileError> {
        let is_new = self.catalog.get(&id).is_none();
        if is_new {
            self.catalog.check_quota(id.content.size)?;
        }
        let copy = self.catalog.get_or_add(id, rank_ms)?;
        if is_new {
            let space = copy.check_space();
            if let Err(error) = space {
                self.catalog.remove(&id)?;
                return Err(error);
            }
        }
        copy.update(role, rank_ms)?;
        Ok(copy.is_whole())
    }

    /// Returns the authors whose nodes say that they hold all of a file. The nodes of `except` are not asked.
    async fn ask_for_holders(&self, slot: &Slot, file: &SharedFile, except: AuthorId) -> Vec<AuthorId> {
        let id = CopyId { topic: slot.id.topic(), content: file.content() };
        let peers = slot.status.borrow().peers.clone();
        let mut questions = Vec::new();
        for peer in peers.iter() {
            if peer.author != except {
                questions.push(async move {
                    let holds_all = self.ask_whether_whole(peer.peer, id, ANSWER_TIMEOUT).await;
                    if holds_all { Some(peer.author) } else { None }
                });
            }
        }
        let holders: BTreeSet<AuthorId> = join_all(questions).await.into_iter().flatten().collect();
        holders.into_iter().collect()
    }

    /// Whether any peer says that it holds all of a file. The first yes ends the wait for the others.
    async fn has_holder(&self, slot: &Slot, file: &SharedFile) -> bool {
        let id = CopyId { topic: slot.id.topic(), content: file.content() };
        let peers = slot.status.borrow().peers.clone();
        let mut questions = FuturesUnordered::new();
        for peer in peers.iter() {
            questions.push(self.ask_whether_whole(peer.peer, id, LAST_ANSWER_TIMEOUT));
        }
        while let Some(holds_all) = questions.next().await {
            if holds_all {
                return true;
            }
        }
        false
    }

    /// Asks a peer whether it holds all of a file. Silence counts as no.
    async fn ask_whether_whole(&self, peer: PeerId, CopyId { topic, content }: CopyId, limit: Duration) -> bool {
        let asking = self.limits.request(&self.shared.network, peer, Request { topic, content, range: QUESTION });
        match tokio::time::timeout(limit, asking).await {
            Ok(Some((Response::Held(held), _))) => ranges::covers(&ranges::union(held), &(0..content.size)),
            _ => false,
        }
    }

    /// Returns success if the content is here, or else why its last fetch has failed. `None` if neither is the case.
    fn outcome(&self, id: &CopyId) -> Option<Result<(), FileError>> {
        if id.content.size == 0 {
            let is_valid = id.content.root == blob::empty_root();
            return Some(if is_valid { Ok(()) } else { Err(FileError::WrongBytes) });
        }
        if self.catalog.has_whole(id) {
            return Some(Ok(()));
        }
        lock(&self.wants).failure(id).map(Err)
    }
}
