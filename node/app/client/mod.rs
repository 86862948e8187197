//! What all front ends share: access to the node, slash commands, the outbox, and reports as text and JSON.

pub(crate) mod catch_up;
pub(crate) mod counts;
pub(crate) mod devices;
pub(crate) mod emoji;
pub(crate) mod execute;
mod exit;
pub(crate) mod homes;
pub(crate) mod hooks;
mod json;
pub(crate) mod memory;
pub(crate) mod nearby;
pub(crate) mod notify;
pub(crate) mod outbox;
pub(crate) mod printer;
pub(crate) mod private;
pub(crate) mod profile;
pub(crate) mod question;
pub(crate) mod report;
pub(crate) mod rpc;
pub(crate) mod search;
pub(crate) mod service;
pub(crate) mod session;

pub(crate) mod address;
pub(crate) mod clock;
pub(crate) mod files;
pub(crate) mod slash;
pub(crate) mod team;
#[cfg(test)]
pub(crate) mod testing;
pub(crate) mod text;
pub(crate) mod units;
