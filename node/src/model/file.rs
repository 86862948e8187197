//! Shared files, and how far this node has their content.

use std::fmt;

use distchat_crdt::{
    AuthorId, FileRoot, Key, RoomName,
    file::{ContentId, Manifest, safe_name},
};
use serde::{Deserialize, Serialize};
use thiserror::Error;

use super::error::RoomError;
use crate::model::error::Code;

/// A file that somebody has shared in a room. It is also a line of the transcript, with the same key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct SharedFile {
    /// Its place in the transcript.
    pub key: Key,
    /// Who shared it.
    pub author: AuthorId,
    /// The sender's name for it, changed so that it is harmless as the name of a file on every system.
    pub name: String,
    /// Its size in bytes.
    pub size: u64,
    /// The hash of its content.
    pub root: FileRoot,
    /// The media type that the sender claims.
    pub media_type: String,
    /// The sender's caption, or the text by which they have replaced the line. It is raw, and may be empty.
    pub caption: String,
}

impl SharedFile {
    pub(crate) fn new(key: Key, author: AuthorId, manifest: Manifest) -> Self {
        let Manifest { content: ContentId { root, size }, name, media_type, caption } = manifest;
        Self { key, author, name: safe_name(&name), size, root, media_type, caption }
    }

    /// Reads the file that a message shares, if it does.
    pub(crate) fn of(message: &distchat_crdt::Message) -> Option<Self> {
        if message.kind() != distchat_crdt::kind::FILE {
            return None;
        }
        let body = message.body();
        Some(Self::new(message.key(), message.author(), Manifest::read(body)?))
    }

    pub(crate) fn content(&self) -> ContentId {
        ContentId { root: self.root, size: self.size }
    }
}

/// How far this node has a file's content.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "state", rename_all = "snake_case")]
#[non_exhaustive]
pub enum FileState {
    /// It is not here, and is not being fetched.
    Remote,
    /// It is fetched when other transfers are done.
    Queued,
    /// No connected member holds what is missing. The fetch goes on when one does.
    Waiting {
        /// How many bytes are here.
        done: u64,
    },
    /// It is being fetched.
    Fetching {
        /// How many bytes are here.
        done: u64,
        /// In bytes a second.
        rate: u64,
    },
    /// It is here, whole and verified.
    Held,
    /// The fetch has ended. Another one goes on from where it stopped.
    Failed {
        /// The [`FileError::code`].
        code: Code,
        /// What is wrong and what to do.
        message: String,
    },
}

/// Whether others can get one of the user's files from the room's relay, while the user is offline.
///
/// Another variant is reported as a [change of the file's line](crate::Change::Changed). The progress in between is not.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "state", rename_all = "snake_case")]
#[non_exhaustive]
pub enum FileDeposit {
    /// The relay has not answered. After a start, this also holds for a file that it has.
    Waiting,
    /// The relay lacks it. It is on its way there, perhaps behind other files.
    Depositing {
        /// How many bytes the relay has.
        done: u64,
    },
    /// The relay has the content and the line on its disk.
    Deposited,
    /// The relay does not keep it. Others get it only while somebody who has it is online.
    NotKept {
        /// `too-large`, `no-files`, `conversation`, `earlier-room`, `refused`, `unreadable`, `evicted` or `expired`.
        /// Later releases may add others.
        code: String,
        /// Why, as a clause without advice: "the relay has no space for it".
        message: String,
    },
}

/// A shared file, and its state on this node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct FileStatus {
    /// The file.
    #[serde(flatten)]
    pub file: SharedFile,
    /// Its state.
    #[serde(flatten)]
    pub state: FileState,
    /// In a list of files: the room in which it was shared, if that is an earlier room of the listed one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub earlier: Option<RoomName>,
    /// For a file of the user whose content is here: whether the relay has it. `None` where no relay is used.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub relay: Option<FileDeposit>,
    /// Beside `relay`: whether peers have not asked for all of it, and no relay had it before this node started. The user's
    /// other devices count as peers. It is false after 30 days. Its changes are not reported.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_only_here: bool,
}

