//! The requests about files.

use distchat_node::{GuestId, Key, RoomName};
use serde::{Deserialize, Serialize};

use super::Bytes;

/// Each variant corresponds to a method of [`distchat_node::Files`] or [`distchat_node::Upload`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "do", rename_all = "kebab-case")]
pub(crate) enum FileRequest {
    BeginUpload {
        room: RoomName,
        name: String,
        #[serde(default)]
        caption: String,
        #[serde(default)]
        size: u64,
    },
    WriteUpload {
        upload: u32,
        bytes: Bytes,
    },
    ShareUpload {
        upload: u32,
        #[serde(default)]
        guest: Option<GuestId>,
    },
    DropUpload {
        upload: u32,
    },
    /// Gets a page of files, like one of messages.
    Files {
        room: RoomName,
        before: Option<Key>,
        count: usize,
    },
    FilesAmong {
        room: RoomName,
        lines: Vec<Key>,
    },
    FetchFile {
        room: RoomName,
        key: Key,
    },
    CancelFetch {
        room: RoomName,
        key: Key,
    },
    ReadFile {
        room: RoomName,
        key: Key,
        offset: u64,
    },
    FileHolders {
        room: RoomName,
        key: Key,
    },
}
