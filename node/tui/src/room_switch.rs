//! Keeps a text that is meant for one room from going to another.
//!
//! Users type on without waiting for a command such as `/join p/plans`. If the command is slow or fails, the previous room
//! is still on the screen. There are two safeguards:
//!
//! | State | The chat | From | Until |
//! | --- | --- | --- | --- |
//! | *pending* | sends nothing | a command that may lead to a private room | all commands have ended |
//! | *in doubt* | asks before it posts | the user expects another room | the pending command succeeds, the room on the screen changes, or the user chooses to stay |

use distchat_node::RoomName;

/// How the user's last attempt to go to another room stands.
#[derive(Default)]
pub(super) struct RoomSwitch {
    is_pending: bool,
    is_room_in_doubt: bool,
    /// The room to return to, if the one that `/join` has put on the screen cannot be opened.
    way_back: Option<RoomName>,
    /// The text that goes back into the input once the pending command has ended.
    pub(super) greeting: Option<String>,
}

impl RoomSwitch {
    pub(super) fn is_pending(&self) -> bool {
        self.is_pending
    }

    pub(super) fn command_started(&mut self) {
        self.is_pending = true;
    }

    pub(super) fn commands_ended(&mut self, has_succeeded: bool) {
        if self.is_pending && has_succeeded {
            self.is_room_in_doubt = false;
        }
        self.is_pending = false;
    }

    pub(super) fn is_room_in_doubt(&self) -> bool {
        self.is_room_in_doubt
    }

    pub(super) fn user_expects_other_room(&mut self) {
        self.is_room_in_doubt = true;
    }

    pub(super) fn user_knows_room(&mut self) {
        self.is_room_in_doubt = false;
    }

    /// `/join` puts its room on the screen in place of `previous`, before the node has opened it.
    pub(super) fn join_shown_early(&mut self, previous: Option<RoomName>) {
        self.way_back = previous;
        self.is_room_in_doubt = false;
    }

    pub(super) fn take_way_back(&mut self) -> Option<RoomName> {
        self.way_back.take()
    }
}
