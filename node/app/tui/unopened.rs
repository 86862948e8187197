//! The rooms that are still to be opened at the start.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use distchat_node::RoomName;

/// Rooms that are opened one after another. The user may leave one before its turn.
#[derive(Clone, Debug, Default)]
pub(super) struct Unopened(Arc<Mutex<VecDeque<RoomName>>>);

impl Unopened {
    pub(super) fn new(rooms: Vec<RoomName>) -> Self {
        Self(Arc::new(Mutex::new(rooms.into())))
    }

    /// Removes a room, so that it is not opened.
    pub(super) fn leave(&self, name: &RoomName) {
        self.rooms().retain(|room| room != name);
    }

    fn rooms(&self) -> MutexGuard<'_, VecDeque<RoomName>> {
        // A poisoned queue can be used: nothing that may panic runs while it is locked.
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Iterator for Unopened {
    type Item = RoomName;

    fn next(&mut self) -> Option<RoomName> {
        self.rooms().pop_front()
    }
}

#[cfg(test)]
mod tests {
    use distchat_node::Config;

    use super::*;
    use crate::client::rpc::{Client, FrontEnd};
    use crate::client::session;
    use crate::client::testing::room_name;

    #[tokio::test]
    async fn a_room_that_is_left_before_its_turn_is_not_opened() {
        let config = Config { memory: true, offline: true, ..Config::default() };
        let node = Client::start(config, FrontEnd::Chat).await.unwrap();
        let [first, left, last] = ["a", "b", "c"].map(room_name);
        let unopened = Unopened::new(vec![first.clone(), left.clone(), last.clone()]);
        // The user leaves the second room while the first one is being opened.
        let rooms = unopened.clone().inspect(|_| unopened.leave(&left));
        session::open(node.clone(), rooms, None).await;
        let open: Vec<RoomName> = node.rooms().into_iter().map(|room| room.name).collect();
        assert_eq!(open, [first, last]);
        node.shutdown().await;
    }
}
