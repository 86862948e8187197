//! The process itself: standard streams, the log, signals, exit codes and HTTP listeners.

pub(crate) mod credential;
pub(crate) mod diagnostics;
mod encoding;
pub(crate) mod escape;
pub(crate) mod exit;
pub(crate) mod input;
pub(crate) mod job;
pub(crate) mod listener;
pub(crate) mod open_files;
pub(crate) mod output;
pub(crate) mod paste;
pub(crate) mod priority;
pub(crate) mod private;
pub(crate) mod prompt;
pub(crate) mod signals;
pub(crate) mod system;
