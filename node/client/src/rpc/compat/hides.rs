//! Release 0.6 takes a hidden line for a deleted one, so its `delete` and `edit` would skip it, and change the author's
//! previous line. A client that does not know hides therefore gets the text "(hidden by NAME)" as the body.

use distchat_node::{Body, Line};
use serde::Deserialize;
use serde_json::{Value, json};

/// Gives each hidden line in an answer or an update a text.
pub(in crate::rpc) fn as_texts(json: String) -> String {
    // Hidden lines are rare, so most JSON need not be parsed.
    if !json.contains(r#""hidden_by":"#) {
        return json;
    }
    let Ok(mut value) = serde_json::from_str::<Value>(&json) else { return json };
    replace_bodies(&mut value);
    value.to_string()
}

fn replace_bodies(value: &mut Value) {
    if value.get("hidden_by").is_some()
        && let Ok(line) = Line::deserialize(&*value)
    {
        let body = Body::Text(line.display_text().into_owned());
        value["body"] = json!(body);
    }
    match value {
        Value::Array(items) => items.iter_mut().for_each(replace_bodies),
        Value::Object(fields) => fields.values_mut().for_each(replace_bodies),
        _ => {}
    }
}
