//! Erasing the text of a message, in a set that only grows.
//!
//! An *erasure* is an ordinary message. Its body has all of an earlier message, its *target*, except the text and the
//! signature: `key || head || digest || kept`, as [`ids`] defines them. From these follows a *stand-in*, which has the
//! target's key, author and references. It takes the target's place, and its bytes are those of the erasure.

use std::sync::Arc;

use super::{AUTHOR_AT, DecodedMessage, FIRST_VERSION, Head, Message, Parsed, ROOM_AT, SIGNATURE_ITEM, ids};
use crate::{KEY_LEN, Key, cbor::CborReader, kind};

/// The kinds that have what a person writes. Without the others, replicas could differ in what a room is.
const ERASABLE: [u32; 6] = [kind::TEXT, kind::ACTION, kind::REPLY, kind::EDIT, kind::FILE, kind::ENVELOPE];

impl Head<'_> {
    fn is_erasable(&self) -> bool {
        self.version != FIRST_VERSION && ERASABLE.contains(&self.kind)
    }
}

impl Message {
    /// Returns the body of an erasure of this message. `None` if it cannot be erased, or is a stand-in.
    pub fn erasure_body(&self) -> Option<Vec<u8>> {
        if self.is_stand_in() {
            return None;
        }
        let parsed = Parsed::whole(self.bytes()).ok()?;
        if !parsed.head.is_erasable() {
            return None;
        }
        Some([&self.key().to_bytes(), parsed.head.bytes, &parsed.digest(), parsed.kept()].concat())
    }

    /// Returns the stand-in for this message's target, if this is a valid erasure. An invalid one means nothing.
    pub fn stand_in(&self) -> Option<Self> {
        if self.kind() != kind::ERASURE {
            return None;
        }
        let (key, rest) = self.body().split_first_chunk::<KEY_LEN>()?;
        let key = Key::from_bytes(key);
        let head = Head::read(rest, &mut CborReader::new(rest)).ok()?;
        let (digest, kept) = rest.get(head.bytes.len()..)?.split_first_chunk()?;

        let room_and_author = ROOM_AT..AUTHOR_AT + 32;
        let is_own = head.bytes.get(room_and_author.clone()) == self.bytes().get(room_and_author);
        let is_earlier = head.time < self.time();
        let keeps_no_text = ids::kept(head.kind, kept) == kept;
        let key_follows = key == Key { time: head.time, id: ids::from_parts(head.bytes, digest, kept) };
        let is_valid = head.is_erasable() && is_own && is_earlier && keeps_no_text && key_follows;
        if !is_valid {
            return None;
        }

        let Head { seq, prev, seen, kind, .. } = head;
        let bytes = self.bytes().into();
        // What is kept ends the erasure's body, and so can be read like any other body.
        let body_at = self.bytes().len() - SIGNATURE_ITEM - kept.len();
        Some(Self(Arc::new(DecodedMessage { bytes, key, seq, prev, seen, kind, body_at, is_stand_in: true })))
    }

    /// Whether this stands in for an erased message. Its body then has no text, and its bytes are those of the erasure.
    pub fn is_stand_in(&self) -> bool {
        self.0.is_stand_in
    }

    /// Returns the keys for which this message is sent: its own, and that of its stand-in.
    pub(crate) fn answered_keys(&self) -> impl Iterator<Item = Key> + use<> {
        std::iter::once(self.key()).chain(self.stand_in().map(|stand_in| stand_in.key()))
    }

    /// Returns what these bytes mean where they are stored or sent for a key: this message, or its stand-in. `None` if
    /// neither has the key.
    pub fn for_key(self, key: &Key) -> Option<Self> {
        if self.key() == *key {
            return Some(self);
        }
        self.stand_in().filter(|stand_in| stand_in.key() == *key)
    }
}
