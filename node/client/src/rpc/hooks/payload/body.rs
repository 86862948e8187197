//! Finds the JSON object in a request's body. The body itself tells its format: `curl -d` labels even JSON as a form.

use serde_json::Value;

use super::{Invalid, charset, lenient};

pub(super) fn json(body: &[u8], declared_charset: Option<&str>) -> Result<Value, Invalid> {
    let text = charset::decode(body, declared_charset)?;
    let text = unquoted(text.trim_ascii());
    let payload = if text.starts_with('{') {
        lenient::parse(text)?
    } else if text.starts_with("--") {
        let part = multipart_payload(body.trim_ascii_start()).ok_or(Invalid::Format)?;
        let declared_charset = part.charset.or(declared_charset);
        lenient::parse(&charset::decode(&part.content, declared_charset)?)?
    } else {
        form_payload(text, declared_charset)?
    };
    if payload.is_object() { Ok(payload) } else { Err(Invalid::Format) }
}

/// The command prompt of Windows passes on the single quotes around an argument.
fn unquoted(text: &str) -> &str {
    text.strip_prefix('\'').and_then(|rest| rest.strip_suffix('\'')).unwrap_or(text)
}

struct Part<'a> {
    content: Vec<u8>,
    charset: Option<&'a str>,
}

/// Returns the field `payload` of a multipart form, whose first line is the boundary.
fn multipart_payload(form: &[u8]) -> Option<Part<'_>> {
    let lines: Vec<&[u8]> = form.split_inclusive(|byte| *byte == b'\n').collect();
    let boundary = lines.first()?.trim_ascii_end();
    for part in lines.split(|line| line.starts_with(boundary)) {
        let Some(blank_line) = part.iter().position(|line| line.trim_ascii().is_empty()) else { continue };
        let (headers, content) = part.split_at(blank_line + 1);
        if headers.iter().copied().any(names_payload) {
            let content = content.concat();
            // The last line break belongs to the boundary.
            let content = content.strip_suffix(b"\r\n").unwrap_or(&content).to_vec();
            let charset = headers.iter().filter_map(|header| str::from_utf8(header).ok()).find_map(charset::declared);
            return Some(Part { content, charset });
        }
    }
    None
}

fn names_payload(header: &[u8]) -> bool {
    let header = String::from_utf8_lossy(header);
    header.split(';').any(|parameter| matches!(parameter.trim(), "name=payload" | "name=\"payload\""))
}

fn form_payload(form: &str, declared_charset: Option<&str>) -> Result<Value, Invalid> {
    let field = form.split('&').find_map(|field| field.strip_prefix("payload=")).ok_or(Invalid::Format)?;
    let field = charset::decode(&percent_decoded(field.as_bytes()), declared_charset)?;
    // Shell scripts often do not encode the form, so an `&` in the text cuts the field short. Then try the whole form.
    let unencoded = || lenient::parse(form.strip_prefix("payload=")?).ok();
    match lenient::parse(&field) {
        Ok(payload) => Ok(payload),
        Err(error) => unencoded().ok_or(Invalid::Json(error)),
    }
}

fn percent_decoded(mut field: &[u8]) -> Vec<u8> {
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
