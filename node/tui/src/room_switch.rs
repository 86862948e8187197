//! Keeps a text that is meant for one room from going to another.
//!
//! Users type on without waiting for a command such as `/join p/plans`. If the command is slow or fails, the previous room
//! is still on the screen.

use distchat_node::RoomName;

/// How the user's last attempt to go to another room stands.
#[derive(Default)]
pub(super) struct RoomSwitch {
    is_pending: bool,
    is_room_in_doubt: bool,
    /// The room to return to, if the one that `/join` has put on the screen cannot be opened.
    way_back: Option<RoomName>,
}

impl RoomSwitch {
    /// Whether a command that may lead to a private room is under way. Nothing is sent meanwhile.
    pub(super) fn is_pending(&self) -> bool {
        self.is_pending
    }

    pub(super) fn begin(&mut self) {
        self.is_pending = true;
    }

    pub(super) fn end(&mut self, has_succeeded: bool) {
        if self.is_pending && has_succeeded {
            self.confirm_room();
        }
        self.is_pending = false;
    }

    /// Whether the user may believe that they are in another room. The chat then asks before it posts.
    pub(super) fn is_room_in_doubt(&self) -> bool {
        self.is_room_in_doubt
    }

    pub(super) fn doubt_room(&mut self) {
        self.is_room_in_doubt = true;
    }

    pub(super) fn confirm_room(&mut self) {
        self.is_room_in_doubt = false;
    }

    pub(super) fn set_way_back(&mut self, room: Option<RoomName>) {
        self.way_back = room;
    }

    pub(super) fn take_way_back(&mut self) -> Option<RoomName> {
        self.way_back.take()
    }
}
