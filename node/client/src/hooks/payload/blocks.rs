//! Slack's Block Kit as text. An unknown block shows the texts that it has in the usual fields.
//!
//! The JSON parser limits the depth, and each value is rendered once.

use serde_json::Value;

use super::mrkdwn::{self, link};

pub(super) fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

/// Joins the parts that are not blank.
pub(super) fn joined(parts: impl IntoIterator<Item = String>, between: &str) -> String {
    Vec::from_iter(parts.into_iter().filter(|part| !part.trim().is_empty())).join(between)
}

/// Returns a value as it is. Tools put numbers where Slack asks for strings.
pub(super) fn plain(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Number(_) | Value::Bool(_) => value.to_string(),
        _ => String::new(),
    }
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

fn block(it: &Value) -> String {
    let (elements, inline) = (&it["elements"], || String::from_iter(items(&it["elements"]).map(span)));
    match it["type"].as_str().unwrap_or_default() {
        "header" => styled(&text(&it["text"]), "*"),
        "context" | "actions" => joined(items(elements).map(block), " · "),
        "button" => link(&text(&it["text"]), &plain(&it["url"])),
        "image" => link(&joined([text(&it["title"]), text(&it["alt_text"])], ": "), &plain(&it["image_url"])),
        "video" => link(&text(&it["title"]), &plain(&it["video_url"])),
        "table" => joined(items(&it["rows"]).map(|row| Vec::from_iter(items(row).map(block)).join(" | ")), "\n"),
        "rich_text_section" => inline().trim_end().to_owned(),
        "rich_text_preformatted" => format!("```\n{}\n```", inline()),
        "rich_text_quote" => joined(inline().lines().map(|line| format!("> {line}")), "\n"),
        "rich_text_list" => {
            let indent = String::from_iter((0..it["indent"].as_u64().unwrap_or(0).min(3)).map(|_| "  "));
            let marker = |number: u32| if it["style"] == "ordered" { format!("{number}.") } else { "-".to_owned() };
            joined(items(elements).zip(1..).map(|(item, n)| format!("{indent}{} {}", marker(n), block(item))), "\n")
        }
        _ => {
            let texts = [it, &it["title"], &it["text"]["text"]].into_iter().chain(items(&it["fields"])).map(text);
            joined(texts.chain([render(elements)]).chain(it.get("accessory").map(block)), "\n")
        }
    }
}

/// An element of rich text, which has no escapes.
fn span(it: &Value) -> String {
    let field = |name: &str| plain(&it[name]);
    let text = match it["type"].as_str().unwrap_or_default() {
        "link" => return link(&field("text"), &field("url")),
        "emoji" => mrkdwn::convert(&format!(":{}:", field("name"))),
        "broadcast" => format!("@{}", field("range")),
        "user" => format!("@{}", field("user_id")),
        "usergroup" => format!("@{}", field("usergroup_id")),
        "channel" => format!("#{}", field("channel_id")),
        "date" => field("fallback"),
        _ => field("text"),
    };
    let styles = [("code", "`"), ("italic", "_"), ("bold", "*"), ("strike", "~")];
    styles.iter().filter(|(name, _)| it["style"][name] == true).fold(text, |text, (_, marker)| styled(&text, marker))
}
