//! The operations on files. Each corresponds to a method of [`distchat_node::Files`] or [`distchat_node::Upload`].
//!
//! Content passes through these in parts. So only the client touches the user's files, which a service may not reach.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use distchat_node::{AuthorId, Code, CopyOnDisk, FileStatus, Files, GuestId, Key, RoomName, SharedFile, Upload};

use super::ClientSession;
use crate::rpc::wire::PAGE;
use crate::rpc::{Bytes, Problem, operations};

/// How many bytes of a file fit into one request.
pub const UPLOAD_PART: usize = 512 << 10;
/// How many uploads a program may have begun.
const MAX_UPLOADS: usize = 16;

/// The uploads that a program has begun. Their numbers are random, so that after a restart of the node an old
/// number does not name another upload.
#[derive(Debug, Default)]
pub(super) struct Uploads(Mutex<BTreeMap<u32, Upload>>);

impl Uploads {
    fn all(&self) -> MutexGuard<'_, BTreeMap<u32, Upload>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn take(&self, number: u32) -> Result<Upload, Problem> {
        let why = "this upload is unknown or busy; if distchat was restarted, share the file again";
        self.all().remove(&number).ok_or_else(|| Problem::new(Code::NoUpload, why))
    }
}

impl ClientSession {
    fn files(&self, room: RoomName) -> Result<Files, Problem> {
        Ok(self.node.files(&self.room(room)?))
    }
}

// Each `fn` becomes async, and returns a `Result` with a `Problem`. `rpc/operation.rs` explains the rest.
operations! {
    impl ClientSession, with stubs;

    #[operation("begin-upload", Idempotent, answer = "upload")]
    fn begin_upload(
        &self,
        room: RoomName,
        name: String,
        #[serde(default)] caption: String,
        #[serde(default)] size: u64,
    ) -> u32 {
        let number = rand::random();
        let upload = self.files(room)?.upload(&name, &caption, size).await?;
        let mut all = self.uploads.all();
        if all.len() >= MAX_UPLOADS {
            let why = format!("{MAX_UPLOADS} files are being shared, which is the limit: try again later");
            return Err(Problem::new(Code::TooManyUploads, why));
        }
        all.insert(number, upload);
        Ok(number)
    }

    /// Takes at most [`UPLOAD_PART`] bytes.
    #[operation("write-upload", Once)]
    fn write_upload(&self, upload: u32, bytes: Bytes) {
        // The upload is out of the map while it is written, so no lock is held. After a failure, it stays out.
        let mut taken = self.uploads.take(upload)?;
        taken.write(bytes.0).await?;
        self.uploads.all().insert(upload, taken);
        Ok(())
    }

    #[operation("share-upload", Once, answer = "file")]
    fn share_upload(&self, upload: u32, guest: Option<GuestId>) -> SharedFile {
        let upload = self.uploads.take(upload)?;
        Ok(match guest {
            Some(guest) => upload.share_as(guest).await?,
            None => upload.share().await?,
        })
    }

    /// Shares the file as a reply to the line `to`.
    #[operation("share-upload-in-thread", Once, answer = "file")]
    fn share_upload_in_thread(&self, upload: u32, to: Key) -> SharedFile {
        Ok(self.uploads.take(upload)?.share_in_thread(to).await?)
    }

    #[operation("drop-upload", Idempotent)]
    fn drop_upload(&self, upload: u32) {
        self.uploads.all().remove(&upload);
        Ok(())
    }

    /// Returns at most [`PAGE`] files, the newest first.
    #[operation("files", Read)]
    fn file_page(&self, room: RoomName, before: Option<Key>, count: usize) -> Vec<FileStatus> {
        Ok(self.files(room)?.list(before, count.min(PAGE)).await?)
    }

    #[operation("files-among", Read, answer = "files")]
    fn files_among(&self, room: RoomName, lines: Vec<Key>) -> Vec<FileStatus> {
        Ok(self.files(room)?.among(&lines).await?)
    }

    #[operation("confirm-deposits", Read)]
    fn confirm_deposits(&self, room: RoomName, lines: Vec<Key>) {
        Ok(self.files(room)?.confirm_deposits(&lines).await?)
    }

    #[operation("fetch-file", Idempotent)]
    fn fetch_file(&self, room: RoomName, key: Key) {
        Ok(self.files(room)?.fetch(key).await?)
    }

    #[operation("fetch-spare", Idempotent)]
    fn fetch_spare(&self, room: RoomName, key: Key) {
        Ok(self.files(room)?.fetch_spare(key).await?)
    }

    #[operation("cancel-fetch", Idempotent, page = Owner)]
    fn cancel_fetch(&self, room: RoomName, key: Key) {
        Ok(self.files(room)?.cancel(key).await.map(drop)?)
    }

    #[operation("read-file", Read, answer = "bytes")]
    fn read_file(&self, room: RoomName, key: Key, offset: u64) -> Bytes {
        Ok(Bytes(self.files(room)?.read(key, offset).await?))
    }

    #[operation("file-on-disk", Read, answer = "copy")]
    fn file_on_disk(&self, room: RoomName, key: Key) -> Option<CopyOnDisk> {
        Ok(self.files(room)?.on_disk(key).await?)
    }

    #[operation("file-holders", Read, answer = "authors")]
    fn file_holders(&self, room: RoomName, key: Key) -> Vec<AuthorId> {
        Ok(self.files(room)?.holders(key).await?)
    }
}
