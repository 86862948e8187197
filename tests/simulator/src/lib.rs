//! Many replicas of a room in one thread, in virtual time, under every fault at once.
//!
//! A run is drawn from its seed ([`RunPlan`]), so a run that fails can be repeated as often as necessary. It uses the
//! replicas that nodes run ([`distchat_crdt::sync::Replica`] over [`distchat_crdt::Room`]), and restarts them by the
//! policy of the node's supervisor ([`distchat_node::restart`]). Everything around them is simulated: network, disks,
//! clocks, power, people, and peers that lie.
//!
//! After a time of trouble everything is repaired, except that liars go on lying and clocks stay wrong. Then a run must
//! satisfy all of these:
//!
//! * nothing is lost that an author's node had acknowledged, unless the only disks that held it are gone;
//! * all correct replicas hold the same transcript, byte for byte, with the same fingerprint, heads, holes and forks;
//! * that took a limited time and a limited number of hellos, and without liars the replicas then come to rest;
//! * also during the trouble, a fingerprint depends only on the messages that a replica holds;
//! * no author is made to have said anything that it did not say;
//! * no correct replica took another for a liar, and each liar cost each correct replica a limited number of bytes.
//!
//! [`run()`] runs one seed, [`Batch`] many. [`scenario`] measures slow links and crowds. [`hall`] finds out who
//! connects to whom on a large LAN.

// The node's files that this crate includes have unit tests, which need the whole node.
#![cfg(not(test))]

pub mod batch;
mod check;
pub mod hall;
mod net;
mod run;
pub mod scenario;
mod util;

pub use batch::Batch;
pub use distchat_lab::world::{
    faults::{Fault, Hits},
    link::SimLink,
    plan::{HostPlan, NetworkFaults, PlannedAction, RunPlan},
    trace::Trace,
};
pub use run::{Failure, Report, run};
