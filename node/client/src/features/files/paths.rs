//! Paths as people type them into a chat, or as terminals paste them when a file is dropped: in quotes, with
//! backslashes, or as a `file://` URL.

use std::path::{Component, Path, PathBuf};

use super::exclusion::Exclusion;
use super::pattern::{self, fold};
use super::readable_entries;
use super::selection::{self, ShareFilter};
use super::source::PositionRule;
use crate::rpc::Problem;
use distchat_node::Code;

/// How many names are offered for a completion.
const MAX_COMPLETIONS: usize = 200;

/// The argument of `/share`.
#[derive(Debug, Default)]
pub(super) struct ShareArguments {
    pub(super) paths: Vec<PathBuf>,
    pub(super) caption: String,
    pub(super) filter: ShareFilter,
    /// Whether the first path was a pattern.
    pub(super) has_pattern: bool,
    pub(super) other_reading: Option<OtherReading>,
}

/// What the user may have meant instead, if the caption begins with names of files.
#[derive(Debug)]
pub(super) struct OtherReading {
    pub(super) more_paths: Vec<PathBuf>,
    pub(super) caption: String,
}

/// Splits the argument of `/share` into paths, options and a caption. Blocks.
///
/// A path with spaces needs no quotes if it exists. In these examples, `a`, `b` and `/x/c` are files:
///
/// | Text | Paths | Caption | Why |
/// | --- | --- | --- | --- |
/// | `a /x/c look` | `a`, `/x/c` | `look` | an absolute path is certainly meant as a file |
/// | `a b look` | `a` | `b look` | `b` may be just a word, so it is a path only in the [`OtherReading`] |
/// | `a b -- look` | `a`, `b` | `look` | `--` ends the paths |
/// | `*.png b` | the pictures, `b` | | a list begins with a pattern, and has only files |
/// | `folder` | `folder` | | |
/// | `'folder' look` | `folder` | `look` | |
/// | `folder look` | an error | | this may be the mistyped name of a file |
pub(super) fn split(text: &str) -> Result<ShareArguments, Problem> {
    let mut arguments = ShareArguments::default();
    let text = read_options(text, &mut arguments.filter)?;
    if text.is_empty() {
        return Err(Problem::new(Code::Usage, "/share needs a path"));
    }

    let (first, rest) = first_path(text);
    let rest = read_options(rest, &mut arguments.filter)?;
    if first.is_dir() && !rest.is_empty() && !is_quoted(text) {
        let why = format!(
            "there is no file {text}, so nothing was shared; to share the folder {} with a caption, put it in quotes",
            first.display()
        );
        return Err(Problem::new(Code::Unreadable, why));
    }
    arguments.paths = selection::expand(first.clone())?;
    // Anything but a pattern expands to itself.
    arguments.has_pattern = arguments.paths != [first];

    let rest = arguments.read_certain_paths(rest)?;
    arguments.caption = arguments.decide_caption(rest)?.trim().to_owned();
    Ok(arguments)
}

impl ShareArguments {
    /// Adds the absolute paths with which a text begins, and returns the rest. A pattern counts only if the first path was one.
    fn read_certain_paths<'a>(&mut self, mut text: &'a str) -> Result<&'a str, Problem> {
        while let Some((paths, after)) = next_paths(text) {
            let (typed, _) = word(text);
            let is_literal = paths == [typed];
            let is_certain = (is_literal || self.has_pattern) && paths.iter().all(|path| path.is_absolute());
            if !is_certain {
                break;
            }
            self.paths.extend(paths);
            text = read_options(after, &mut self.filter)?;
        }
        Ok(text)
    }

    /// Returns the files that the first words of a text may stand for, and the rest. Options among them take effect.
    fn read_possible_paths<'a>(&mut self, mut text: &'a str) -> Result<(Vec<PathBuf>, &'a str), Problem> {
        let mut possible = Vec::new();
        while let Some((paths, after)) = next_paths(text) {
            possible.extend(paths);
            text = read_options(after, &mut self.filter)?;
        }
        Ok((possible, text))
    }

    /// Returns the caption within the text that follows the certain paths, and adds the paths that stand before it.
    fn decide_caption<'a>(&mut self, text: &'a str) -> Result<&'a str, Problem> {
        let (possible, rest) = self.read_possible_paths(text)?;
        if self.has_pattern && rest.is_empty() {
            self.paths.extend(possible);
            return Ok("");
        }

        let after_dashes = if rest == "--" { Some("") } else { rest.strip_prefix("-- ") };
        if let Some(caption) = after_dashes {
            let ends_list = self.has_pattern || self.paths.len() > 1 || !possible.is_empty();
            // In `a -- look`, no separator is needed. So the dashes are punctuation, and stay in the caption.
            let is_separator = ends_list || next_paths(caption).is_some() || stray_option(caption).is_some();
            self.paths.extend(possible);
            return Ok(if is_separator { caption } else { text });
        }

        refuse_stray_option(rest)?;
        // In `*.png *.jgp`, the second word is a pattern that matches nothing. It must not become the caption.
        let (next_word, _) = word(rest);
        if self.has_pattern && next_word.to_string_lossy().contains("*.") {
            return Err(selection::no_match(&next_word));
        }
        if !possible.is_empty() {
            self.other_reading = Some(OtherReading { more_paths: possible, caption: rest.to_owned() });
        }
        Ok(text)
    }
}

