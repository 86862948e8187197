//! A client that speaks the protocol as badly as a test wants it to.
//!
//! It is no node: it has connections, streams on them, and bytes. What a library would prevent takes a few lines here:
//! frames that never end, a thousand streams, signatures of nobody. The client knows enough of the protocol to get
//! further than the first refusal:
//! - [`Connection`] is taken for a peer.
//! - [`Member`] has entered a room.
//! - [`Answers`] are a member's answers to requests about its room.
//! - [`Awaiting`] can be found and dialled.
//! - [`ByHand`] works below the level of streams.

#![allow(clippy::expect_used, clippy::panic, reason = "it is for tests, which are to fail where it cannot do its work")]

mod awaiting;
mod by_hand;
mod connection;
mod dialler;
mod discovery;
mod gossip;
mod identity;
mod impostor;
mod member;
mod serving;
mod team;
mod varint;

pub use awaiting::Awaiting;
pub use by_hand::{ByHand, WINDOW};
pub use connection::{Connection, Stream};
pub use discovery::Forger;
pub use gossip::{Heard, Rpc};
pub use impostor::Impostor;
pub use member::Member;
pub use serving::{Answers, page, quiet};
