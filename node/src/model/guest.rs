//! Guests: people who write through a node that is not theirs.

use serde::{Deserialize, Serialize};

/// Names a guest of a profile. The guest's key is derived from this number and the profile's key, so the number is no
/// secret, and means the same author after a restart.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct GuestId(pub u32);
