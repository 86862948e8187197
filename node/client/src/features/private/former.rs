//! Warns of *former colleagues*: people who have left a team of the user, or were removed from it. They are out of the
//! team's rooms, but direct messages and private rooms still reach them.

use std::collections::{BTreeMap, BTreeSet};

use distchat_node::{Acquaintance, AuthorId, Contact, RoomName};
use futures::FutureExt;
use futures::future::BoxFuture;

use super::report::person;
use crate::rpc::Client;
use crate::rpc::namesakes::departure;

/// Returns all former colleagues, or those who can read a room. A node of an older release knows of none.
pub async fn list(node: &Client, room: Option<&RoomName>) -> Vec<Acquaintance> {
    if !node.capabilities().teams || room.is_some_and(|room| !needs_check(room)) {
        return Vec::new();
    }
    node.former_colleagues(room.cloned()).await.unwrap_or_else(|problem| {
        tracing::debug!(%problem, "it is not known who has left the user's teams");
        Vec::new()
    })
}

/// Whether a former colleague may read a room unexpectedly. Anybody can read a public room, and only members a team's.
fn needs_check(room: &RoomName) -> bool {
    !room.is_public() && room.team().is_none()
}

/// Returns the former colleagues among these authors.
pub(crate) async fn among(node: &Client, authors: &[AuthorId]) -> Vec<Acquaintance> {
    let mut former = list(node, None).await;
    former.retain(|known| authors.contains(&known.person.author));
    former
}

/// Returns a warning for each former colleague who can read a room.
pub async fn warnings(node: &Client, room: &RoomName) -> Vec<String> {
    notices(&list(node, Some(room)).await, Some(room))
}

/// Returns the namesakes that may be a contact's new key. If the contact has left a team, a colleague is somebody else.
pub(super) async fn possible_new_keys(node: &Client, contact: &Contact) -> Vec<AuthorId> {
    let mut keys = contact.namesakes.clone();
    let has_left = !among(node, &[contact.author]).await.is_empty();
    if has_left {
        let namesakes = node.acquaintances(keys.clone()).await.unwrap_or_default();
        for colleague in namesakes.iter().filter(|known| !known.teams.is_empty()) {
            keys.retain(|key| *key != colleague.person.author);
        }
    }
    keys
}

pub(crate) fn notices(former: &[Acquaintance], room: Option<&RoomName>) -> Vec<String> {
    former.iter().map(|known| notice(known, room)).collect()
}

/// Says that somebody has left, and what they still get. The caller must escape it.
pub fn notice(known: &Acquaintance, room: Option<&RoomName>) -> String {
    let fact = format!("{} {}", person(&known.person), departure(known));
    match room {
        None => fact,
        Some(room) if room.is_conversation() => format!("{fact}, but still gets your direct messages"),
        Some(room) => format!("{fact}, but can still read {room}"),
    }
}

/// Warns a front end that shows no alerts, once for each room and person. The checks delay no post.
pub(crate) struct ReaderChecks {
    node: Client,
    waiting: BTreeSet<RoomName>,
    running: Option<BoxFuture<'static, (RoomName, Vec<Acquaintance>)>>,
    /// Whom the last check of each room has found.
    found: BTreeMap<RoomName, BTreeSet<AuthorId>>,
}

impl ReaderChecks {
    pub(crate) fn new(node: Client) -> Self {
        Self { node, waiting: BTreeSet::new(), running: None, found: BTreeMap::new() }
    }

    pub(crate) fn add(&mut self, room: &RoomName) {
        if needs_check(room) {
            self.waiting.insert(room.clone());
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.waiting.is_empty() && self.running.is_none()
    }

    /// Returns the new warnings of the next check, or `None` if nothing is to be checked. Cancel safe.
    pub(crate) async fn next(&mut self) -> Option<Vec<String>> {
        if self.running.is_none() {
            let room = self.waiting.pop_first()?;
            let node = self.node.clone();
            let checking = async move {
                let former = list(&node, Some(&room)).await;
                (room, former)
            };
            self.running = Some(checking.boxed());
        }
        let (room, mut former) = self.running.as_mut()?.await;
        self.running = None;
        let authors = former.iter().map(|known| known.person.author).collect();
        let found_before = self.found.insert(room.clone(), authors).unwrap_or_default();
        former.retain(|known| !found_before.contains(&known.person.author));
        Some(notices(&former, Some(&room)))
    }
}
