//! Keeps a chat's copy of [`TeamRooms`] current.

use distchat_node::Update;

use super::Watched;
use crate::features::team::rooms::TeamRooms;
use crate::rpc::{Client, Notification};

/// Reads the teams' rooms whenever they may have changed, but only while somebody awaits [`Self::changed`].
pub struct TeamWatcher {
    rooms: Watched<TeamRooms>,
}

impl TeamWatcher {
    pub fn new(node: Client) -> Self {
        Self { rooms: Watched::new(node, |node| async move { TeamRooms::read(&node).await }) }
    }

    /// Notes what an update may have changed.
    pub fn follow(&mut self, notification: &Notification) {
        let may_have_changed = matches!(
            notification,
            Notification::Back | Notification::Update(Update::Team { .. } | Update::Lagged { .. })
        );
        if may_have_changed {
            self.rooms.poll();
        }
    }

    /// Waits until the rooms are new. Cancel safe.
    pub async fn changed(&mut self) -> TeamRooms {
        self.rooms.changed().await
    }
}
