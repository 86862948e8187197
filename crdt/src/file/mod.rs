//! The formats of shared files: the [`Manifest`] in a room, and the [`wire`] on which the content moves.

mod name;
pub mod wire;

use crate::FileRoot;
pub use name::{MAX_NAME, safe_name};

/// The greatest size of a file: 1 TB.
pub const MAX_FILE: u64 = 1_000_000_000_000;
/// Content is verified and requested in blocks of this many bytes.
pub const BLOCK: u64 = 16 * 1024;

/// Identifies a file's content. The size is part of that, because it decides the shape of the hash tree.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ContentId {
    /// The hash.
    pub root: FileRoot,
    /// The size in bytes.
    pub size: u64,
}

impl ContentId {
    /// Encodes the id. A manifest begins with these bytes.
    pub fn to_bytes(self) -> Vec<u8> {
        [self.root.0.as_slice(), &self.size.to_be_bytes()].concat()
    }

    /// Decodes the id at the start of `bytes`, and returns the rest.
    fn split(bytes: &[u8]) -> Option<(Self, &[u8])> {
        let (root, rest) = bytes.split_first_chunk::<32>()?;
        let (size, rest) = rest.split_first_chunk::<8>()?;
        let id = Self { root: FileRoot(*root), size: u64::from_be_bytes(*size) };
        (id.size <= MAX_FILE).then_some((id, rest))
    }
}

/// The body of a message that shares a file. All of it is only what its author claims.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Manifest {
    /// What the content is.
    pub content: ContentId,
    /// The suggested name. Pass it through [`safe_name`] before using it.
    pub name: String,
    /// The media type, such as `image/png`.
    pub media_type: String,
    /// A text about the file. It may be empty.
    pub caption: String,
}

impl Manifest {
    /// Encodes the manifest. Returns `None` if the name or the media type has more than 65,535 bytes.
    pub fn body(&self) -> Option<Vec<u8>> {
        let mut body = self.content.to_bytes();
        for text in [&self.name, &self.media_type] {
            body.extend(u16::try_from(text.len()).ok()?.to_be_bytes());
            body.extend(text.bytes());
        }
        body.extend(self.caption.bytes());
        Some(body)
    }

    /// Decodes a body. Returns `None` if it is malformed, or the size exceeds [`MAX_FILE`].
    pub fn read(body: &[u8]) -> Option<Self> {
        let (content, rest) = ContentId::split(body)?;
        let (name, rest) = split_text(rest)?;
        let (media_type, rest) = split_text(rest)?;
        Some(Self { content, name, media_type, caption: String::from_utf8(rest.to_vec()).ok()? })
    }
}

fn split_text(bytes: &[u8]) -> Option<(String, &[u8])> {
    let (length, rest) = bytes.split_first_chunk::<2>()?;
    let (text, rest) = rest.split_at_checked(u16::from_be_bytes(*length).into())?;
    Some((String::from_utf8(text.to_vec()).ok()?, rest))
}
