//! Sharing a file: its content is copied into the profile, and then its manifest is posted.

use std::sync::Arc;

use distchat_crdt::{
    file::{Manifest, safe_name},
    kind,
};

use super::{
    Service,
    blob::Blob,
    copy::{CopyId, Location, Role},
    medium::Medium,
};
use crate::{
    model::{
        error::RoomError,
        file::{FileError, SharedFile, media_type},
        guest::GuestId,
    },
    room::Room,
    util::durable,
};

/// After how many bytes the content is synced. Otherwise one long sync at the end would hold up the history's.
const SYNC_EVERY: u64 = 64 << 20;

/// The content of a file that is about to be shared. Dropping it discards that.
pub struct Upload {
    service: Arc<Service>,
    room: Room,
    manifest: Manifest,
    location: Location,
    medium: Medium,
    guest: Option<GuestId>,
}

impl std::fmt::Debug for Upload {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Upload").field("room", &self.room).finish_non_exhaustive()
    }
}

impl Upload {
    pub(super) async fn begin(
        service: Arc<Service>,
        room: Room,
        (name, caption): (&str, &str),
        expected: u64,
    ) -> Result<Self, FileError> {
        room.await_writable().await?;
        let (name, content) =
            (safe_name(name), distchat_crdt::file::ContentId { root: super::blob::empty_root(), size: 0 });
        let manifest =
            Manifest { content, media_type: media_type(&name).to_owned(), name, caption: caption.to_owned() };
        room.check_length(&manifest.body().unwrap_or_default())?;
        let (location, medium) = service.blocking(|service| service.catalog.begin_upload()).await?;
        let upload = Self { service, room, manifest, location, medium, guest: None };
        upload.reserve(expected, |_| Ok(())).await.map(|()| upload)
    }

    /// Checks that so many more bytes fit, and then does something with the medium.
    async fn reserve(
        &self,
        bytes: u64,
        then: impl FnOnce(Medium) -> std::io::Result<()> + Send + 'static,
    ) -> Result<(), FileError> {
        let (max, medium) = (self.service.catalog.max_upload(), self.medium.clone());
        if self.manifest.content.size.saturating_add(bytes) > max {
            return Err(FileError::TooLarge(max));
        }
        self.service.blocking(move |_| medium.check_space(bytes).and_then(|()| Ok(then(medium)?))).await
    }

    /// Appends to the content.
    ///
    /// # Errors
    /// If the file gets too large, or the disk is full or fails.
    pub async fn write(&mut self, bytes: Vec<u8>) -> Result<(), FileError> {
        let (at, length) = (self.manifest.content.size, bytes.len() as u64);
        let write = move |medium: Medium| {
            medium.write(at, &bytes)?;
            if at / SYNC_EVERY < (at + length) / SYNC_EVERY { medium.sync() } else { Ok(()) }
        };
        self.reserve(length, write).await?;
        self.manifest.content.size += length;
        Ok(())
    }

    /// Shares the file. Returns once content and message are on this node's disk.
    ///
    /// # Errors
    /// If the disk is full or fails, or as for [`Room::post`]. Nothing was shared then.
    pub async fn share(self) -> Result<SharedFile, FileError> {
        let (medium, size) = (self.medium.clone(), self.manifest.content.size);
        let hash = move |service: &Service| {
            let blob = Blob::hash(medium, size, &service.stop)?;
            blob.medium.sync()?;
            Ok(blob)
        };
        let blob = self.service.blocking(hash).await?;
        // Even if the caller stops waiting, no copy may be left without its message.
        self.service.tasks.clone().spawn(self.post(blob)).await.map_err(|_| RoomError::Closed)?
    }

    /// Shares the file under a guest's key. Its copy counts towards the quota, like a fetched one.
    ///
    /// # Errors
    /// As for [`Upload::share`], and if it does not fit into the quota.
    pub async fn share_as(mut self, guest: GuestId) -> Result<SharedFile, FileError> {
        self.guest = Some(guest);
        self.share().await
    }

    async fn post(self, blob: Blob) -> Result<SharedFile, FileError> {
        let Self { service, room, manifest, location, guest, .. } = &self;
        let room = room.current_part().await?;
        let (id, location) = (CopyId { topic: room.slot().id.topic(), content: blob.content }, location.clone());
        let manifest = Manifest { content: id.content, ..manifest.clone() };
        let _posting = service.posting.lock().await;
        room.check_writable()?;
        // After a kill, only the period's folder leads the eraser to this copy.
        room.slot().store.create().await.map_err(|error| room.slot().refused(error))?;
        service.end(&id, Ok(()));
        let role = if guest.is_some() { Role::Fetched } else { Role::Own };
        let add = move |service: &Service| service.catalog.add_upload(id, location, role);
        let is_new = id.content.size > 0 && service.blocking(add).await?;
        let body = manifest.body().unwrap_or_default();
        let posted = match guest {
            Some(guest) => room.post_body_as(*guest, kind::FILE, body, None).await,
            None => room.submit(kind::FILE, vec![body], None, true).await.and_then(|posted| room.only(posted)),
        };
        if posted.is_err() && is_new {
            service.blocking(move |service| service.catalog.remove(&id)).await?;
        }
        let message = posted?;
        Ok(SharedFile::new(message.key(), message.author(), manifest))
    }
}

impl Drop for Upload {
    fn drop(&mut self) {
        // If this fails, the next start removes the file.
        if let (Location::Disk(path), Ok(runtime)) = (self.location.clone(), tokio::runtime::Handle::try_current()) {
            self.service.tasks.spawn_blocking_on(move || durable::remove(&path), &runtime);
        }
    }
}
