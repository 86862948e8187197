//! The standard streams and the log. None of them blocks the chat.

pub mod diagnostics;
mod encoding;
pub mod input;
pub mod output;
