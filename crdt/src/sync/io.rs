//! The inputs and outputs of a replica.
//!
//! The *driver* is the code around a replica that does the I/O: a room's task, or the simulator.

use super::{Imported, Peer, Request, Response};
use crate::{AuthorId, Commit, DecodeError, Fingerprint, Key, Message};

/// A number that the driver chooses for a request, so that it can match the replica's answer to it.
pub type Ticket = u64;

/// Something that happened, which the driver reports to a replica.
#[derive(Debug)]
pub enum Input {
    /// A peer that speaks the sync protocol has connected.
    PeerUp(Peer),
    /// The peer has disconnected.
    PeerDown(Peer),
    /// A peer sent a request. [`Output::Answer`] with this ticket follows, now or later.
    Asked {
        /// The asking peer.
        peer: Peer,
        /// The ticket for the answer.
        ticket: Ticket,
        /// The request. A [`Request::Hello`] must contain this room only: the driver splits one for several rooms.
        request: Request,
    },
    /// A peer answered, or it is certain that it will not.
    Answered {
        /// The peer that was asked.
        peer: Peer,
        /// The id from [`Output::Ask`].
        id: u64,
        /// The answer; `None` if none will come.
        response: Option<Response>,
    },
    /// A gossip frame arrived. [`Output::Verdict`] with this ticket follows at once.
    Frame {
        /// The peer that forwarded the frame.
        peer: Peer,
        /// The ticket for the verdict.
        ticket: Ticket,
        /// Concatenated messages.
        bytes: Vec<u8>,
    },
    /// The user of this node writes messages, which are signed in this order. One [`Output::Commit`] follows at once, and
    /// [`Output::Said`] with this ticket once the commit is on disk. If no message could be signed, only `Said` follows.
    Say {
        /// The ticket for [`Output::Said`].
        ticket: Ticket,
        /// The kind (see [`crate::kind`]) and body of each message.
        said: Vec<(u32, Vec<u8>)>,
    },
    /// Messages from a file, accepted by the same rules as those from peers. [`Output::Imported`] with this ticket
    /// follows at once.
    Import {
        /// The ticket for [`Output::Imported`].
        ticket: Ticket,
        /// The encoded messages, one per item, so that a malformed one does not affect the others. Pass at most about
        /// [`super::MAX_PAGE`] bytes at a time, and wait until these are on disk before passing more, because messages
        /// on their way to the store are held in memory.
        messages: Vec<Vec<u8>>,
    },
    /// The messages requested by [`Output::Read`].
    Read {
        /// The id from [`Output::Read`].
        id: u64,
        /// The encoded messages by key, in any order. Some are missing if the byte limit was reached; all are missing
        /// if they could not be read.
        bodies: Vec<(Key, Vec<u8>)>,
    },
    /// All commits up to and including this number are on disk.
    Committed {
        /// The number of the last commit on disk.
        through: u64,
    },
    /// Somebody wants to know whether messages have arrived: ask peers for receipts during the next seconds.
    WatchReceipts {
        /// The messages in question, besides those written here since the start. Only the first
        /// [`super::MAX_LOOKED_UP`] of those that the room holds count.
        of: Vec<Key>,
    },
    /// Pauses or resumes the replica, for a time in which the store cannot write.
    ///
    /// While paused, the replica ignores gossip frames, refuses offers as busy and requests no messages, but still
    /// serves what it holds. When it resumes, it says hello to every peer. The driver itself must refuse what users
    /// write or import meanwhile.
    Pause(bool),
    /// Time has passed: do what is due. See [`super::Replica::next_deadline`].
    Tick,
}

