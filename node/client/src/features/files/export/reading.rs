//! Reads the rooms of an export from the node, decides which lines go into it, and saves their files.

use std::path::Path;

use distchat_node::{Code, FileError, FileState, FileStatus, Key, Line, Member, Page, RoomName, Team};
use tokio::sync::watch;
use tokio::time::Instant;

use super::ExportProgress;
use super::destination::Output;
use super::entry::{self, Entry, Names};
use super::pages::{ExportedRoom, RoomWriter};
use super::sources::Sources;
use super::summary::LeftOut;
use crate::features::files::get::{self, Mode, SaveTarget};
use crate::features::files::pieces::NO_HOLDER_TIMEOUT;
use crate::features::files::{MEMBERS, TransferProgress, blocking};
use crate::rpc::{Problem, Room};

/// How many lines are read at once.
const BATCH: usize = 256;

pub(super) struct TeamReader<'a> {
    team: &'a Team,
    sources: Sources,
    output: Output,
    /// The profile's rooms that forget. Their lines would outlive their lifetime in an export.
    disappearing: Vec<RoomName>,
    progress: &'a watch::Sender<ExportProgress>,
    left_out: &'a mut LeftOut,
}

impl<'a> TeamReader<'a> {
    pub(super) fn new(
        team: &'a Team,
        sources: Sources,
        output: Output,
        disappearing: Vec<RoomName>,
        progress: &'a watch::Sender<ExportProgress>,
        left_out: &'a mut LeftOut,
    ) -> Self {
        Self { team, sources, output, disappearing, progress, left_out }
    }

    pub(super) async fn export(&mut self, room: &Room) -> Result<ExportedRoom, Problem> {
        let topic = if self.disappearing.contains(room.name()) {
            // The topic disappears, too. The room is still read, for the history that it has brought along.
            self.left_out.disappearing_rooms.insert(room.name().clone());
            None
        } else {
            room.topic().await?.and_then(|topic| topic.current().map(str::to_owned))
        };
        let members = room.members(MEMBERS).await?;
        let names: Names = members.iter().map(|member| (member.author, member.nick.clone())).collect();
        let exported = ExportedRoom::new(self.team, room.name(), topic);
        let output = self.output.clone();
        let mut writer = blocking(move || RoomWriter::begin(output, exported, names)).await?;
        let folder = writer.folder().to_owned();

        let mut lines = room.lines(Page::After(Key::MIN, BATCH)).await?;
        while !lines.is_empty() {
            let count = lines.len() as u64;
            let last_of_full_batch = lines.get(BATCH - 1).map(|line| line.key);
            for line in &mut lines {
                fill_in_names(line, &members);
            }
            let entries = self.prepare_entries(room, lines, &folder).await?;
            // The next batch is read while this one is written.
            let writing = blocking(move || {
                writer.add(&entries)?;
                Ok(writer)
            });
            let reading = async move {
                match last_of_full_batch {
                    Some(last) => room.lines(Page::After(last, BATCH)).await,
                    None => Ok(Vec::new()),
                }
            };
            (writer, lines) = tokio::try_join!(writing, Box::pin(reading))?;
            self.progress.send_modify(|progress| {
                progress.done += count;
                // `of` may be too low: it counts neither lines that have arrived since, nor those of earlier rooms.
                progress.of = progress.of.max(progress.done);
            });
        }
        blocking(move || writer.finish()).await
    }

    /// Returns the lines that go into the export, and saves their files below the room's folder.
    async fn prepare_entries(&mut self, room: &Room, lines: Vec<Line>, folder: &Path) -> Result<Vec<Entry>, Problem> {
        let mut entries = Vec::new();
        for mut line in lines {
            if self.is_left_out(room.name(), &line) {
                self.left_out.note_line(&line);
                continue;
            }
            if let Some(quote) = &mut line.quote {
                quote.line.take_if(|quoted| self.is_left_out(room.name(), quoted));
            }
            let mut file_problem = None;
            if let Some(status) = line.body.file()
                && let Err(problem) = Box::pin(save_file(room, status, folder, self.progress)).await
            {
                if problem.code == Code::Unwritable {
                    // If the folder can still be written to, its volume has refused only this name or this size.
                    SaveTarget::File(folder.join(entry::file_path(&status.file))).check().await?;
                }
                self.left_out.note_file(&status.file.name);
                let may_come =
                    Box::pin(self.sources.may_bring(room.client(), &self.team.name, &status.file, &problem)).await?;
                self.left_out.may_come_later |= may_come;
                file_problem = Some(problem.message);
            }
            entries.push(Entry { line, file_problem });
        }
        Ok(entries)
    }

    /// Whether a line is deleted, hidden or will disappear. `is_deleted` covers the first two.
    fn is_left_out(&self, room: &RoomName, line: &Line) -> bool {
        let written_in = line.earlier.as_ref().unwrap_or(room);
        line.body.is_deleted() || self.disappearing.contains(written_in)
    }
}

/// Gives a line, and the one that it quotes, the present name of an author who had none at the time.
fn fill_in_names(line: &mut Line, members: &[Member]) {
    let is_nameless = line.nick == line.author.short();
    if is_nameless && let Some(member) = members.iter().find(|member| member.author == line.author) {
        line.nick.clone_from(&member.nick);
        line.nick_shared = member.nick_shared;
    }
    if let Some(quote) = &mut line.quote
        && let Some(quoted) = &mut quote.line
    {
        fill_in_names(quoted, members);
    }
}

/// Saves a file, which is fetched first if the relay, or somebody who is online, has it.
async fn save_file(
    room: &Room,
    status: &FileStatus,
    folder: &Path,
    progress: &watch::Sender<ExportProgress>,
) -> Result<(), Problem> {
    let file = &status.file;
    let target = SaveTarget::File(folder.join(entry::file_path(file)));
    let bytes_before = progress.borrow().bytes;
    let report_or_give_up = |step: TransferProgress| match step {
        TransferProgress::NoHolder => Err(no_holder()),
        TransferProgress::Fetching(FileState::Fetching { done, .. }) | TransferProgress::Saving(done) => {
            // Saving counts the fetched bytes again, from 0.
            progress.send_modify(|progress| progress.bytes = progress.bytes.max(bytes_before + done));
            Ok(())
        }
        _ => Ok(()),
    };
    let patient_until = Instant::now() + NO_HOLDER_TIMEOUT;
    let saved = Box::pin(get::get(room, file, &target, Mode::Export, patient_until, report_or_give_up)).await;
    if saved.as_ref().is_err_and(|problem| problem.code == FileError::NotHeld.code()) {
        return Err(no_holder());
    }
    // The node would keep trying. So a fetch that the export has begun is cancelled, but none that the user had begun.
    let was_fetched_for_export = status.state == FileState::Remote;
    if saved.is_err()
        && was_fetched_for_export
        && let Err(problem) = room.cancel_fetch(file.key).await
    {
        tracing::debug!(%problem, "the fetch for an export is not cancelled");
    }
    saved.map(drop)
}

fn no_holder() -> Problem {
    Problem::new(Code::NoHolder, "nobody who has it was online")
}
