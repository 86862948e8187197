//! Anti-entropy: makes two replicas of a room equal, at a cost proportional to their difference.
//!
//! The protocol is pull-driven with a stateless responder. The *asker* requests what it wants and sends its own hashes;
//! the *answerer* computes each answer from its set and keeps nothing. All state of a session is on the asking side
//! ([`Replica`]).
//!
//! 1. *Enter*: the asker proves that it knows the room and owns an author key.
//! 2. *Hello*: compares the fingerprints of all messages up to an upper time. If they are equal, the session is done.
//!    If the asker's set is a prefix of the answerer's (exactly its oldest messages), the answer already carries the
//!    *tail*: the rest, or the newest part of it.
//! 3. *Nodes*: descends the Merkle tree where the two sets differ, two levels per round trip.
//! 4. *Fetch* gets missing messages in pages; *offer* sends messages that the peer lacks.
//! 5. *Have*: asks for receipts, which are given only for messages on disk.
//!
//! The state machine does no I/O: [`Replica::handle`] takes an input (what happened) and returns outputs (what to do).
//! A node and a simulator drive the same code.
//!
//! The smallest driver, with a network and disks that never fail:
//!
//! ```
//! use std::{collections::{BTreeMap, VecDeque}, sync::Arc};
//! use distchat_crdt::{Key, Keypair, Room, RoomId, Signer, Zip215, clock::Now, kind};
//! use distchat_crdt::sync::{Input, Output, Peer, Replica, ReplicaConfig};
//!
//! let (now, peers) = (Now { wall_ms: 1_790_000_000_000, ..Now::default() }, [b"ana", b"bob"].map(|id| Peer::new(id)));
//! let mut replicas = [1, 2].map(|n| {
//!     let (keys, me) = (Keypair::from_seed([n; 32]), peers[usize::from(n) - 1].clone());
//!     let room = Room::new(RoomId([7; 32]), keys.author(), Arc::new(Zip215::new([9; 32])));
//!     Replica::new(room, ReplicaConfig { me, handle: 1, signer: Arc::new(keys), seed: [n; 32], said: Vec::new() }, now)
//! });
//! let mut disks = [const { BTreeMap::<Key, Vec<u8>>::new() }; 2];
//!
//! // What has happened, and to which of the two: one has said something, and then they are connected.
//! let mut events = VecDeque::from([(0, Input::Say { ticket: 0, said: vec![(kind::TEXT, b"hello".to_vec())] })]);
//! events.extend([(0, Input::PeerUp(peers[1].clone())), (1, Input::PeerUp(peers[0].clone()))]);
//! while let Some((at, input)) = events.pop_front() {
//!     let (peer, other) = (peers[at].clone(), 1 - at);
//!     for output in replicas[at].handle(now, input) {
//!         events.push_back(match output {
//!             // The number of the question serves as the ticket with which the answer comes back.
//!             Output::Ask { id, request, .. } => (other, Input::Asked { peer: peer.clone(), ticket: id, request }),
//!             Output::Answer { ticket, response } => {
//!                 (other, Input::Answered { peer: peer.clone(), id: ticket, response: Some(response) })
//!             }
//!             Output::Commit { number, commit } => {
//!                 let messages = commit.messages.iter().map(|message| (message.key(), message.bytes().to_vec()));
//!                 disks[at].extend(messages);
//!                 (at, Input::Committed { through: number })
//!             }
//!             // (A store keeps to `max_bytes`. Here is less.)
//!             Output::Read { id, keys, .. } => {
//!                 let bodies = keys.iter().map(|key| (*key, disks[at][key].clone())).collect();
//!                 (at, Input::Read { id, bodies })
//!             }
//!             _ => continue,
//!         });
//!     }
//! }
//! assert_eq!(replicas[1].room().index().len(), 1);
//! assert_eq!(replicas[1].room().fingerprint(), replicas[0].room().fingerprint());
//! assert_eq!(disks[1], disks[0]);
//! ```

mod answer;
mod io;
mod offers;
mod page_limit;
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
