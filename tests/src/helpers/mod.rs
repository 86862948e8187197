//! The steps that the tests of several features share. What only one feature needs is in that feature's folder.
#![allow(missing_docs, reason = "a comment must say more than a name")]

pub mod budget;
pub mod chats;
pub mod command;
#[cfg(unix)]
pub mod desktop;
pub mod devices;
pub mod disk;
pub mod files;
pub mod hostile;
pub mod page;
pub mod private;
pub mod random;
pub mod relay;
#[cfg(unix)]
pub mod release;
#[cfg(unix)]
pub mod screen;
#[cfg(unix)]
pub mod shell;
#[cfg(unix)]
pub mod socket;
pub mod team;
pub mod wait;
pub mod webhook;
