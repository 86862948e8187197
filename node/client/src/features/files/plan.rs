//! What `/share` would send, and what the user should know before it goes.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use distchat_node::{ByteSize, Code, Key};

use super::paths::{self, ShareArguments};
use super::selection::ShareFilter;
use super::source::{self, PositionRule, ShareSource};
use crate::base::enumeration::join_first;
use crate::base::plural::count;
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
}

impl SharePlan {
    /// Reads the argument of `/share`. Returns the plan, and what the user may not expect of it. Blocks.
    ///
    /// A front end that `asks` shows these remarks in a question, so its plan presumes a yes. Otherwise a doubt is an error.
    pub(crate) fn read(text: &str, asks: bool) -> Result<(Self, Vec<String>), Problem> {
        let ShareArguments { mut paths, mut caption, mut filter, has_pattern, other_reading } = paths::split(text)?;
        match other_reading {
            Some(reading) if asks => {
                paths.extend(reading.more_paths);
                caption = reading.caption;
            }
            Some(reading) => {
                let names = reading.more_paths.iter().map(|path| path.display().to_string());
                let more = join_first(names.collect(), MAX_NAMED_PATHS);
                let why = format!(
                    "nothing was shared, since this may be a file or a caption: {more}; put -- after the last file to share"
                );
                return Err(Problem::new(Code::HeldBack, why));
            }
            None => {}
        }

        let paths = without_duplicates(paths);
        // For a user who is asked, unreadable files are no error: the question names them, and offers to share the rest.
        let skips_unreadable = filter.skips_unreadable || asks;
        let (sources, notes) = ShareFilter { skips_unreadable, ..filter.clone() }.select(&paths)?;
        filter.check_used(&notes)?;
        // The plan itself skips files only on request, or if the question names some.
        filter.skips_unreadable |= !notes.unreadable.is_empty();
        let mut remarks = Vec::new();
        if paths.len() > 1 || has_pattern {
            let size = ByteSize(sources.iter().map(|source| source.content_size).sum());
            let names = join_first(sources.iter().map(|source| source.name.clone()).collect(), MAX_NAMED_PATHS);
            remarks.push(format!("{}, {size}: {names}", count(sources.len() as u64, "file")));
            if !caption.is_empty() {
                remarks.push(format!("the caption: {caption}"));
            }
        }
        remarks.extend(sources.iter().filter(|source| source.is_folder).map(describe_folder));
        remarks.extend(notes.notices());
        if let Some(doubt) = source::position_doubt(&sources)? {
            if !asks {
                return Err(source::position_refusal(&doubt));
            }
            remarks.push(doubt);
            filter.positions = PositionRule::RemoveIfPossible;
        }
        Ok((Self { paths, caption, thread: None, filter }, remarks))
    }

    /// Blocks.
    pub(crate) fn sources(&self) -> Result<Vec<ShareSource>, Problem> {
        let (sources, _) = self.filter.select(&self.paths)?;
        Ok(sources)
    }

    /// Returns the label of the answer that carries it out.
    pub(crate) fn label(&self) -> &'static str {
        if self.filter.skips_unreadable { "share the rest" } else { "share" }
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

fn describe_folder(source: &ShareSource) -> String {
    let folder = source.path.as_deref().unwrap_or(Path::new(""));
    let files = source.files.iter().map(|file| file.strip_prefix(folder).unwrap_or(file).display().to_string());
    let files = join_first(files.collect(), MAX_NAMED);
    let count = count(source.files.len() as u64, "file");
    let size = ByteSize(source.content_size);
    format!("the folder {} has {count}, {size}: {files}", folder.display())
}
