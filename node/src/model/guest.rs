//! Guests: people who write through a node that is not theirs.

use serde::{Deserialize, Serialize};

/// Names a guest of a profile. The guest's key is derived from this number and the profile's key, so the number is no
/// secret, and means the same author after a restart.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct GuestId(pub u32);

/// What a guest's nick ends with. Peers know a guest only by this.
pub const GUEST_MARK: &str = " (guest)";

impl GuestId {
    /// Returns the nick that a guest with this name posts first.
    pub fn nick(name: &str) -> String {
        format!("{name}{GUEST_MARK}")
    }

    pub(crate) fn is_nick(nick: &[u8]) -> bool {
        nick.ends_with(GUEST_MARK.as_bytes())
    }
}
