//! Anti-entropy: makes two replicas of a room equal, at a cost proportional to their difference.
//!
//! Gossip can lose a message, and a node can be away. So replicas regularly compare one hash of all their messages, the
//! *fingerprint*. If the fingerprints differ, the replicas compare hashes of ever smaller parts of their sets (a Merkle
//! tree) until they know which messages each side lacks. Only those are sent, and merged by [`crate::Room::merge`].
//!
//! # The steps
//! One such exchange is a *session*. The *asker* sends the requests and keeps all state of the session. The *answerer*
//! computes each answer from its set. Every [`Replica`] plays both roles.
//!
//! 1. *Enter*: the asker proves that it knows the room and owns an author key.
//! 2. *Hello*: compares the fingerprints of all messages up to an upper time. If they are equal, the session is done.
//!    If the asker's set is a prefix of the answerer's (exactly its oldest messages), the answer already carries the
//!    *tail*: the rest, or the newest part of it.
//! 3. *Nodes*: descends the Merkle tree where the two sets differ, two levels per round trip.
//! 4. *Fetch* gets missing messages in pages; *offer* sends messages that the peer lacks.
//! 5. *Have*: asks for receipts, which are given only for messages on disk.
//!
//! # Terms
//! - To *greet* a peer is to send it a hello. Its answer is the *greeting*.
//! - A session's *upper end* is the latest message time that it covers.
//! - A *region* is all keys with one prefix, and a *range* all keys between two keys.
//! - A *page* is the messages of one answer. Its *cuts* are keys that divide what did not fit into *pieces*.
//! - A *transfer* moves the missing messages. Its *leader* is the peer that is asked what differs. Other peers, the
//!   *helpers*, only deliver pieces.
//! - A peer's *debt* is the bytes that it has sent without bringing anything new.
//! - A range is *overtaken* if gossip or other peers deliver its messages first.
//!
//! # Driving a replica
//! A replica does no I/O: [`Replica::handle`] takes an input (what happened) and returns outputs (what to do).
//! A node and a simulator drive the same code.
//!
//! Here is the smallest driver, with a network and disks that never fail. Ana writes a message while she is alone. Then
//! Bob connects, and anti-entropy brings him the message.
//!
//! ```
//! use std::{collections::{BTreeMap, VecDeque}, sync::Arc};
//! use distchat_crdt::{Key, Keypair, Room, RoomId, Signer, Zip215, clock::Now, kind};
//! use distchat_crdt::sync::{Input, Output, Peer, Replica, ReplicaConfig};
//!
//! let now = Now { wall_ms: 1_790_000_000_000, ..Now::default() };
//! let mut ana = Node::new(1, now);
//! let mut bob = Node::new(2, now);
//!
//! ana.inbox.push_back(Input::Say { ticket: 0, said: vec![(kind::TEXT, b"hello".to_vec())] });
//! ana.inbox.push_back(Input::PeerUp(bob.id.clone()));
//! bob.inbox.push_back(Input::PeerUp(ana.id.clone()));
//! while !ana.inbox.is_empty() || !bob.inbox.is_empty() {
//!     ana.step(now, &mut bob);
//!     bob.step(now, &mut ana);
//! }
//!
//! assert_eq!(bob.replica.room().index().len(), 1);
//! assert_eq!(bob.replica.room().fingerprint(), ana.replica.room().fingerprint());
//! assert_eq!(bob.disk, ana.disk);
//!
//! struct Node {
//!     id: Peer,
//!     replica: Replica,
//!     inbox: VecDeque<Input>,
//!     disk: BTreeMap<Key, Vec<u8>>,
//! }
//!
//! impl Node {
//!     fn new(number: u8, now: Now) -> Self {
//!         let id = Peer::new(&[number]);
//!         let seed = [number; 32];
//!         let signer = Arc::new(Keypair::from_seed(seed));
//!         let verifier = Arc::new(Zip215::new([9; 32]));
//!         let room = Room::new(RoomId([7; 32]), signer.author(), verifier);
//!         let config = ReplicaConfig {
//!             me: id.clone(),
//!             // Any number. Peers name this room by it in their requests.
//!             handle: 1,
//!             signer,
//!             seed,
//!             // Only a restarted replica has earlier messages of its own that still await receipts.
//!             said: Vec::new(),
//!         };
//!         let replica = Replica::new(room, config, now);
//!         Self { id, replica, inbox: VecDeque::new(), disk: BTreeMap::new() }
//!     }
//!
//!     /// Gives the replica its next input, and does what the replica asks for.
//!     fn step(&mut self, now: Now, other: &mut Node) {
//!         let Some(input) = self.inbox.pop_front() else { return };
//!         for output in self.replica.handle(now, input) {
//!             // To the other node, this node is the peer.
//!             let peer = self.id.clone();
//!             match output {
//!                 // The network. A request's id serves as the ticket with which its answer comes back.
//!                 Output::Ask { id, request, .. } => {
//!                     other.inbox.push_back(Input::Asked { peer, ticket: id, request });
//!                 }
//!                 Output::Answer { ticket, response } => {
//!                     other.inbox.push_back(Input::Answered { peer, id: ticket, response: Some(response) });
//!                 }
//!                 // The disk. A real one would also stop reading at `max_bytes`.
//!                 Output::Commit { number, commit } => {
//!                     for message in commit.messages {
//!                         self.disk.insert(message.key(), message.bytes().to_vec());
//!                     }
//!                     self.inbox.push_back(Input::Committed { through: number });
//!                 }
//!                 Output::Read { id, keys, .. } => {
//!                     let bodies = keys.iter().map(|key| (*key, self.disk[key].clone())).collect();
//!                     self.inbox.push_back(Input::Read { id, bodies });
//!                 }
//!                 // This driver has no gossip and no screen.
//!                 _ => {}
//!             }
//!         }
//!     }
//! }
//! ```

mod answer;
mod io;
mod offers;
mod page_limit;
mod pages;
mod peer;
mod proof;
mod receipts;
mod replica;
mod seal;
mod session;
mod short;
mod want;
mod window;
mod wire;

pub use io::{Input, Output, Ticket, Verdict};
pub use page_limit::FetchNumbers;
pub use peer::Peer;
pub use proof::{proof, sign_peer, verify_peer};
pub use receipts::{MAX_LOOKED_UP, MAX_RECEIPTS};
pub use replica::importing::Imported;
pub use replica::state::SyncState;
pub use replica::{Replica, ReplicaConfig};
pub use seal::{GossipKey, SEAL_LEN};
pub use wire::*;
