//! The room: a grow-only set of messages with one total order.
//!
//! The set is a conflict-free replicated data type (CRDT). Each node has a copy of it, a *replica*, and adds to that copy
//! without asking anybody: [`Room::say`] adds the node's own messages, and [`Room::merge`] those of others. Messages are
//! sorted by their [`Key`], so replicas with the same messages show them in the same order.
//!
//! # References
//! A message refers to earlier ones: to its author's previous message (`prev`), and to others that its author had `seen`.
//! - A *head* is a message that no other one refers to yet.
//! - A *hole* is a message that is referred to but has not arrived.
//! - A *claim* is one author's reference to a hole.
//!
//! A new message *follows* the held ones: it is dated after them, and refers to their newest heads. Messages that are dated
//! too far ahead are not followed, so that nobody can drag the room's time along. The limit is [`Clock::follow`].
//!
//! # What is state
//! The set of accepted messages is the only state. Everything else here is derived from that set and kept only to save
//! recomputing it: the index and its fingerprint, the heads, the holes, the authors' logs. So merging is set union, and
//! replicas that accepted the same set agree on all of it, whatever the order, repetition and batching in which the
//! messages arrived.
//!
//! # What is accepted
//! A well-formed message of this room is accepted if one of two conditions holds:
//! - Its signature verifies.
//! - An accepted message of the same author names it as `prev`, and has the next sequence number. That message
//!   *vouches* for exactly these bytes, under a signature that did verify.
//!
//! Nothing else is accepted. Both conditions depend on bytes alone, so the accepted
//! set is a function of the bytes received. A message that fails is forgotten, not remembered as bad: it may come again
//! once another message vouches for it.
//!
//! # What is erased
//! An author can erase the text of a message by a later one, an *erasure*. The message's key stays in the set, with a
//! [stand-in](Message::stand_in) that has no text. So keys only grow, and texts only go.

mod authenticity;
mod batch;
mod candidates;
mod erasing;
mod holes;
mod insert;
mod own;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use crate::{
    AuthorId, AuthorLog, Claim, Commit, DecodeError, Draft, Fingerprint, Key, MAX_SEEN, Message, RoomId, Snapshot,
    Timestamp, Verifier, clock::Clock, index::Index, plant::Bug, sign::Signer,
};
use batch::SortedBatch;
use holes::Holes;
pub use holes::{MAX_SEEN_CLAIMS, MAX_SEEN_CLAIMS_PER_AUTHOR};
pub use own::MAX_OWN_TIPS;
use own::OwnNewest;

/// A room's accepted messages, without their bodies.
///
/// ```
/// # use std::sync::Arc;
/// # use distchat_crdt::{Keypair, Room, RoomId, Signer, Zip215, clock::{Clocks, Now}, kind};
/// # let ana = Keypair::from_seed([1; 32]);
/// # let verifier = Arc::new(Zip215::new([9; 32]));
/// # let mut room = Room::new(RoomId([7; 32]), ana.author(), verifier);
/// # let clock = Clocks::default().read(Now { wall_ms: 5000, ..Now::default() });
/// let message = room.sign(&ana, &clock, kind::TEXT, b"hello".to_vec())?;
/// // Merging is set union: once or often, the room is the same.
/// room.merge(vec![message.clone()]);
/// let fingerprint = room.fingerprint();
/// room.merge(vec![message.clone(), message]);
/// assert_eq!((room.index().len(), room.fingerprint()), (1, fingerprint));
/// # Ok::<(), distchat_crdt::DecodeError>(())
/// ```
pub struct Room {
    id: RoomId,
    /// The set itself: the keys of all accepted messages, in order.
    index: Index,
    /// Accepted messages that no accepted message refers to.
    heads: BTreeSet<Key>,
    /// Messages that are referred to but have not arrived.
    holes: Holes,
    /// The sequence numbers that are held of each author.
    authors: BTreeMap<AuthorId, AuthorLog>,
    /// The newest messages of this node's author, one of which becomes the `prev` of the next message.
    own: OwnNewest,
    verifier: Arc<dyn Verifier>,
}

/// The result of a merge.
#[derive(Debug, Default)]
pub struct Merge {
    /// The changes, for the store. If they contain no messages, nothing has changed.
    pub commit: Commit,
    /// How many messages were held already, or are erased by others of the merge.
    pub duplicates: usize,
    /// How many messages have no valid signature and no accepted message that vouches for them. The peer that sent them
    /// is not to blame: it may hold a message that vouches for them.
    pub unauthentic: usize,
    /// The total size of the unauthentic messages, in bytes.
    pub unauthentic_bytes: usize,
    /// How many messages belong to other rooms. A peer that sends such messages breaks the protocol.
    pub foreign: usize,
}

