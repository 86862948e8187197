//! GPS properties in XMP, which is XML. Editors write `exif:GPSLatitude`, and drones names of their own.

use std::ops::Range;

/// Tells whether a segment's body is XMP, or a part of its extension.
pub(super) fn begins(body: &[u8]) -> bool {
    body.starts_with(b"http://ns.adobe.com/x")
}

/// Overwrites the GPS properties with spaces, if they have a position. Returns whether they had.
pub(super) fn clear(xml: &mut [u8]) -> bool {
    let mut properties = Vec::new();
    let mut has_position = false;
    let mut at = 0;
    while at < xml.len() {
        let length = xml[at..].iter().take_while(|byte| byte.is_ascii_alphanumeric() || b":-_".contains(byte)).count();
        let name = String::from_utf8_lossy(&xml[at..at + length]).to_ascii_lowercase();
        let local_name = match name.split_once(':') {
            None | Some(("xmlns", _)) => "",
            Some((_, local_name)) => local_name,
        };
        // The last is how DJI spells it.
        let is_coordinate = ["latitude", "longitude", "longtitude"].iter().any(|end| local_name.ends_with(end));
        let is_gps = is_coordinate || local_name.starts_with("gps");
        let gps_property = if is_gps { property(xml, at..at + length) } else { None };
        match gps_property {
            Some(property) => {
                let is_set = xml[at + length..property.end].iter().any(|byte| matches!(byte, b'1'..=b'9'));
                has_position |= is_set && (is_coordinate || local_name == "gpscoordinates");
                at = property.end;
                properties.push(property);
            }
            None => at += length.max(1),
        }
    }
    if has_position {
        for property in properties {
            xml[property].fill(b' ');
        }
    }
    has_position
}

/// Returns the whole element or attribute that has this name. One that is cut off reaches to the end.
fn property(xml: &[u8], name: Range<usize>) -> Option<Range<usize>> {
    let after = |from: usize, wanted: &[u8]| {
        let found = xml[from..].windows(wanted.len()).position(|window| window == wanted);
        found.map_or(xml.len(), |at| from + at + wanted.len())
    };
    if xml[..name.start].ends_with(b"<") {
        let mut end = after(name.end, b">");
        if !xml[..end].ends_with(b"/>") {
            let closing_tag = [b"</", &xml[name.clone()]].concat();
            let after_name = after(end, &closing_tag);
            end = after(after_name, b">");
        }
        return Some(name.start - 1..end);
    }
    let value = xml[name.end..].trim_ascii_start().strip_prefix(b"=")?.trim_ascii_start();
    let quote = value.first().filter(|quote| b"\"'".contains(quote))?;
    let opening_quote_at = xml.len() - value.len();
    Some(name.start..after(opening_quote_at + 1, &[*quote]))
}
