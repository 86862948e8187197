//! Checksums of a room's derived rows, so that damage to them is noticed when the room is loaded.
//!
//! The invariant: a room's row in `sums` has the number of its messages, and one checksum each for its keys, heads,
//! claims and authors: the sum of the hashes of all rows, modulo 2^64. It is updated in the transaction that changes
//! the rows, from what that transaction has really changed, so it costs a commit a few additions and one row. If rows
//! were altered, lost or duplicated by anything but this program, the sum differs. This does not protect against
//! deliberate forgery: whoever can write the file can write the checksums, too.

use distchat_crdt::{AuthorId, Claim, Key};
use rusqlite::{Connection, OptionalExtension, params};

use crate::store::{RoomNo, error::StoreError};
use crate::util::sorted_map::SortedMap;

/// A room's checksums, or what a transaction adds to them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Checksums {
    messages: u64,
    keys: u64,
    heads: u64,
    claims: u64,
    authors: u64,
}

/// Whether a row was added or removed.
#[derive(Clone, Copy, Debug)]
pub(crate) enum RowChange {
    Added,
    Removed,
}

impl RowChange {
    fn apply_to(self, sum: &mut u64, number: u64) {
        *sum = match self {
            Self::Added => sum.wrapping_add(number),
            Self::Removed => sum.wrapping_sub(number),
        };
    }
}

impl Checksums {
    pub(crate) fn message(&mut self, key: &Key) {
        self.messages = self.messages.wrapping_add(1);
        self.keys = self.keys.wrapping_add(hash_key(key));
    }

    /// Whether both are of the same messages.
    pub(super) fn same_messages(&self, other: &Self) -> bool {
        (self.messages, self.keys) == (other.messages, other.keys)
    }

    pub(crate) fn head(&mut self, change: RowChange, key: &Key) {
        change.apply_to(&mut self.heads, hash_key(key));
    }

    pub(crate) fn claim(&mut self, change: RowChange, claim: &Claim) {
        let vouched = claim.vouched_seq.unwrap_or(u64::MAX);
        change.apply_to(&mut self.claims, mix(hash_key(&claim.key) ^ mix(hash_bytes(&claim.author.0) ^ vouched)));
    }

    /// Adds or removes an author's row, as it stands in the table.
    pub(crate) fn author(&mut self, change: RowChange, author: &AuthorId, forked: bool, count: u64, ranges: &[u8]) {
        let row = hash_bytes(&author.0) ^ mix(count ^ u64::from(forked) << 63) ^ hash_bytes(ranges).rotate_left(17);
        change.apply_to(&mut self.authors, mix(row));
    }

    /// Adds or removes a page of an author's ranges, as it stands in the table.
    pub(crate) fn page(&mut self, change: RowChange, author: &AuthorId, first: i64, ranges: &[u8]) {
        let row = hash_bytes(&author.0) ^ mix(first.cast_unsigned()) ^ hash_bytes(ranges).rotate_left(29);
        change.apply_to(&mut self.authors, mix(row));
    }

    fn add(self, other: Self) -> Self {
        Self {
            messages: self.messages.wrapping_add(other.messages),
            keys: self.keys.wrapping_add(other.keys),
            heads: self.heads.wrapping_add(other.heads),
            claims: self.claims.wrapping_add(other.claims),
            authors: self.authors.wrapping_add(other.authors),
        }
    }
}

/// Returns the room's stored checksums, or `None` if they were discarded.
pub(crate) fn read(conn: &Connection, room: RoomNo) -> Result<Option<Checksums>, StoreError> {
    let mut statement =
        conn.prepare_cached("SELECT messages, keys, heads, claims, authors FROM sums WHERE room = ?")?;
    let sums = statement.query_row([room.0], |row| {
        let number = |at| row.get::<_, i64>(at).map(i64::cast_unsigned);
        Ok(Checksums {
            messages: number(0)?,
            keys: number(1)?,
            heads: number(2)?,
            claims: number(3)?,
            authors: number(4)?,
        })
    });
    Ok(sums.optional()?)
}

