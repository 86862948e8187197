//! The alerts about what `retire` has left with the user's old key.

use distchat_node::RoomName;

use super::alert::Alert;
use crate::features::devices::old_key::{messages_hint, teams_reminder};
use crate::rpc::Client;

const TITLE: &str = "your old key";

/// Returns the alerts for a user who is in the room `current`.
pub(super) async fn alerts(node: &Client, current: Option<&RoomName>) -> Vec<Alert> {
    let mut alerts = Vec::new();
    if let Some(reminder) = teams_reminder(node).await {
        alerts.push(still_in_team(&reminder));
    }
    // In an empty conversation, the user may wonder where their messages are.
    if let Some(room) = current
        && is_empty_conversation(node, room)
        && let Some(whereabouts) = messages_hint(node).await
    {
        alerts.push(messages_elsewhere(room, &whereabouts));
    }
    alerts
}

fn is_empty_conversation(node: &Client, room: &RoomName) -> bool {
    room.is_conversation() && node.room_info(room).is_some_and(|info| info.messages == 0)
}

fn still_in_team(reminder: &str) -> Alert {
    Alert {
        title: TITLE,
        room: None,
        summary: "your old key may still be in a team".to_owned(),
        text: format!("{reminder}."),
        hint: "quit, and repeat your `retire` command",
        answers: Vec::new(),
        is_new: false,
        moved: None,
    }
}

fn messages_elsewhere(room: &RoomName, whereabouts: &str) -> Alert {
    let summary = "any earlier messages are with your old key".to_owned();
    let alert = Alert::notice(TITLE, room, summary, format!("{whereabouts}."));
    Alert { hint: "/search says where", ..alert }
}
