//! Limits on what connections and requests may cost.

pub(super) mod admission;
pub(super) mod allowance;
pub(super) mod budget;
pub(super) mod connections;
pub(super) mod dials;
pub(super) mod handshakes;
pub(super) mod origin;
