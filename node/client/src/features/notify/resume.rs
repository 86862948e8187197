//! Finds the messages whose notifications an earlier run has left in the spool.

use std::collections::BTreeSet;
use std::time::Duration;

use distchat_node::{Key, Page, RoomName, Update};

use super::event::NotifyEvent;
use crate::rpc::Client;

/// Rooms open one by one after the start, so they are listed this many times.
const MAX_POLLS: u32 = 300;
const POLL_INTERVAL: Duration = Duration::from_secs(1);

pub(super) struct Search {
    missing: BTreeSet<Key>,
    searched: BTreeSet<RoomName>,
    polls: u32,
}

impl Search {
    pub(super) fn new(keys: BTreeSet<Key>) -> Self {
        Self { missing: keys, searched: BTreeSet::new(), polls: 0 }
    }

    /// Waits for further notifications. Returns `None` once all are found, or the time is up.
    pub(super) async fn more(&mut self, node: &Client) -> Option<Vec<NotifyEvent>> {
        while !self.missing.is_empty() && self.polls < MAX_POLLS {
            self.polls += 1;
            let mut found = Vec::new();
            for event in self.read_new_rooms(node).await.into_iter().filter_map(NotifyEvent::of) {
                let was_missing = self.missing.remove(&event.key);
                if was_missing {
                    found.push(event);
                }
            }
            if !found.is_empty() {
                return Some(found);
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        None
    }

    /// Returns the keys that no open room has: their messages have expired, or their rooms were left.
    pub(super) fn into_missing(self) -> BTreeSet<Key> {
        self.missing
    }

    /// Returns the missing lines of the rooms that have opened since the last call, and the invitations.
    async fn read_new_rooms(&mut self, node: &Client) -> Vec<Update> {
        let mut updates = Vec::new();
        let searched_before = self.searched.len();
        for info in node.rooms() {
            if self.searched.contains(&info.name) {
                continue;
            }
            let Some(room) = node.room(&info.name) else { continue };
            let keys = self.missing.iter().copied().collect();
            // A room that cannot be read is tried again.
            let Ok(lines) = room.lines(Page::These(keys)).await else { continue };
            for line in lines {
                updates.push(Update::Notification { room: info.name.clone(), line: Box::new(line) });
            }
            self.searched.insert(info.name);
        }
        // Invitations come in conversations, so a room that has opened may bring more.
        let has_new_room = self.searched.len() > searched_before;
        if has_new_room {
            for invitation in node.invitations().await.unwrap_or_default() {
                updates.push(Update::Invited(Box::new(invitation)));
            }
        }
        updates
    }
}