impl Room {
    /// Creates an empty room on a node whose author is `own`.
    pub fn new(id: RoomId, own: AuthorId, verifier: Arc<dyn Verifier>) -> Self {
        Self {
            id,
            index: Index::default(),
            heads: BTreeSet::new(),
            holes: Holes::default(),
            authors: BTreeMap::new(),
            own: OwnNewest::new(own),
            verifier,
        }
    }

    /// Merges messages of any origin, in any order. The room becomes the union of its own messages and the authentic
    /// ones among these.
    pub fn merge(&mut self, mut messages: Vec<Message>) -> Merge {
        let foreign = candidates::remove_foreign(&mut messages, self.id);
        let mut duplicates = candidates::remove_duplicates(&mut messages, &self.index);
        let (authentic, mut rejected) = authenticity::separate(messages, &self.holes, self.verifier.as_ref());

        // A merge only ever adds to the set. That is why neither order nor repetition matters.
        let mut commit = self.insert_all(authentic);
        duplicates += self.add_stand_ins(&mut commit, &mut rejected);

        let unauthentic_bytes = rejected.iter().map(|message| message.bytes().len()).sum();
        Merge { commit, duplicates, foreign, unauthentic: rejected.len(), unauthentic_bytes }
    }

    /// Signs what this node's author says, and adds it to the room: one message for each kind and body in `said`.
    ///
    /// # Errors
    /// As for [`Room::sign`]. The commit then contains the messages before the one that failed. The failed one and the
    /// rest are not added.
    pub fn say(
        &mut self,
        signer: &dyn Signer,
        clock: &Clock,
        said: Vec<(u32, Vec<u8>)>,
    ) -> (Commit, Result<(), DecodeError>) {
        let mut commit = Commit::default();
        let mut result = Ok(());
        for (kind, body) in said {
            let message = match self.sign(signer, clock, kind, body) {
                Ok(message) => message,
                Err(error) => {
                    result = Err(error);
                    break;
                }
            };
            let derived_changes = self.insert_one(&message);
            commit.append_derived(derived_changes);
            commit.messages.push(message);
        }
        self.add_stand_ins(&mut commit, &mut Vec::new());
        (commit, result)
    }

    /// Restores the room from what a store kept.
    pub fn restore(id: RoomId, own: AuthorId, verifier: Arc<dyn Verifier>, mut snapshot: Snapshot) -> Self {
        let mut index = Index::default();
        index.insert_ascending(&std::mem::take(&mut snapshot.keys));
        Self::restore_indexed(id, own, verifier, index, snapshot)
    }

    /// Like [`Room::restore`], for a store that builds the index while it reads the keys. [`Snapshot::keys`] is ignored.
    pub fn restore_indexed(
        id: RoomId,
        own: AuthorId,
        verifier: Arc<dyn Verifier>,
        index: Index,
        snapshot: Snapshot,
    ) -> Self {
        let mut room = Self::new(id, own, verifier);
        room.index = index;
        room.heads = snapshot.heads.into_iter().collect();
        // A `Bug` is a deliberate mistake that the tests must catch. In ordinary builds `is_planted` is always false.
        for claim in snapshot.claims {
            if !Bug::HolesNotRestored.is_planted() {
                room.holes.add(claim);
            }
        }
        room.authors = snapshot.authors.into_iter().collect();
        for (key, seq) in snapshot.own {
            if !Bug::OwnChainNotRestored.is_planted() {
                room.own.insert(key, seq);
            }
        }
        room
    }

    /// Adds more of the keys that a store kept, in ascending order, if [`Snapshot::keys`] had only the first of them.
    /// So not all keys need to be in memory at once.
    ///
    /// Call this before doing anything else with the room. The keys must ascend strictly, as for
    /// [`Index::insert_ascending`].
    pub fn restore_keys(&mut self, keys: &[Key]) {
        self.index.insert_ascending(keys);
    }

    /// Signs the next message of this node's author, but does not add it to the room. The message refers to the newest
    /// heads and is dated after all held messages, except future-dated ones.
    ///
    /// # Errors
    /// If the body is longer than [`crate::MAX_BODY`]. Also if the time or the sequence number has reached its limit,
    /// which never happens with honest clocks.
    pub fn sign(&self, signer: &dyn Signer, clock: &Clock, kind: u32, body: Vec<u8>) -> Result<Message, DecodeError> {
        // The last own message may be dated just past `clock.follow`, if it followed a message right at that limit.
        // It must still become `prev`, so own messages have a slightly later limit.
        let own_time_limit = clock.follow_own;
        let prev = self.own.newest_up_to(own_time_limit);
        self.sign_after(prev, signer, clock, kind, body)
    }

