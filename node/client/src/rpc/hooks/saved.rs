//! The hooks in the profile's `hooks.json`.

use std::fs;
use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::path::Path;

use distchat_node::durable;
use distchat_node::{BotName, Node, Room, RoomId, RoomName, Topic};
use serde::{Deserialize, Serialize};
use tokio::task::spawn_blocking;

use super::error::HookError;
use crate::base::http::credential::Credential;

const FILE: &str = "hooks.json";

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Saved {
    pub(super) address: Option<SocketAddr>,
    pub(super) hooks: Vec<SavedHook>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct SavedHook {
    pub(super) name: BotName,
    pub(super) token: Credential,
    pub(super) target: Target,
}

/// Where a hook posts.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct Target {
    /// What the room was called last. A private room is never looked up by it, since an alias may come to mean another room.
    room: RoomName,
    /// Finds the room and its successors. `None` if the hook stays in a public room, which the user has chosen although
    /// it had a successor.
    topic: Option<Topic>,
}

impl Target {
    pub(super) fn of(node: &Node, room: &Room) -> Self {
        let topic = RoomId::of(room.full_name()).topic();
        let is_public_with_successor = !room.name().is_alias() && node.current_room(topic).is_some();
        let topic = if is_public_with_successor { None } else { Some(topic) };
        Self { room: room.name().clone(), topic }
    }

    /// Returns the room, or its last successor.
    pub(super) fn current(&self, node: &Node) -> Result<RoomName, HookError> {
        match self.topic.and_then(|topic| node.current_room(topic)) {
            Some((alias, _)) => Ok(alias),
            None if self.room.is_public() => Ok(self.room.clone()),
            None => Err(HookError::Forgotten(self.room.clone())),
        }
    }

    /// Points this target at its room's last successor. Returns whether that is a change.
    pub(super) fn follow(&mut self, node: &Node) -> bool {
        let Some((room, topic)) = self.topic.and_then(|topic| node.current_room(topic)) else { return false };
        let successor = Self { room, topic: Some(topic) };
        let has_changed = successor != *self;
        *self = successor;
        has_changed
    }

    /// Returns the room's current name, or else the name that was saved.
    pub(super) fn display_name(&self, node: &Node) -> RoomName {
        self.current(node).unwrap_or_else(|_| self.room.clone())
    }
}

impl Saved {
    pub(super) async fn load(profile: &Path) -> Result<Self, HookError> {
        let path = profile.join(FILE);
        let read = spawn_blocking(move || match fs::read(path) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(Self::default()),
            read => Ok(serde_json::from_slice(&read?)?),
        });
        read.await.map_err(io::Error::from).flatten().map_err(|error| HookError::Unreadable(profile.join(FILE), error))
    }

    pub(super) async fn store(&self, profile: &Path) -> Result<(), HookError> {
        let saved = self.clone();
        let directory = profile.to_owned();
        let written = spawn_blocking(move || saved.write(&directory)).await;
        written.map_err(io::Error::from).flatten().map_err(|error| HookError::Unwritable(profile.join(FILE), error))
    }

    fn write(&self, profile: &Path) -> io::Result<()> {
        let json = serde_json::to_vec(self)?;
        durable::write(&profile.join(FILE), &json)
    }
}

/// Lists a profile's hooks for a notice, if it has any. A damaged file is reported when the node starts.
pub async fn names_in(profile: &Path) -> Option<String> {
    let hooks = Saved::load(profile).await.ok()?.hooks;
    let names: Vec<_> = hooks.iter().map(|hook| format!("{} in {}", hook.name, hook.target.room)).collect();
    if names.is_empty() { None } else { Some(names.join(", ")) }
}
