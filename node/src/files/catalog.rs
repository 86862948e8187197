//! All copies of a profile, and the quota of the fetched ones.

use std::{
    collections::BTreeMap,
    fs::{self, OpenOptions},
    io,
    path::{Path, PathBuf},
    sync::{Arc, Mutex},
    time::UNIX_EPOCH,
};

use distchat_crdt::{
    FileRoot, Topic,
    file::{ContentId, MAX_FILE},
};

use super::{
    copy::{CopyId, FileCopy, Location, Role, State},
    lock,
    medium::Medium,
    ranges::ByteRanges,
};
use crate::{
    model::file::FileError,
    util::{durable, private, time::now_ms},
};

/// The quota of a profile in memory, and the limit of each file that it shares.
const IN_MEMORY: u64 = 256_000_000;
/// The folder of uploads that are not finished.
const UPLOADS: &str = "uploads";

#[derive(Debug)]
pub(crate) struct Catalog {
    /// `None` for a profile in memory.
    folder: Option<PathBuf>,
    quota: u64,
    copies: Mutex<BTreeMap<CopyId, Arc<FileCopy>>>,
    /// Held while copies are added or removed, so only on blocking threads.
    changing: Mutex<()>,
}

impl Catalog {
    /// Lists the copies of a profile. Also returns a warning if that fails. Blocks.
    pub(crate) fn load(profile: Option<&Path>, quota: u64) -> (Self, Option<String>) {
        let folder = profile.map(|profile| profile.join("files"));
        let mut copies = BTreeMap::new();
        let error = folder.as_deref().and_then(|folder| list(folder, &mut copies).err());
        let warning = error.filter(|error| error.kind() != io::ErrorKind::NotFound).map(FileError::from);
        let quota = if folder.is_some() { quota } else { quota.min(IN_MEMORY) };
        (
            Self { folder, quota, copies: copies.into(), changing: Mutex::default() },
            warning.map(|error| error.to_string()),
        )
    }

    pub(super) fn get(&self, id: &CopyId) -> Option<Arc<FileCopy>> {
        lock(&self.copies).get(id).cloned()
    }

    /// Returns the copies in a room, or only those with this root.
    pub(super) fn in_room(&self, topic: Topic, root: Option<FileRoot>) -> Vec<Arc<FileCopy>> {
        let edge =
            |byte, size| CopyId { topic, content: ContentId { root: root.unwrap_or(FileRoot([byte; 32])), size } };
        lock(&self.copies).range(edge(0, 0)..=edge(0xff, u64::MAX)).map(|(_, copy)| copy.clone()).collect()
    }

    pub(super) fn max_upload(&self) -> u64 {
        if self.folder.is_some() { MAX_FILE } else { IN_MEMORY }
    }

    pub(super) fn check_quota(&self, size: u64) -> Result<(), FileError> {
        if size > self.quota { Err(FileError::Quota { size, quota: self.quota }) } else { Ok(()) }
    }

    /// Returns a copy, or adds an empty one. Blocks.
    pub(super) fn get_or_add(&self, id: CopyId, rank_ms: u64) -> Result<Arc<FileCopy>, FileError> {
        let _changing = lock(&self.changing);
        if let Some(copy) = self.get(&id) {
            return Ok(copy);
        }
        let location = self.locate(|folder| id.path(folder, Role::Part))?;
        let state = State { role: Role::Part, held: Some(ByteRanges::empty()), is_allocated: false, rank_ms };
        let copy = FileCopy::new(id, location, state);
        lock(&self.copies).insert(id, copy.clone());
        Ok(copy)
    }

    /// Makes space for a copy within the quota, by evicting fetched copies of a lower rank. Blocks.
    pub(super) fn allocate(&self, copy: &FileCopy) -> Result<(), FileError> {
        let (_changing, own) = (lock(&self.changing), copy.state());
        if !own.is_allocated {
            self.evict(copy.id.content.size, own.rank_ms)?;
        }
        copy.allocate()
    }

    /// Evicts nothing unless that makes enough space.
    fn evict(&self, size: u64, rank_ms: u64) -> Result<(), FileError> {
        let all: Vec<Arc<FileCopy>> = lock(&self.copies).values().cloned().collect();
        let mut fetched: Vec<(State, CopyId)> = all.iter().map(|copy| (copy.state(), copy.id)).collect();
        fetched.retain(|(state, _)| state.is_allocated && state.role != Role::Own);
        let used: u64 = fetched.iter().map(|(_, id)| id.content.size).sum();
        fetched.retain(|(state, _)| state.role != Role::Wanted && state.rank_ms < rank_ms);
        fetched.sort_by_key(|(state, _)| state.rank_ms);
        let mut evicted = Vec::new();
        let (mut excess, mut candidates) = ((used + size).saturating_sub(self.quota), fetched.into_iter());
        while excess > 0 {
            let (_, id) = candidates.next().ok_or(FileError::Quota { size, quota: self.quota })?;
            excess = excess.saturating_sub(id.content.size);
            evicted.push(id);
        }
        evicted.iter().try_for_each(|id| self.remove_now(id))
    }

