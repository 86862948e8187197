//! What `/share` would send, and what the user should know before it goes.

use std::path::PathBuf;

use distchat_node::ByteSize;

use super::source::Source;
use super::{Action, paths};
use crate::client::question::{Question, audience};
use crate::client::rpc::{Problem, Room};
use crate::client::slash::Command;
use crate::client::text::count;

/// How many files of a folder, and how many members, are named.
const NAMED: usize = 5;
const MEMBERS: usize = 1_000;

/// What is to be shared.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Plan {
    paths: Vec<PathBuf>,
    pub(super) caption: String,
    without_position: bool,
}

/// What the user may not expect of a plan.
#[derive(Debug, Default)]
pub(super) struct Warnings {
    pub(super) lines: Vec<String>,
    has_position: bool,
}

impl Plan {
    /// Reads the argument of `/share`. Blocks.
    pub(super) fn read(text: &str) -> Result<(Self, Warnings), Problem> {
        let (paths, caption) = paths::split(text)?;
        let mut warnings = Warnings::default();
        for path in &paths {
            let contents = Source::at(path.clone())?.contents()?;
            let (at, size, photos) = (path.display(), ByteSize(contents.size), contents.with_position);
            if path.is_dir() {
                let (count, files) = (count(contents.files.len() as u64, "file"), some(contents.files));
                warnings.lines.push(format!("the folder {at} has {count}, {size}: {files}"));
                warnings.lines.extend((photos > 0).then(|| format!("photos in it with a GPS position: {photos}")));
            } else if photos > 0 {
                warnings.lines.push(format!("{at} has a GPS position, which tells where the photo was taken"));
            }
            warnings.has_position |= photos > 0;
        }
        if paths.len() > 1 && !caption.is_empty() {
            // The caption may have begun with a path.
            let names = paths.iter().map(|path| path.display().to_string()).collect::<Vec<_>>().join(", ");
            warnings.lines.push(format!("each of these is shared: {names}"));
        }
        Ok((Self { paths, caption, without_position: false }, warnings))
    }

    /// Looks at all paths first, so that a problem with one shares nothing. Blocks.
    pub(super) fn sources(&self) -> Result<Vec<Source>, Problem> {
        let source = |path: &PathBuf| Ok(Source::at(path.clone())?.without_position(self.without_position));
        self.paths.iter().map(source).collect()
    }

    pub(super) async fn question(self, warnings: Warnings, room: &Room) -> Result<Question, Problem> {
        let others = room.members(MEMBERS).await?.into_iter().filter(|member| !member.own);
        let (readers, now) = (audience(room.name()), some(others.map(|member| member.nick).collect()));
        let text = format!("{}\n\nIt goes to {readers}.\nOthers there so far: {now}", warnings.lines.join("\n"));
        let (question, share) =
            (Question::new("share", text).about(room.name()), |plan| Command::File(Action::Send(plan)));
        if !warnings.has_position {
            return Ok(question.answer("share", share(self)));
        }
        Ok(question
            .answer("share without the position", share(Self { without_position: true, ..self.clone() }))
            .answer("share with the position", share(self)))
    }
}

fn some(mut names: Vec<String>) -> String {
    let more = names.len().saturating_sub(NAMED);
    names.truncate(NAMED);
    names.extend((more > 0).then(|| format!("and {more} more")));
    if names.is_empty() { "none".to_owned() } else { names.join(", ") }
}
