//! Which of the user's files are shared, and which are left out. Everything here blocks.

use std::collections::BTreeSet;
use std::fs::{self, File, Metadata};
use std::io;
use std::path::{Path, PathBuf};

use super::exclusion::{self, Exclusion, PathNames};
use super::pattern::{self, Pattern};
use super::secrets;
use super::source::{PositionRule, ShareSource, unreadable};
use crate::base::enumeration::join_first;
use crate::rpc::Problem;
use distchat_node::Code;

/// How many files are named in a notice.
const MAX_NAMED: usize = 8;

/// What is left out.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ShareFilter {
    pub(super) excluded: Vec<Exclusion>,
    pub skips_unreadable: bool,
    /// Whether a folder's hidden files are shared. A path that the user has given always is.
    pub includes_hidden: bool,
    pub positions: PositionRule,
}

/// What a walk finds at a path.
pub(super) enum WalkItem {
    Entry(Metadata),
    /// The path is left out by these exclusions, given as they were typed.
    Excluded(Vec<String>),
    Hidden,
    Unreadable(io::Error),
}

/// The paths that are left out.
#[derive(Debug, Default)]
pub struct Notes {
    hidden: Vec<String>,
    excluded: Vec<String>,
    pub(super) unreadable: Vec<String>,
    /// The exclusions that have matched something.
    used: BTreeSet<String>,
}

impl ShareFilter {
    /// Blocks.
    pub fn excluding(excluded: &[String]) -> Result<Self, Problem> {
        let excluded = excluded.iter().map(|typed| Exclusion::new(typed)).collect::<Result<_, _>>()?;
        Ok(Self { excluded, ..Self::default() })
    }

    /// Returns [`WalkItem::Excluded`] if any exclusion matches the path.
    fn exclusion(&self, names: &PathNames<'_>) -> Option<WalkItem> {
        let matching = self.excluded.iter().filter(|exclusion| exclusion.matches(names));
        let by: Vec<String> = matching.map(|exclusion| exclusion.typed.clone()).collect();
        if by.is_empty() { None } else { Some(WalkItem::Excluded(by)) }
    }

    /// Looks at all paths before any is shared, so that a problem with one shares nothing.
    pub fn select(&self, paths: &[PathBuf]) -> Result<(Vec<ShareSource>, Notes), Problem> {
        let mut sources = Vec::new();
        let mut notes = Notes::default();
        for path in paths {
            // If only one folder is shared, the exclusions apply to its content, and not to the folder itself.
            let is_named_folder = path.is_dir() && path.file_name().is_some();
            let may_be_excluded = path.is_file() || (is_named_folder && paths.len() > 1);
            // This drops a slash at the end.
            let plain = path.components().as_path();
            let names = PathNames { path: plain, within: plain, resolved: &exclusion::resolve_parent(path) };
            if let Some(excluded) = self.exclusion(&names)
                && may_be_excluded
            {
                notes.record_given(path, &excluded);
                continue;
            }
            secrets::check_outside(path)?;
            if path.is_file()
                && let Err(error) = File::open(path)
            {
                // With no other path, there is no rest to share.
                if paths.len() == 1 {
                    return Err(unreadable(path)(error));
                }
                notes.record_given(path, &WalkItem::Unreadable(error));
            } else {
                sources.push(ShareSource::at(path.clone(), self, &mut notes)?);
            }
        }
        if sources.is_empty() {
            return Err(Problem::new(
                Code::Unreadable,
                "nothing was shared: all of these files are excluded or unreadable",
            ));
        }
        if !self.skips_unreadable && !notes.unreadable.is_empty() {
            let files = join_first(notes.unreadable, MAX_NAMED);
            let why =
                format!("nothing was shared, since this cannot be read: {files}; --skip-unreadable shares the rest");
            return Err(Problem::new(Code::Unreadable, why));
        }
        let has_only_empty_folders = sources.iter().all(|source| source.is_folder && source.files.is_empty());
        if has_only_empty_folders && !notes.hidden.is_empty() {
            return Err(Problem::new(Code::Usage, format!("no file is left to share: {}", notes.notices().join("; "))));
        }
        Ok((sources, notes))
    }

    /// Refuses an exclusion that has matched nothing. If it is a typo, the file that it means would go out.
    pub fn check_used(&self, notes: &Notes) -> Result<(), Problem> {
        let Some(unused) = self.excluded.iter().find(|exclusion| !notes.used.contains(&exclusion.typed)) else {
            return Ok(());
        };
        let hint = "give one name, path or pattern with each --exclude, or leave it out";
        Err(Problem::new(
            Code::Usage,
            format!("--exclude {} matches nothing, so nothing was shared: {hint}", unused.typed),
        ))
    }

