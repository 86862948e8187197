//! What `/share` would send, and what the user should know before it goes.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use distchat_node::ByteSize;

use super::exclusion::Exclusion;
use super::paths::{self, Split};
use super::selection::Filter;
use super::source::Source;
use super::{Action, some};
use crate::command::Command;
use crate::files::photo::unchecked_warning;
use crate::question::{Question, audience};
use crate::rpc::{Problem, Room};
use crate::text::plural::count;

/// How many files of a folder, and how many members, are named.
const NAMED: usize = 5;
/// How many of several files are named.
const LISTED: usize = 20;
const MEMBERS: usize = 1_000;

/// What is to be shared.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Plan {
    paths: Vec<PathBuf>,
    pub(super) caption: String,
    filter: Filter,
    without_position: bool,
}

/// What the user may not expect of a plan.
#[derive(Debug, Default)]
pub(super) struct Warnings {
    pub(super) lines: Vec<String>,
    has_position: bool,
    is_unchecked: bool,
    has_hidden: bool,
}

impl Plan {
    /// Reads the argument of `/share`. If the user is asked first, the plan may go further than what they have clearly
    /// said. A person who cannot be asked is stopped instead, and a script is told. Blocks.
    pub(super) fn read(text: &str, asks: bool, is_typed: bool) -> Result<(Self, Warnings), Problem> {
        let Split { mut paths, mut caption, mut filter, has_pattern, doubt } = paths::split(text)?;
        let mut warnings = Warnings::default();
        match doubt {
            Some((more, rest)) if asks => {
                paths.extend(more);
                caption = rest;
            }
            Some((more, _)) if is_typed => {
                let more = some(more.iter().map(|path| path.display().to_string()).collect(), LISTED);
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
        let mut seen = BTreeSet::new();
        paths.retain(|path| seen.insert(path.clone()));
        let (sources, notes) =
            Filter { skips_unreadable: filter.skips_unreadable || asks, ..filter.clone() }.select(&paths)?;
        filter.check_used(&notes)?;
        filter.skips_unreadable |= !notes.unreadable.is_empty();
        if paths.len() > 1 || has_pattern {
            let size = ByteSize(sources.iter().map(|source| source.content_size).sum());
            let names = some(sources.iter().map(|source| source.name.clone()).collect(), LISTED);
            warnings.lines.push(format!("{}, {size}: {names}", count(sources.len() as u64, "file")));
            warnings.lines.extend((!caption.is_empty()).then(|| format!("the caption: {caption}")));
        }
        warnings.look_into(&sources)?;
        warnings.lines.extend(notes.notices());
        warnings.has_hidden = !notes.hidden.is_empty();
        Ok((Self { paths, caption, filter, without_position: false }, warnings))
    }

    /// Blocks.
    pub(super) fn sources(&self) -> Result<Vec<Source>, Problem> {
        let (sources, _) = self.filter.select(&self.paths)?;
        Ok(sources.into_iter().map(|source| source.without_position(self.without_position)).collect())
    }

    pub(super) async fn question(self, warnings: Warnings, room: &Room) -> Result<Question, Problem> {
        let others = room.members(MEMBERS).await?.into_iter().filter(|member| !member.own);
        let (readers, now) = (audience(room.name()), some(others.map(|member| member.nick).collect(), NAMED));
        let text = format!("{}\n\nIt goes to {readers}.\nOthers there so far: {now}", warnings.lines.join("\n"));
        let verb = if self.filter.skips_unreadable { "share the rest" } else { "share" };
        let mut answers = vec![(verb.to_owned(), self.clone())];
        if warnings.has_position {
            let limit = if warnings.is_unchecked { ", where it can be removed" } else { "" };
            answers = vec![
                (format!("{verb} without the position{limit}"), Self { without_position: true, ..self.clone() }),
                (format!("{verb} with the position"), self),
            ];
        }
        if warnings.has_hidden {
            let without = |(label, mut plan): (String, Self)| {
                plan.filter.excluded.push(Exclusion::hidden());
                (format!("{label}, but no hidden files"), plan)
            };
            answers.extend(answers.clone().into_iter().map(without));
        }
        let add = |question: Question, (label, plan): (String, Self)| {
            question.answer(label, Command::File(Action::Send(plan)))
        };
        Ok(answers.into_iter().fold(Question::new("share", text).about(room.name()), add))
    }
}

impl Warnings {
    /// Describes the folders, and the photos with a position. Blocks.
    fn look_into(&mut self, sources: &[Source]) -> Result<(), Problem> {
        let (mut photos, mut unchecked) = (Vec::new(), Vec::new());
        for source in sources {
            let (at, positions) = (source.path.as_deref().unwrap_or(Path::new("")), source.positions()?);
            unchecked.extend(positions.unchecked);
            let positions = positions.removable;
            if source.is_folder {
                let files = source.files.iter().map(|file| file.strip_prefix(at).unwrap_or(file).display().to_string());
                let (count, size) = (count(source.files.len() as u64, "file"), ByteSize(source.content_size));
                let files = some(files.collect(), NAMED);
                self.lines.push(format!("the folder {} has {count}, {size}: {files}", at.display()));
                self.lines.extend((positions > 0).then(|| format!("photos in it with a GPS position: {positions}")));
            } else if positions > 0 {
                photos.push(at.display().to_string());
            }
            self.has_position |= positions > 0;
        }
        self.lines.extend(match &photos[..] {
            [] => None,
            [photo] => Some(format!("{photo} has a GPS position, which tells where it was taken")),
            _ => Some(format!("these have a GPS position, which tells where they were taken: {}", some(photos, NAMED))),
        });
        self.is_unchecked = !unchecked.is_empty();
        if self.is_unchecked {
            self.lines.push(unchecked_warning(&some(unchecked, NAMED)));
        }
        Ok(())
    }
}