fn refuse_stray_option(caption: &str) -> Result<(), Problem> {
    let Some(option) = stray_option(caption) else { return Ok(()) };
    let hint = "options stand before the caption, and -- before a caption that has an option";
    Err(Problem::new(Code::Usage, format!("{option} is not understood here, so nothing was shared: {hint}")))
}

/// Reads the path with which a text begins, and returns the rest. Prefers a path that exists, then a pattern that
/// matches files, and then a file whose name only looks the same.
fn first_path(text: &str) -> (PathBuf, &str) {
    let readings = || prefixes(text).map(|(path, rest)| (expand(path), rest));
    if let Some(literal) = readings().find(|(path, _)| path.exists()) {
        return literal;
    }
    if let Some(matched) = readings().find(|(path, _)| matches_files(path)) {
        return matched;
    }

    let (first_word, after_word) = word(text);
    if !first_word.exists() {
        for (path, rest) in readings().chain([word(text)]) {
            if let Some(lookalike) = pattern::lookalike(&path) {
                return (lookalike, rest);
            }
        }
    }
    (first_word, after_word)
}

/// Finds a word of a caption that is rather a mistyped or misplaced option.
fn stray_option(caption: &str) -> Option<&str> {
    let option_starts = ["--excl", "--exlu", "--skip-unreadable", "--hidden", "--keep-pos", "--remove-pos"];
    caption.split_whitespace().find(|word| option_starts.iter().any(|start| word.starts_with(start)))
}

/// Reads the files that the next word stands for, if there are any.
fn next_paths(text: &str) -> Option<(Vec<PathBuf>, &str)> {
    let (path, after) = word(text);
    if path.exists() {
        // A caption may mention a folder, so one counts only as an absolute path in quotes.
        let is_meant = !path.is_dir() || (path.is_absolute() && is_quoted(text));
        return if is_meant { Some((vec![path], after)) } else { None };
    }
    // In a caption, `*this*` is emphasis, and `why?` a question.
    let is_pattern = path.extension().is_some() || path.components().count() > 1;
    let paths = pattern::files(&path);
    if is_pattern && !paths.is_empty() { Some((paths, after)) } else { None }
}

fn matches_files(path: &Path) -> bool {
    !pattern::files(path).is_empty()
}

/// Reads the options with which a text begins, and returns the rest.
fn read_options<'a>(mut text: &'a str, filter: &mut ShareFilter) -> Result<&'a str, Problem> {
    loop {
        let (option, after) = raw_word(text);
        text = match option.split_once('=').unwrap_or((&option, "")) {
            ("--skip-unreadable", "") => {
                filter.skips_unreadable = true;
                after
            }
            ("--hidden", "") => {
                filter.includes_hidden = true;
                after
            }
            ("--keep-position", "") => {
                filter.positions = PositionRule::Keep;
                after
            }
            ("--yes", "") => {
                if filter.positions == PositionRule::Remove {
                    filter.positions = PositionRule::RemoveIfPossible;
                }
                after
            }
            ("--exclude", value) => {
                let (value, after) = if value.is_empty() { raw_word(after) } else { (value.to_owned(), after) };
                filter.excluded.push(Exclusion::new(&value)?);
                after
            }
            _ => return Ok(text.trim()),
        };
    }
}

/// Returns each way to cut a text at a space or at its end, the longest start first.
pub(super) fn prefixes(text: &str) -> impl Iterator<Item = (&str, &str)> {
    text.match_indices(' ').map(|(at, _)| at).chain([text.len()]).rev().map(|at| text.split_at(at))
}

/// Whether the first word has a clear end: it is in quotes, or is a URL, which has no spaces.
fn is_quoted(text: &str) -> bool {
    ["'", "\"", "file://"].iter().any(|start| text.trim_start().starts_with(start))
}

