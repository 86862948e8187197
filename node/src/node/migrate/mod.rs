//! Brings a profile to the current version, once, while it is opened. There is no way back.
//!
//! The invariant: each file says which version it has, and gets the new one in the same atomic write as its new content. So
//! after a kill or a failed write, the next start repeats exactly the steps that are missing.
//!
//! 1. The history runs the scripts that it lacks, see `store/schema.rs`. This comes first, because every release refuses a
//!    history with a later schema than its own.
//! 2. The [`account`] is converted and written. Then the files that it replaces are removed.
//! 3. The [`state`] takes over what was kept elsewhere.

pub(super) mod account;
pub(super) mod state;
#[cfg(test)]
mod tests;

/// The version of a profile. A change to any of its files adds a script to the history's schema, and so raises this.
pub(super) const VERSION: u32 = crate::store::SCHEMA_VERSION;

/// The first version that all files share. Before it, the account had version 1 or 2, and the state had none.
const FIRST_SHARED_VERSION: u32 = 14;
