//! The text of the reply that puts a file into a thread. Releases before 0.8 show it as it is, below the file.

/// What the text begins with. The file's name follows, and then perhaps a caption.
pub(crate) const START: &str = "shared ";
const BEFORE_CAPTION: &str = ": ";

pub(crate) fn text(name: &str, caption: &str) -> String {
    if caption.is_empty() { format!("{START}{name}") } else { format!("{START}{name}{BEFORE_CAPTION}{caption}") }
}

/// Returns the caption, which may be empty, if this is the text for a file of that name.
pub(crate) fn caption<'a>(text: &'a str, name: &str) -> Option<&'a str> {
    let rest = text.strip_prefix(START)?.strip_prefix(name)?;
    if rest.is_empty() { Some(rest) } else { rest.strip_prefix(BEFORE_CAPTION) }
}
