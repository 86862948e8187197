//! The releases up to 0.5 cannot decode the name of a team's room, so a client hears of teams only once it has asked.

use distchat_node::RoomName;
use serde_json::Value;

use crate::rpc::operation::verb_of;

/// The fields in which answers and updates name rooms.
const ROOM_FIELDS: [&str; 7] = ["room", "rooms", "name", "joined", "forgotten", "past", "old"];

fn is_team_room(text: &str) -> bool {
    text.contains('/') && RoomName::parse_local(text).is_ok_and(|name| name.team().is_some())
}

/// Whether a request shows that its client knows teams.
pub(in crate::rpc) fn are_asked_for(request: &Value) -> bool {
    request["teams"] == true
        || verb_of(request).starts_with("team")
        || request["room"].as_str().is_some_and(is_team_room)
}

/// Returns JSON without the items of lists and maps that are about teams, or `None` if all of it is.
pub(in crate::rpc) fn hidden(json: &str) -> Option<String> {
    let mut value = serde_json::from_str(json).ok()?;
    let is_room_field = false;
    let is_anything_left = strip(&mut value, is_room_field);
    if is_anything_left { Some(value.to_string()) } else { None }
}

/// Removes the items about teams from the lists and maps in a value. Returns false if the value itself is about a team.
///
/// A text counts as a room's name only if it stands in one of the [`ROOM_FIELDS`].
fn strip(value: &mut Value, is_room_field: bool) -> bool {
    match value {
        Value::String(text) => !(is_room_field && is_team_room(text)),
        Value::Array(items) => {
            items.retain_mut(|item| strip(item, is_room_field));
            true
        }
        Value::Object(fields) => {
            fields.retain(|key, _| !is_team_room(key));
            if fields.get("is_team") == Some(&Value::Bool(true)) {
                return false;
            }
            for (key, value) in fields {
                let is_kept = strip(value, ROOM_FIELDS.contains(&key.as_str()));
                if !is_kept {
                    return false;
                }
            }
            true
        }
        _ => true,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_names_of_team_rooms_are_hidden() {
        let hide = |value: Value| hidden(&value.to_string()).map(|json| serde_json::from_str::<Value>(&json).unwrap());
        assert_eq!(hide(json!({"update": {"line": {"room": "acme/dev"}}})), None);
        let state = json!({"joined": ["acme/dev", "p/dev"], "rooms": {"acme/dev": 1, "teams": 2, "is_team": 3}});
        assert_eq!(hide(state), Some(json!({"joined": ["p/dev"], "rooms": {"teams": 2, "is_team": 3}})));
        let hits = json!([{"room": "acme/dev"}, {"is_team": true}, {"room": "p/dev", "text": "and/or"}]);
        assert_eq!(hide(hits), Some(json!([{"room": "p/dev", "text": "and/or"}])));
    }
}
