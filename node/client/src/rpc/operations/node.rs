//! The operations on the whole node. Most correspond to a method of [`distchat_node::Node`].

use distchat_node::{
    AuthorId, Code, Counters, Found, GuestId, LineCount, Multiaddr, Query, Remembered, RoomName, RoomUsage, SeenRoom,
    StoredRoom,
};
use serde::{Deserialize, Serialize};

use super::ClientSession;
use crate::rpc::{MAX_FOUND, Problem, Step, operations};

/// Search words that make the node panic, for tests.
#[cfg(test)]
pub(crate) const CRASHES: &str = "crashes whoever looks";

/// A room that connected peers are in.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Seen {
    /// The first digits of the room's gossip topic, which is all that peers tell of it.
    pub topic: String,
    pub name: Option<RoomName>,
    pub peers: usize,
}

// Each `fn` becomes async, and returns a `Result` with a `Problem`. `rpc/operation.rs` explains the rest.
operations! {
    impl ClientSession, with stubs;

    /// Asks for events and states from now on, also of these `rooms`. The socket's connection sends them.
    #[operation("watch", Idempotent)]
    fn watch(&self, #[serde(default)] rooms: Vec<RoomName>) {
        for room in rooms {
            self.watched.add(room);
        }
        Ok(())
    }

    #[operation("guest", Read, answer = "author")]
    fn guest_author(&self, guest: GuestId) -> AuthorId {
        Ok(self.node.guest_author(guest))
    }

    /// Returns at most [`MAX_FOUND`] messages.
    #[operation("find", Read, answer = "found")]
    fn find(&self, query: Query, limit: usize) -> Found {
        #[cfg(test)]
        assert_ne!(query.words, CRASHES);
        Ok(self.node.find(&query, limit.min(MAX_FOUND)).await?)
    }

    #[operation("line-counts", Read)]
    fn line_counts(&self, room: Option<RoomName>) -> Vec<LineCount> {
        Ok(self.node.line_counts(room.as_ref()).await?)
    }

    /// Returns the rooms in the history, open or not.
    #[operation("stored-rooms", Read)]
    fn stored_rooms(&self) -> Vec<StoredRoom> {
        let mut rooms = self.node.stored_rooms().await?;
        let joined = self.node.state().joined;
        // Opening a room stores it. A public room that was only looked into, and stayed empty, may be a typo.
        rooms.retain(|room| {
            let is_unused = room.name.is_public() && room.messages == 0 && !joined.contains(&room.name);
            let is_kept_open = self.node.room(&room.name).is_some() && !self.visits.is_only_visited(&room.name);
            !is_unused || is_kept_open
        });
        Ok(rooms)
    }

    #[operation("has-left", Read)]
    fn has_left(&self, room: RoomName) -> bool {
        Ok(self.node.has_left(&room))
    }

    #[operation("is-by-invitation", Read)]
    fn is_by_invitation(&self, room: RoomName) -> bool {
        Ok(self.node.is_by_invitation(&room))
    }

    #[operation("usage", Read)]
    fn usage(&self) -> Vec<RoomUsage> {
        Ok(self.node.usage().await?)
    }

    #[operation("seen-rooms", Read)]
    fn seen_rooms(&self, at_most: usize) -> Vec<Seen> {
        let seen = |SeenRoom { topic, name, peers }| Seen { topic: topic.short(), name, peers: peers.len() };
        Ok(self.node.seen_rooms(at_most).await?.into_iter().map(seen).collect())
    }

    /// Starts or continues the verification of the whole history. Returns `None` at its end.
    #[operation("verify-step", Read, answer = "verified")]
    fn verify_step(&self) -> Option<Step> {
        let mut verification = self.verification.lock().await;
        let mut running = match verification.take() {
            Some(running) => running,
            None => self.node.verify().await?,
        };
        let step = running.step().await?.map(Step::from);
        // After the last step the verification is dropped, and the next request starts a new one.
        if step.is_some() {
            *verification = Some(running);
        }
        Ok(step)
    }

    #[operation("in-hall", Read)]
    fn is_in_hall(&self) -> bool {
        Ok(self.node.is_in_hall())
    }

    #[operation("counters", Read)]
    fn counters(&self) -> Counters {
        Ok(self.node.counters())
    }

    /// With `remember`, later runs dial the address, too, once it has worked.
    #[operation("connect", Idempotent)]
    fn connect(&self, address: Multiaddr, #[serde(default)] remember: bool) {
        if remember {
            self.node.remember(address).await?;
        } else {
            self.node.connect(address).await?;
        }
        Ok(())
    }

    #[operation("addresses", Read)]
    fn remembered(&self) -> Vec<Remembered> {
        Ok(self.node.remembered())
    }

    #[operation("forget", Once)]
    fn forget(&self, address: Multiaddr) {
        let unknown = Problem::new(Code::UnknownAddress, format!("{address} is not a remembered address, and no connection to it is being tried"));
        let was_known = self.node.forget(address).await?;
        if was_known { Ok(()) } else { Err(unknown) }
    }
}
