//! Integration tests of the crate through its public interface.
//!
//! - `api`: edge cases of small public functions
//! - `exchange`: replicas exchange messages until they are equal, and what that costs
//! - `importing`: messages imported from a file are accepted by the same rules as those from a peer
//! - `ordering`: no fetched message is merged before a newer one, which may delete it
//! - `pausing`: a replica that accepts no messages for a while
//! - `receipts`: which nodes have messages on disk
//! - `vectors`: the test vectors and limits that PROTOCOL.md states
//! - `laws`: property tests of what holds for every room, message and frame
//! - `oracle`: another implementation of set reconciliation finds the same differences
//! - `besieged`: an honest peer is heard among many identities of one attacker
//! - `crowd`: what a message and a lost frame cost where all are connected to all
//! - `relaying`: which gossip frames are relayed
//! - `liars`: single kinds of lies, and that they do no lasting harm
//! - `cuts`: peers that name ever more pieces to fetch
//! - `leaving`: peers that leave the room, while their programs run on
//! - `vouching`: a peer is not charged for delivering unsigned messages that others vouch for
//! - `endless`: peers whose trees lead to nothing new are left alone after some KiB
//! - `schedules`: every order of events when two replicas meet
//! - `team`: the laws of a roster, and its rules case by case
//! - `world`: the network and the disks that the other tests run on

#![allow(missing_docs, unreachable_pub, clippy::print_stdout, clippy::unwrap_used)]

mod api;
mod besieged;
mod crowd;
mod cuts;
mod endless;
mod exchange;
mod importing;
mod laws;
mod leaving;
mod liars;
mod oracle;
mod ordering;
mod pausing;
mod receipts;
mod relaying;
mod schedules;
mod team;
mod vectors;
mod vouching;
mod world;
