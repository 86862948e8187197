//! What people in a room are doing at this moment. None of it is stored.

use std::time::Duration;

use distchat_crdt::AuthorId;
use serde::{Deserialize, Serialize};

/// An author who is typing in a room.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Typist {
    /// The author. [`crate::Room::members`] has the name.
    pub author: AuthorId,
    /// Whether to hide this from the user: the typist is the user or is muted, or the user has
    /// [turned typing off](crate::StateChange::Typing). The user's guests see it all the same.
    pub hidden: bool,
}

impl Typist {
    /// How often a front end repeats [`crate::Room::set_typing`] while keys are pressed, and how often
    /// [`crate::Update::Presence`] is repeated while anybody is typing.
    pub const RENEWAL: Duration = Duration::from_secs(3);
}
