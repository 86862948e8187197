//! Finds the JSON object in a request's body. The body itself tells its format: `curl -d` labels even JSON as a form.

use std::convert::Infallible;

use encoding_rs::Encoding;
use futures::{FutureExt, stream};
use mime::Mime;
use multer::Multipart;
use percent_encoding::percent_decode_str;
use serde_json::Value;

use super::{Invalid, lenient};
use crate::base::encoding::decode;

pub(super) fn json(body: &[u8], content_type: Option<&str>) -> Result<Value, Invalid> {
    // A header that is no media type declares nothing.
    let content_type = content_type.and_then(|header| header.parse().ok());
    let charset = declared_charset(content_type.as_ref())?;
    let payload = match boundary(body) {
        // The whole body is here, so the parser never waits.
        Some(boundary) => multipart_payload(body, boundary, charset).now_or_never().ok_or(Invalid::Format)??,
        None => text_payload(body, charset)?,
    };
    if payload.is_object() { Ok(payload) } else { Err(Invalid::Format) }
}

fn declared_charset(content_type: Option<&Mime>) -> Result<Option<&'static Encoding>, Invalid> {
    let parameter = content_type.and_then(|content_type| content_type.get_param(mime::CHARSET));
    let Some(label) = parameter else { return Ok(None) };
    match Encoding::for_label_no_replacement(label.as_str().as_bytes()) {
        Some(charset) => Ok(Some(charset)),
        None => Err(Invalid::Charset(label.to_string())),
    }
}

/// Returns the boundary in the first line of a multipart form. A script that sets `Content-Type` itself leaves it out there.
fn boundary(body: &[u8]) -> Option<&str> {
    let after_dashes = body.trim_ascii_start().strip_prefix(b"--")?;
    let line = after_dashes.split(|byte| *byte == b'\n').next()?;
    str::from_utf8(line.trim_ascii_end()).ok()
}

async fn multipart_payload(body: &[u8], boundary: &str, charset: Option<&'static Encoding>) -> Result<Value, Invalid> {
    let chunks = stream::iter([Ok::<_, Infallible>(body.to_vec())]);
    let mut form = Multipart::new(chunks, boundary);
    while let Some(field) = form.next_field().await? {
        if field.name() == Some("payload") {
            let own_charset = declared_charset(field.content_type())?;
            let content = field.bytes().await?;
            let text = decode(&content, own_charset.or(charset))?;
            return Ok(lenient::parse(&text)?);
        }
    }
    Err(Invalid::Format)
}

/// Reads JSON, or a URL-encoded form.
fn text_payload(body: &[u8], charset: Option<&'static Encoding>) -> Result<Value, Invalid> {
    let text = decode(body, charset)?;
    let text = unquoted(text.trim_ascii());
    if text.starts_with('{') { Ok(lenient::parse(text)?) } else { form_payload(text, charset) }
}

/// The command prompt of Windows passes on the single quotes around an argument.
fn unquoted(text: &str) -> &str {
    text.strip_circumfix('\'', '\'').unwrap_or(text)
}

fn form_payload(form: &str, charset: Option<&'static Encoding>) -> Result<Value, Invalid> {
    let field = form.split('&').find_map(|field| field.strip_prefix("payload=")).ok_or(Invalid::Format)?;
    // Characters that were sent without escapes are UTF-8 by now, and must not be converted twice.
    let charset = if field.is_ascii() { charset } else { None };
    // `form_urlencoded` would take the escapes for UTF-8, and replace those that are not.
    let field = field.replace('+', " ");
    let bytes: Vec<u8> = percent_decode_str(&field).collect();
    let payload = match decode(&bytes, charset) {
        Ok(field) => lenient::parse(&field).map_err(Invalid::Json),
        Err(error) => Err(error.into()),
    };
    // Shell scripts often do not encode the form, so an `&` or a `%` in the text is misread. Then try the whole form.
    let unencoded = || lenient::parse(form.strip_prefix("payload=")?).ok();
    payload.or_else(|error| unencoded().ok_or(error))
}
