//! A webhook, as the node lists it.

use distchat_node::{RoomName, Secret};
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Hook {
    pub room: RoomName,
    pub name: String,
    pub url: Secret<String>,
    /// Why its posts do not arrive.
    pub problem: Option<String>,
}

impl Hook {
    pub fn warning(&self) -> Option<String> {
        Some(format!("the webhook {} in {}: {}", self.name, self.room, self.problem.as_ref()?))
    }

    pub(crate) fn is_on_loopback(&self) -> bool {
        ["http://127.", "http://[::1]"].iter().any(|start| self.url.expose().starts_with(start))
    }
}
