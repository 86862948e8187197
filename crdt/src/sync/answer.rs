//! The answering side: pure functions of the set and the request.
//!
//! An answer with messages takes two steps. A *plan* lists their keys. Once the store has read them, `finish` makes the answer.
//! The messages are a *page* in the answer to a fetch, and a *tail* in the answer to a hello. *Cuts* are keys that divide
//! what did not fit. (`Blob::cut` and `List::cut` are unrelated: they truncate to the wire's limits.)

use std::collections::BTreeSet;

use super::{
    Blob, Branch, Difference, Fetch, Filter, List, MAX_PAGE, MAX_SUMMARIES, Nodes, Page, Range, RoomGreeting,
    RoomHello, Summaries, Summary, Tail, Wanted,
    short::{Short, Shortener, bit, pack_bits, shorts},
    window::MIN_PAGE,
};
use crate::{
    KEY_LEN, Key, MAX_MESSAGE, MIN_MESSAGE, Timestamp,
    index::{Index, Part, Prefix},
};

/// The width of a digit of the index on the wire, and so how many children an inner node can have.
pub(super) const DIGIT_BITS: usize = 4;
pub(super) const MAX_CHILDREN: u8 = 1 << DIGIT_BITS;

/// How many messages one page can contain.
const MAX_PAGE_KEYS: usize = 8 * 1024;
/// The length of a tail: a screenful. The asker's link may be slow, and every peer that it greets sends the same messages.
const TAIL_BYTES: usize = 16 * 1024;
/// The largest range, in keys, to which a filter is applied. This bounds the cost of a request. Askers filter small
/// ranges only.
const MAX_FILTERED: u64 = 4096;

/// The approximate length of a long summary on the wire, in bytes.
pub(super) const SUMMARY_LEN: usize = 160;

/// Applying a filter costs one hash for each key of its range. After this many, a page takes no further range.
const MAX_HASHED_KEYS: u64 = 4 * MAX_FILTERED;

/// The request breaks the protocol.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Malformed;

/// The greatest key that a session with this upper end covers.
pub(super) fn last_key(upper: Timestamp) -> Key {
    Key::last_of(upper)
}

/// Answers a hello. If a tail belongs to the answer, also returns a plan with the keys to read for it, newest first.
///
/// While the answerer `is_serving` other requests, its link is shared, so the tail is shorter. A long one could arrive so
/// late that the asker repeats its hello.
pub(super) fn greeting(index: &Index, hello: &RoomHello, is_serving: bool) -> (RoomGreeting, Option<TailPlan>) {
    let last = last_key(hello.upper);
    let (count, root) = index.root_to(&last);
    let later = index.len() - count;
    if (count, root) == (hello.count, hello.root) {
        return (RoomGreeting::Equal(later), None);
    }
    let difference = Difference { count, root, later, tail: None };
    // Does the asker hold exactly the oldest messages of this side? Then it lacks just the rest.
    let is_prefix = hello.count < count && index.root_of_first(hello.count) == hello.root;
    if !is_prefix {
        return (RoomGreeting::Differs(difference), None);
    }

    let from = index.select(hello.count).unwrap_or(last);
    let max_bytes = if is_serving { MIN_PAGE } else { TAIL_BYTES };
    let keys = index.newest(&from, &last.next(), max_bytes / MIN_MESSAGE);
    let plan = TailPlan { difference: difference.clone(), from, keys, max_bytes };
    (RoomGreeting::Differs(difference), Some(plan))
}

/// A greeting whose tail is still being read from the store.
#[derive(Debug)]
pub(super) struct TailPlan {
    difference: Difference,
    from: Key,
    pub(super) keys: Vec<Key>,
    pub(super) max_bytes: usize,
}

