//! One node for each profile, shared by all programs that use the profile.
//!
//! All user interfaces (chat, commands, service) talk to a [`Client`]. Behind it is the profile's node: in this
//! process, or in another process that started first and is reached through a [`socket`] in the profile's directory.
//! [`dispatch`] carries out requests in both cases, so callers need not know which it is. When the other process ends,
//! the client waits for its node to come back if it was a service, and otherwise starts the node in this process.
//!
//! [`wire`] defines what goes over the socket. [`server`], [`connection`] and [`requests`] are the node's end of it,
//! [`remote`] is the client's end.

mod base64;
mod client;
mod connection;
mod dispatch;
mod events;
mod files;
mod homes;
mod private;
mod private_wire;
mod problem;
mod remote;
mod requests;
mod room;
mod server;
#[cfg(unix)]
mod socket;
#[cfg(windows)]
#[path = "pipe.rs"]
mod socket;
mod verified;
mod visits;
mod wire;

pub(crate) use base64::listed_len;
pub(crate) use client::{Client, OpenError, running_node};
pub(crate) use events::{Events, Notification};
pub(crate) use files::UPLOAD_PART;
pub(crate) use homes::wire::HomeRequest;
pub(crate) use private_wire::PrivateRequest;
pub(crate) use problem::Problem;
pub(crate) use room::Room;
pub(crate) use verified::{Judged, Step, Wrong};
pub(crate) use wire::{FrontEnd, IMPORT_PAGE, MAX_FOUND};

#[cfg(test)]
mod tests;
