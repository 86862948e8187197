//! The data that goes to a store and comes back from it.

use crate::{AuthorId, Key, Message, author::AuthorLog};

/// The changes of one merge. A store must write them in one transaction, all or nothing.
#[derive(Clone, Debug, Default)]
pub struct Commit {
    /// New messages, in order of acceptance. One that was accepted because another vouched for it comes after that other.
    ///
    /// For each valid erasure among them, the store must also put its [stand-in](Message::stand_in) in the place of the
    /// original. A stand-in whose key is new is listed here itself.
    pub messages: Vec<Message>,
    /// Keys that have become heads.
    pub heads_added: Vec<Key>,
    /// Keys that are no longer heads.
    pub heads_removed: Vec<Key>,
    /// New claims, each about a message that is not held.
    pub claims_added: Vec<Claim>,
    /// Holes that were filled. The store deletes all claims about these keys.
    pub holes_filled: Vec<Key>,
    /// The logs of all authors of these messages, after the merge.
    pub authors: Vec<(AuthorId, AuthorLog)>,
}

/// An author's claim that a message exists: a reference to a message that is not held.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Claim {
    /// The key of the message that is not held.
    pub key: Key,
    /// The author of the message that refers to it.
    pub author: AuthorId,
    /// For a reference by `prev`, the sequence number that the missing message must have to be vouched for. `None` for
    /// a reference by `seen`.
    pub vouched_seq: Option<u64>,
}

/// A room's state as a store keeps it.
///
/// ```
/// # use std::sync::Arc;
/// # use distchat_crdt::{Keypair, Room, RoomId, Signer, Zip215, clock::{Clocks, Now}, kind};
/// # let ana = Keypair::from_seed([1; 32]);
/// # let mut room = Room::new(RoomId([7; 32]), ana.author(), Arc::new(Zip215::new([9; 32])));
/// # let clock = Clocks::default().read(Now { wall_ms: 5000, ..Now::default() });
/// use distchat_crdt::Snapshot;
///
/// let (commit, said) = room.say(&ana, &clock, vec![(kind::TEXT, b"hello".to_vec())]);
/// said?;
/// // A store has written the commit, and gives back what it has written.
/// let snapshot = Snapshot {
///     keys: commit.messages.iter().map(|message| message.key()).collect(),
///     heads: commit.heads_added,
///     claims: commit.claims_added,
///     authors: commit.authors,
///     own: commit.messages.iter().map(|message| (message.key(), message.seq())).collect(),
/// };
/// let restored = Room::restore(room.id(), ana.author(), Arc::new(Zip215::new([9; 32])), snapshot);
/// assert_eq!(restored.sign(&ana, &clock, kind::TEXT, b"more".to_vec())?.seq(), 1, "the chain goes on");
/// # Ok::<(), distchat_crdt::DecodeError>(())
/// ```
#[derive(Clone, Debug, Default)]
pub struct Snapshot {
    /// All keys, ascending.
    pub keys: Vec<Key>,
    /// All heads.
    pub heads: Vec<Key>,
    /// All claims.
    pub claims: Vec<Claim>,
    /// All authors' logs.
    pub authors: Vec<(AuthorId, AuthorLog)>,
    /// The node's own newest messages (at most [`crate::MAX_OWN_TIPS`]) with their sequence numbers, in any order.
    pub own: Vec<(Key, u64)>,
}
