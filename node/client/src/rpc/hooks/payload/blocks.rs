//! Slack's Block Kit as text. An unknown block shows the texts that it has in the usual fields.
//!
//! The recursion is bounded: the JSON parser limits the depth, and each value is rendered once.

use serde_json::Value;

use super::mentions::{self, explicit};
use super::mrkdwn::{self, link};

pub(super) fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

/// Joins the parts that are not blank.
pub(super) fn joined(parts: impl IntoIterator<Item = String>, between: &str) -> String {
    let filled: Vec<_> = parts.into_iter().filter(|part| !part.trim().is_empty()).collect();
    filled.join(between)
}

/// Returns a value as text, without converting its markup. Tools put numbers and lists where Slack asks for strings.
pub(super) fn plain(value: &Value) -> String {
    match value {
        Value::String(text) => mentions::without_marks(text),
        Value::Number(_) | Value::Bool(_) => value.to_string(),
        Value::Array(list) => joined(list.iter().map(data), ", "),
        _ => String::new(),
    }
}

/// Like [`plain`], but also renders objects. It is for places where any JSON may stand, such as a field's value.
pub(super) fn data(value: &Value) -> String {
    let Some(object) = value.as_object() else { return plain(value) };
    if let Some(text) = object.get("text") {
        return data(text);
    }
    let entries = object.iter().map(|(key, value)| format!("{}: {}", mentions::without_marks(key), data(value)));
    joined(entries, ", ")
}

/// Returns a string or a text object in this chat's markup.
pub(super) fn text(value: &Value) -> String {
    mrkdwn::convert(&plain(value.get("text").unwrap_or(value)))
}

/// Puts markers around a text, unless they would not pair up.
pub(super) fn styled(text: &str, marker: &str) -> String {
    let core = text.trim();
    if core.is_empty() || core.contains('\n') || core.contains(marker) {
        return text.to_owned();
    }
    text.replacen(core, &format!("{marker}{core}{marker}"), 1)
}

pub(super) fn render(blocks: &Value) -> String {
    joined(items(blocks).map(block), "\n")
}

fn block(element: &Value) -> String {
    let elements = &element["elements"];
    let inline = || items(&element["elements"]).map(span).collect::<String>();
    match element["type"].as_str().unwrap_or_default() {
        "header" => styled(&text(&element["text"]), "*"),
        "context" | "actions" => joined(items(elements).map(block), " · "),
        "button" => link(&text(&element["text"]), &plain(&element["url"])),
        "image" => {
            link(&joined([text(&element["title"]), text(&element["alt_text"])], ": "), &plain(&element["image_url"]))
        }
        "video" => link(&text(&element["title"]), &plain(&element["video_url"])),
        "table" => joined(items(&element["rows"]).map(table_row), "\n"),
        "rich_text_section" => inline().trim_end().to_owned(),
        "rich_text_preformatted" => format!("```\n{}\n```", inline()),
        "rich_text_quote" => joined(inline().lines().map(|line| format!("> {line}")), "\n"),
        "rich_text_list" => list(element),
        _ => other_block(element),
    }
}

fn table_row(row: &Value) -> String {
    let cells: Vec<_> = items(row).map(block).collect();
    cells.join(" | ")
}

fn list(list: &Value) -> String {
    const MAX_DEPTH: u64 = 3;
    let depth = list["indent"].as_u64().unwrap_or(0).min(MAX_DEPTH);
    let indent = "  ".repeat(depth as usize);
    let mut rows = Vec::new();
    for (index, item) in items(&list["elements"]).enumerate() {
        let marker = if list["style"] == "ordered" { format!("{}.", index + 1) } else { "-".to_owned() };
        rows.push(format!("{indent}{marker} {}", block(item)));
    }
    joined(rows, "\n")
}

/// Renders the fields in which blocks usually have their texts.
fn other_block(element: &Value) -> String {
    // The field `text` is a string, which the first call renders, or a text object, which the third one does.
    let mut rows = vec![text(element), text(&element["title"]), text(&element["text"]["text"])];
    rows.extend(items(&element["fields"]).map(text));
    rows.push(render(&element["elements"]));
    if let Some(accessory) = element.get("accessory") {
        rows.push(block(accessory));
    }
    joined(rows, "\n")
}

/// Renders an element of rich text. Its text is literal, so it is not converted as mrkdwn.
fn span(element: &Value) -> String {
    let field = |name: &str| plain(&element[name]);
    let mut text = match element["type"].as_str().unwrap_or_default() {
        "link" => return link(&field("text"), &field("url")),
        "emoji" => mrkdwn::convert(&format!(":{}:", field("name"))),
        "broadcast" => explicit(&field("range")),
        "user" => explicit(&field("user_id")),
        "usergroup" => format!("@{}", field("usergroup_id")),
        "channel" => format!("#{}", field("channel_id")),
        "date" => field("fallback"),
        _ => field("text"),
    };
    let styles = [("code", "`"), ("italic", "_"), ("bold", "*"), ("strike", "~")];
    for (name, marker) in styles {
        if element["style"][name] == true {
            text = styled(&text, marker);
        }
    }
    text
}
