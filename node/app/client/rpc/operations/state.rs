//! The operations on the profile's state. Front ends call them through [`crate::client::profile`], which also works with a
//! released node.

use distchat_node::{ProfileState, RoomName, StateChange, Unread};

use super::ClientSession;
use crate::client::rpc::{Problem, operations};

operations! {
    impl ClientSession, with stubs;

    #[operation("profile-state", Read, page = Owner)]
    fn profile_state(&self) -> ProfileState {
        Ok(self.node.state())
    }

    #[operation("change-state", Idempotent, page = Owner)]
    fn change_state(&self, change: StateChange) {
        Ok(self.node.change_state(change)?)
    }

    #[operation("unread", Idempotent, page = Owner)]
    fn unread(&self, room: RoomName) -> Unread {
        Ok(self.node.unread(&room).await?)
    }
}
