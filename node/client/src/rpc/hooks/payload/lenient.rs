//! JSON as scripts write it: with single quotes, with capitals in its names, or with a log pasted into a string, and cut off
//! within a character.

use serde_json::Value;

/// Parses JSON, and mends it if necessary. An error refers to the text as it was sent.
pub(super) fn parse(json: &str) -> serde_json::Result<Value> {
    let error = match serde_json::from_str(json) {
        Ok(value) => return Ok(value),
        Err(error) => error,
    };
    let mended = mended(json);
    serde_json::from_str(&mended).map_err(|_| error)
}

/// Reads `"Text"` as `"text"`, as Mattermost does. A name that is in lower case already wins over its other spellings.
///
/// The JSON parser has limited the depth of the recursion.
pub(super) fn lower_case_names(json: &mut Value) {
    match json {
        Value::Array(items) => items.iter_mut().for_each(lower_case_names),
        Value::Object(object) => {
            let has_capital = |name: &&String| name.contains(|c: char| c.is_ascii_uppercase());
            let capitalised: Vec<String> = object.keys().filter(has_capital).cloned().collect();
            for name in capitalised {
                let value = object.remove(&name).unwrap_or_default();
                object.entry(name.to_ascii_lowercase()).or_insert(value);
            }
            for (name, value) in object {
                // A field's value is the sender's data, whose names are shown.
                if name != "value" {
                    lower_case_names(value);
                }
            }
        }
        _ => {}
    }
}

/// Puts strings in double quotes, escapes their control characters, and replaces lone surrogates.
fn mended(mut rest: &str) -> String {
    let mut json = String::new();
    let mut open_quote = None;
    loop {
        rest = copy_unicode_escapes(rest, &mut json);
        if open_quote.is_none()
            && let Some((constant, after)) = python_constant(rest)
        {
            json.push_str(constant);
            rest = after;
        }
        let mut chars = rest.chars();
        let Some(next) = chars.next() else { return json };
        match (open_quote, next) {
            (None, '"' | '\'') => {
                open_quote = Some(next);
                json.push('"');
            }
            (Some(quote), _) if next == quote && !is_apostrophe(quote, chars.as_str()) => {
                open_quote = None;
                json.push('"');
            }
            (Some(_), '\\') => match chars.next() {
                Some('\'') => json.push('\''),
                escaped => json.extend(['\\'].into_iter().chain(escaped)),
            },
            // A double quote within single ones, or a control character.
            (Some(_), '"' | ..' ') => json += &format!("\\u{:04x}", u32::from(next)),
            _ => json.push(next),
        }
        rest = chars.as_str();
    }
}

/// Copies the `\uXXXX` escapes with which a text begins, and returns the rest. A lone surrogate becomes U+FFFD.
fn copy_unicode_escapes<'a>(mut rest: &'a str, json: &mut String) -> &'a str {
    let leading_escape = |text: &str| u16::from_str_radix(text.strip_prefix("\\u")?.get(..4)?, 16).ok();
    let mut units = Vec::new();
    while let Some(unit) = leading_escape(rest)
        && let Some(after) = rest.get(r"\u0000".len()..)
    {
        units.push(unit);
        rest = after;
    }
    let valid = String::from_utf16_lossy(&units);
    json.extend(valid.encode_utf16().map(|unit| format!("\\u{unit:04x}")));
    rest
}

/// A single quote ends a string only before the punctuation of JSON. Anywhere else it is an apostrophe.
fn is_apostrophe(quote: char, after: &str) -> bool {
    quote == '\'' && !after.trim_start().starts_with([',', ':', '}', ']'])
}

/// Single quotes often come from a printed Python dictionary. Returns its constant as JSON, and the rest.
fn python_constant(text: &str) -> Option<(&'static str, &str)> {
    let constants = [("True", "true"), ("False", "false"), ("None", "null")];
    constants.into_iter().find_map(|(python, json)| Some((json, text.strip_prefix(python)?)))
}
