//! The operations on the profile's state.

use distchat_node::{ProfileState, RoomName, StateChange, Unread};

use super::ClientSession;
use crate::rpc::{Problem, operations};

// Each `fn` becomes async, and returns a `Result` with a `Problem`. `rpc/operation.rs` explains the rest.
operations! {
    impl ClientSession, with stubs;

    #[operation("profile-state", Read)]
    fn profile_state(&self) -> ProfileState {
        Ok(self.node.state())
    }

    #[operation("change-state", Idempotent)]
    fn change_state(&self, change: StateChange) {
        Ok(self.node.change_state(change)?)
    }

    #[operation("unread", Idempotent)]
    fn unread(&self, room: RoomName) -> Unread {
        Ok(self.node.unread(&room).await?)
    }
}
