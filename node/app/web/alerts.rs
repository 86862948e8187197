//! The node's alerts, as the owner's page gets them.

use distchat_node::RoomName;
use serde_json::{Value, json};

use crate::client::question::{Question, alert};
use crate::client::rpc::Client;
use crate::client::slash::Command;
use crate::process::escape::visible;

pub(super) async fn list(node: &Client, current: Option<&RoomName>) -> Value {
    let encode = |alert: alert::Alert| {
        let text: Vec<_> = alert.text.lines().map(visible).collect();
        let answers = alert.answers.iter().map(|(label, line)| json!({"label": visible(label), "line": line}));
        json!({
            "room": alert.room, "title": alert.title, "summary": visible(&alert.summary), "text": text,
            "answers": answers.collect::<Value>(), "is_new": alert.is_new,
        })
    };
    alert::all(node, current).await.into_iter().map(encode).collect()
}

/// Returns the question about a line for a room that others have moved on from.
pub(super) async fn check(node: &Client, line: &str, command: &Command, room: &RoomName) -> Option<Question> {
    if !room.is_alias() || room.is_conversation() {
        return None;
    }
    alert::of_moves(node).await.iter().find_map(|alert| alert.check(line, command, room))
}
