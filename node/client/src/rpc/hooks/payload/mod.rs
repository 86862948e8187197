//! Turns what tools send to Slack or Mattermost into texts. Nothing here does I/O, so no URL is ever fetched.

mod blocks;
mod body;
mod colour;
mod emoji;
mod lenient;
mod mentions;
mod mrkdwn;
mod split;
#[cfg(test)]
mod tests;

use serde_json::Value;

use self::blocks::{data, items, joined, plain, styled, text};
use self::mrkdwn::link;
pub use self::split::split;
use crate::base::encoding::Undecodable;

/// Why a payload is refused.
#[derive(Debug, thiserror::Error)]
pub enum Invalid {
    #[error(r#"the body must be a JSON object such as {{"text": "hello"}}, or a form with one in `payload`"#)]
    Format,
    #[error("the charset {0:?} is not supported; send the body in UTF-8")]
    Charset(String),
    #[error("the payload cannot be read: {0}; send it in UTF-8, or name its charset in `Content-Type`")]
    Undecodable(#[from] Undecodable),
    #[error("the multipart form is not valid: {0}")]
    Multipart(#[from] multer::Error),
    #[error("the payload is not valid JSON: {0}")]
    Json(#[from] serde_json::Error),
    #[error("`{0}` must be {1}")]
    Type(&'static str, &'static str),
    #[error("the payload has no text in `text`, `blocks` or `attachments`")]
    Empty,
}

/// Returns the message in a request's body.
pub fn read(body: &[u8], content_type: Option<&str>) -> Result<String, Invalid> {
    let mut payload = body::json(body, content_type)?;
    // This comes first, so that a stray `"Blocks"` of another type is ignored, as in earlier releases.
    check_types(&payload)?;
    lenient::lower_case_names(&mut payload);

    let mut rows = lead_and_blocks(&payload);
    rows.push(fields(&payload));
    let has_text_before = rows.iter().any(|row| !row.trim().is_empty());
    for item in items(&payload["attachments"]) {
        let content = attachment(item);
        // A colour alone is no text, but it can be the status of the text before it.
        if !content.is_empty() || has_text_before {
            rows.push(with_status(content, &item["color"]));
        }
    }

    let message = without_terminal_codes(&joined(rows, "\n"));
    let message = message.trim_start_matches('\n').trim_end();
    if message.is_empty() {
        return Err(Invalid::Empty);
    }
    let link_names = matches!(plain(&payload["link_names"]).as_str(), "true" | "1");
    Ok(mentions::resolve(message, link_names))
}

/// Renders the top-level `text` and `blocks`. Beside blocks, `text` is often a copy of them, and is then left out. Any
/// other `text` stays: it may have a mention.
fn lead_and_blocks(payload: &Value) -> Vec<String> {
    let source = without_terminal_codes(&plain(&payload["text"]));
    let unmarked_lead = mrkdwn::convert(&source);
    // Mentions are marked before the conversion, which may move a link's label to the start of a line.
    let lead = mrkdwn::convert(&mentions::explicit_at_line_starts(&source));
    let blocks = blocks::render(&payload["blocks"]);

    let blocks_repeat_lead = !blocks.is_empty() && words(&blocks).contains(&words(&unmarked_lead));
    if blocks_repeat_lead && lead == unmarked_lead {
        vec![blocks]
    } else if blocks_repeat_lead && blocks.contains(&unmarked_lead) {
        // The copy takes over the lead's mentions.
        vec![blocks.replacen(&unmarked_lead, &lead, 1)]
    } else {
        vec![lead, blocks]
    }
}

fn check_types(payload: &Value) -> Result<(), Invalid> {
    if payload["text"].is_array() || payload["text"].is_object() {
        return Err(Invalid::Type("text", "a string"));
    }
    for field in ["blocks", "attachments"] {
        let is_list =
            payload[field].as_array().is_some_and(|list| list.iter().all(|item| item.is_object() || item.is_null()));
        if !is_list && !payload[field].is_null() {
            return Err(Invalid::Type(field, "a list of objects"));
        }
    }
    Ok(())
}

fn without_terminal_codes(text: &str) -> String {
    uncoloured(text).replace("\r\n", "\n").replace('\r', "\n")
}

/// Removes the colour codes of a terminal, which build logs have.
fn uncoloured(text: &str) -> String {
    let mut parts = text.split("\x1b[");
    let mut plain = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let after_parameters = part.trim_start_matches(|character| matches!(character, '0'..='9' | ';'));
        // `m` ends a colour code, and `K` the code that clears the line.
        if let Some(rest) = after_parameters.strip_prefix(['m', 'K']) {
            plain.push_str(rest);
        } else {
            plain.push_str("\x1b[");
            plain.push_str(part);
        }
    }
    plain
}

/// Returns a text without its styles, and with one space around each word.
fn words(text: &str) -> String {
    let unstyled = text.replace(['*', '_', '~', '`'], "");
    let words: Vec<_> = unstyled.split_whitespace().collect();
    format!(" {} ", words.join(" "))
}

fn attachment(attachment: &Value) -> String {
    let title = link(&styled(&text(&attachment["title"]), "*"), &plain(&attachment["title_link"]));
    let content = [text(&attachment["text"]), fields(attachment), blocks::render(&attachment["blocks"])];
    let pretext = text(&attachment["pretext"]);
    let content = joined(content, "\n");
    let is_blank = content.is_empty() && plain(&attachment["title"]).is_empty();
    let fallback_repeats_pretext = attachment["fallback"] == attachment["pretext"];
    let needs_fallback = is_blank && !fallback_repeats_pretext;
    let rows = [
        pretext,
        link(&text(&attachment["author_name"]), &plain(&attachment["author_link"])),
        title,
        if needs_fallback { text(&attachment["fallback"]) } else { content },
        plain(&attachment["image_url"]),
        blocks::render(&attachment["actions"]),
        text(&attachment["footer"]),
    ];
    joined(rows, "\n")
}

/// Puts the circle for a colour before the content. A quote, a list or code must still begin its own line.
fn with_status(content: String, colour: &Value) -> String {
    let Some(circle) = colour::circle(&plain(colour)) else { return content };
    let gap = if split::starts_with_marker(&content) { "\n" } else { " " };
    joined([circle.to_string(), content], gap)
}

fn fields(object: &Value) -> String {
    joined(items(&object["fields"]).map(field), "\n")
}

fn field(field: &Value) -> String {
    let title = styled(&text(&field["title"]), "*");
    let value = mrkdwn::convert(&data(&field["value"]));
    joined([title, value], ": ")
}