pub(crate) fn write(conn: &Connection, room: RoomNo, sums: Checksums) -> Result<(), StoreError> {
    let Checksums { messages, keys, heads, claims, authors } = sums;
    let mut statement = conn.prepare_cached(
        "INSERT INTO sums (room, messages, keys, heads, claims, authors) VALUES (?, ?, ?, ?, ?, ?)
        ON CONFLICT DO UPDATE SET messages = excluded.messages, keys = excluded.keys, heads = excluded.heads,
            claims = excluded.claims, authors = excluded.authors",
    )?;
    let [messages, keys, heads, claims, authors] = [messages, keys, heads, claims, authors].map(u64::cast_signed);
    statement.execute(params![room.0, messages, keys, heads, claims, authors])?;
    Ok(())
}

/// Adds the changes of a transaction. A room without checksums stays without them, because it has yet to be judged.
pub(crate) fn add(conn: &Connection, changes: SortedMap<RoomNo, Checksums>) -> Result<(), StoreError> {
    for (room, change) in changes {
        if change != Checksums::default()
            && let Some(sums) = read(conn, room)?
        {
            write(conn, room, sums.add(change))?;
        }
    }
    Ok(())
}

/// Hashes a key. A million keys take some milliseconds, because the multiplications do not depend on each other.
fn hash_key(key: &Key) -> u64 {
    let (words, _) = key.id.0.as_chunks::<8>();
    let words = words.iter().map(|word| u64::from_le_bytes(*word)).chain([key.time.0]);
    mix(words.zip(ODD_FACTORS).fold(0, |sum, (word, odd)| sum.wrapping_add(word.wrapping_mul(odd))))
}

/// Odd factors, so that multiplication loses no bit of a word.
const ODD_FACTORS: [u64; 5] =
    [0x9e37_79b9_7f4a_7c15, 0xbf58_476d_1ce4_e5b9, 0x94d0_49bb_1331_11eb, 0xd6e8_feb8_6659_fd93, 0x517c_c1b7_2722_0a95];

/// Hashes bytes. A change of any byte changes the result.
fn hash_bytes(bytes: &[u8]) -> u64 {
    let (words, rest) = bytes.as_chunks::<8>();
    let last = rest.iter().fold(bytes.len() as u64, |last, byte| last << 8 | u64::from(*byte));
    let words = words.iter().map(|word| u64::from_le_bytes(*word));
    words.fold(last, |sum, word| (sum.rotate_left(5) ^ word).wrapping_mul(0x517c_c1b7_2722_0a95))
}

/// Spreads a number's bits, so that related numbers have unrelated hashes.
fn mix(number: u64) -> u64 {
    let number = (number ^ number >> 32).wrapping_mul(0xd6e8_feb8_6659_fd93);
    number ^ number >> 32
}

#[cfg(test)]
mod tests {
    use distchat_crdt::{MessageId, Timestamp};
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn any_flipped_bit_gives_another_sum(bytes in prop::collection::vec(any::<u8>(), 1..60), at: prop::sample::Index, bit in 0..8_u8) {
            let mut flipped = bytes.clone();
            flipped[at.index(bytes.len())] ^= 1 << bit;
            prop_assert_ne!(hash_bytes(&bytes), hash_bytes(&flipped));
        }

        #[test]
        fn adding_and_removing_cancels_out(time: u64, id: [u8; 32], count: u64, ranges: Vec<u8>) {
            let key = Key { time: Timestamp(time), id: MessageId(id) };
            let author = AuthorId(id);
            let mut sums = Checksums::default();
            let claim = Claim { key, author, vouched_seq: Some(count) };
            for change in [RowChange::Added, RowChange::Removed] {
                sums.head(change, &key);
                sums.claim(change, &claim);
                sums.author(change, &author, true, count, &ranges);
            }
            prop_assert_eq!(sums, Checksums::default());
        }
    }
}
