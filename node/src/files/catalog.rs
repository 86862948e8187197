//! The copies of shared files that a profile has, and the quota of the fetched ones. A copy's *rank* is when its file was
//! shared or asked for. To make space, the copies with the lowest rank are *evicted*: removed.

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
    copy::{CopyId, CopyRole, CopyState, FileCopy, Location, SPARE_RANK, UNSENT},
    lock,
    medium::Medium,
    ranges::ByteRanges,
};
use crate::{
    model::file::FileError,
    util::{durable, private, time::now_ms},
};

/// The quota of a profile in memory, and the limit of each file that it shares.
const MAX_BYTES_IN_MEMORY: u64 = 256_000_000;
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
    /// Lists the copies in a profile. If that fails, returns those found so far, and a warning. Blocks.
    pub(crate) fn load(profile: Option<&Path>, quota: u64) -> (Self, Option<String>) {
        let folder = profile.map(|profile| profile.join("files"));
        let mut copies = BTreeMap::new();
        let mut warning = None;
        if let Some(folder) = &folder {
            match load_copies(folder, &mut copies) {
                Ok(()) => {}
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                Err(error) => warning = Some(FileError::from(error).to_string()),
            }
        }

        let quota = if folder.is_some() { quota } else { quota.min(MAX_BYTES_IN_MEMORY) };
        let catalog = Self { folder, quota, copies: copies.into(), changing: Mutex::default() };
        (catalog, warning)
    }

    pub(super) fn get(&self, id: &CopyId) -> Option<Arc<FileCopy>> {
        lock(&self.copies).get(id).cloned()
    }

    pub(super) fn has_whole(&self, id: &CopyId) -> bool {
        self.get(id).is_some_and(|copy| copy.is_whole())
    }

    pub(super) fn in_room(&self, topic: Topic) -> Vec<Arc<FileCopy>> {
        self.between_roots(topic, FileRoot([0; 32]), FileRoot([0xff; 32]))
    }

    /// Returns a room's copies with this root, whatever size their manifests claim.
    pub(super) fn with_root(&self, topic: Topic, root: FileRoot) -> Vec<Arc<FileCopy>> {
        self.between_roots(topic, root, root)
    }

    fn between_roots(&self, topic: Topic, lowest: FileRoot, highest: FileRoot) -> Vec<Arc<FileCopy>> {
        let first = ContentId { root: lowest, size: 0 };
        let last = ContentId { root: highest, size: u64::MAX };
        let ids = CopyId { topic, content: first }..=CopyId { topic, content: last };
        lock(&self.copies).range(ids).map(|(_, copy)| copy.clone()).collect()
    }

    pub(super) fn max_upload(&self) -> u64 {
        if self.folder.is_some() { MAX_FILE } else { MAX_BYTES_IN_MEMORY }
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
        let location = self.locate(|folder| id.path(folder, CopyRole::Partial))?;
        let state =
            CopyState { role: CopyRole::Partial, held: Some(ByteRanges::empty()), is_allocated: false, rank_ms };
        let copy = FileCopy::new(id, location, state);
        lock(&self.copies).insert(id, copy.clone());
        Ok(copy)
    }

    /// Makes space for a copy within the quota, by evicting fetched copies of a lower rank. Blocks.
    pub(super) fn allocate(&self, copy: &FileCopy) -> Result<(), FileError> {
        let _changing = lock(&self.changing);
        let state = copy.state();
        if !state.is_allocated {
            match state.role {
                CopyRole::WantedOnce => self.evict_spare_copies(copy.id.content.size)?,
                _ => self.evict(copy.id.content.size, state.rank_ms)?,
            }
        }
        copy.allocate()
    }

    /// Returns the copies that count towards the quota.
    fn counted(&self) -> Vec<(CopyState, CopyId)> {
        let all: Vec<Arc<FileCopy>> = lock(&self.copies).values().cloned().collect();
        let mut counted: Vec<(CopyState, CopyId)> = all.iter().map(|copy| (copy.state(), copy.id)).collect();
        counted.retain(|(state, _)| state.is_allocated && !matches!(state.role, CopyRole::Own | CopyRole::WantedOnce));
        counted
    }

    /// Evicts spare copies until `size` more bytes fit, or none is left. So one spare copy may exceed the quota.
    fn evict_spare_copies(&self, size: u64) -> Result<(), FileError> {
        let counted = self.counted();
        let mut used: u64 = counted.iter().map(|(_, id)| id.content.size).sum();
        for (state, id) in counted {
            let fits = used + size <= self.quota;
            if !fits && state.rank_ms == SPARE_RANK {
                self.remove_while_locked(&id)?;
                used -= id.content.size;
            }
        }
        Ok(())
    }

    /// Evicts copies ranked below `rank_ms` until `size` more bytes fit. Evicts none if they would still not fit.
    fn evict(&self, size: u64, rank_ms: u64) -> Result<(), FileError> {
        let mut fetched = self.counted();
        let used: u64 = fetched.iter().map(|(_, id)| id.content.size).sum();

        fetched.retain(|(state, _)| state.role != CopyRole::Wanted && state.rank_ms < rank_ms);
        fetched.sort_by_key(|(state, _)| state.rank_ms);
        let mut evicted = Vec::new();
        let mut candidates = fetched.into_iter();
        let mut excess = (used + size).saturating_sub(self.quota);
        while excess > 0 {
            let (_, id) = candidates.next().ok_or(FileError::Quota { size, quota: self.quota })?;
            excess = excess.saturating_sub(id.content.size);
            evicted.push(id);
        }

        for id in &evicted {
            self.remove_while_locked(id)?;
        }
        Ok(())
    }

    /// Removes a copy and its blob. Blocks.
    pub(super) fn remove(&self, id: &CopyId) -> Result<(), FileError> {
        let _changing = lock(&self.changing);
        self.remove_while_locked(id)
    }

    /// Removes the copies of a room, and their folder. Blocks.
    pub(super) fn remove_room(&self, topic: Topic) -> Result<(), FileError> {
        let _changing = lock(&self.changing);
        for copy in &self.in_room(topic) {
            self.remove_while_locked(&copy.id)?;
        }
        let Some(folder) = &self.folder else { return Ok(()) };
        match fs::remove_dir_all(folder.join(topic.to_string())) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            Err(error) => Err(error.into()),
            Ok(()) => Ok(durable::sync_dir(folder)?),
        }
    }

    /// The caller holds the lock `changing`.
    fn remove_while_locked(&self, id: &CopyId) -> Result<(), FileError> {
        let copy = lock(&self.copies).remove(id);
        if let Some(copy) = copy {
            copy.remove()?;
        }
        Ok(())
    }

    /// Creates a place for content whose hash is not known yet. Blocks.
    pub(super) fn begin_upload(&self) -> Result<(Location, Medium), FileError> {
        let location = self.locate(|folder| folder.join(UPLOADS).join(format!("{:016x}", rand::random::<u64>())))?;
        let medium = location.open(OpenOptions::new().create_new(true))?;
        Ok((location, medium))
    }

    /// Moves an upload into place as the copy `id`, and replaces any earlier copy. Returns whether the copy is new:
    /// there was none, or one with another role. Blocks.
    pub(super) fn add_upload(&self, id: CopyId, mut location: Location, role: CopyRole) -> Result<bool, FileError> {
        let _changing = lock(&self.changing);
        let before = self.get(&id).map(|copy| copy.state().role);
        // Peers do not fetch content again that they have from an earlier share.
        let is_unserved = self.get(&id).is_none_or(|copy| copy.has_unserved());
        // If a guest shares what the user has shared before, the copy must stay safe from eviction.
        let role = if before == Some(CopyRole::Own) { CopyRole::Own } else { role };
        let is_new = before != Some(role);
        // The role is part of the file's name, so the rename below would not replace a copy with another role.
        if is_new {
            self.remove_while_locked(&id)?;
        }
        // Own copies do not count towards the quota.
        if is_new && role != CopyRole::Own {
            self.evict(id.content.size, now_ms())?;
        }

        let destination = self.locate(|folder| id.path(folder, role))?;
        if let Location::Disk(from) = &mut location
            && let Location::Disk(to) = destination
        {
            fs::rename(&from, &to)?;
            // Sync the room's folder, `files` and the profile, since the first two may be new.
            for folder in to.ancestors().skip(1).take(3) {
                durable::sync_dir(folder)?;
            }
            *from = to;
        }

        let held = Some(ByteRanges::from(0..id.content.size));
        let state = CopyState { role, held, is_allocated: true, rank_ms: now_ms() };
        let copy = FileCopy::new(id, location, state);
        if is_unserved {
            copy.mark_unserved();
        }
        lock(&self.copies).insert(id, copy);
        Ok(is_new)
    }

    /// Returns the location of a new blob, and creates its folder.
    fn locate(&self, path: impl FnOnce(&Path) -> PathBuf) -> io::Result<Location> {
        let Some(folder) = &self.folder else {
            return Ok(Location::Memory(Medium::Memory(Arc::default())));
        };
        let path = path(folder);
        if let Some(parent) = path.parent() {
            private::create_dir(parent)?;
        }
        Ok(Location::Disk(path))
    }
}

