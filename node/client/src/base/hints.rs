//! How a text suggests what to do next.

/// What a user types before the name of a command. Texts that suggest a command take one of these as their `prefix`.
pub(crate) const CHAT_PREFIX: &str = "/";
pub(crate) const SHELL_PREFIX: &str = "distchat ";