impl TailPlan {
    /// Completes the greeting with the messages that were read, which belong to the first keys of the plan.
    pub(super) fn finish(mut self, index: &Index, mut encoded: Vec<Vec<u8>>) -> RoomGreeting {
        let bytes = encoded.iter().map(Vec::len).sum();
        // The rest lies below the last message that was read. If none was, the cuts still tell the asker what to fetch.
        let cut = match encoded.len() {
            0 => self.keys.first().map(Key::next),
            read => self.keys.get(read - 1).copied(),
        };
        let cuts = match cut {
            Some(cut) => cuts(index, self.from, cut, encoded.len(), bytes, MAX_PAGE),
            None => Vec::new(),
        };
        encoded.reverse();
        self.difference.tail = Some(Tail { messages: Blob::cut(encoded.concat()), cuts: List::cut(cuts) });
        RoomGreeting::Differs(self.difference)
    }
}

/// Divides the messages in `from..cut` into pieces of about one page. Returns no cuts if there are none.
///
/// The answer so far has `read` messages with `bytes` bytes in all. `limit` is the asker's limit for a page.
fn cuts(index: &Index, from: Key, cut: Key, read: usize, bytes: usize, limit: usize) -> Vec<Key> {
    let start = index.rank(&from);
    let mut end = index.rank(&cut);
    let mut cuts = Vec::new();
    // The messages read so far show how long messages are here. Pieces are a little shorter than a page, so that most
    // of them fit into one.
    let average_len = bytes.checked_div(read).unwrap_or(MAX_MESSAGE).max(1);
    let mut keys_per_piece = (MAX_PAGE * 9 / 10 / average_len).clamp(1, MAX_PAGE_KEYS) as u64;
    let rest = end.saturating_sub(start);
    // The asker has only one request in flight for each piece. So a rest that fills several of its pages is at least halved.
    if rest > (3 * limit / average_len) as u64 {
        keys_per_piece = keys_per_piece.min(rest.div_ceil(2));
    }
    if start < end {
        cuts.push(cut);
    }
    while end > start + keys_per_piece && cuts.len() < super::MAX_CUTS {
        end -= keys_per_piece;
        cuts.extend(index.select(end));
    }
    cuts
}

/// Returns what this side holds in the regions where the sets differ, in about `max_bytes`. Answers at least the first
/// region.
pub(super) fn summarize(index: &Index, nodes: &Nodes, max_bytes: usize) -> Result<Summaries, Malformed> {
    let max_per_region = usize::from(MAX_CHILDREN);
    let max_summaries = MAX_SUMMARIES.min(max_bytes / SUMMARY_LEN).max(max_per_region);
    let short = Shortener { nonce: nodes.nonce };
    let last = last_key(nodes.upper);
    let mut summaries = Vec::new();
    let mut done = 0;
    for item in nodes.items.iter() {
        let theirs = children(&item.branch)?;
        if !item.region.contains(&item.branch.prefix) {
            return Err(Malformed);
        }
        if summaries.len() + max_per_region > max_summaries {
            break;
        }
        done += 1;
        match index.part(&item.region, &last) {
            // Both sides have a node at the same prefix, so the answer can go one level down, to the children that differ.
            Part::Inner { prefix, children } if prefix == item.branch.prefix => {
                let hashes = short.each_hash(children.iter().map(|(_, hash)| hash));
                for digit in 0..MAX_CHILDREN {
                    let mine = children.iter().position(|(at, _)| *at == digit).and_then(|at| hashes.get(at).copied());
                    let other = theirs.iter().find(|(at, _)| *at == digit).map(|(_, hash)| *hash);
                    if mine != other {
                        let child = prefix.child::<DIGIT_BITS>(digit);
                        summaries.push(summary(short, child, index.part(&child, &last)));
                    }
                }
            }
            part => summaries.push(summary(short, item.region, part)),
        }
    }
    Ok(Summaries { done, summaries: List::cut(summaries) })
}

fn summary(short: Shortener, region: Prefix, part: Part) -> Summary {
    match part {
        Part::Leaf(keys) => Summary::Keys(region, Blob::cut(short.keys(&keys))),
        Part::Inner { prefix, children } => Summary::Branch(region, branch(short, prefix, &children)),
    }
}

