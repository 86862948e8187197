//! The words of erased messages, on their way to the indexer. FTS5 drops words only if it is given them again, and the history
//! no longer has them.
//!
//! They are never written to disk. If they are lost, as by a kill, the indexer notices when it takes in the erasure, and builds
//! the index anew.

use distchat_crdt::{Key, Message};

use super::history::Text;
use crate::store::{RoomNo, StoreError, rows::RoomReader};

/// How many bytes of words may wait for the indexer.
const MAX_BYTES: usize = 16 << 20;

pub(in crate::store) struct ErasedWords {
    pub(super) room: RoomNo,
    pub(super) key: Key,
    pub(super) document: String,
}

impl ErasedWords {
    /// Reads the words of a message that is about to be erased.
    pub(in crate::store) fn of(reader: &RoomReader<'_>, message: &Message) -> Result<Option<Self>, StoreError> {
        let Text { key, document, .. } = Text::of(reader, message)?;
        Ok(document.map(|document| Self { room: reader.room, key, document }))
    }
}

#[derive(Default)]
pub(super) struct ErasedQueue {
    waiting: Vec<ErasedWords>,
    bytes: usize,
}

impl ErasedQueue {
    pub(super) fn add(&mut self, words: ErasedWords) {
        if self.bytes < MAX_BYTES {
            self.bytes += words.document.len() + size_of::<ErasedWords>();
            self.waiting.push(words);
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }

    pub(super) fn take(&mut self) -> Vec<ErasedWords> {
        std::mem::take(self).waiting
    }
}
