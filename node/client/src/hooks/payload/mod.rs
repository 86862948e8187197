//! Turns what tools send to Slack or Mattermost into texts. Nothing here does I/O, so no URL is ever fetched.

mod blocks;
mod lenient;
mod mrkdwn;
mod split;
#[cfg(test)]
mod tests;

use serde_json::Value;

use self::blocks::{items, joined, plain, styled, text};
use self::mrkdwn::link;
pub use self::split::split;

/// Why a payload is refused.
#[derive(Debug, thiserror::Error)]
pub enum Invalid {
    #[error(
        r#"the body must be a JSON object such as {{"text": "hello"}}, or a URL-encoded form with one in `payload`"#
    )]
    Format,
    #[error("the payload is not valid JSON: {0}")]
    Json(#[from] serde_json::Error),
    #[error("`{0}` must be {1}")]
    Type(&'static str, &'static str),
    #[error("the payload has no text in `text`, `blocks` or `attachments`")]
    Empty,
}

/// Returns the message in a request's body.
pub fn read(body: &[u8]) -> Result<String, Invalid> {
    let payload = json(body)?;
    check_types(&payload)?;

    let lead = text(&payload["text"]);
    let blocks = blocks::render(&payload["blocks"]);
    // Beside blocks, the text may be a copy of them, a stub, or the only place of a mention.
    let blocks_repeat_lead = !blocks.is_empty() && words(&blocks).contains(&words(&lead));
    let mut rows = if blocks_repeat_lead { vec![blocks] } else { vec![lead, blocks] };
    rows.push(fields(&payload));
    rows.extend(items(&payload["attachments"]).map(attachment));

    let message = uncoloured(&joined(rows, "\n")).replace("\r\n", "\n").replace('\r', "\n");
    let message = message.trim_start_matches('\n').trim_end();
    if message.is_empty() { Err(Invalid::Empty) } else { Ok(message.to_owned()) }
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

/// Removes the colour codes of a terminal, which build logs have.
fn uncoloured(text: &str) -> String {
    let mut parts = text.split("\x1b[");
    let mut plain = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let after_parameters = part.trim_start_matches(|character| matches!(character, '0'..='9' | ';'));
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

/// The body itself tells its format: `curl -d` calls JSON a form.
fn json(body: &[u8]) -> Result<Value, Invalid> {
    let body = body.strip_prefix("\u{feff}".as_bytes()).unwrap_or(body).trim_ascii();
    if body.starts_with(b"{") {
        return Ok(lenient::parse(body)?);
    }
    let field = body.split(|byte| *byte == b'&').find_map(|field| field.strip_prefix(b"payload="));
    // Shell scripts often do not encode the form, so that an `&` in the text seems to end it.
    let unencoded = || lenient::parse(body.strip_prefix(b"payload=")?).ok();
    let field = field.ok_or(Invalid::Format)?;
    let payload = match lenient::parse(&decoded(field)) {
        Ok(payload) => payload,
        Err(error) => unencoded().ok_or(error)?,
    };
    if payload.is_object() { Ok(payload) } else { Err(Invalid::Format) }
}

fn decoded(mut field: &[u8]) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(field.len());
    while let [first, rest @ ..] = field {
        field = rest;
        if *first == b'%'
            && let Some((digits, rest)) = rest.split_at_checked(2)
            && let Ok(byte) = data_encoding::HEXLOWER_PERMISSIVE.decode(digits)
        {
            bytes.extend(byte);
            field = rest;
        } else {
            bytes.push(if *first == b'+' { b' ' } else { *first });
        }
    }
    bytes
}

fn attachment(attachment: &Value) -> String {
    let title = link(&styled(&text(&attachment["title"]), "*"), &plain(&attachment["title_link"]));
    let content = [text(&attachment["text"]), fields(attachment), blocks::render(&attachment["blocks"])];
    let pretext = text(&attachment["pretext"]);
    let content = joined(content, "\n");
    let needs_fallback =
        content.is_empty() && plain(&attachment["title"]).is_empty() && attachment["fallback"] != attachment["pretext"];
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

fn fields(object: &Value) -> String {
    let field = |field: &Value| joined([styled(&text(&field["title"]), "*"), text(&field["value"])], ": ");
    joined(items(&object["fields"]).map(field), "\n")
}
