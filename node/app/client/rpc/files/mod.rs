//! Both ends of the requests about files.
//!
//! Content passes through these in parts. So only the client touches the user's files, which a service may not reach.

pub(super) mod wire;

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use distchat_node::{AuthorId, FileStatus, GuestId, Key, Node, RoomError, RoomName, SharedFile, Upload};

use self::wire::FileRequest;
use super::base64::Bytes;
use super::problem::Problem;
use super::room::{Room, answered};
use super::wire::{Answer, PAGE, Request};

/// How many bytes of a file fit into one request.
pub(crate) const UPLOAD_PART: usize = 512 << 10;
/// How many uploads a program may have begun.
const MAX_UPLOADS: usize = 16;

/// The uploads that a program has begun. Their numbers are random, so the next node mistakes none for its own.
#[derive(Debug, Default)]
pub(super) struct Uploads(Mutex<BTreeMap<u32, Upload>>);

impl Uploads {
    fn all(&self) -> MutexGuard<'_, BTreeMap<u32, Upload>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn take(&self, number: u32) -> Result<Upload, Problem> {
        let why = "this upload is unknown or busy; if the node was restarted, share the file again";
        self.all().remove(&number).ok_or_else(|| Problem::new("no-upload", why))
    }
}

pub(super) async fn perform(node: &Node, uploads: &Uploads, request: FileRequest) -> Result<Answer, Problem> {
    let files = |name: RoomName| node.room(&name).map(|room| node.files(&room)).ok_or(RoomError::Left(name));
    Ok(match request {
        FileRequest::BeginUpload { room, name, caption, size } => {
            let (number, upload) = (rand::random(), files(room)?.upload(&name, &caption, size).await?);
            let mut all = uploads.all();
            if all.len() >= MAX_UPLOADS {
                let why = format!("{MAX_UPLOADS} files are being shared, which is the limit: try again later");
                return Err(Problem::new("too-many-uploads", why));
            }
            all.insert(number, upload);
            Answer::Upload(number)
        }
        FileRequest::WriteUpload { upload: number, bytes } => {
            let mut upload = uploads.take(number)?;
            upload.write(bytes.0).await?;
            uploads.all().insert(number, upload);
            Answer::Done
        }
        FileRequest::ShareUpload { upload, guest: None } => Answer::File(uploads.take(upload)?.share().await?),
        FileRequest::ShareUpload { upload, guest: Some(guest) } => {
            Answer::File(uploads.take(upload)?.share_as(guest).await?)
        }
        FileRequest::DropUpload { upload } => {
            uploads.all().remove(&upload);
            Answer::Done
        }
        FileRequest::Files { room, before, count } => Answer::Files(files(room)?.list(before, count.min(PAGE)).await?),
        FileRequest::FilesAmong { room, lines } => Answer::Files(files(room)?.among(&lines).await?),
        FileRequest::FetchFile { room, key } => files(room)?.fetch(key).await.map(|()| Answer::Done)?,
        FileRequest::CancelFetch { room, key } => files(room)?.cancel(key).await.map(|_| Answer::Done)?,
        FileRequest::ReadFile { room, key, offset } => Answer::Bytes(Bytes(files(room)?.read(key, offset).await?)),
        FileRequest::FileHolders { room, key } => Answer::Authors(files(room)?.holders(key).await?),
    })
}

impl Room {
    async fn ask_files(&self, request: FileRequest) -> Result<Answer, Problem> {
        self.client().ask(Request::File(request)).await.map_err(Problem::or_too_old)
    }

    pub(crate) async fn begin_upload(&self, name: String, caption: String, size: u64) -> Result<u32, Problem> {
        let request = FileRequest::BeginUpload { room: self.name().clone(), name, caption, size };
        answered!(self.ask_files(request).await?, Upload)
    }

    /// Takes at most [`UPLOAD_PART`] bytes.
    pub(crate) async fn write_upload(&self, upload: u32, bytes: Vec<u8>) -> Result<(), Problem> {
        self.ask_files(FileRequest::WriteUpload { upload, bytes: Bytes(bytes) }).await.map(drop)
    }

    pub(crate) async fn share_upload(&self, upload: u32, guest: Option<GuestId>) -> Result<SharedFile, Problem> {
        answered!(self.ask_files(FileRequest::ShareUpload { upload, guest }).await?, File)
    }

    pub(crate) async fn drop_upload(&self, upload: u32) -> Result<(), Problem> {
        self.ask_files(FileRequest::DropUpload { upload }).await.map(drop)
    }

    /// Returns at most so many files, the newest first.
    pub(crate) async fn files(&self, newest: usize) -> Result<Vec<FileStatus>, Problem> {
        let mut files = Vec::<FileStatus>::new();
        loop {
            let (before, count) = (files.last().map(|last| last.file.key), newest - files.len());
            let page = answered!(
                self.ask_files(FileRequest::Files { room: self.name().clone(), before, count }).await?,
                Files
            )?;
            let is_last = page.len() < PAGE || page.len() >= count;
            files.extend(page);
            if is_last {
                return Ok(files);
            }
        }
    }

    pub(crate) async fn files_among(&self, lines: Vec<Key>) -> Result<Vec<FileStatus>, Problem> {
        answered!(self.ask_files(FileRequest::FilesAmong { room: self.name().clone(), lines }).await?, Files)
    }

    pub(crate) async fn fetch_file(&self, key: Key) -> Result<(), Problem> {
        self.ask_files(FileRequest::FetchFile { room: self.name().clone(), key }).await.map(drop)
    }

    pub(crate) async fn cancel_fetch(&self, key: Key) -> Result<(), Problem> {
        self.ask_files(FileRequest::CancelFetch { room: self.name().clone(), key }).await.map(drop)
    }

    pub(crate) async fn read_file(&self, key: Key, offset: u64) -> Result<Vec<u8>, Problem> {
        let request = FileRequest::ReadFile { room: self.name().clone(), key, offset };
        answered!(self.ask_files(request).await?, Bytes).map(|bytes| bytes.0)
    }

    pub(crate) async fn file_holders(&self, key: Key) -> Result<Vec<AuthorId>, Problem> {
        answered!(self.ask_files(FileRequest::FileHolders { room: self.name().clone(), key }).await?, Authors)
    }
}