    /// Returns the time of the newest message of this node's author, up to a limit.
    pub(crate) fn newest_own_time_up_to(&self, upper: Timestamp) -> Option<Timestamp> {
        self.own.newest_up_to(upper).map(|(key, _)| key.time)
    }

    /// Like [`Room::sign`], for any author. `prev` is the key and sequence number of that author's last message.
    ///
    /// # Errors
    /// As for [`Room::sign`].
    pub fn sign_after(
        &self,
        prev: Option<(Key, u64)>,
        signer: &dyn Signer,
        clock: &Clock,
        kind: u32,
        body: Vec<u8>,
    ) -> Result<Message, DecodeError> {
        let seq = match prev {
            Some((_, prev_seq)) => prev_seq + 1,
            None => 0,
        };
        let prev = prev.map(|(key, _)| key);
        let time = self.next_time(clock, prev);
        let seen = self.newest_heads(clock, prev);
        Draft { room: self.id, seq, time, prev, seen, kind, body }.sign(signer)
    }

    /// The hybrid logical clock: a new message gets the present time, but at least one tick more than the messages that
    /// it follows.
    fn next_time(&self, clock: &Clock, prev: Option<Key>) -> Timestamp {
        let newest_followed = self.index.last_to(&last_followed_key(clock)).unwrap_or(Key::MIN);
        // `prev` is followed even if it lies beyond the limit for other messages.
        let prev = prev.unwrap_or(Key::MIN);
        let newest = newest_followed.max(prev);
        let after_newest = Timestamp(newest.time.0 + 1);
        Timestamp::from_millis(clock.stamp_ms).max(after_newest)
    }

    /// Returns the heads that a new message refers to besides `prev`, in ascending order.
    fn newest_heads(&self, clock: &Clock, prev: Option<Key>) -> Vec<Key> {
        let newest_first = self.heads.range(..=last_followed_key(clock)).rev().copied();
        let mut heads: Vec<Key> = newest_first.filter(|head| Some(*head) != prev).take(MAX_SEEN).collect();
        heads.reverse();
        heads
    }

    /// Returns the room's id.
    pub fn id(&self) -> RoomId {
        self.id
    }

    /// Returns the author whose node this is.
    pub fn own_author(&self) -> AuthorId {
        self.own.author()
    }

    /// Returns the verifier that checks signatures for this room.
    pub fn verifier(&self) -> &dyn Verifier {
        self.verifier.as_ref()
    }

    /// Returns the index, which contains the keys of all accepted messages.
    pub fn index(&self) -> &Index {
        &self.index
    }

    /// Returns the room's fingerprint. It is equal to another replica's if and only if the transcripts are equal.
    pub fn fingerprint(&self) -> Fingerprint {
        self.index.root()
    }

    /// Returns the heads: accepted messages that no other accepted message refers to.
    pub fn heads(&self) -> &BTreeSet<Key> {
        &self.heads
    }

    /// Returns how many messages are referred to but not held.
    pub fn missing(&self) -> u64 {
        self.holes.len() as u64
    }

    /// Returns how many messages this author refers to that are not held.
    pub fn missing_by(&self, author: &AuthorId) -> u64 {
        self.holes.count_of(author) as u64
    }

    /// Returns whether the message is referred to but not held.
    pub fn is_missing(&self, key: &Key) -> bool {
        self.holes.contains(key)
    }

    /// Returns the messages that are referred to but not held, ascending, with the authors that refer to each.
    pub fn holes(&self) -> impl Iterator<Item = Claim> + '_ {
        self.holes.claims()
    }

    /// Returns how many references to missing messages were dropped because there were too many. This is zero unless
    /// somebody makes up references.
    pub fn claims_forgotten(&self) -> u64 {
        self.holes.forgotten()
    }

    /// Returns the authors, and which messages are held of each.
    pub fn authors(&self) -> &BTreeMap<AuthorId, AuthorLog> {
        &self.authors
    }
}

/// The greatest key that a new message follows, apart from its `prev`.
fn last_followed_key(clock: &Clock) -> Key {
    let follow_up_to = clock.follow;
    Key::last_of(follow_up_to)
}

impl std::fmt::Debug for Room {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Room")
            .field("id", &self.id)
            .field("messages", &self.index.len())
            .field("heads", &self.heads)
            .field("missing", &self.missing())
            .finish_non_exhaustive()
    }
}
