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
    if payload["text"].is_array() || payload["text"].is_object() {
        return Err(Invalid::Type("text", "a string"));
    }
    for field in ["blocks", "attachments"] {
        let is_list =
            payload[field].as_array().is_some_and(|list| list.iter().all(|it| it.is_object() || it.is_null()));
        if !is_list && !payload[field].is_null() {
            return Err(Invalid::Type(field, "a list of objects"));
        }
    }
    let (lead, blocks) = (text(&payload["text"]), blocks::render(&payload["blocks"]));
    // Beside blocks, the text may be a copy of them, a stub, or the only place of a mention.
    let lead = (!words(&blocks).contains(&words(&lead)) || blocks.is_empty()).then_some(lead);
    let fields = fields(&payload);
    let message =
        joined(lead.into_iter().chain([blocks, fields]).chain(items(&payload["attachments"]).map(attachment)), "\n");
    let message = uncoloured(&message).replace("\r\n", "\n").replace('\r', "\n");
    Some(message.trim_start_matches('\n').trim_end().to_owned()).filter(|it| !it.is_empty()).ok_or(Invalid::Empty)
}

/// Removes the colour codes of a terminal, which build logs have.
fn uncoloured(text: &str) -> String {
    let mut parts = text.split("\x1b[");
    let first = parts.next().unwrap_or_default().to_owned();
    parts.fold(first, |all, part| {
        match part.trim_start_matches(|it| matches!(it, '0'..='9' | ';')).strip_prefix(['m', 'K']) {
            Some(rest) => all + rest,
            None => all + "\x1b[" + part,
        }
    })
}

/// Returns a text without its styles, and with one space around each word.
fn words(text: &str) -> String {
    format!(" {} ", Vec::from_iter(text.replace(['*', '_', '~', '`'], "").split_whitespace()).join(" "))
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
    let payload = lenient::parse(&decoded(field.ok_or(Invalid::Format)?)).or_else(|error| unencoded().ok_or(error))?;
    Some(payload).filter(Value::is_object).ok_or(Invalid::Format)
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

fn attachment(it: &Value) -> String {
    let title = link(&styled(&text(&it["title"]), "*"), &plain(&it["title_link"]));
    let content = [text(&it["text"]), fields(it), blocks::render(&it["blocks"])];
    let (pretext, content) = (text(&it["pretext"]), joined(content, "\n"));
    let needs_fallback = content.is_empty() && plain(&it["title"]).is_empty() && it["fallback"] != it["pretext"];
    let rows = [
        pretext,
        link(&text(&it["author_name"]), &plain(&it["author_link"])),
        title,
        if needs_fallback { text(&it["fallback"]) } else { content },
        plain(&it["image_url"]),
        blocks::render(&it["actions"]),
        text(&it["footer"]),
    ];
    joined(rows, "\n")
}

fn fields(it: &Value) -> String {
    let field = |field: &Value| joined([styled(&text(&field["title"]), "*"), text(&field["value"])], ": ");
    joined(items(&it["fields"]).map(field), "\n")
}