/// Something that the driver must do for a replica, or should know.
///
/// ```
/// # use std::sync::Arc;
/// # use distchat_crdt::{Keypair, Room, RoomId, Signer, Zip215, clock::Now, kind, sync::*};
/// # let keys = Keypair::from_seed([1; 32]);
/// # let me = Peer::new(b"ana");
/// # let now = Now::default();
/// # let room = Room::new(RoomId([7; 32]), keys.author(), Arc::new(Zip215::new([9; 32])));
/// # let config = ReplicaConfig { me, handle: 1, signer: Arc::new(keys), seed: [3; 32], said: Vec::new() };
/// # let mut replica = Replica::new(room, config, now);
/// let said = vec![(kind::TEXT, b"hello".to_vec())];
/// let outputs = replica.handle(now, Input::Say { ticket: 4711, said });
/// let [Output::Commit { number, .. }] = outputs[..] else { unreachable!() };
/// // The message is acknowledged and published only once it is on disk.
/// let outputs = replica.handle(now, Input::Committed { through: number });
/// assert!(matches!(
///     outputs[..],
///     [Output::Said { ticket: 4711, .. }, Output::Stored { from: None, .. }, Output::Publish { .. }]
/// ));
/// ```
#[derive(Debug)]
pub enum Output {
    /// Send a request to a peer.
    Ask {
        /// The peer to ask.
        peer: Peer,
        /// The id to pass back in [`Input::Answered`].
        id: u64,
        /// The request.
        request: Request,
    },
    /// Send an answer to a peer.
    Answer {
        /// The ticket of the request.
        ticket: Ticket,
        /// The answer.
        response: Response,
    },
    /// Read messages from the store.
    Read {
        /// The id to pass back in [`Input::Read`].
        id: u64,
        /// The keys to read, in descending order. All of these messages are on disk.
        keys: Vec<Key>,
        /// Read at most this many bytes in total, but at least the first message.
        max_bytes: usize,
    },
    /// The verdict on a gossip frame.
    Verdict {
        /// The frame's ticket.
        ticket: Ticket,
        /// What to do with the frame.
        verdict: Verdict,
    },
    /// Write a commit to the store. Numbers ascend, and commits must be written in this order.
    Commit {
        /// The number to pass back in [`Input::Committed`].
        number: u64,
        /// The changes to write.
        commit: Commit,
    },
    /// The result of [`Input::Say`]: the messages are on disk. With no messages, none could be written.
    Said {
        /// The ticket of the input.
        ticket: Ticket,
        /// The signed messages, in the order of the input. If there is an error, they cover only the first items.
        messages: Vec<Message>,
        /// Why the remaining items could not be written, if there are any.
        error: Option<DecodeError>,
    },
    /// The result of [`Input::Import`]. If any messages were new, the [`Output::Commit`] with the number `commit`
    /// follows.
    Imported {
        /// The ticket of the import.
        ticket: Ticket,
        /// How many messages had which outcome.
        imported: Imported,
        /// All new and known messages of the import are on disk once this commit and those before it are. Zero if they
        /// are on disk already.
        commit: u64,
    },
    /// These messages are now on disk and part of the room, in the order of their acceptance.
    Stored {
        /// The messages.
        messages: Vec<Message>,
        /// The peer they came from; `None` if they were written here or imported.
        from: Option<Peer>,
    },
    /// Publish this run of own messages by gossip.
    Publish {
        /// The concatenated messages.
        frame: Vec<u8>,
    },
    /// A peer has proven that it belongs to the room and who its author is.
    Entered {
        /// The peer.
        peer: Peer,
        /// Its author.
        author: AuthorId,
    },
    /// This replica and the peer's hold the same messages.
    Synced {
        /// The peer.
        peer: Peer,
        /// How many messages this side received in the session. A large difference is fetched from several peers at
        /// once, and what the others have delivered counts, too.
        received: u64,
        /// How many offered messages were new to the peer.
        sent: u64,
        /// The fingerprint of what both hold.
        fingerprint: Fingerprint,
    },
    /// An author's node has confirmed that it has on disk everything written here since the start, up to and including
    /// one message. The author may be this node's own, on another machine.
    Receipt {
        /// The author whose node confirmed it.
        author: AuthorId,
        /// The last confirmed message.
        through: Key,
    },
    /// An author's node has confirmed that it has on disk some of the messages named in [`Input::WatchReceipts`].
    /// These are the messages that [`Output::Receipt`] does not cover: those of others, and older own ones.
    Holds {
        /// The author whose node confirmed it.
        author: AuthorId,
        /// The newly confirmed messages.
        keys: Vec<Key>,
    },
    /// A peer broke the protocol.
    Offence {
        /// The peer.
        peer: Peer,
        /// The rule that it broke.
        why: &'static str,
    },
}

/// What to do with a gossip frame.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// At least half of the frame's bytes were new messages: forward it.
    Accept,
    /// Mostly known, not authentic, or from several authors, or the replica is paused: do not forward the frame, but do
    /// not penalize its sender.
    Ignore,
    /// Malformed, or from another room: do not forward the frame, and penalize its sender.
    Reject,
}
