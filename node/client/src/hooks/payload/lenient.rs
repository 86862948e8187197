//! JSON as shell scripts write it: with a log pasted into a string, and cut off within a character.

use serde_json::Value;

/// Parses JSON, and mends it if necessary. An error refers to the text as it was sent.
pub(super) fn parse(json: &[u8]) -> serde_json::Result<Value> {
    let error = match serde_json::from_slice(json) {
        Ok(value) => return Ok(value),
        Err(error) => error,
    };
    let mended = mended(&String::from_utf8_lossy(json));
    serde_json::from_str(&mended).map_err(|_| error)
}

/// Escapes the control characters in strings, and replaces lone surrogates.
fn mended(mut rest: &str) -> String {
    let mut json = String::new();
    let mut in_string = false;
    let leading_escape = |text: &str| u16::from_str_radix(text.strip_prefix("\\u")?.get(..4)?, 16).ok();
    loop {
        let mut units = Vec::new();
        while let Some(unit) = leading_escape(rest)
            && let Some(after) = rest.get(r"\u0000".len()..)
        {
            units.push(unit);
            rest = after;
        }
        json.extend(String::from_utf16_lossy(&units).encode_utf16().map(|unit| format!("\\u{unit:04x}")));
        let mut chars = rest.chars();
        match chars.next() {
            None => return json,
            Some('\\') => json.extend(['\\'].into_iter().chain(chars.next())),
            Some(control @ ..' ') if in_string => json += &format!("\\u{:04x}", u32::from(control)),
            Some(other) => {
                if other == '"' {
                    in_string = !in_string;
                }
                json.push(other);
            }
        }
        rest = chars.as_str();
    }
}
