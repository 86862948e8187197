//! Paths as people type them into a chat, or as terminals paste them when a file is dropped: in quotes, with
//! backslashes, or as a `file://` URL.

use std::path::{Path, PathBuf};

use crate::client::rpc::Problem;

/// How many names are offered for a completion.
const COMPLETIONS: usize = 200;

/// Splits the argument of `/share` into paths and a caption. Blocks.
///
/// A path with spaces needs no quotes if it exists. Further paths count only if they are absolute, as dropped ones are.
/// A folder is never guessed: it is the whole argument, or it stands in quotes.
pub(crate) fn split(text: &str) -> Result<(Vec<PathBuf>, String), Problem> {
    let ends = text.match_indices(' ').map(|(at, _)| at).chain([text.len()]).rev();
    let mut plain = ends.map(|at| text.split_at(at)).map(|(path, rest)| (expand(path), rest));
    let (first, mut rest) = plain.find(|(path, _)| path.exists()).unwrap_or_else(|| word(text));
    if first.is_dir() && !rest.trim().is_empty() && !is_quoted(text) {
        let why = format!(
            "there is no file {text}, so nothing was shared; to share the folder {} with a caption, put it in quotes",
            first.display()
        );
        return Err(Problem::new("unreadable", why));
    }
    let mut paths = vec![first];
    while let (path, after) = word(rest)
        && path.is_absolute()
        && path.exists()
        && (!path.is_dir() || is_quoted(rest))
    {
        paths.push(path);
        rest = after;
    }
    Ok((paths, rest.trim().to_owned()))
}

/// Whether the first word says where it ends.
fn is_quoted(text: &str) -> bool {
    ["'", "\"", "file://"].iter().any(|start| text.trim_start().starts_with(start))
}

/// Whether a text looks like the path of a dropped file.
pub(crate) fn is_dropped(text: &str) -> bool {
    let (path, _) = word(text);
    !text.contains('\n') && !text.starts_with("//") && path.is_absolute() && path.components().count() > 2
}

/// Returns the paths that begin with the typed one. Blocks.
pub(crate) fn complete(typed: &str) -> Vec<String> {
    let (folder, start) = typed.split_at(typed.rfind(std::path::is_separator).map_or(0, |at| at + 1));
    let entries = std::fs::read_dir(if folder.is_empty() { ".".into() } else { expand(folder) });
    let fitting = entries.into_iter().flatten().flatten().filter_map(|entry| {
        let name = entry.file_name().into_string().ok()?;
        let is_hidden = name.starts_with('.') && start.is_empty();
        let fits = name.to_lowercase().starts_with(&start.to_lowercase()) && !name.contains(char::is_control);
        (fits && !is_hidden).then(|| format!("{folder}{name}{}", if entry.path().is_dir() { "/" } else { "" }))
    });
    let mut paths: Vec<String> = fitting.collect();
    paths.sort();
    paths.truncate(COMPLETIONS);
    paths
}

/// Returns the path in the home directory, if it begins with `~`.
pub(crate) fn in_home(path: &Path) -> Option<PathBuf> {
    Some(std::env::home_dir()?.join(path.strip_prefix("~").ok()?))
}

/// Reads one word as a shell would, and returns the rest.
fn word(text: &str) -> (PathBuf, &str) {
    let (mut chars, mut word, mut quote) = (text.trim_start().chars(), String::new(), None);
    while let Some(c) = chars.next() {
        match (c, quote) {
            ('\'' | '"', None) => quote = Some(c),
            _ if Some(c) == quote => quote = None,
            ('\\', None) if !cfg!(windows) => word.extend(chars.next()),
            (_, None) if c.is_ascii_whitespace() => break,
            _ => word.push(c),
        }
    }
    (expand(&word), chars.as_str())
}

fn expand(word: &str) -> PathBuf {
    let Some(url) = word.strip_prefix("file://") else { return in_home(word.as_ref()).unwrap_or(word.into()) };
    let mut parts = url.strip_prefix(if cfg!(windows) { "/" } else { "localhost" }).unwrap_or(url).split('%');
    let mut bytes = parts.next().unwrap_or_default().as_bytes().to_vec();
    for part in parts {
        let escape = part.split_at_checked(2).and_then(|(hex, rest)| Some((u8::from_str_radix(hex, 16).ok()?, rest)));
        let (byte, rest) = escape.unwrap_or((b'%', part));
        bytes.push(byte);
        bytes.extend(rest.bytes());
    }
    String::from_utf8_lossy(&bytes).into_owned().into()
}

#[cfg(test)]
#[cfg(unix)]
mod tests {
    use super::*;

    fn split(text: &str) -> (Vec<PathBuf>, String) {
        super::split(text).unwrap()
    }

    #[test]
    fn folder_is_never_guessed() {
        let folder = tempfile::tempdir().unwrap();
        let (at, file) = (folder.path().display(), folder.path().join("a"));
        std::fs::write(&file, "").unwrap();
        for text in [format!("{at} howto.pfd"), format!("{at}/ a"), format!("{at} {at}/a")] {
            assert!(super::split(&text).is_err(), "{text}");
        }
        assert_eq!(split(&format!("{at}/a {at} is full")), (vec![file.clone()], format!("{at} is full")));
        assert_eq!(split(&format!("{at}/a '{at}'")).0, [&file, folder.path()]);
        assert_eq!(split(&format!("'{at}' all")), (vec![folder.path().to_owned()], "all".to_owned()));
        assert_eq!(split(&at.to_string()).0, [folder.path()]);
    }

    #[test]
    fn typed_and_dropped_paths_are_understood() {
        let folder = tempfile::tempdir().unwrap();
        let at = folder.path().display();
        let [one, two] = ["Bob's 写真.png", "b"].map(|name| folder.path().join(name));
        [&one, &two].iter().for_each(|path| std::fs::write(path, "").unwrap());
        for form in [
            format!("{at}/Bob's 写真.png"),
            format!(r"{at}/Bob\'s\ 写真.png"),
            format!(r"'{at}/Bob'\''s 写真.png'"),
            format!("\"{at}/Bob's 写真.png\""),
            format!("file://{at}/Bob%27s%20%E5%86%99真.png"),
        ] {
            assert!(is_dropped(&form), "{form}");
            assert_eq!(split(&format!("{form} it's  me")), (vec![one.clone()], "it's  me".to_owned()), "{form}");
            assert_eq!(split(&format!("{form} {at}/b ")), (vec![one.clone(), two.clone()], String::new()), "{form}");
        }
        assert_eq!(split("missing caption"), (vec!["missing".into()], "caption".to_owned()));
        assert!(!["/help", "and/or", "// a/b"].into_iter().any(is_dropped));
        assert_eq!(complete(&format!("{at}/bo")), [format!("{at}/Bob's 写真.png")]);
    }
}
