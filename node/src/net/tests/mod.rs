//! Tests with real swarms on the loopback interface.

mod earned;
pub(super) mod help;
mod links;
mod presence;
mod relaying;
mod strangers;
mod topics;
mod traffic;
