//! The operations that say who is typing, and which guests are online.

use distchat_node::{GuestId, RoomName};

use super::ClientSession;
use crate::rpc::{Problem, operations};

// Each `fn` becomes async, and returns a `Result` with a `Problem`. `rpc/operation.rs` explains the rest.
operations! {
    impl ClientSession, with stubs;

    #[operation("set-typing", Idempotent)]
    fn set_typing(&self, room: RoomName, guest: Option<GuestId>, typing: bool) {
        let room = self.room(room)?;
        match guest {
            Some(guest) => room.set_guest_typing(guest, typing)?,
            None => room.set_typing(typing)?,
        }
        Ok(())
    }

    #[operation("set-guest-online", Idempotent)]
    fn set_guest_online(&self, room: RoomName, guest: GuestId, online: bool) {
        Ok(self.room(room)?.set_guest_online(guest, online)?)
    }
}
