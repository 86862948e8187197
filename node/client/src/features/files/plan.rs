//! What `/share` would send, and what the user should know before it goes.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use distchat_node::{ByteSize, Key};

use super::exclusion::Exclusion;
use super::paths::{self, ShareArguments};
use super::selection::ShareFilter;
use super::source::ShareSource;
use crate::base::enumeration::join_first;
use crate::base::plural::count;
use crate::features::files::photo::unchecked_warning;
use crate::rpc::Problem;

/// How many files of a folder are named.
const MAX_NAMED: usize = 5;
/// How many of the paths to share are named.
const MAX_NAMED_PATHS: usize = 20;

/// What is to be shared.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SharePlan {
    paths: Vec<PathBuf>,
    pub(crate) caption: String,
    /// The line that the files answer.
    pub(crate) thread: Option<Key>,
    filter: ShareFilter,
    without_position: bool,
}

/// What the user may not expect of a plan.
#[derive(Debug, Default)]
pub(crate) struct Warnings {
    pub(crate) lines: Vec<String>,
    has_position: bool,
    /// Whether a file may have a GPS position that cannot be removed.
    is_unchecked: bool,
    has_hidden: bool,
}

impl SharePlan {
    /// Reads the argument of `/share`. Blocks.
    ///
    /// If the first words of the caption also name files, the result depends on the front end:
    /// - If it `asks` before it shares, the plan includes those files.
    /// - If it cannot ask, and the text `is_typed` by a person, this fails.
    /// - For a script, the words stay in the caption, with a warning.
    pub(crate) fn read(text: &str, asks: bool, is_typed: bool) -> Result<(Self, Warnings), Problem> {
        let ShareArguments { mut paths, mut caption, mut filter, has_pattern, other_reading } = paths::split(text)?;
        let mut warnings = Warnings::default();
        match other_reading {
            Some(reading) if asks => {
                paths.extend(reading.more_paths);
                caption = reading.caption;
            }
            Some(reading) if is_typed => {
                let names = reading.more_paths.iter().map(|path| path.display().to_string());
                let more = join_first(names.collect(), MAX_NAMED_PATHS);
                let why = format!(
                    "nothing was shared, since this may be a file or a caption: {more}; put -- after the last file to share"
                );
                return Err(Problem::new("held-back", why));
            }
            Some(_) => warnings.lines.push(format!(
                "this is the caption, though it begins with the name of a file, or a pattern: {caption}; to share several files, put -- \
                 after the last"
            )),
            None => {}
        }

        let paths = without_duplicates(paths);
        // For a user who is asked, unreadable files are no error: the question names them, and offers to share the rest.
        let skips_unreadable = filter.skips_unreadable || asks;
        let (sources, notes) = ShareFilter { skips_unreadable, ..filter.clone() }.select(&paths)?;
        filter.check_used(&notes)?;
        // The plan itself skips files only on request, or if the question names some.
        filter.skips_unreadable |= !notes.unreadable.is_empty();
        if paths.len() > 1 || has_pattern {
            let size = ByteSize(sources.iter().map(|source| source.content_size).sum());
            let names = join_first(sources.iter().map(|source| source.name.clone()).collect(), MAX_NAMED_PATHS);
            warnings.lines.push(format!("{}, {size}: {names}", count(sources.len() as u64, "file")));
            if !caption.is_empty() {
                warnings.lines.push(format!("the caption: {caption}"));
            }
        }
        warnings.look_into(&sources)?;
        warnings.lines.extend(notes.notices());
        warnings.has_hidden = !notes.hidden.is_empty();
        Ok((Self { paths, caption, thread: None, filter, without_position: false }, warnings))
    }

    /// Blocks.
    pub(crate) fn sources(&self) -> Result<Vec<ShareSource>, Problem> {
        let (sources, _) = self.filter.select(&self.paths)?;
        Ok(sources.into_iter().map(|source| source.without_position(self.without_position)).collect())
    }

    /// Returns the ways to share in spite of the warnings, each with its label.
    pub(crate) fn choices(self, warnings: &Warnings) -> Vec<(String, Self)> {
        let verb = if self.filter.skips_unreadable { "share the rest" } else { "share" };
        let mut choices = vec![(verb.to_owned(), self.clone())];
        if warnings.has_position {
            let limit = if warnings.is_unchecked { ", where it can be removed" } else { "" };
            choices = vec![
                (format!("{verb} without the position{limit}"), Self { without_position: true, ..self.clone() }),
                (format!("{verb} with the position"), self),
            ];
        }
        if warnings.has_hidden {
            for (label, mut plan) in choices.clone() {
                plan.filter.excluded.push(Exclusion::hidden());
                choices.push((format!("{label}, but no hidden files"), plan));
            }
        }
        choices
    }
}

fn without_duplicates(paths: Vec<PathBuf>) -> Vec<PathBuf> {
    let mut seen = BTreeSet::new();
    let mut unique = Vec::new();
    for path in paths {
        let is_new = seen.insert(path.clone());
        if is_new {
            unique.push(path);
        }
    }
    unique
}

impl Warnings {
    /// Describes the folders, and the photos with a position. Blocks.
    fn look_into(&mut self, sources: &[ShareSource]) -> Result<(), Problem> {
        let mut photos = Vec::new();
        let mut unchecked = Vec::new();
        for source in sources {
            let source_path = source.path.as_deref().unwrap_or(Path::new(""));
            let positions = source.positions()?;
            unchecked.extend(positions.unchecked);
            let removable = positions.removable;
            if source.is_folder {
                let files = source
                    .files
                    .iter()
                    .map(|file| file.strip_prefix(source_path).unwrap_or(file).display().to_string());
                let count = count(source.files.len() as u64, "file");
                let size = ByteSize(source.content_size);
                let files = join_first(files.collect(), MAX_NAMED);
                self.lines.push(format!("the folder {} has {count}, {size}: {files}", source_path.display()));
                if removable > 0 {
                    self.lines.push(format!("photos in it with a GPS position: {removable}"));
                }
            } else if removable > 0 {
                photos.push(source_path.display().to_string());
            }
            self.has_position |= removable > 0;
        }
        self.lines.extend(match &photos[..] {
            [] => None,
            [photo] => Some(format!("{photo} has a GPS position, which tells where it was taken")),
            _ => Some(format!(
                "these have a GPS position, which tells where they were taken: {}",
                join_first(photos, MAX_NAMED)
            )),
        });
        self.is_unchecked = !unchecked.is_empty();
        if self.is_unchecked {
            self.lines.push(unchecked_warning(&join_first(unchecked, MAX_NAMED)));
        }
        Ok(())
    }
}