/// Converts an inner node of the index to its form on the wire.
pub(super) fn branch(short: Shortener, prefix: Prefix, children: &[(u8, [u8; 32])]) -> Branch {
    Branch {
        prefix,
        children: children.iter().fold(0, |bits, (digit, _)| bits | 1 << digit),
        hashes: Blob::cut(short.each_hash(children.iter().map(|(_, hash)| hash)).concat()),
    }
}

/// Returns the digits and short hashes of an inner node from the wire.
pub(super) fn children(branch: &Branch) -> Result<Vec<(u8, Short)>, Malformed> {
    let child_count = branch.children.count_ones() as usize;
    let is_whole_key = branch.prefix.digits::<DIGIT_BITS>() >= 8 * KEY_LEN / DIGIT_BITS;
    if branch.hashes.len() != child_count * super::SHORT_LEN || is_whole_key {
        return Err(Malformed);
    }
    let digits = (0..MAX_CHILDREN).filter(|digit| branch.children >> digit & 1 == 1);
    Ok(digits.zip(shorts(&branch.hashes)).collect())
}

/// A page whose messages are still being read from the store.
#[derive(Debug)]
pub(super) struct PagePlan {
    items: Vec<PlannedItem>,
    /// The asker's limit, in bytes.
    pub(super) limit: usize,
    /// The keys of all messages of the page, the most wanted first.
    pub(super) keys: Vec<Key>,
}

#[derive(Debug)]
struct PlannedItem {
    /// How many of the plan's keys belong to this item.
    key_count: usize,
    /// Whether these are all keys of the item.
    is_complete: bool,
    /// Where the item begins.
    from: Key,
    /// For each exception that the asker listed, whether this side lacks it.
    lacks: Vec<bool>,
}

/// Determines which messages answer a fetch.
pub(super) fn plan(index: &Index, fetch: &Fetch) -> Result<PagePlan, Malformed> {
    let short = Shortener { nonce: fetch.nonce };
    let mut plan = PagePlan { items: Vec::new(), limit: fetch.page_limit(), keys: Vec::new() };
    // The lengths of the messages are not known yet, so plan enough keys to fill the page with the shortest ones.
    let max_keys = if plan.limit < MAX_PAGE { plan.limit.div_ceil(MIN_MESSAGE) } else { MAX_PAGE_KEYS };
    let mut hash_budget = MAX_HASHED_KEYS;
    for wanted in fetch.items.iter() {
        let space = max_keys - plan.keys.len();
        let (keys, item) = match wanted {
            Wanted::Key(key) => {
                let keys: Vec<Key> = if index.contains(key) { vec![*key] } else { Vec::new() };
                let item = PlannedItem { key_count: keys.len(), is_complete: true, from: *key, lacks: Vec::new() };
                (keys, item)
            }
            Wanted::Range(range) => plan_range(index, short, last_key(fetch.upper), range, space, &mut hash_budget)?,
        };
        // The store reads a page in one sweep, from the greatest key down. So stop before an item that reaches above
        // the last one.
        if let Some(last) = plan.keys.last()
            && let Some(first) = keys.first()
            && last < first
        {
            break;
        }
        let is_complete = item.is_complete;
        plan.keys.extend(keys);
        plan.items.push(item);
        if !is_complete || plan.keys.len() >= max_keys || hash_budget == 0 {
            break;
        }
    }
    Ok(plan)
}

