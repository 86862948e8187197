//! The limit that the dialler keeps.

#[path = "../../../../node/src/net/limits/dials.rs"]
pub(super) mod dials;
