//! What users are told of hooks.

use distchat_node::RoomName;
use serde_json::{Value, json};

use crate::base::escape::visible;
use crate::rpc::hooks::Hook;

#[derive(Clone, Debug)]
pub enum HookReport {
    Added(Hook),
    Listed(Hook),
    Removed { room: RoomName, name: String },
}

impl HookReport {
    /// Returns the data, and a notice.
    pub fn text(&self) -> (Vec<String>, Option<String>) {
        match self {
            Self::Added(hook) => (vec![hook.url.expose().clone()], hook.warning()),
            Self::Listed(hook @ Hook { room, name, url, .. }) => {
                (vec![visible(&format!("{}  {room}  {name}", url.expose())).into_owned()], hook.warning())
            }
            Self::Removed { room, name } => (Vec::new(), Some(format!("the webhook {name} in {room} is removed"))),
        }
    }

    pub fn json(&self) -> Value {
        match self {
            Self::Added(hook) | Self::Listed(hook) => {
                json!({"event": "hook", "room": hook.room, "name": hook.name, "url": hook.url, "problem": hook.problem})
            }
            Self::Removed { room, name } => json!({"event": "hook-removed", "room": room, "name": name}),
        }
    }
}
