//! The ranges that a session still has to fetch, and how much of them other peers have delivered meanwhile.

use std::collections::BTreeMap;

use super::{
    Blob, Filter, Range,
    replica::transfer::{OVERTAKEN_MESSAGES, Piece},
    session::{Session, last_key},
    short::{Shortener, shorts},
};
use crate::{Key, Message, Room, Timestamp, index::Prefix};

/// How many keys a range may have for an answerer to compare them with a list. Beyond that, the next hello finds the rest.
const MAX_EXCEPTED: usize = 4096;

/// A range to fetch. If its filter lists exceptions, `excepted` holds the keys for which those short hashes stand.
///
/// When the range was found, this replica held none of the wanted messages. But an `Only` list may name held ones, if
/// this replica had too many keys in the range to compare them with the peer's list.
#[derive(Clone, Debug)]
pub(super) struct Want {
    pub(super) range: Range,
    pub(super) excepted: Vec<Key>,
}

impl Want {
    /// All messages of a piece.
    pub(super) fn all(piece: Piece) -> Self {
        let range = Range {
            region: Prefix::EMPTY,
            from: Some(piece.from),
            below: Some(piece.below),
            filter: Filter::Except(Blob::default()),
        };
        Self { range, excepted: Vec::new() }
    }

    /// The memory that this takes, in bytes.
    pub(super) fn size(&self) -> usize {
        let (Filter::Except(list) | Filter::Only(list)) = &self.range.filter;
        size_of::<Self>() + list.len() + size_of_val(self.excepted.as_slice())
    }

    /// The first key of the range.
    pub(super) fn start(&self) -> Key {
        self.piece(Timestamp::MAX).from
    }

    /// The key below which the range lies.
    pub(super) fn end(&self) -> Key {
        self.piece(Timestamp::MAX).below
    }

    fn piece(&self, upper: Timestamp) -> Piece {
        let (from, below) = self.range.bounds(last_key(upper));
        Piece { from, below }
    }

    /// Whether other peers have delivered so much of the range since it was found that fetching it no longer pays. The
    /// next hello finds what is still missing.
    pub(super) fn is_overtaken(&self, room: &Room, upper: Timestamp) -> bool {
        let held = self.piece(upper).held(room);
        matches!(self.range.filter, Filter::Except(_)) && held >= self.excepted.len() as u64 + OVERTAKEN_MESSAGES
    }

    fn includes(&self, key: &Key, short: Shortener, upper: Timestamp) -> bool {
        let Piece { from, below } = self.piece(upper);
        let listed = |list: &[u8]| {
            let wanted = short.key(key);
            shorts(list).any(|short| short == wanted)
        };
        if !(from..below).contains(key) {
            return false;
        }
        match &self.range.filter {
            Filter::Except(_) => !self.excepted.contains(key),
            Filter::Only(list) => listed(list),
        }
    }
}

impl Session {
    /// A page does not say what the peer lacks of a range that it answers only in part. So this asks about the answered
    /// part once more, now with all its keys as exceptions.
    pub(super) fn ask_what_peer_lacks(&mut self, room: &Room, answered: &Want) {
        let Piece { from, below } = answered.piece(self.upper);
        // The peer can lack only what this side held before the page, which is what it has listed as exceptions.
        let held_any_before = answered.excepted.iter().any(|key| (from..below).contains(key));
        if held_any_before {
            let excepted = room.index().newest(&from, &below, MAX_EXCEPTED + 1);
            if excepted.len() <= MAX_EXCEPTED {
                let filter = Filter::Except(Blob::cut(Shortener { nonce: self.nonce() }.keys(&excepted)));
                self.want(Want { range: Range { filter, ..answered.range.clone() }, excepted });
            }
        }
    }

    /// How many bytes of a page others have delivered since the ranges that it answers were found.
    pub(super) fn overtaken_bytes(&self, room: &Room, answered: &[Want], page: &[Message]) -> usize {
        // This is the usual case, and cheaper to find out than whether each message is held.
        if answered.iter().all(|want| want.piece(self.upper).held(room) == 0) {
            return 0;
        }
        let short = Shortener { nonce: self.nonce() };
        let is_wanted = |key: &Key| answered.iter().any(|want| want.includes(key, short, self.upper));
        let sizes = page.iter().flat_map(|message| message.answered_keys().map(|key| (key, message.bytes().len())));
        // A message that the page repeats counts once.
        let known: BTreeMap<Key, usize> =
            sizes.filter(|(key, _)| room.index().contains(key) && is_wanted(key)).collect();
        known.into_values().sum()
    }
}
