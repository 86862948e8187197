//! Tells the user when a mention has not reached a colleague. The check follows the post, so it delays none.

use std::collections::BTreeMap;

use distchat_node::{Key, Person, RoomName};
use futures::FutureExt;
use futures::future::BoxFuture;

use super::groups;
use super::report::name;
use crate::rpc::Client;

/// Returns a notice for each colleague who misses a mention in the user's lines from `first` to `last`. Somebody who has
/// lost a group message is invited again instead, if possible.
pub async fn check(node: Client, room: RoomName, first: Key, last: Key) -> Vec<String> {
    if room.team().is_none() {
        return Vec::new();
    }
    let mut unreached = find_unreached(&node, &room, first, last).await;
    if !unreached.is_empty() {
        let has_tried = Box::pin(groups::invite_again(&node, &room)).await;
        if has_tried {
            unreached = find_unreached(&node, &room, first, last).await;
        }
    }
    let names = unreached.iter().map(name);
    names.map(|name| format!("{name} does not receive {room}, and was not notified; send a direct message")).collect()
}

async fn find_unreached(node: &Client, room: &RoomName, first: Key, last: Key) -> Vec<Person> {
    match node.unreached_members(room.clone(), first, last).await {
        Ok(unreached) => unreached,
        // The user may have left the room. The lines are stored all the same.
        Err(problem) => {
            tracing::debug!(%room, %problem, "it is not known whether the mentions arrive");
            Vec::new()
        }
    }
}

/// Checks the posts of a chat, one room at a time.
pub struct MentionChecks {
    node: Client,
    /// The first and the last unchecked line of each room.
    waiting: BTreeMap<RoomName, (Key, Key)>,
    running: Option<BoxFuture<'static, Vec<String>>>,
}

impl MentionChecks {
    pub fn new(node: Client) -> Self {
        Self { node, waiting: BTreeMap::new(), running: None }
    }

    pub fn add(&mut self, room: &RoomName, posted: Key) {
        if room.team().is_some() {
            let (first, last) = self.waiting.entry(room.clone()).or_insert((posted, posted));
            *first = posted.min(*first);
            *last = posted.max(*last);
        }
    }

    /// Returns the notices of the next check, or `None` if nothing is to be checked. Cancel safe.
    pub async fn next(&mut self) -> Option<Vec<String>> {
        if self.running.is_none() {
            let (room, (first, last)) = self.waiting.pop_first()?;
            self.running = Some(check(self.node.clone(), room, first, last).boxed());
        }
        let notices = self.running.as_mut()?.await;
        self.running = None;
        Some(notices)
    }
}
