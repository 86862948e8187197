//! What a relay calls a shared file, and the key that hides the file from the relay.

use std::fmt;

use crate::{
    Key, RoomId,
    id::{Tag, sha256},
    sync::GossipKey,
};

/// The secret from which a file's tag and key at a relay derive.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct FileSecret(pub(crate) [u8; 32]);

impl FileSecret {
    /// Derives the secret of the file that the message `line` shares in `room`.
    ///
    /// In a team, use [`MailboxKey::of_file`](crate::team::MailboxKey::of_file): removed members still know the room's id.
    pub fn of(room: &RoomId, line: Key) -> Self {
        Self(sha256(&[b"distchat/1/file\0", room.as_bytes(), &line.to_bytes()]))
    }

    /// Returns what a relay calls the file. It reveals neither the room nor the content.
    pub fn tag(&self) -> Tag {
        Tag(sha256(&[b"distchat/1/file-tag\0", &self.0]))
    }

    /// Encrypts a part of the file, like [`GossipKey::seal`]. Returns `None` only for hundreds of gigabytes.
    pub fn seal(&self, part: &[u8]) -> Option<Vec<u8>> {
        GossipKey::from_secret(&self.0).seal_unlimited(part)
    }

    /// Decrypts a part. Returns `None` if it was not sealed under this secret.
    pub fn open(&self, sealed: &[u8]) -> Option<Vec<u8>> {
        GossipKey::from_secret(&self.0).open_unlimited(sealed)
    }
}

impl fmt::Debug for FileSecret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("FileSecret(..)")
    }
}
