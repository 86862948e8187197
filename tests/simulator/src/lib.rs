//! Many replicas of a room in one thread, in virtual time, under every fault at once.
//!
//! A run is drawn from its seed ([`Plan`]), so a run that fails can be repeated as often as necessary. It uses the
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
//! * no author is made to have said anything that it did not say;
//! * no correct replica took another for a liar, and each liar cost each correct replica a limited number of bytes.
//!
//! [`run`] runs one seed, [`Batch`] many. [`scenario`] measures slow links and crowds.

mod act;
pub mod batch;
mod cheap;
mod check;
mod disk;
mod drive;
mod faults;
mod forge;
mod host;
mod liar;
mod link;
mod network;
mod plan;
mod random;
mod receipts;
pub mod scenario;
mod trace;
mod world;

pub use batch::Batch;
pub use faults::{Fault, Hits};
pub use link::Link;
pub use plan::{Action, HostPlan, Plan, Weather};
pub use trace::Trace;
pub use world::{Failure, Report, run};
