//! Finding other nodes, and deciding which to dial.

pub(super) mod address_book;
pub(super) mod dial;
pub(super) mod hall;
pub(super) mod interests;
pub(super) mod mdns;
pub(super) mod members;
pub(super) mod multicast;
pub(super) mod port;
pub(super) mod resolver;
pub(super) mod rundir;
