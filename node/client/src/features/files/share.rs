//! Passes a source to the node, and shares it.

use std::collections::BTreeSet;
use std::io::{self, Write};
use std::time::Duration;

use distchat_node::{AuthorId, FileError, Key, Post, SharedFile};
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use super::blocking;
use super::source::ShareSource;
use crate::rpc::{Bytes, Problem, Room, UPLOAD_PART};

/// The pause between two questions to the peers whether they hold a file. It grows in steps.
const FIRST_PAUSE: Duration = Duration::from_millis(100);
const PAUSE_STEP: Duration = Duration::from_millis(10);
const LONGEST_PAUSE: Duration = Duration::from_secs(2);

/// A source that the node has, and nobody else yet.
pub struct Upload {
    id: u32,
    /// The files in it that have lost their GPS position.
    pub cleared: Vec<String>,
}

/// Passes a source to the node, without sharing it yet. `progress` is told how many bytes were read.
pub async fn upload(
    room: &Room,
    source: ShareSource,
    caption: String,
    stop: &CancellationToken,
    mut progress: impl FnMut(u64),
) -> Result<Upload, Problem> {
    let upload = room.begin_upload(source.name.clone(), caption, source.size.unwrap_or(0)).await?;
    let (sender, mut parts) = mpsc::channel(2);
    let reading = blocking(move || {
        let mut parts = PartWriter { part: Vec::new(), sender };
        let cleared = source.write_to(&mut parts)?;
        // If the receiver has gone, it has an error of its own.
        let _ = parts.flush();
        Ok(cleared)
    });
    let writing = async {
        let mut done = 0;
        while let Some(part) = parts.recv().await {
            done += part.len() as u64;
            room.client().write_upload(upload, Bytes(part)).await?;
            progress(done);
        }
        Ok(())
    };
    let copied = stop.run_until_cancelled(Box::pin(async { tokio::try_join!(reading, writing) })).await;
    let copied = copied.unwrap_or(Err(FileError::Cancelled.into()));
    if copied.is_err() {
        // If this fails, the node has gone, and the upload with it.
        let _ = room.client().drop_upload(upload).await;
    }
    copied.map(|(cleared, ())| Upload { id: upload, cleared })
}

/// Asks the node to hash an upload and to post it, as a reply to `thread` if that is given.
pub async fn publish(
    room: &Room,
    upload: Upload,
    thread: Option<Key>,
    stop: &CancellationToken,
) -> Result<SharedFile, Problem> {
    let file = match thread {
        Some(to) => room.client().share_upload_in_thread(upload.id, to).await?,
        None => room.client().share_upload(upload.id, None).await?,
    };
    if stop.is_cancelled() {
        // The node cannot be stopped while it hashes, so the file has been posted. Take it back.
        room.post(Post::Retraction { to: file.key }).await?;
        return Err(FileError::Cancelled.into());
    }
    Ok(file)
}

/// Waits until `wanted` others have held a file, or the time is up. Returns them, with those that are known already.
pub async fn holders(
    room: &Room,
    file: &SharedFile,
    wanted: usize,
    until: Option<Instant>,
    known: Vec<AuthorId>,
) -> Result<Vec<AuthorId>, Problem> {
    let mut holders: BTreeSet<_> = known.into_iter().collect();
    let mut pause = FIRST_PAUSE;
    loop {
        holders.extend(room.file_holders(file.key).await?);
        if holders.len() >= wanted || until.is_some_and(|until| until <= Instant::now()) {
            return Ok(holders.into_iter().collect());
        }
        sleep(pause).await;
        pause = LONGEST_PAUSE.min(pause + PAUSE_STEP);
    }
}

/// Cuts what is written into parts of [`UPLOAD_PART`] bytes. It blocks while their receiver is busy.
struct PartWriter {
    part: Vec<u8>,
    sender: mpsc::Sender<Vec<u8>>,
}

impl Write for PartWriter {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.part.len() == UPLOAD_PART {
            self.flush()?;
        }
        let (taken, _) = bytes.split_at(bytes.len().min(UPLOAD_PART - self.part.len()));
        self.part.extend_from_slice(taken);
        Ok(taken.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        let part = std::mem::replace(&mut self.part, Vec::with_capacity(UPLOAD_PART));
        self.sender.blocking_send(part).map_err(|_| io::ErrorKind::BrokenPipe.into())
    }
}
