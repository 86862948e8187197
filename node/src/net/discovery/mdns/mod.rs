//! Finds the nodes on a LAN with multicast DNS, as libp2p specifies it, over IPv4 and IPv6. The same packets are also
//! broadcast, for networks that drop multicast.
//!
//! Anybody on the network can send any packet, in anybody's name. So the design starts from two questions: what may a packet
//! cost, and against whom can it be used?
//!
//! * Parsing a packet takes a bounded time and memory, and packets are parsed at a limited rate ([`cache`]).
//! * A packet is believed only about the host that sent it, or about a private address behind a router ([`core`]).
//! * The most that a packet can cause is a dial, and [`dial`](super::dial) remembers failed ones.
//! * Answers go to the whole multicast group, at most once a second ([`schedule`]), so they cannot be directed at a
//!   victim.
//! * Nothing waits for mDNS: its results go to the network task through a queue, and are dropped if it is full.
//!
//! Here a *link* is one address of a network interface, with one way to send from it. It has nothing to do with relays. A
//! *reflector* is a router that repeats the mDNS packets of one network in another, as their sender.
//!
//! [`census`] finds out whether the node is in a [hall](super::hall). Its announcements then have marks, which take [`turns`].
//!
//! [`core`] combines the parts and does no I/O. [`wire`] encodes and decodes the packets, [`driver`] is the task with a
//! [`socket`] for each [`link`], and [`renewal`] tells it when to reopen them.

mod cache;
mod census;
mod core;
mod driver;
mod failures;
mod link;
mod renewal;
mod schedule;
mod socket;
mod turns;
mod wire;

pub(crate) use driver::{MdnsContext, run};
pub(crate) use link::Subnets;
pub(crate) use wire::{Announcement, Mark};