/// Why a file could not be shared, fetched or read.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum FileError {
    /// The room refused.
    #[error(transparent)]
    Room(#[from] RoomError),
    /// The message is not a file, or was deleted.
    #[error("there is no such file in this room, or its sender has deleted it")]
    Unknown,
    /// The file exceeds this limit: [`crate::MAX_FILE`], or less in a profile in memory.
    #[error("the file is larger than {}, which is the limit", ByteSize(*.0))]
    TooLarge(u64),
    /// The file is in a conversation whose contact request the user has not accepted.
    #[error("files from somebody new are not downloaded: accept their request first")]
    NotAccepted,
    /// The content is not here, or not all of it.
    #[error("the file is not here: download it first")]
    NotHeld,
    /// This node's copy does not match its hash.
    #[error("the copy on this disk is damaged; that part is being downloaded again")]
    Damaged,
    /// All connected holders sent bytes that do not match the hash.
    #[error("what others send does not match the file that was shared: ask the sender to share it again")]
    WrongBytes,
    /// Holders have this content with another size.
    #[error("its size is wrong: the message says {claimed} bytes, and a computer that has the file says {held}")]
    WrongSize {
        /// The size in the message.
        claimed: u64,
        /// The size that a holder has.
        held: u64,
    },
    /// Fetched files would take more than their quota.
    #[error("{} do not fit into the quota of {} for downloaded files: raise --file-quota", ByteSize(*size), ByteSize(*quota))]
    Quota {
        /// The file's size.
        size: u64,
        /// The quota.
        quota: u64,
    },
    /// The disk has no space for it.
    #[error("the disk that holds the profile is too full for this file: free some space, and try again")]
    DiskFull,
    /// Too many fetches are unfinished.
    #[error("{0} files are being downloaded or waited for, which is the limit: cancel some")]
    TooMany(usize),
    /// The fetch was cancelled.
    #[error("the download was cancelled")]
    Cancelled,
    /// The profile's files cannot be read or written.
    #[error("the profile's folder `files` cannot be used: {0}")]
    Io(String),
}

impl FileError {
    /// A short name for programs.
    pub fn code(&self) -> Code {
        match self {
            Self::Room(error) => error.code(),
            Self::Unknown => Code::NoSuchFile,
            Self::TooLarge(_) => Code::FileTooLarge,
            Self::NotAccepted => Code::NotAccepted,
            Self::NotHeld => Code::FileNotHere,
            Self::Damaged => Code::CopyDamaged,
            Self::WrongBytes => Code::WrongBytes,
            Self::WrongSize { .. } => Code::WrongSize,
            Self::Quota { .. } => Code::FileQuota,
            Self::DiskFull => Code::DiskFull,
            Self::TooMany(_) => Code::TooManyFetches,
            Self::Cancelled => Code::Cancelled,
            Self::Io(_) => Code::FileStore,
        }
    }
}

impl From<FileError> for FileState {
    fn from(error: FileError) -> Self {
        Self::Failed { code: error.code(), message: error.to_string() }
    }
}

impl From<std::io::Error> for FileError {
    fn from(error: std::io::Error) -> Self {
        match error.kind() {
            std::io::ErrorKind::StorageFull | std::io::ErrorKind::QuotaExceeded => Self::DiskFull,
            _ => Self::Io(error.to_string()),
        }
    }
}

/// A number of bytes, displayed in decimal units: `512 B`, `1.2 MB`, `34 GB`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ByteSize(pub u64);

impl fmt::Display for ByteSize {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut number = self.0 as f64;
        let mut unit = "B";
        for larger in ["kB", "MB", "GB", "TB"] {
            let rounds_to_four_digits = number >= 999.5;
            if rounds_to_four_digits {
                number /= 1000.;
                unit = larger;
            }
        }
        let has_one_digit = number < 9.95;
        let decimals: usize = if unit != "B" && has_one_digit { 1 } else { 0 };
        f.pad(&format!("{number:.decimals$} {unit}"))
    }
}

/// Guesses a media type from the extension of a name.
pub(crate) fn media_type(name: &str) -> &'static str {
    let (_, extension) = name.rsplit_once('.').unwrap_or_default();
    match extension.to_ascii_lowercase().as_str() {
        "png" => "image/png",
        "jpg" | "jpeg" => "image/jpeg",
        "gif" => "image/gif",
        "webp" => "image/webp",
        "svg" => "image/svg+xml",
        "mp3" => "audio/mpeg",
        "mp4" => "video/mp4",
        "txt" | "log" | "md" => "text/plain",
        "csv" => "text/csv",
        "html" | "htm" => "text/html",
        "json" => "application/json",
        "pdf" => "application/pdf",
        "zip" => "application/zip",
        "tar" => "application/x-tar",
        "gz" | "tgz" => "application/gzip",
        _ => "application/octet-stream",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_have_at_most_three_digits() {
        let shown =
            [0, 999, 1000, 9_949, 9_950, 999_499, 999_500, crate::MAX_FILE].map(|size| ByteSize(size).to_string());
        assert_eq!(shown, ["0 B", "999 B", "1.0 kB", "9.9 kB", "10 kB", "999 kB", "1.0 MB", "1.0 TB"]);
    }
}
