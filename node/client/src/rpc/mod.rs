//! One node for each profile, shared by all programs that use the profile.
//!
//! All user interfaces (chat, commands, service) talk to a [`Client`]. Behind it is the profile's node: in this
//! process, or in another process that started first and is reached through a [`socket`] in the profile's directory.
//! The same [`operations`](mod@operations) are carried out in both cases, so callers need not know which it is. The method
//! of the client that calls an operation is its *stub*.
//!
//! When the other process ends, the client starts the node itself. If that process was a service, the client first
//! gives it time to come back. See [`holder`].
//!
//! [`wire`] defines what goes over the socket. [`server`], [`connection`] and [`requests`] are the node's end of it,
//! [`remote`] is the client's end. A program that uses the node through the socket is *attached*.

mod client;
mod connection;
mod events;
pub mod exit;
mod holder;
pub mod hooks;
pub(crate) mod namesakes;
mod operation;
mod operations;
mod problem;
mod remote;
pub mod requests;
mod room;
mod server;
#[cfg(unix)]
mod socket;
#[cfg(windows)]
#[path = "pipe.rs"]
mod socket;
mod unaccepted;
mod verified;
mod visits;
pub mod wire;

pub use client::Client;
pub use events::{Events, Notification};
pub(crate) use holder::running_version;
pub use holder::{OpenError, check_running_node, running_node};
pub use operation::{Call, Operation, OperationEffect, PageAccess, encode, operations, verb_of};
pub use operations::{Seen, TABLES, UPLOAD_PART};
pub use problem::{OrLog, Problem};
pub use room::Room;
pub use verified::{HistoryProblem, Step, VerifiedRoom};
pub use wire::{FrontEnd, IMPORT_PAGE, MAX_FOUND};

pub use crate::base::base64::{Bytes, listed_len};

#[cfg(test)]
mod tests;

/// How many members of a room are looked at. This is more than can be invited to a successor.
pub const MEMBERS: usize = 10_000;