/// Whether a text begins with a path that cannot be the name of a shared file: `/a`, `~/a`, `./a` or `..`.
pub fn is_place(text: &str) -> bool {
    let (path, _) = word(text);
    path.components().next().is_some_and(|first| !matches!(first, Component::Normal(_)))
}

/// Whether a text looks like the path of a dropped file.
pub fn is_dropped(text: &str) -> bool {
    let (path, _) = word(text);
    // The root is a component, too. With only one name after it, the text is a slash command.
    let is_in_folder = path.is_absolute() && path.components().count() > 2;
    is_in_folder && !text.contains('\n') && !text.starts_with("//")
}

/// Returns the paths that begin with the typed one. Blocks.
pub fn complete(typed: &str) -> Vec<String> {
    let (folder, start) = typed.split_at(typed.rfind(std::path::is_separator).map_or(0, |at| at + 1));
    let searched = if folder.is_empty() { PathBuf::from(".") } else { expand(folder) };
    let mut paths = Vec::new();
    for entry in readable_entries(&searched) {
        let Ok(name) = entry.file_name().into_string() else { continue };
        let is_hidden = name.starts_with('.') && start.is_empty();
        let fits = fold(&name).starts_with(&fold(start)) && !name.contains(char::is_control);
        if fits && !is_hidden {
            let slash = if entry.path().is_dir() { "/" } else { "" };
            paths.push(format!("{folder}{name}{slash}"));
        }
    }
    paths.sort();
    paths.truncate(MAX_COMPLETIONS);
    paths
}

/// Returns the path in the home directory, if it begins with `~`.
pub fn in_home(path: &Path) -> Option<PathBuf> {
    Some(std::env::home_dir()?.join(path.strip_prefix("~").ok()?))
}

/// Reads one path as a shell would, and returns the rest.
pub(super) fn word(text: &str) -> (PathBuf, &str) {
    let (word, rest) = raw_word(text);
    (expand(&word), rest)
}

/// Reads one word without its quotes and backslashes, and returns the rest.
pub(super) fn raw_word(text: &str) -> (String, &str) {
    let mut chars = text.trim_start().chars();
    let mut word = String::new();
    let mut quote = None;
    while let Some(c) = chars.next() {
        match (c, quote) {
            ('\'' | '"', None) => quote = Some(c),
            _ if Some(c) == quote => quote = None,
            ('\\', None) if !cfg!(windows) => word.extend(chars.next()),
            (_, None) if c.is_ascii_whitespace() => break,
            _ => word.push(c),
        }
    }
    (word, chars.as_str())
}

/// Returns the path that a word stands for, which may begin with `~` or `file://`.
pub(super) fn expand(word: &str) -> PathBuf {
    let Some(url) = word.strip_prefix("file://") else { return in_home(word.as_ref()).unwrap_or(word.into()) };
    // As in `file:///C:/a` and `file://localhost/a`.
    let before_path = if cfg!(windows) { "/" } else { "localhost" };
    let path = url.trim_prefix(before_path);
    percent_encoding::percent_decode_str(path).decode_utf8_lossy().into_owned().into()
}

#[cfg(test)]
#[cfg(unix)]
mod tests {
    use super::*;

    fn split(text: &str) -> (Vec<PathBuf>, String) {
        let split = super::split(text).unwrap();
        (split.paths, split.caption)
    }

    #[test]
    fn folder_is_never_guessed() {
        let folder = tempfile::tempdir().unwrap();
        let at = folder.path().display();
        let file = folder.path().join("a");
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
    fn dashes_end_a_list_of_absolute_paths() {
        let folder = tempfile::tempdir().unwrap();
        let at = folder.path().display();
        let files = ["a", "b"].map(|name| folder.path().join(name));
        for path in &files {
            std::fs::write(path, "").unwrap();
        }
        assert_eq!(split(&format!("{at}/a {at}/b -- look")), (files.to_vec(), "look".to_owned()));
        assert_eq!(split(&format!("{at}/a {at}/b --")), (files.to_vec(), String::new()));
        assert_eq!(split(&format!("{at}/a -- look")).1, "-- look");
    }

    #[test]
    fn typed_and_dropped_paths_are_understood() {
        let folder = tempfile::tempdir().unwrap();
        let at = folder.path().display();
        let [one, two] = ["Bob's 写真.png", "b"].map(|name| folder.path().join(name));
        for path in [&one, &two] {
            std::fs::write(path, "").unwrap();
        }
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
