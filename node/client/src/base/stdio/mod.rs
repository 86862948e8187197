//! The standard streams and the log. None of them blocks the chat.

pub mod diagnostics;
pub mod input;
pub mod output;