/// Adds the copies that are on disk to `copies`, and removes the uploads and spare copies that were left unfinished.
fn load_copies(folder: &Path, copies: &mut BTreeMap<CopyId, Arc<FileCopy>>) -> io::Result<()> {
    for room in fs::read_dir(folder)? {
        let room = room?.path();
        if room.ends_with(UPLOADS) {
            fs::remove_dir_all(&room)?;
        }
        if !room.is_dir() {
            continue;
        }
        for file in fs::read_dir(&room)? {
            let Some(copy) = load_copy(&file?)? else { continue };
            if copy.state().role == CopyRole::WantedOnce {
                copy.remove()?;
            } else {
                copies.insert(copy.id, copy);
            }
        }
    }
    Ok(())
}

/// Returns `None` if the file's name is not that of a copy.
fn load_copy(file: &fs::DirEntry) -> io::Result<Option<Arc<FileCopy>>> {
    let metadata = file.metadata()?;
    let path = file.path();
    let Some((id, role)) = CopyId::parse(&path) else { return Ok(None) };
    if id.content.size > MAX_FILE {
        return Ok(None);
    }

    let is_allocated = metadata.len() > 0;
    let held = if role.is_finished() {
        Some(ByteRanges::from(0..id.content.size))
    } else if is_allocated {
        // Only a scan can tell which ranges have arrived.
        None
    } else {
        Some(ByteRanges::empty())
    };
    let modified = metadata.modified()?.duration_since(UNIX_EPOCH).unwrap_or_default();
    let state = CopyState { role, held, is_allocated, rank_ms: modified.as_millis() as u64 };
    let is_unsent = role == CopyRole::Own && path.with_extension(UNSENT).exists();
    let copy = FileCopy::new(id, Location::Disk(path), state);
    if is_unsent {
        copy.mark_unserved();
    }
    Ok(Some(copy))
}