    /// Blocks.
    pub(super) fn remove(&self, id: &CopyId) -> Result<(), FileError> {
        let _changing = lock(&self.changing);
        self.remove_now(id)
    }

    /// Removes the copies of a room, and their folder. Blocks.
    pub(super) fn remove_room(&self, topic: Topic) -> Result<(), FileError> {
        let _changing = lock(&self.changing);
        self.in_room(topic, None).iter().try_for_each(|copy| self.remove_now(&copy.id))?;
        let Some(folder) = &self.folder else { return Ok(()) };
        match fs::remove_dir_all(folder.join(topic.to_string())) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            removed => Ok(removed.and_then(|()| durable::sync_dir(folder))?),
        }
    }

    fn remove_now(&self, id: &CopyId) -> Result<(), FileError> {
        let copy = lock(&self.copies).remove(id);
        Ok(copy.map_or(Ok(()), |copy| copy.remove())?)
    }

    /// Creates a place for content whose hash is not known yet. Blocks.
    pub(super) fn begin_upload(&self) -> Result<(Location, Medium), FileError> {
        let location = self.locate(|folder| folder.join(UPLOADS).join(format!("{:016x}", rand::random::<u64>())))?;
        let medium = location.open(OpenOptions::new().create_new(true))?;
        Ok((location, medium))
    }

    /// Makes an upload the copy in a room. Returns whether there was none in that role before. Blocks.
    pub(super) fn add_upload(&self, id: CopyId, mut location: Location, role: Role) -> Result<bool, FileError> {
        let _changing = lock(&self.changing);
        let before = self.get(&id).map(|copy| copy.state().role);
        let role = if before == Some(Role::Own) { Role::Own } else { role };
        let is_new = before != Some(role);
        if is_new {
            self.remove_now(&id)?;
        }
        if is_new && role != Role::Own {
            self.evict(id.content.size, now_ms())?;
        }
        if let (Location::Disk(from), Location::Disk(to)) = (&mut location, self.locate(|at| id.path(at, role))?) {
            fs::rename(&from, &to)?;
            // The room's folder and `files` may be new, too.
            to.ancestors().skip(1).take(3).try_for_each(durable::sync_dir)?;
            *from = to;
        }
        let held = Some(ByteRanges::from(0..id.content.size));
        let state = State { role, held, is_allocated: true, rank_ms: now_ms() };
        lock(&self.copies).insert(id, FileCopy::new(id, location, state));
        Ok(is_new)
    }

    /// Returns the location of a new blob, and creates its folder.
    fn locate(&self, path: impl FnOnce(&Path) -> PathBuf) -> io::Result<Location> {
        let Some(path) = self.folder.as_deref().map(path) else {
            return Ok(Location::Memory(Medium::Memory(Arc::default())));
        };
        path.parent().map_or(Ok(()), private::create_dir)?;
        Ok(Location::Disk(path))
    }
}

/// Also removes the uploads of a process that was killed.
fn list(folder: &Path, copies: &mut BTreeMap<CopyId, Arc<FileCopy>>) -> io::Result<()> {
    for room in fs::read_dir(folder)? {
        let room = room?.path();
        if room.ends_with(UPLOADS) {
            fs::remove_dir_all(&room)?;
        }
        for file in room.is_dir().then(|| fs::read_dir(&room)).transpose()?.into_iter().flatten() {
            let (path, metadata) = file.and_then(|file| Ok((file.path(), file.metadata()?)))?;
            let Some((id, role)) = CopyId::parse(&path).filter(|(id, _)| id.content.size <= MAX_FILE) else { continue };
            let is_allocated = metadata.len() > 0;
            let held = match role.is_finished() {
                true => Some(ByteRanges::from(0..id.content.size)),
                false => (!is_allocated).then(ByteRanges::empty),
            };
            let rank_ms = metadata.modified()?.duration_since(UNIX_EPOCH).map_or(0, |since| since.as_millis() as u64);
            copies.insert(id, FileCopy::new(id, Location::Disk(path), State { role, held, is_allocated, rank_ms }));
        }
    }
    Ok(())
}
