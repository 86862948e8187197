//! What a command reads from the person at the terminal.

pub(super) mod job;
pub(super) mod paste;
pub(super) mod prompt;
