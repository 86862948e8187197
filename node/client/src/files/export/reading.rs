//! Reads the rooms of an export from the node, decides which lines go into it, and saves their files.

use std::path::Path;

use distchat_node::{FileState, FileStatus, Key, Line, Page, RoomName, Team};
use tokio::sync::watch;
use tokio::time::Instant;

use super::ExportProgress;
use super::destination::Output;
use super::entry::{self, Entry, Names};
use super::pages::{ExportedRoom, RoomWriter};
use super::summary::LeftOut;
use crate::files::get::{self, Mode, SaveTarget};
use crate::files::pieces::NO_HOLDER_TIMEOUT;
use crate::files::{MEMBERS, TransferProgress, blocking};
use crate::rpc::{Problem, Room};

/// How many lines are read at once.
const BATCH: usize = 256;

pub(super) struct TeamReader<'a> {
    team: &'a Team,
    output: Output,
    /// The profile's rooms that forget.
    disappearing: Vec<RoomName>,
    progress: &'a watch::Sender<ExportProgress>,
    left_out: &'a mut LeftOut,
}

impl<'a> TeamReader<'a> {
    pub(super) fn new(
        team: &'a Team,
        output: Output,
        disappearing: Vec<RoomName>,
        progress: &'a watch::Sender<ExportProgress>,
        left_out: &'a mut LeftOut,
    ) -> Self {
        Self { team, output, disappearing, progress, left_out }
    }

    pub(super) async fn export(&mut self, room: &Room) -> Result<ExportedRoom, Problem> {
        let topic = room.topic().await?.and_then(|topic| topic.current().map(str::to_owned));
        let members = room.members(MEMBERS).await?;
        let names: Names = members.into_iter().map(|member| (member.author, member.nick)).collect();
        let exported = ExportedRoom::new(self.team, room.name(), topic);
        let output = self.output.clone();
        let mut writer = blocking(move || RoomWriter::begin(output, exported, names)).await?;
        let folder = writer.folder().to_owned();

        let mut lines = room.lines(Page::After(Key::MIN, BATCH)).await?;
        while !lines.is_empty() {
            let count = lines.len() as u64;
            let last_of_full_batch = lines.get(BATCH - 1).map(|line| line.key);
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
            if self.is_left_out(&line) {
                self.left_out.note_line(&line);
                continue;
            }
            if let Some(quote) = &mut line.quote {
                quote.line.take_if(|quoted| self.is_left_out(quoted));
            }
            let mut file_problem = None;
            if let Some(status) = line.body.file() {
                match Box::pin(save_file(room, status, folder)).await {
                    Ok(()) => {}
                    // The export's folder has failed, and not only this file.
                    Err(problem) if problem.code == "unwritable" => return Err(problem),
                    Err(problem) => {
                        self.left_out.note_file(&status.file.name);
                        file_problem = Some(problem.message);
                    }
                }
            }
            entries.push(Entry { line, file_problem });
        }
        Ok(entries)
    }

    /// Whether a line is deleted, hidden or will disappear. `is_deleted` covers the first two.
    fn is_left_out(&self, line: &Line) -> bool {
        let will_disappear = line.earlier.as_ref().is_some_and(|room| self.disappearing.contains(room));
        line.body.is_deleted() || will_disappear
    }
}

/// Saves a file, which is fetched first if somebody who is online has it.
async fn save_file(room: &Room, status: &FileStatus, folder: &Path) -> Result<(), Problem> {
    let file = &status.file;
    // Without this check, each of a thousand lost files would be waited for.
    if status.state != FileState::Held && !may_have_holder(room, file.key).await? {
        return Err(no_holder());
    }
    let target = SaveTarget::File(folder.join(entry::file_path(file)));
    let give_up_without_holder = |progress: TransferProgress| match progress {
        TransferProgress::NoHolder => Err(no_holder()),
        _ => Ok(()),
    };
    let patient_until = Instant::now() + NO_HOLDER_TIMEOUT;
    let saved = Box::pin(get::get(room, file, &target, Mode::Copy, patient_until, give_up_without_holder)).await;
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

async fn may_have_holder(room: &Room, key: Key) -> Result<bool, Problem> {
    // The node does not list the user's own devices as holders.
    let is_own_device_online = room.client().peers().iter().any(|peer| peer.author == Some(room.own_author()));
    Ok(is_own_device_online || !room.file_holders(key).await?.is_empty())
}

fn no_holder() -> Problem {
    Problem::new("no-holder", "nobody who has it was online")
}
