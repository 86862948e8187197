//! Marks what is written in conversations that the user has not accepted.
//!
//! Anybody can begin a conversation, so a bot must be able to tell these messages from those that it obeys.

use distchat_node::{Node, RoomName, Standing};
use serde_json::Value;

/// The JSON field that is set to `true`. It is named after contact requests.
const MARK: &str = "request";

#[derive(Clone, Copy, PartialEq, Eq)]
enum JsonKind {
    Answer,
    Update,
}

/// Marks the messages in an answer. `room` is the one that the request names.
pub(super) fn mark_answer(node: &Node, room: Option<&RoomName>, json: String) -> String {
    // A conversation may be named in other ways than by its alias.
    let room = room.filter(|room| !room.is_public()).and_then(|room| node.room(room));
    let alias = room.filter(|room| room.name().is_conversation()).map(|room| room.name().to_string());
    marked(node, alias, &json, JsonKind::Answer).unwrap_or(json)
}

/// Marks the JSON of an event or an update, and the messages in it.
pub(super) fn mark_update(node: &Node, json: String) -> String {
    marked(node, None, &json, JsonKind::Update).unwrap_or(json)
}

/// Returns the JSON with its marks, or `None` if it needs none.
fn marked(node: &Node, conversation: Option<String>, json: &str, kind: JsonKind) -> Option<String> {
    // Most JSON is about no conversation, and need not be parsed.
    if conversation.is_none() && !json.contains(r#""room":"dm/"#) {
        return None;
    }
    let unaccepted = node.contacts().into_iter().filter(|contact| contact.standing != Standing::Accepted);
    let rooms: Vec<String> = unaccepted.map(|contact| contact.room.to_string()).collect();
    if rooms.is_empty() {
        return None;
    }
    let mut value: Value = serde_json::from_str(json).ok()?;
    let is_unaccepted = conversation.is_some_and(|conversation| rooms.contains(&conversation));
    let is_marked = mark_messages(&mut value, &rooms, is_unaccepted, kind);
    if !is_marked {
        return None;
    }
    if kind == JsonKind::Update {
        value[MARK] = true.into();
    }
    Some(value.to_string())
}

/// Marks the messages that belong to one of `rooms`, and returns whether anything was marked. In an update, an object
/// that names such a room is marked, too. Other objects are not, because an encoded enum must have exactly one field.
///
/// `is_unaccepted` says whether the enclosing object belongs to one of `rooms`.
fn mark_messages(value: &mut Value, rooms: &[String], is_unaccepted: bool, kind: JsonKind) -> bool {
    match value {
        Value::Array(items) => {
            let mut is_marked = false;
            for item in items {
                is_marked |= mark_messages(item, rooms, is_unaccepted, kind);
            }
            is_marked
        }
        Value::Object(fields) => {
            let room = fields.get("room").and_then(Value::as_str);
            let is_unaccepted = match room {
                Some(room) => rooms.iter().any(|unaccepted| unaccepted == room),
                None => is_unaccepted,
            };
            let is_message = fields.contains_key("key") && fields.contains_key("author");
            let mut is_marked = is_unaccepted && (is_message || (kind == JsonKind::Update && room.is_some()));
            if is_marked {
                fields.insert(MARK.into(), true.into());
            }
            for field in fields.values_mut() {
                is_marked |= mark_messages(field, rooms, is_unaccepted, kind);
            }
            is_marked
        }
        _ => false,
    }
}
