//! What `--exclude` names. The text may be a name, a path or a pattern. A file is left out if any such reading matches
//! it, because what was shared cannot be taken back.

use std::path::{MAIN_SEPARATOR, Path, PathBuf};

use super::paths;
use super::pattern::Pattern;
use crate::rpc::Problem;
use distchat_node::Code;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Exclusion {
    pub(super) typed: String,
    /// Matched against a name, or the end of a path.
    end_patterns: Vec<Pattern>,
    /// Matched against the whole of [`PathNames::resolved`].
    absolute_patterns: Vec<Pattern>,
}

/// The names of one file or folder.
pub(super) struct PathNames<'a> {
    /// The path by which the user has reached it.
    pub(super) path: &'a Path,
    /// Below the folder that is shared.
    pub(super) within: &'a Path,
    /// The absolute path, as [`resolve_parent`] returns it.
    pub(super) resolved: &'a Path,
}

impl Exclusion {
    /// Blocks.
    pub(super) fn new(typed: &str) -> Result<Self, Problem> {
        let text = with_slashes(typed.as_ref());
        let text = text.trim_start_matches("./").trim_end_matches('/');
        if text.is_empty() {
            return Err(Problem::new(Code::Usage, "--exclude needs a name or a pattern"));
        }
        let (folder, rest) = split_at_existing_folder(&paths::expand(text));
        // The folder exists, so a `*` or `[` in its path is meant literally.
        let escaped = PathBuf::from(glob::Pattern::escape(&with_slashes(&folder)));
        let literal = with_slashes(&folder.join(&rest));
        let with_wildcards = with_slashes(&escaped.join(&rest));
        let absolute_patterns = readings(&literal, &with_wildcards);
        Ok(Self { typed: typed.to_owned(), end_patterns: readings(text, text), absolute_patterns })
    }

    pub(super) fn matches(&self, names: &PathNames<'_>) -> bool {
        let path = with_slashes(names.path);
        let resolved = with_slashes(names.resolved);
        // As for rsync and git, `/sub` is at the top of the folder.
        let from_top = format!("/{}", with_slashes(names.within));
        let after_each_slash = path.match_indices('/').map(|(at, _)| path.split_at(at + 1).1);
        let mut path_ends = after_each_slash.chain([&*path, &*from_top]);
        path_ends.any(|end| self.end_patterns.iter().any(|pattern| pattern.matches(end)))
            || self.absolute_patterns.iter().any(|pattern| pattern.matches(&resolved))
    }
}

/// Returns one pattern for the literal name and one with wildcards, since `a [1].pdf` can be read as either.
fn readings(name: &str, pattern: &str) -> Vec<Pattern> {
    [&glob::Pattern::escape(name), pattern].into_iter().filter_map(Pattern::new).collect()
}

fn with_slashes(path: &Path) -> String {
    path.to_string_lossy().replace(MAIN_SEPARATOR, "/")
}

/// Returns a path as an absolute one, without `..` or links before its name. Blocks.
pub(super) fn resolve_parent(path: &Path) -> PathBuf {
    let (folder, rest) = split_at_existing_folder(path);
    folder.join(rest)
}

/// Returns the canonical path of the last folder that exists above a path, and the rest. Blocks.
fn split_at_existing_folder(path: &Path) -> (PathBuf, PathBuf) {
    let path = Path::new(".").join(path);
    let split = |folder: &Path| Some((folder.canonicalize().ok()?, path.strip_prefix(folder).ok()?.to_owned()));
    path.ancestors().skip(1).find_map(split).unwrap_or_else(|| (PathBuf::new(), path.clone()))
}