/// Returns the keys that answer a range, newest first and at most `space`. The keys that it hashes use up `hash_budget`.
fn plan_range(
    index: &Index,
    short: Shortener,
    last: Key,
    range: &Range,
    space: usize,
    hash_budget: &mut u64,
) -> Result<(Vec<Key>, PlannedItem), Malformed> {
    let (from, below) = range.bounds(last);
    let (Filter::Except(list_bytes) | Filter::Only(list_bytes)) = &range.filter;
    if !list_bytes.len().is_multiple_of(super::SHORT_LEN) {
        return Err(Malformed);
    }
    let list: Vec<Short> = shorts(list_bytes).collect();
    let count = index.rank(&below).saturating_sub(index.rank(&from));
    let lists_exceptions = matches!(range.filter, Filter::Except(_));
    if lists_exceptions && (list.is_empty() || count > MAX_FILTERED) {
        // The exceptions of a large range are ignored. Sending messages that the asker has is not wrong, only wasteful.
        let keys = index.newest(&from, &below, space);
        let is_complete = keys.len() as u64 == count;
        let item = PlannedItem { key_count: keys.len(), is_complete, from, lacks: vec![false; list.len()] };
        return Ok((keys, item));
    }
    let mine: Vec<(Short, Key)> = if count > MAX_FILTERED {
        // An `Only` list for a range that is too large to hash gets no messages.
        Vec::new()
    } else {
        let keys = index.newest(&from, &below, usize::MAX);
        short.each_key(&keys).into_iter().zip(keys).collect()
    };
    *hash_budget = hash_budget.saturating_sub(mine.len() as u64);
    let listed: BTreeSet<Short> = list.iter().copied().collect();
    let is_wanted = |short: &Short| if lists_exceptions { !listed.contains(short) } else { listed.contains(short) };
    let mut keys: Vec<Key> = mine.iter().filter(|(short, _)| is_wanted(short)).map(|(_, key)| *key).collect();
    let is_complete = keys.len() <= space;
    keys.truncate(space);
    let held: BTreeSet<Short> = mine.iter().map(|(short, _)| *short).collect();
    let lacks = if lists_exceptions { list.iter().map(|short| !held.contains(short)).collect() } else { Vec::new() };
    let item = PlannedItem { key_count: keys.len(), is_complete, from, lacks };
    Ok((keys, item))
}

impl PagePlan {
    /// Completes the page with the messages that were read, which belong to the first keys of the plan.
    pub(super) fn finish(self, index: &Index, encoded: Vec<Vec<u8>>) -> Page {
        let read = encoded.len();
        let bytes = encoded.iter().map(Vec::len).sum();
        let mut encoded = encoded.into_iter();
        let mut page = Page { done: 0, messages: Blob::default(), cuts: List::default(), lacks: Blob::default() };
        let mut messages = Vec::with_capacity(bytes);
        let mut lacks = Vec::new();
        let mut at = 0;
        for item in self.items {
            let of_item: Vec<Vec<u8>> = encoded.by_ref().take(item.key_count).collect();
            let got = of_item.len();
            let wanted = item.key_count;
            for message in of_item.iter().rev() {
                messages.extend_from_slice(message);
            }
            if got < wanted || !item.is_complete {
                // The rest of the item lies below the last of its messages that were read, if any.
                if got > 0
                    && let Some(&cut) = self.keys.get(at + got - 1)
                {
                    page.cuts = List::cut(cuts(index, item.from, cut, read, bytes, self.limit));
                }
                break;
            }
            at += wanted;
            page.done += 1;
            lacks.extend(item.lacks);
        }
        page.messages = Blob::cut(messages);
        page.lacks = Blob::cut(pack_bits(lacks.into_iter()));
        page
    }
}

impl Range {
    /// Returns the start and the exclusive end of the range, cut off at `last`, the session's last key.
    pub(super) fn bounds(&self, last: Key) -> (Key, Key) {
        let end = [self.region.end(), self.below].into_iter().flatten().fold(last.next(), Key::min);
        let start = self.from.unwrap_or(Key::MIN).max(self.region.first());
        (start, end)
    }
}

/// Returns the keys that the answerer lacks. `keys` are the exceptions that the asker listed, in order.
pub(super) fn lacking(page: &Page, keys: &[Key]) -> Vec<Key> {
    keys.iter().enumerate().filter(|(at, _)| bit(&page.lacks, *at)).map(|(_, key)| *key).collect()
}