    /// Visits the files, folders and links below a folder, by name. Sockets, pipes and devices have no content to share.
    pub(super) fn walk(
        &self,
        folder: &Path,
        visit: &mut impl FnMut(&Path, WalkItem) -> Result<(), Problem>,
    ) -> Result<(), Problem> {
        self.walk_below(folder, folder, visit)
    }

    fn walk_below(
        &self,
        top: &Path,
        folder: &Path,
        visit: &mut impl FnMut(&Path, WalkItem) -> Result<(), Problem>,
    ) -> Result<(), Problem> {
        secrets::check_no_profile(folder)?;
        let resolved_folder = folder.canonicalize().unwrap_or_else(|_| folder.to_owned());
        let paths = fs::read_dir(folder).and_then(|entries| entries.map(|entry| Ok(entry?.path())).collect());
        let mut paths: Vec<PathBuf> = paths.map_err(unreadable(folder))?;
        paths.sort();
        for path in paths {
            let within = path.strip_prefix(top).unwrap_or(&path);
            let name = path.file_name().unwrap_or_default();
            let resolved = resolved_folder.join(name);
            if let Some(excluded) = self.exclusion(&PathNames { path: &path, within, resolved: &resolved }) {
                visit(&path, excluded)?;
                continue;
            }
            if !self.includes_hidden && is_hidden(&path) {
                visit(&path, WalkItem::Hidden)?;
                continue;
            }
            match metadata_if_readable(&path) {
                Err(error) => visit(&path, WalkItem::Unreadable(error))?,
                Ok(metadata) if metadata.is_dir() => {
                    visit(&path, WalkItem::Entry(metadata))?;
                    self.walk_below(top, &path, visit)?;
                }
                Ok(metadata) if metadata.is_file() || metadata.is_symlink() => visit(&path, WalkItem::Entry(metadata))?,
                Ok(_) => {}
            }
        }
        Ok(())
    }
}

fn is_hidden(path: &Path) -> bool {
    let has_dot = path.file_name().is_some_and(|name| name.as_encoded_bytes().starts_with(b"."));
    has_dot || has_hidden_attribute(path)
}

#[cfg(windows)]
fn has_hidden_attribute(path: &Path) -> bool {
    use std::os::windows::fs::MetadataExt;

    const FILE_ATTRIBUTE_HIDDEN: u32 = 2;
    path.symlink_metadata().is_ok_and(|metadata| metadata.file_attributes() & FILE_ATTRIBUTE_HIDDEN != 0)
}

#[cfg(not(windows))]
fn has_hidden_attribute(_: &Path) -> bool {
    false
}

fn metadata_if_readable(path: &Path) -> io::Result<Metadata> {
    let metadata = fs::symlink_metadata(path)?;
    if metadata.is_dir() {
        fs::read_dir(path)?;
    } else if metadata.is_file() {
        File::open(path)?;
    }
    Ok(metadata)
}

impl Notes {
    /// Records a path that the user has given. It is named in full, as it is below no shared folder.
    fn record_given(&mut self, path: &Path, found: &WalkItem) {
        self.record(Path::new(""), path, found);
    }

    /// Records an entry of a folder, if the user should be told of it.
    pub(super) fn record(&mut self, folder: &Path, path: &Path, found: &WalkItem) {
        let within = path.strip_prefix(folder).unwrap_or(path);
        match found {
            WalkItem::Excluded(by) => {
                self.excluded.push(within.display().to_string());
                self.used.extend(by.iter().cloned());
            }
            WalkItem::Unreadable(error) => self.unreadable.push(format!("{} ({})", path.display(), error.kind())),
            WalkItem::Hidden => self.hidden.push(within.display().to_string()),
            WalkItem::Entry(_) => {}
        }
    }

    pub fn notices(&self) -> Vec<String> {
        let mut notices = Vec::new();
        if !self.hidden.is_empty() {
            let hidden = join_first(self.hidden.clone(), MAX_NAMED);
            notices.push(format!("hidden files are left out: {hidden}; --hidden shares them"));
        }
        if !self.excluded.is_empty() {
            notices.push(format!("excluded: {}", join_first(self.excluded.clone(), MAX_NAMED)));
        }
        if !self.unreadable.is_empty() {
            notices
                .push(format!("left out, since it cannot be read: {}", join_first(self.unreadable.clone(), MAX_NAMED)));
        }
        notices
    }
}

/// Returns the files that a pattern matches. A path that exists, or has no wildcard, is returned as it is.
pub fn expand(path: PathBuf) -> Result<Vec<PathBuf>, Problem> {
    if path.exists() || Pattern::in_word(&path.to_string_lossy()).is_none() {
        return Ok(vec![path]);
    }
    let files = pattern::files(&path);
    if files.is_empty() { Err(no_match(&path)) } else { Ok(files) }
}

pub(super) fn no_match(pattern: &Path) -> Problem {
    Problem::new(Code::Unreadable, format!("no file matches {}, so nothing was shared", pattern.display()))
}
