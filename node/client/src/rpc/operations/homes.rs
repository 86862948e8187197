//! The operations on home networks. Each corresponds to the method of [`distchat_node::Node`] with its name.

use distchat_node::{AuthorId, HeldPeer, HomeGuard, Homes, NetworkId, RoomName};

use super::ClientSession;
use crate::rpc::{Problem, operations};

// Each `fn` becomes async, and returns a `Result` with a `Problem`. `rpc/operation.rs` explains the rest.
operations! {
    impl ClientSession, with stubs;

    #[operation("home-guard", Read)]
    fn home_guard(&self) -> HomeGuard {
        Ok(self.node.home_guard())
    }

    #[operation("set-home-guard", Idempotent)]
    fn set_home_guard(&self, on: bool) {
        Ok(self.node.set_home_guard(on)?)
    }

    #[operation("held-peers", Read)]
    fn held_peers(&self) -> Vec<HeldPeer> {
        Ok(self.node.held_peers().await?)
    }

    /// Notes that the user was asked about the held peers of a room, and has not let them in.
    #[operation("keep-held", Idempotent, page = Owner)]
    fn keep_held(&self, room: RoomName) {
        Ok(self.node.keep_held(&room).await?)
    }

    #[operation("admit-author", Idempotent)]
    fn admit_author(&self, room: RoomName, author: AuthorId) {
        Ok(self.node.admit_author(&room, author).await?)
    }

    #[operation("homes", Idempotent)]
    fn homes(&self, room: RoomName) -> Homes {
        Ok(self.node.homes(&room).await?)
    }

    #[operation("add-home", Idempotent, answer = "homes")]
    fn add_home(&self, room: RoomName) -> Homes {
        Ok(self.node.add_home(&room).await?)
    }

    #[operation("remove-home", Idempotent)]
    fn remove_home(&self, room: RoomName, home: NetworkId) {
        Ok(self.node.remove_home(&room, &home)?)
    }
}
