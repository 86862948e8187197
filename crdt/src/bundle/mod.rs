//! Bundles: a room's messages in a file, to be carried to where there is no network.
//!
//! A bundle is a sequence of frames. Each frame can be read by itself: it contains the room's name, its own length and
//! a checksum. So any part of a bundle is useful, frames may come in any order and more than once, and several bundles
//! may be concatenated. PROTOCOL.md, section 10, specifies the format byte by byte.
//!
//! This module does not decide which messages are valid. A replica that imports them checks them by the same rules as
//! messages from peers ([`crate::sync::Input::Import`]). The checksum only distinguishes a damaged file from messages
//! that are not authentic. All input and output goes through the caller's [`std::io::Read`] or [`std::io::Write`].
//!
//! ```
//! use distchat_crdt::{RoomName, bundle::{Part, Reader, Writer}};
//!
//! # let messages = [vec![1; 142], vec![2; 142]];
//! let room = RoomName::parse("general")?;
//! let mut writer = Writer::new(Vec::new(), room.clone());
//! for message in &messages {
//!     writer.push(message)?;
//! }
//! let file = writer.finish()?;
//!
//! let mut reader = Reader::new(&file[..]);
//! let mut carried = Vec::new();
//! while let Some(part) = reader.next_part()? {
//!     if let Part::Messages { messages, .. } = part {
//!         carried.extend(messages);
//!     }
//! }
//! assert_eq!(carried, messages);
//! assert!(reader.tally().is_whole());
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

mod reader;
mod writer;

pub use reader::{Part, Reader, Tally};
pub use writer::Writer;

use crate::{MAX_ROOM_NAME, id::sha256};

/// The maximum length of a frame's content, in bytes: messages, each with its length.
pub const MAX_BUNDLE_CONTENT: usize = 65_536;
/// The maximum length of a room's name in UTF-8, in bytes.
const MAX_NAME: usize = 4 * MAX_ROOM_NAME;
/// The version of the format.
const VERSION: u8 = 1;
/// Marks the beginning of a frame. It is not valid text, so it shows if a program has converted the file as text.
const MARK: [u8; 8] = *b"\x89dchat\r\n";
/// The length of a frame's header: mark, version, kind, and the lengths of name and content.
const HEADER_LEN: usize = 16;
/// The size of the length that precedes each message in a frame.
const LENGTH_LEN: usize = size_of::<u16>();
const CHECKSUM_LEN: usize = 32;
/// The maximum length of a frame, in bytes.
const MAX_FRAME: usize = HEADER_LEN + MAX_NAME + MAX_BUNDLE_CONTENT + CHECKSUM_LEN;
const TAG: &[u8] = b"distchat/1/bundle\0";

/// The kinds of frames.
mod kind {
    /// Contains messages, each preceded by its length.
    pub(super) const MESSAGES: u8 = 1;
    /// Ends the bundle, and contains the number of its messages.
    pub(super) const END: u8 = 2;
}

/// The header of a frame, without the mark.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Header {
    version: u8,
    kind: u8,
    name_len: usize,
    content_len: usize,
}

impl Header {
    /// Reads the header at the front. Returns `None` if there is none, or if its lengths are beyond the limits.
    fn parse(bytes: &[u8]) -> Option<Self> {
        let header: &[u8; HEADER_LEN] = bytes.first_chunk()?;
        let [.., version, kind, n1, n0, c3, c2, c1, c0] = *header;
        let name_len = usize::from(u16::from_be_bytes([n1, n0]));
        let content_len = usize::try_from(u32::from_be_bytes([c3, c2, c1, c0])).ok()?;
        let fits = header.starts_with(&MARK) && (1..=MAX_NAME).contains(&name_len) && content_len <= MAX_BUNDLE_CONTENT;
        fits.then_some(Self { version, kind, name_len, content_len })
    }

    /// Returns the length of the whole frame.
    fn frame_len(&self) -> usize {
        HEADER_LEN + self.name_len + self.content_len + CHECKSUM_LEN
    }
}

/// Computes the checksum of a frame from all bytes before it.
fn checksum(frame: &[u8]) -> [u8; CHECKSUM_LEN] {
    sha256(&[TAG, frame])
}

#[cfg(test)]
mod tests;

/// Returns the author that a message of a bundle names, without checking its signature.
pub fn author_of(message: &[u8]) -> Option<crate::AuthorId> {
    crate::Message::decode(message).ok().map(|message| message.author())
}
