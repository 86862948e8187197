//! People who meet only through a relay, and are never online together.

mod gap;
pub(crate) mod joining;
