//! Turns the name that a sender suggests into one that is harmless on Linux, macOS and Windows.

/// The most bytes in a safe name. File systems allow 255, and the rest is for a number that makes it unique.
pub const MAX_NAME: usize = 240;
/// A longer ending is not taken for an extension.
const MAX_EXTENSION: usize = 16;

/// Returns a name that is no path, option, hidden file or device, and that cannot disguise its extension.
///
/// ```
/// use distchat_crdt::file::safe_name;
///
/// assert_eq!(safe_name("../.bashrc"), "_.bashrc");
/// assert_eq!(safe_name("会議の資料.pdf"), "会議の資料.pdf");
/// ```
pub fn safe_name(suggested: &str) -> String {
    let last = suggested.rsplit(['/', '\\']).find(|part| !part.is_empty()).unwrap_or_default();
    let name = shorten(last.replace(is_forbidden, "_").trim_start());
    if name.is_empty() {
        "file".to_owned()
    } else if name.starts_with(['.', '-', '~']) || is_device(&name) {
        shorten(&format!("_{name}"))
    } else {
        name
    }
}

fn is_forbidden(c: char) -> bool {
    // Direction marks and line separators, with which a name could show another extension than it has.
    let reorders = matches!(c, '\u{61c}' | '\u{200e}' | '\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    c.is_control() || reorders || r#"<>:"|?*"#.contains(c)
}

/// Cuts a name to [`MAX_NAME`], and keeps its extension. Windows would drop dots and spaces at the end.
fn shorten(name: &str) -> String {
    let is_trailing = |c: char| c == '.' || c.is_whitespace();
    let name = name.trim_end_matches(is_trailing);
    let dot = name.rfind('.').filter(|dot| name.len() - dot <= MAX_EXTENSION);
    let (stem, extension) = name.split_at(dot.unwrap_or(name.len()));
    let (stem, _) = stem.split_at(stem.floor_char_boundary(MAX_NAME - extension.len()));
    [stem, extension].concat().trim_end_matches(is_trailing).to_owned()
}

/// Whether Windows takes this name for a device, with any extension.
fn is_device(name: &str) -> bool {
    let stem = name.split('.').next().unwrap_or_default().trim_end().to_ascii_uppercase();
    let number = stem.strip_prefix("COM").or(stem.strip_prefix("LPT"));
    let is_port = number.is_some_and(|number| number.chars().count() == 1 && number.chars().all(char::is_numeric));
    is_port || ["CON", "PRN", "AUX", "NUL", "CONIN$", "CONOUT$"].contains(&stem.as_str())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn harmful_names_are_changed() {
        let long = format!("{}.tar", "ü".repeat(150));
        for (suggested, expected) in [
            ("../x", "x"),
            (r"C:\Windows\x.dll", "x.dll"),
            ("dir/", "dir"),
            ("..", "file"),
            ("", "file"),
            (".bashrc", "_.bashrc"),
            ("-rf", "_-rf"),
            ("con", "_con"),
            ("LPT1 .txt", "_LPT1 .txt"),
            ("com²", "_com²"),
            ("a.txt:stream", "a.txt_stream"),
            ("a\n\x1b[2J", "a__[2J"),
            ("photo\u{202e}gpj.exe", "photo_gpj.exe"),
            (" x.exe. . ", "x.exe"),
            (&long, &format!("{}.tar", "ü".repeat(118))),
        ] {
            assert_eq!(safe_name(suggested), expected);
            assert_eq!(safe_name(expected), expected);
        }
    }

    #[test]
    fn names_in_any_script_stay() {
        for name in ["報告 (最終).docx", "می\u{200c}روم.txt", "הצעה.pdf", "👩‍💻.png", "console.log", "COM10", "a.tar.gz"]
        {
            assert_eq!(safe_name(name), name);
        }
    }
}
