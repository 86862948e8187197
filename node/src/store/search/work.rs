//! Brings the search index up to date with the history.
//!
//! A *tally* is the number of a room's messages, and a sum over their ids. If the index has a smaller tally than the
//! history, a *walk* goes through the room's keys, newest first, and adds the missing messages to the index.

use std::collections::{BTreeMap, BTreeSet, btree_map::Entry};

use distchat_crdt::{Key, Timestamp};
use rusqlite::ErrorCode;
use thiserror::Error;

use super::{
    ErasedWords, StoredHits,
    find::find,
    history::History,
    index::{Index, Tally},
    words::ParsedQuery,
};
use crate::{
    model::search::Indexing,
    store::{RoomNo, StoreError},
};

/// How many bytes of messages are taken in at once. A single message may be larger.
const MAX_STEP_BYTES: usize = 512 << 10;
/// With at most this many messages missing, completing the index takes only milliseconds.
const NEARLY_COMPLETE: u64 = 1000;

/// Why the index cannot be used as it is.
#[derive(Debug, Error)]
pub(super) enum IndexError {
    #[error("{0}")]
    Index(#[from] rusqlite::Error),
    #[error("{0}")]
    History(#[from] StoreError),
    /// It has taken in messages that are not in the history, or its tally is wrong.
    #[error("it does not match the history")]
    Mismatch,
    /// It has the words of an erased message, and nobody knows any more which they are.
    #[error("it has erased words")]
    ErasedWords,
}

impl IndexError {
    /// Whether the disk is too full for new entries. The index can still be read.
    pub(super) fn is_lack_of_space(&self) -> bool {
        matches!(self, Self::Index(error) if error.sqlite_error_code() == Some(ErrorCode::DiskFull))
    }

    /// Whether the index is damaged and has to be deleted. A failing disk is no damage.
    pub(super) fn is_damage(&self) -> bool {
        let Self::Index(error) = self else { return matches!(self, Self::Mismatch) };
        let damage = [
            ErrorCode::DatabaseCorrupt,
            ErrorCode::NotADatabase,
            ErrorCode::ConstraintViolation,
            ErrorCode::TypeMismatch,
        ];
        // An error without a code is not from SQLite, but from reading a row: this program did not write that value.
        error.sqlite_error_code().is_none_or(|code| damage.contains(&code))
    }
}

/// The index, and how far it is with each room.
pub(super) struct IndexBuilder {
    index: Index,
    rooms: BTreeMap<RoomNo, RoomProgress>,
}

/// How far the index is with a room.
struct RoomProgress {
    name: String,
    taken_in: Tally,
    /// How many messages the history has of the room, as far as is known. This is more than were taken in only during a
    /// walk, or if a walk does not find the missing messages.
    held: u64,
    /// Whether the room is damaged. What can still be read was taken in, and the rest waits until it has been repaired.
    unreadable: bool,
    walk: Option<Walk>,
}

/// A walk down a room's keys, which finds the messages that are missing from the index.
struct Walk {
    /// Everything below this key has yet to be checked.
    from: Key,
    /// Missing messages that were found, in descending order.
    missing: Vec<Key>,
    /// Once this many messages were taken in, the room may be complete.
    enough: u64,
    /// How many messages the walk has taken in.
    taken_in: u64,
    /// How many messages it could not read, although the history lists their keys.
    absent: u64,
    /// Whether messages were committed during the walk. Then the tallies must be compared again.
    needs_recount: bool,
}

impl RoomProgress {
    fn new(name: String, taken_in: Tally) -> Self {
        Self { name, taken_in, held: taken_in.count, unreadable: false, walk: None }
    }
}

impl Walk {
    fn new(enough: u64) -> Self {
        let from = Key::last_of(Timestamp::MAX);
        Self { from, missing: Vec::new(), enough, taken_in: 0, absent: 0, needs_recount: false }
    }

    /// Returns the newest key that the walk has yet to pass.
    fn at(&self) -> Key {
        self.missing.first().copied().unwrap_or(self.from)
    }
}

impl IndexBuilder {
    /// Starts with an index: compares the tallies of all rooms.
    pub(super) fn begin(index: Index, history: &History) -> Result<Self, IndexError> {
        let mut indexed: BTreeMap<_, _> =
            index.rooms()?.into_iter().map(|(number, name, tally)| (number, (name, tally))).collect();
        let mut work = Self { index, rooms: BTreeMap::new() };
        for (number, name) in history.rooms()? {
            let taken_in = match indexed.remove(&number) {
                Some((known, tally)) if known == name => tally,
                Some(_) => return Err(IndexError::Mismatch),
                None => Tally::default(),
            };
            work.rooms.insert(number, RoomProgress::new(name, taken_in));
            work.recount(history, number)?;
        }
        // A room that is left over is in the index, but not in the history.
        if indexed.is_empty() { Ok(work) } else { Err(IndexError::Mismatch) }
    }

    /// Handles a room with commits that the indexer was not told of.
    pub(super) fn note_unreported_commits(&mut self, history: &History, number: RoomNo) -> Result<(), IndexError> {
        match self.room(history, number)?.walk.as_mut() {
            Some(walk) => walk.needs_recount = true,
            None => self.recount(history, number)?,
        }
        Ok(())
    }

    /// Takes in messages that were committed.
    pub(super) fn take_in(
        &mut self,
        history: &History,
        number: RoomNo,
        keys: &BTreeSet<Key>,
    ) -> Result<(), IndexError> {
        let room = self.room(history, number)?;
        let was_complete = room.held == room.taken_in.count;
        let mut missing = self.index.missing(number, keys.iter().rev().copied())?;
        while !missing.is_empty() {
            (missing, _) = self.take_in_some(history, number, missing)?;
        }
        if let Some(room) = self.rooms.get_mut(&number) {
            match &mut room.walk {
                Some(walk) => walk.needs_recount = true,
                None if was_complete => room.held = room.taken_in.count,
                None => {}
            }
        }
        Ok(())
    }

    /// Removes the words of erased messages.
    pub(super) fn drop_words(&mut self, erased: &[ErasedWords]) -> Result<(), IndexError> {
        if erased.is_empty() {
            return Ok(());
        }
        for ErasedWords { room, key, document } in erased {
            if let Some(place) = self.index.place_of_words(*room, *key)? {
                self.drop_document(place, document)?;
            }
        }
        Ok(self.index.clear_log()?)
    }

    fn drop_document(&mut self, place: i64, document: &str) -> Result<(), IndexError> {
        self.index.erase(place, document)?;
        // The document of a caption lacks the name of its file, if that was erased before.
        if self.index.has_name(place)? { Err(IndexError::ErasedWords) } else { Ok(()) }
    }

    /// Whether there is anything to catch up with.
    pub(super) fn is_walking(&self) -> bool {
        self.rooms.values().any(|room| room.walk.is_some())
    }

    /// Whether something is missing, but so little that it takes milliseconds.
    pub(super) fn is_nearly_complete(&self) -> bool {
        let missing = self.rooms.values().map(|room| room.held.saturating_sub(room.taken_in.count));
        self.is_walking() && missing.sum::<u64>() <= NEARLY_COMPLETE
    }

    /// Does one step of catching up, in the room with the newest messages that have yet to be checked.
    pub(super) fn step(&mut self, history: &History) -> Result<(), IndexError> {
        let walks = self.rooms.iter().filter_map(|(number, room)| Some((*number, room, room.walk.as_ref()?)));
        let newest = walks.max_by_key(|(number, _, walk)| (walk.at(), *number));
        let Some((number, room, walk)) = newest else { return Ok(()) };
        if room.taken_in.count >= walk.enough {
            self.recount(history, number)?;
        }
        self.advance_walk(history, number)
    }

    /// Takes in the next missing messages of a room, unless a recount has ended its walk.
    fn advance_walk(&mut self, history: &History, number: RoomNo) -> Result<(), IndexError> {
        let Some(walk) = self.walk(number) else { return Ok(()) };
        let mut missing = std::mem::take(&mut walk.missing);
        if missing.is_empty() {
            let Some((keys, next)) = history.keys_below(number, walk.from)? else {
                self.give_up(number);
                return Ok(());
            };
            walk.from = next;
            if keys.is_empty() {
                return self.finish(history, number);
            }
            missing = self.index.missing(number, keys)?;
        }
        if !missing.is_empty() {
            let looked_at = missing.len();
            let (rest, taken_in) = self.take_in_some(history, number, missing)?;
            if let Some(walk) = self.walk(number) {
                walk.taken_in += taken_in as u64;
                walk.absent += (looked_at - rest.len() - taken_in) as u64;
                walk.missing = rest;
            }
        }
        Ok(())
    }

    /// Finds the newest lines that match.
    pub(super) fn find(
        &mut self,
        history: &History,
        question: &ParsedQuery,
        limit: usize,
    ) -> Result<StoredHits, IndexError> {
        let hits = find(&self.index, history, question, limit)?;
        self.recount_doubtful_rooms(history)?;

        let mut done = 0;
        let mut total = 0;
        for room in self.rooms.values() {
            let taken_in = room.taken_in.count;
            // Nobody knows how many messages of an unreadable room are missing, but it is not complete.
            let at_least = if room.unreadable { taken_in + 1 } else { taken_in };
            done += taken_in;
            total += room.held.max(at_least);
        }
        let is_incomplete = done < total || self.is_walking();
        Ok(StoredHits { hits, indexing: is_incomplete.then_some(Indexing { done, of: total }) })
    }

    /// Returns the state of a room. A new room counts as complete, because the indexer is told of all its messages.
    fn room(&mut self, history: &History, number: RoomNo) -> Result<&mut RoomProgress, IndexError> {
        Ok(match self.rooms.entry(number) {
            Entry::Occupied(entry) => entry.into_mut(),
            Entry::Vacant(entry) => {
                let name = history.rooms()?.remove(&number).ok_or(IndexError::Mismatch)?;
                entry.insert(RoomProgress::new(name, Tally::default()))
            }
        })
    }

    fn walk(&mut self, number: RoomNo) -> Option<&mut Walk> {
        self.rooms.get_mut(&number)?.walk.as_mut()
    }

    /// Compares a room's tally with the history, and starts a walk if messages are missing.
    fn recount(&mut self, history: &History, number: RoomNo) -> Result<(), IndexError> {
        let Some(tally) = history.tally(number)? else {
            self.give_up(number);
            return Ok(());
        };
        let Some(room) = self.rooms.get_mut(&number) else { return Ok(()) };
        room.unreadable = false;
        room.held = tally.count;
        if tally == room.taken_in {
            room.walk = None;
            return Ok(());
        }
        // Messages are only taken in from the history, so the index cannot have more, unless it is damaged or belongs
        // to another history.
        if tally.count <= room.taken_in.count {
            return Err(IndexError::Mismatch);
        }
        let walk = room.walk.get_or_insert_with(|| Walk::new(tally.count));
        walk.enough = tally.count;
        walk.needs_recount = false;
        Ok(())
    }

    /// Leaves a room alone whose list of messages cannot be read.
    fn give_up(&mut self, number: RoomNo) {
        if let Some(room) = self.rooms.get_mut(&number) {
            room.unreadable = true;
            room.walk = None;
        }
    }

    /// Compares the tallies again of rooms that may have more messages than is known, may be complete, or have been
    /// repaired.
    fn recount_doubtful_rooms(&mut self, history: &History) -> Result<(), IndexError> {
        let is_doubtful = |(number, room): &(&RoomNo, &RoomProgress)| match &room.walk {
            Some(walk) => walk.needs_recount || room.taken_in.count >= walk.enough,
            None => room.unreadable && !history.is_suspect(**number),
        };
        let doubtful: Vec<RoomNo> = self.rooms.iter().filter(is_doubtful).map(|(number, _)| *number).collect();
        for number in doubtful {
            self.recount(history, number)?;
        }
        Ok(())
    }

    /// Ends a walk. If messages are still missing, because they came during the walk, another one follows.
    fn finish(&mut self, history: &History, number: RoomNo) -> Result<(), IndexError> {
        let Some(room) = self.rooms.get_mut(&number) else { return Ok(()) };
        let Some(walked) = room.walk.take() else { return Ok(()) };
        let was_unreadable = room.unreadable;
        self.recount(history, number)?;
        let Some(room) = self.rooms.get_mut(&number) else { return Ok(()) };
        // If messages are still missing, the recount has begun another walk.
        let is_walking_again = room.walk.is_some();
        let may_find_more = walked.taken_in > 0 || walked.needs_recount;
        if !is_walking_again || may_find_more {
            return Ok(());
        }
        // The walk found nothing missing, and yet the index's tally is too small: so that tally is wrong.
        if walked.absent == 0 {
            return Err(IndexError::Mismatch);
        }
        tracing::warn!(room = number.0, absent = walked.absent, "the history lists messages that it does not contain");
        room.walk = None;
        // If damage is the cause, this flag has the room counted again after its repair.
        room.unreadable = was_unreadable || history.is_suspect(number);
        Ok(())
    }

    /// Takes in as many of these messages as fit into one step. The keys must descend. Returns the remaining keys, and
    /// how many messages were taken in.
    fn take_in_some(
        &mut self,
        history: &History,
        number: RoomNo,
        keys: Vec<Key>,
    ) -> Result<(Vec<Key>, usize), IndexError> {
        let texts = history.texts(number, keys.clone(), MAX_STEP_BYTES)?;
        let Some(room) = self.rooms.get_mut(&number) else { return Ok((Vec::new(), 0)) };
        room.unreadable |= texts.is_none();
        let mut texts = texts.unwrap_or_default();
        // If nothing was read, none of these messages is in the history, or none can be read.
        let Some(last) = texts.last().map(|text| text.key) else { return Ok((Vec::new(), 0)) };
        texts.reverse();
        let superseded = history.superseded(number, &texts)?;
        for text in &mut texts {
            if superseded.contains(&text.key) {
                text.document = None;
            }
        }

        // Erase before taking in the revision. After a crash in between, the revision is still missing, so both are repeated.
        for &key in &superseded {
            if let Some(place) = self.index.place_of_words(number, key)?
                && let Some(old) = read_document(history, number, key)?
            {
                self.drop_document(place, &old)?;
            }
        }
        for erased in texts.iter().filter_map(|text| text.erases) {
            if self.index.place_of_words(number, erased)?.is_some() {
                return Err(IndexError::ErasedWords);
            }
        }
        // A new caption that arrived before its file was taken in without the file's name.
        for file in texts.iter().filter(|text| text.is_file && superseded.contains(&text.key)) {
            if let Some(edit) = history.revision(number, file.key)?
                && let Some(place) = self.index.place_of_words(number, edit)?
                && let Some(named) = read_document(history, number, edit)?
            {
                self.index.add_name(place, &named)?;
            }
        }
        let Some(room) = self.rooms.get_mut(&number) else { return Ok((Vec::new(), 0)) };
        room.taken_in = self.index.take_in(number, &room.name, &texts)?;
        self.index.clear_log()?;
        let read = keys.partition_point(|key| *key >= last);
        Ok((keys.get(read..).unwrap_or_default().to_vec(), texts.len()))
    }
}

/// Returns a message's text as the index takes it, or `None` if it has none or cannot be read.
fn read_document(history: &History, number: RoomNo, key: Key) -> Result<Option<String>, StoreError> {
    Ok(history.text(number, key)?.and_then(|text| text.document))
}

#[cfg(test)]
mod tests {
    use super::*;

    impl IndexBuilder {
        pub(in crate::store::search) fn sql(&self, script: &str) {
            self.index.sql(script);
        }
    }
}
