//! Narrows the messages of a merge down to the *candidates*: those that belong to the room and are new to it.

use crate::{Message, RoomId, index::Index};

/// Removes the messages of other rooms. Returns how many there were.
pub(super) fn remove_foreign(messages: &mut Vec<Message>, room: RoomId) -> usize {
    let given = messages.len();
    messages.retain(|message| message.room() == room);
    given - messages.len()
}

/// Sorts the messages, and removes those that are repeated or held already. Returns how many it removed.
pub(super) fn remove_duplicates(messages: &mut Vec<Message>, held: &Index) -> usize {
    let given = messages.len();
    if !messages.is_sorted_by(|a, b| a.key_ref() < b.key_ref()) {
        messages.sort_unstable_by(|a, b| a.key_ref().cmp(b.key_ref()));
        messages.dedup();
    }
    if may_overlap(messages, held) {
        messages.retain(|message| !held.contains(message.key_ref()));
    }
    given - messages.len()
}

/// Whether any of the messages may be held. Most batches are newer or older than everything held, and two lookups show that.
fn may_overlap(ascending: &[Message], held: &Index) -> bool {
    let [first, .., last] = ascending else { return true };
    held.rank(first.key_ref()) < held.rank(&last.key_ref().next())
}
