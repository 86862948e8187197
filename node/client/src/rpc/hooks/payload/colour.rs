//! Shows an attachment's colour, which is often the only sign of its status, as a coloured circle.

/// A colour whose channels differ by less than this is grey, and tells no status.
const MIN_CHROMA: i32 = 32;

pub(super) fn circle(colour: &str) -> Option<char> {
    let degrees = match colour.trim().to_ascii_lowercase().as_str() {
        "danger" | "red" => 0,
        "orange" => 30,
        "warning" | "yellow" => 60,
        "good" | "green" => 120,
        "blue" => 240,
        other => hue(channels(other)?)?,
    };
    Some(match degrees {
        18..42 => '🟠',
        42..70 => '🟡',
        70..175 => '🟢',
        175..260 => '🔵',
        260..330 => '🟣',
        _ => '🔴',
    })
}

/// Reads `#rrggbb` or `#rgb`. The `#` may be missing.
fn channels(colour: &str) -> Option<[u8; 3]> {
    let digits = match *colour.trim_start_matches('#').as_bytes() {
        [red, green, blue] => vec![red, red, green, green, blue, blue],
        ref digits => digits.to_vec(),
    };
    let bytes = data_encoding::HEXLOWER.decode(&digits).ok()?;
    bytes.try_into().ok()
}

/// Returns the angle on the colour wheel, in degrees from red.
fn hue(channels: [u8; 3]) -> Option<i32> {
    let [red, green, blue] = channels.map(i32::from);
    let strongest = red.max(green).max(blue);
    let chroma = strongest - red.min(green).min(blue);
    if chroma < MIN_CHROMA {
        return None;
    }
    let degrees = if strongest == red {
        60 * (green - blue) / chroma
    } else if strongest == green {
        120 + 60 * (blue - red) / chroma
    } else {
        240 + 60 * (red - green) / chroma
    };
    Some(degrees.rem_euclid(360))
}
