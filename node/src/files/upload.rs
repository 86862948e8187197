//! Sharing a file: its content is copied into the profile, and then its manifest is posted.

use std::sync::Arc;

use distchat_crdt::{
    Key,
    file::{ContentId, Manifest, safe_name},
    kind,
};

use super::{
    FileService,
    blob::{Blob, empty_root},
    copy::{CopyId, CopyRole, Location},
    medium::Medium,
};
use crate::{
    model::{
        error::RoomError,
        file::{FileError, SharedFile, media_type},
        guest::GuestId,
        kinds,
        post::Post,
        text::attachment,
    },
    room::{PostOrigin, Room},
    util::durable,
};

/// After how many bytes the content is synced to disk. One long sync at the end would hold up the writing of messages.
const SYNC_EVERY: u64 = 64 << 20;

/// The content of a file that is about to be shared. Dropping it discards that.
pub struct Upload {
    service: Arc<FileService>,
    room: Room,
    manifest: Manifest,
    location: Location,
    medium: Medium,
    guest: Option<GuestId>,
    /// The line that the file answers.
    thread: Option<Key>,
}

impl std::fmt::Debug for Upload {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Upload").field("room", &self.room).finish_non_exhaustive()
    }
}

impl Upload {
    pub(super) async fn begin(
        service: Arc<FileService>,
        room: Room,
        name: &str,
        caption: &str,
        expected_size: u64,
    ) -> Result<Self, FileError> {
        room.await_writable().await?;
        let name = safe_name(name);
        // The size grows with each write. The root is computed when the file is shared.
        let content = ContentId { root: empty_root(), size: 0 };
        let manifest =
            Manifest { content, media_type: media_type(&name).to_owned(), name, caption: caption.to_owned() };
        // `body` fails only for a name or media type of 64 KiB, which `safe_name` and `media_type` rule out.
        room.check_length(&manifest.body().unwrap_or_default())?;
        let (location, medium) = service.blocking(|service| service.catalog.begin_upload()).await?;
        let upload = Self { service, room, manifest, location, medium, guest: None, thread: None };
        // Writes nothing, but fails now if the file cannot fit.
        upload.with_space_for(expected_size, |_| Ok(())).await?;
        Ok(upload)
    }

    /// Checks that the file can grow by `bytes`, and then calls `then` on a blocking thread.
    async fn with_space_for(
        &self,
        bytes: u64,
        then: impl FnOnce(Medium) -> std::io::Result<()> + Send + 'static,
    ) -> Result<(), FileError> {
        let max = self.service.catalog.max_upload();
        if self.manifest.content.size.saturating_add(bytes) > max {
            return Err(FileError::TooLarge(max));
        }
        let medium = self.medium.clone();
        let work = move |_: &FileService| {
            medium.check_space(bytes)?;
            then(medium).map_err(FileError::from)
        };
        self.service.blocking(work).await
    }

    /// Appends to the content.
    ///
    /// # Errors
    /// If the file gets too large, or the disk is full or fails.
    pub async fn write(&mut self, bytes: Vec<u8>) -> Result<(), FileError> {
        let at = self.manifest.content.size;
        let length = bytes.len() as u64;
        let write = move |medium: Medium| {
            medium.write(at, &bytes)?;
            let is_sync_due = at / SYNC_EVERY < (at + length) / SYNC_EVERY;
            if is_sync_due { medium.sync() } else { Ok(()) }
        };
        self.with_space_for(length, write).await?;
        self.manifest.content.size += length;
        Ok(())
    }

    /// Shares the file. Returns once content and message are on this node's disk.
    ///
    /// # Errors
    /// If the disk is full or fails, or as for [`Room::post`]. Nothing was shared then.
    pub async fn share(self) -> Result<SharedFile, FileError> {
        let medium = self.medium.clone();
        let size = self.manifest.content.size;
        let hash = move |service: &FileService| {
            let blob = Blob::hash(medium, size, &service.stop)?;
            blob.medium.sync()?;
            Ok(blob)
        };
        let blob = self.service.blocking(hash).await?;
        // A task of its own goes on if the caller stops waiting, so that no copy is left without its message.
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

    /// Shares the file as a reply to a line. That takes two messages, which are stored together: the file, and a reply with
    /// its name and its caption. See [`crate::Line::attachment`].
    ///
    /// # Errors
    /// As for [`Upload::share`].
    pub async fn share_in_thread(mut self, to: Key) -> Result<SharedFile, FileError> {
        self.thread = Some(to);
        self.share().await
    }

    async fn post(self, blob: Blob) -> Result<SharedFile, FileError> {
        let Self { service, room, manifest, location, guest, thread, .. } = &self;
        let room = room.current_part().await?;
        let id = CopyId { topic: room.slot().id.topic(), content: blob.content };
        let mut manifest = Manifest { content: id.content, ..manifest.clone() };
        let mut reply = None;
        if let Some(to) = *thread {
            // The reply takes the caption, so that a mention in it leads to the thread.
            let text = attachment::text(&manifest.name, &std::mem::take(&mut manifest.caption));
            reply = Some(kinds::encode(&Post::Reply { to, text })?);
        }
        let _posting = service.posting.lock().await;
        room.check_writable()?;

        // A period's copies are erased when its folder expires. So that folder must exist first: otherwise a kill could
        // leave a copy that is never erased.
        room.slot().store.create().await.map_err(|error| room.slot().refused(error))?;
        // A running fetch of the same content is no longer needed.
        service.end(&id, Ok(()));
        let role = if guest.is_some() { CopyRole::Fetched } else { CopyRole::Own };
        let location = location.clone();
        let add = move |service: &FileService| service.catalog.add_upload(id, location, role);
        let is_new = match id.content.size {
            // An empty file needs no copy.
            0 => false,
            _ => service.blocking(add).await?,
        };

        if guest.is_none() {
            service.note_unsent(room.slot(), id).await;
        }

        let body = manifest.body().unwrap_or_default();
        let posted = match guest {
            Some(guest) => room.post_body_as(*guest, kind::FILE, body, None).await,
            None => {
                let posts = std::iter::once((kind::FILE, body)).chain(reply).collect();
                let posted = room.submit_together(posts, None, PostOrigin::User).await;
                posted.and_then(|messages| room.only(messages.into_iter().take(1).collect()))
            }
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
        // After a share, nothing is left at this path. If the removal fails, the next start removes the file.
        if let Location::Disk(path) = self.location.clone()
            && let Ok(runtime) = tokio::runtime::Handle::try_current()
        {
            self.service.tasks.spawn_blocking_on(move || durable::remove(&path), &runtime);
        }
    }
}
