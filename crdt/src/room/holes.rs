//! Holes: messages that are referred to but not held.
//!
//! Each such reference is a *claim*. A claim by `prev` (the author's previous message) also *vouches* for the missing
//! message, which then needs no signature check. A claim by `seen` (another message that the author held) does not.

use std::collections::{BTreeMap, BTreeSet};

use crate::{AuthorId, Claim, Key, Message, plant::Bug};

/// How many claims by `seen` a room remembers. Claims by `prev` have no limit: there is at most one per message, and
/// all are needed.
pub const MAX_SEEN_CLAIMS: usize = 65_536;
/// How many claims by `seen` a room remembers of one author.
pub const MAX_SEEN_CLAIMS_PER_AUTHOR: usize = 4_096;

/// The holes of a room, with the claims that refer to them.
///
/// Claims by `prev` are never dropped, because whether a message is accepted may depend on them. Claims by `seen` only
/// show what is missing, and keep messages that are referred to out of the heads. An author can make up eight of them
/// in each message, so their number is limited.
#[derive(Debug, Default)]
pub(super) struct Holes {
    /// Sorted by the missing message. This is one tree, and not a list for each hole, because any number of authors
    /// can claim the same message.
    claims: BTreeSet<PackedClaim>,
    /// How many missing messages there are.
    hole_count: usize,
    /// How many claims by `seen` there are.
    seen_claims: usize,
    /// How many claims by `seen` were dropped because there were too many.
    forgotten: u64,
    claimants: Vec<Claimant>,
    /// Each author's index in `claimants`.
    claimant_numbers: BTreeMap<AuthorId, u32>,
}

/// A claim, packed into 56 bytes because there can be one for each message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct PackedClaim {
    key: Key,
    /// The claim's author, as an index into `claimants`.
    claimant: u32,
    /// The sequence number that the claim vouches for, or [`BY_SEEN`].
    seq: u64,
}

/// Marks a claim by `seen`, which vouches for nothing.
const BY_SEEN: u64 = u64::MAX;

/// An author that has claims, or once had some.
#[derive(Debug)]
struct Claimant {
    author: AuthorId,
    /// How many missing messages the author refers to.
    hole_count: usize,
    /// How many claims by `seen` the author has.
    seen_claims: usize,
}

impl Holes {
    pub(super) fn len(&self) -> usize {
        self.hole_count
    }

    /// Returns how many missing messages the author refers to.
    pub(super) fn count_of(&self, author: &AuthorId) -> usize {
        self.claimant_numbers
            .get(author)
            .and_then(|number| self.claimant(*number))
            .map_or(0, |claimant| claimant.hole_count)
    }

    fn claimant(&self, number: u32) -> Option<&Claimant> {
        self.claimants.get(number as usize)
    }

    /// Returns the author's index in `claimants`. Adds the author if it is not there yet.
    fn register_claimant(&mut self, author: AuthorId) -> u32 {
        // This never overflows: a room has fewer than 2^32 messages.
        let next = u32::try_from(self.claimants.len()).unwrap_or(u32::MAX);
        let number = *self.claimant_numbers.entry(author).or_insert(next);
        if number == next {
            self.claimants.push(Claimant { author, hole_count: 0, seen_claims: 0 });
        }
        number
    }

    pub(super) fn contains(&self, key: &Key) -> bool {
        self.claims_of(key).next().is_some()
    }

    fn claims_of(&self, key: &Key) -> impl Iterator<Item = &PackedClaim> {
        let first = PackedClaim { key: *key, claimant: 0, seq: 0 };
        self.claims.range(first..).take_while(move |claim| claim.key == first.key)
    }

    pub(super) fn forgotten(&self) -> u64 {
        self.forgotten
    }

    /// Returns all claims, sorted, so that their order does not depend on the order in which they came.
    pub(super) fn claims(&self) -> impl Iterator<Item = Claim> + '_ {
        let mut entries = self.claims.iter().peekable();
        let of_next_key = move || {
            let key = entries.peek()?.key;
            let of_key = std::iter::from_fn(|| entries.next_if(|entry| entry.key == key));
            // The entries are sorted by claimant index, and authors got their indices in order of arrival. So sort again.
            let mut claims: Vec<Claim> = of_key.filter_map(|entry| self.claim(entry)).collect();
            claims.sort_unstable();
            Some(claims)
        };
        std::iter::from_fn(of_next_key).flatten()
    }

    fn claim(&self, entry: &PackedClaim) -> Option<Claim> {
        let author = self.claimant(entry.claimant)?.author;
        let vouched_seq = if entry.seq == BY_SEEN { None } else { Some(entry.seq) };
        Some(Claim { key: entry.key, author, vouched_seq })
    }

    /// Adds a claim. Returns false if it is not new, or is dropped because there are too many.
    pub(super) fn add(&mut self, claim: Claim) -> bool {
        let by_seen = claim.vouched_seq.is_none();
        let number = self.register_claimant(claim.author);
        let entry = PackedClaim { key: claim.key, claimant: number, seq: claim.vouched_seq.unwrap_or(BY_SEEN) };
        if self.claims.contains(&entry) {
            return false;
        }
        let seen_claims_of_author = self.claimant(number).map_or(0, |claimant| claimant.seen_claims);
        if by_seen && (self.seen_claims >= MAX_SEEN_CLAIMS || seen_claims_of_author >= MAX_SEEN_CLAIMS_PER_AUTHOR) {
            self.forgotten += 1;
            return false;
        }
        if by_seen {
            self.seen_claims += 1;
        }
        if !self.contains(&claim.key) {
            self.hole_count += 1;
        }
        // Count the message only once if several of the author's messages refer to it.
        let first = PackedClaim { seq: 0, ..entry };
        let last = PackedClaim { seq: BY_SEEN, ..entry };
        let is_new_for_author = self.claims.range(first..=last).next().is_none();
        if let Some(claimant) = self.claimants.get_mut(number as usize) {
            if by_seen {
                claimant.seen_claims += 1;
            }
            if is_new_for_author {
                claimant.hole_count += 1;
            }
        }
        self.claims.insert(entry)
    }

    /// Removes a hole because its message has arrived. Returns whether there was one.
    pub(super) fn fill(&mut self, key: &Key) -> bool {
        let filled: Vec<PackedClaim> = self.claims_of(key).copied().collect();
        if filled.is_empty() {
            return false;
        }
        self.hole_count -= 1;
        // The claims are sorted, so those of one author are adjacent.
        for claims in filled.chunk_by(|a, b| a.claimant == b.claimant) {
            let seen_claims_of_author = claims.iter().filter(|claim| claim.seq == BY_SEEN).count();
            self.seen_claims -= seen_claims_of_author;
            if let Some(claimant) = claims.first().and_then(|claim| self.claimants.get_mut(claim.claimant as usize)) {
                claimant.seen_claims -= seen_claims_of_author;
                claimant.hole_count -= 1;
            }
        }
        for claim in filled {
            self.claims.remove(&claim);
        }
        true
    }

    /// Returns whether an accepted message vouches for this one.
    pub(super) fn is_vouched_for(&self, message: &Message) -> bool {
        let key = message.key();
        let seq = message.seq();
        if Bug::AnybodyVouches.is_planted() {
            return self.claims_of(&key).any(|claim| claim.seq == seq);
        }
        let claimant = self.claimant_numbers.get(&message.author());
        claimant.is_some_and(|claimant| self.claims.contains(&PackedClaim { key, claimant: *claimant, seq }))
    }
}
