//! Finding other nodes, and deciding which to dial.

#[path = "../../../../../node/src/net/discovery/dial/mod.rs"]
pub(crate) mod dial;
#[path = "../../../../../node/src/net/discovery/hall.rs"]
pub(crate) mod hall;
pub(crate) mod mdns;
