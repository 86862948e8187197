//! Finds the newest lines that match a query.
//!
//! For a prefix, FTS5 first merges all lines that have it, which takes long if it is common. But a common prefix also
//! occurs among the newest lines. So a search begins by *scanning*: it asks the index without the prefix, and checks the
//! lines itself. Once too few of them match, it leaves the prefix to the index.

use super::{
    history::{History, StoredHit},
    index::{Index, IndexEntry},
    tokens,
    words::{ParsedQuery, Prefixes},
    work::IndexError,
};
use crate::store::RoomNo;
use crate::util::sorted_map::SortedMap;

/// How many entries are looked up in the history at once.
const ENTRIES_PER_ROUND: usize = if cfg!(test) { 3 } else { 256 };
/// Scanning goes on while at least one line in this many matches.
const MAX_LINES_PER_HIT: usize = if cfg!(test) { 2 } else { 40 };
/// After this many messages of a damaged room that could not be read, a search leaves the rest of the room out. There may
/// be hundreds of thousands.
const MAX_UNREADABLE: usize = 32;

/// Returns the hits, the newest first.
pub(super) fn find(
    index: &Index,
    history: &History,
    question: &ParsedQuery,
    limit: usize,
) -> Result<Vec<StoredHit>, IndexError> {
    let Some(filters) = filters(history, question)? else { return Ok(Vec::new()) };
    let mut hits = Vec::new();
    let mut unreadable = SortedMap::<RoomNo, usize>::new();
    let mut is_scanning = question.has_prefix();
    let mut scanned = 0;
    let (first, last) = question.places;
    // The place in the index from which the search goes back in time. `None` once it has reached `first`.
    let mut from = Some(last);
    while let Some(place) = from
        && hits.len() < limit
    {
        is_scanning &= scanned <= MAX_LINES_PER_HIT * hits.len();
        let round_size = if is_scanning { ENTRIES_PER_ROUND } else { (limit - hits.len()).min(ENTRIES_PER_ROUND) };
        let prefixes = if is_scanning { Prefixes::Omitted } else { Prefixes::Included };
        let terms: Vec<String> = question.terms(prefixes).chain(filters.iter().cloned()).collect();
        let entries = index.find(&terms.join(" AND "), (first, place), round_size)?;
        // Continue below the last entry, if there may be more.
        from = entries.get(round_size - 1).and_then(|oldest| oldest.place.checked_sub(1));
        scanned += round_size;
        for entry in entries.into_iter().filter(|entry| question.before.is_none_or(|before| entry.key < before)) {
            let missed = unreadable.entry(entry.room).or_default();
            if hits.len() == limit
                || *missed == MAX_UNREADABLE
                || (is_scanning && is_mismatch(history, question, entry)?)
            {
                continue;
            }
            // Entries whose messages are no longer in the history are left out.
            let hit = history.hit(entry.room, entry.key)?;
            if hit.is_none() && history.is_suspect(entry.room) {
                *missed += 1;
            }
            hits.extend(hit);
        }
    }
    hits.sort_by_key(|hit| std::cmp::Reverse(hit.message.key));
    Ok(hits)
}

/// Whether the message can be read, and does not match.
fn is_mismatch(history: &History, question: &ParsedQuery, entry: IndexEntry) -> Result<bool, IndexError> {
    let Some(text) = history.text(entry.room, entry.key)? else { return Ok(false) };
    let is_match = text.document.as_ref().is_some_and(|document| question.matches(document));
    Ok(!is_match)
}

/// Returns the filters by room and author in the syntax of FTS5, or `None` if no message can pass them.
fn filters(history: &History, question: &ParsedQuery) -> Result<Option<Vec<String>>, IndexError> {
    let mut filters: Vec<Vec<String>> = Vec::new();
    if !question.rooms.is_empty() {
        let rooms = history.rooms()?.into_iter();
        let rooms = rooms.filter(|(_, name)| question.rooms.iter().any(|room| room.as_str() == name));
        filters.push(rooms.map(|(number, _)| tokens::of_room(number)).collect());
    }
    if let Some(who) = &question.author {
        filters.push(history.authors(who)?.iter().map(tokens::of_author).collect());
    }
    if filters.iter().any(Vec::is_empty) {
        return Ok(None);
    }
    let any_of = |tokens: &Vec<String>| format!("(\"{}\")", tokens.join("\" OR \""));
    Ok(Some(filters.iter().map(any_of).collect()))
}
