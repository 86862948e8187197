//! Finding damage in a history, and repairing it.

pub(super) mod audit;
pub(super) mod check;
pub(super) mod copy;
pub(super) mod file_watch;
pub(super) mod indexes;
pub(super) mod mend;
pub(super) mod salvage;
pub(super) mod scrub;
pub(super) mod suspects;
