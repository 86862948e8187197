//! Marks what is written in conversations that the user has not accepted.
//!
//! Anybody can begin a conversation, so a bot must be able to tell these messages from those that it obeys.

use distchat_node::{Node, RoomName, Standing};
use serde_json::Value;

const MARK: &str = "request";

/// Marks the messages in an answer. `room` is the one that the request names.
pub(super) fn mark_answer(node: &Node, room: Option<&RoomName>, json: String) -> String {
    // A conversation may be named in other ways than by its alias.
    let room = room.filter(|room| !room.is_public()).and_then(|room| node.room(room));
    let alias = room.filter(|room| room.name().is_conversation()).map(|room| room.name().to_string());
    marked(node, alias, &json, false).unwrap_or(json)
}

/// Marks a line with an event or an update, and its messages.
pub(super) fn mark_update(node: &Node, json: String) -> String {
    marked(node, None, &json, true).unwrap_or(json)
}

fn marked(node: &Node, conversation: Option<String>, json: &str, is_update: bool) -> Option<String> {
    if conversation.is_none() && !json.contains(r#""room":"dm/"#) {
        return None;
    }
    let unaccepted = node.contacts().into_iter().filter(|contact| contact.standing != Standing::Accepted);
    let rooms: Vec<String> = unaccepted.map(|contact| contact.room.to_string()).collect();
    if rooms.is_empty() {
        return None;
    }
    let mut value: Value = serde_json::from_str(json).ok()?;
    let is_inside = conversation.is_some_and(|conversation| rooms.contains(&conversation));
    let is_marked = mark(&mut value, &rooms, is_inside, is_update);
    if !is_marked {
        return None;
    }
    if is_update {
        value[MARK] = true.into();
    }
    Some(value.to_string())
}

/// Returns whether anything was marked. Other objects stay as they are: an enum's must have exactly one field.
fn mark(value: &mut Value, rooms: &[String], is_inside: bool, is_update: bool) -> bool {
    match value {
        Value::Array(items) => {
            let mut is_marked = false;
            for item in items {
                is_marked |= mark(item, rooms, is_inside, is_update);
            }
            is_marked
        }
        Value::Object(fields) => {
            let room = fields.get("room").and_then(Value::as_str);
            let is_inside = match room {
                Some(room) => rooms.iter().any(|unaccepted| unaccepted == room),
                None => is_inside,
            };
            let is_message = fields.contains_key("key") && fields.contains_key("author");
            let mut is_marked = is_inside && (is_message || (is_update && room.is_some()));
            if is_marked {
                fields.insert(MARK.into(), true.into());
            }
            for field in fields.values_mut() {
                is_marked |= mark(field, rooms, is_inside, is_update);
            }
            is_marked
        }
        _ => false,
    }
}
