//! The operations on webhooks.

use std::net::SocketAddr;

use distchat_node::{BotName, Code, RoomName};

use super::ClientSession;
use crate::rpc::hooks::{Hook, HookError, KeepOpen};
use crate::rpc::visits::Visits;
use crate::rpc::{Problem, operations};

// Each `fn` becomes async, and returns a `Result` with a `Problem`. `rpc/operation.rs` explains the rest.
operations! {
    impl ClientSession, with stubs;

    #[operation("hooks", Idempotent, page = Owner)]
    fn hooks(&self) -> Vec<Hook> {
        Ok(self.hooks.list(&self.node).await?)
    }

    /// Joins the room. Returns the same hook if the room has one of this name.
    #[operation("hook-add", Idempotent, answer = "hook", page = Owner)]
    fn add_hook(&self, room: RoomName, name: String) -> Hook {
        let name = name.trim().parse::<BotName>().map_err(|error| Problem::new(Code::BadHook, error.to_string()))?;
        let room = self.node.join(&room).await?;
        Ok(self.hooks.add(&self.node, room.name(), name).await?)
    }

    #[operation("hook-remove", Once, answer = "room", page = Owner)]
    fn remove_hook(&self, name: String, room: Option<RoomName>) -> RoomName {
        Ok(self.hooks.remove(&self.node, room.as_ref(), name.trim()).await?)
    }

    /// Lets the hooks of a room post in another, with the same URLs. Returns them.
    #[operation("hook-move", Once, answer = "hooks")]
    fn move_hooks(&self, from: RoomName, to: RoomName) -> Vec<Hook> {
        // Joining may create a room, so it waits until there is something to move.
        self.hooks.check_move(&self.node, &from, &to).await?;
        let room = self.node.join(&to).await?;
        Ok(self.hooks.move_all(&self.node, &from, room.name()).await?)
    }

    #[operation("hook-listen", Idempotent)]
    fn serve_hooks_on(&self, address: SocketAddr) {
        Ok(self.hooks.listen(&self.node, address).await?)
    }
}

impl ClientSession {
    /// Lets the webhooks follow their rooms to any successors. Call it before a room is forgotten.
    ///
    /// Forgetting must work on a full disk, so a failure is only a warning.
    pub(super) async fn follow_hooks(&self) {
        if let Err(error) = self.hooks.follow(&self.node).await {
            tracing::warn!("a webhook may lose its room, so check `distchat hook list`: {error}");
        }
    }
}

impl KeepOpen for Visits {
    fn keep_open(&self, room: &RoomName) {
        // A room that is opened without a visitor stays open.
        self.open(room, None);
    }
}

impl From<HookError> for Problem {
    fn from(error: HookError) -> Self {
        Self::new(error.code(), error.to_string())
    }
}
