//! The ids of messages.
//!
//! In format 1, an id is the hash of all bytes. In format 2 it is a hash of the *head*, a *digest* of the rest, and what is
//! *kept* of the body. So it can be checked once the body is [erased](super::erasure).

use super::{FIRST_VERSION, Parsed};
use crate::{KEY_LEN, MessageId, id::sha256, kind, lanes::sha256_all};

const TAG: &[u8] = b"distchat/1/id\0";
/// An id of format 2 ends with so many zero bytes, so that a key tells whether its message can be erased.
const ZEROS: usize = 4;

pub(super) type Digest = [u8; 32];

impl MessageId {
    /// Whether this is the id of a message in a format that can be erased.
    pub fn is_erasable(&self) -> bool {
        self.0.ends_with(&[0; ZEROS])
    }

    fn of_format_2(mut hash: [u8; 32]) -> Self {
        hash[32 - ZEROS..].fill(0);
        Self(hash)
    }
}

/// Returns what an erasure leaves of a body: the key of the message that a reply or an edit is about.
pub(super) fn kept(kind: u32, body: &[u8]) -> &[u8] {
    match kind {
        kind::REPLY | kind::EDIT => body.get(..KEY_LEN).unwrap_or(body),
        _ => &[],
    }
}

/// Returns the id of a message of format 2.
pub(super) fn from_parts(head: &[u8], digest: &Digest, kept: &[u8]) -> MessageId {
    MessageId::of_format_2(sha256(&[TAG, head, digest, kept]))
}

impl Parsed<'_> {
    /// The bytes that are hashed first. In format 2 they include the signature, so the digest does not give a short text away.
    fn digested(&self) -> &[u8] {
        if self.head.version == FIRST_VERSION { self.bytes } else { &self.bytes[self.head.bytes.len()..] }
    }

    pub(super) fn digest(&self) -> Digest {
        sha256(&[self.digested()])
    }

    pub(super) fn kept(&self) -> &[u8] {
        kept(self.head.kind, self.body)
    }

    pub(super) fn id(&self) -> MessageId {
        let digest = self.digest();
        if self.head.version == FIRST_VERSION {
            return MessageId(digest);
        }
        from_parts(self.head.bytes, &digest, self.kept())
    }
}

/// Like [`Parsed::id`] for each message, but faster.
pub(super) fn of_all(messages: &[&Parsed<'_>]) -> Vec<MessageId> {
    let digested: Vec<&[u8]> = messages.iter().map(|message| message.digested()).collect();
    let digests = sha256_all(&digested);

    let mut buffer = Vec::new();
    let mut ranges = Vec::with_capacity(messages.len());
    for (message, digest) in messages.iter().zip(&digests) {
        if message.head.version != FIRST_VERSION {
            let start = buffer.len();
            for part in [TAG, message.head.bytes, digest, message.kept()] {
                buffer.extend_from_slice(part);
            }
            ranges.push(start..buffer.len());
        }
    }
    let inputs: Vec<&[u8]> = ranges.into_iter().map(|range| &buffer[range]).collect();

    let mut ids: Vec<MessageId> = digests.into_iter().map(MessageId).collect();
    let of_format_2 = ids.iter_mut().zip(messages).filter(|(_, message)| message.head.version != FIRST_VERSION);
    for ((id, _), hash) in of_format_2.zip(sha256_all(&inputs)) {
        *id = MessageId::of_format_2(hash);
    }
    ids
}
