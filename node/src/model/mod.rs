//! Plain data: messages, events, errors, reports and limits.

pub(crate) mod cursor;
pub(crate) mod day;
pub(crate) mod devices;
pub(crate) mod error;
pub(crate) mod event;
pub(crate) mod file;
pub(crate) mod guest;
pub(crate) mod home;
pub(crate) mod inbox;
pub(crate) mod kinds;
pub(crate) mod limits;
pub(crate) mod line;
pub(crate) mod lookalike;
mod person;
pub(crate) mod post;
pub(crate) mod presence;
pub(crate) mod private;
pub(crate) mod reactions;
pub(crate) mod search;
pub(crate) mod secret;
pub(crate) mod serial;
pub(crate) mod state;
pub(crate) mod team;
pub(crate) mod text;
pub(crate) mod update;
pub(crate) mod verify;
