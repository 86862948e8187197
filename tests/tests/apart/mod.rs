//! People who meet only through a relay, and are never online together.

pub(crate) mod files;
pub(crate) mod gap;
pub(crate) mod joining;
