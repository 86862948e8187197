//! `distchat get`: fetches files, and saves them.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use distchat_client::base::units;
use distchat_client::execute::slash::room_name;
use distchat_client::execute::target::may_be_person;
use distchat_client::features::catch_up;
use distchat_client::features::files::batch::Batch;
use distchat_client::features::files::find::{self, RequestedFiles};
use distchat_client::features::files::get::SaveTarget;
use distchat_client::features::files::{TransferProgress, blocking, no_holder_report};
use distchat_client::rpc::{Problem, Room};
use distchat_node::{Code, FileState, RoomName, RoomState, SharedFile, SyncState};
use futures::FutureExt;
use tokio::sync::Notify;

use super::{Bars, report_file};
use crate::cli::commands::Context;

/// How often the room's state is checked while it catches up.
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// Download files from a room.
///
/// Each file comes from the relay or from members, and is checked. If nobody online has it, the command waits,
/// unless the sender has left the team. An interrupted download continues where it stopped.
/// Existing files are never replaced: if other content has the name, you get a numbered copy, and a script fails.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub(crate) struct Get {
    /// The room with the files
    #[arg(value_name = "ROOM", value_parser = room_name::parse)]
    pub(in crate::cli::commands) target: RoomName,

    /// A file's name, a pattern such as '*.jpg', or at least 8 digits of an id; without any, the newest file
    #[arg(value_name = "NAME-OR-ID")]
    which: Vec<String>,

    /// Save all files of the room
    #[arg(long, conflicts_with = "which")]
    all: bool,

    /// Unpack a .tar archive, such as a shared folder, into a new folder
    #[arg(long)]
    extract: bool,

    /// The folder to save to, the new name of one file, or `-` for stdout
    #[arg(short, long, value_name = "PATH", default_value = ".")]
    output: PathBuf,

    /// Give up after this many seconds, and exit with 7
    #[arg(long, value_name = "SECS", value_parser = units::seconds)]
    timeout: Option<Duration>,
}

impl Get {
    pub(in crate::cli::commands) async fn run(&self, context: &mut Context) -> Result<(), Problem> {
        let mut batch = None;
        let getting = Box::pin(self.get(context, &mut batch));
        let in_time = tokio::time::timeout(self.timeout.unwrap_or(Duration::MAX), getting).await;
        if let Ok(result) = in_time {
            return result;
        }
        let names = batch.as_ref().map_or_else(|| "anything".to_owned(), Batch::unfinished_names);
        let why = format!("the time is up before {names} could be saved; the next `get` goes on from what has arrived");
        Err(Problem::unconfirmed(why))
    }

    /// Blocks.
    pub(in crate::cli) fn writes_to_stdout(&self) -> bool {
        matches!(SaveTarget::at(self.output.clone()), Ok(SaveTarget::Stdout))
    }

    /// Keeps its batch in `begun`, which shows what is left if the time runs out.
    async fn get(&self, context: &mut Context, begun: &mut Option<Batch>) -> Result<(), Problem> {
        let output = self.output.clone();
        let save_to = blocking(move || SaveTarget::at(output)).await?;
        // This is asked first, because the visit opens the room.
        let is_up_to_date = context.client.attached_to().is_some() && !self.may_be_behind(context);
        let room = context.client.visit_room(&self.target).await?;
        // A report in JSON would end up in the middle of the file.
        let is_quiet = matches!(save_to, SaveTarget::Stdout) && context.args.json;
        let requested = self.find(context, &room, &save_to, is_up_to_date).await?;
        let missing_days = if requested.takes_versions { find::missing_days(&room).await? } else { None };
        let is_for_script = !context.has_person() && !may_be_person(context.policy);
        let batch = begun.insert(Batch::new(requested, save_to, self.extract, is_for_script)?);
        batch.never_gives_up = self.timeout.is_some();
        while let Some(file) = batch.next_file() {
            self.save(context, &room, batch, file, is_quiet).await?;
        }
        batch.finish()?;
        match missing_days {
            Some(missing_days) => Err(Problem::unconfirmed(missing_days)),
            None => Ok(()),
        }
    }

    /// Whether the room is closed, or is still fetching messages.
    fn may_be_behind(&self, context: &Context) -> bool {
        let Some(info) = context.client.room_info(&self.target) else { return true };
        let is_fetching = matches!(info.sync, SyncState::Comparing | SyncState::CatchingUp { .. });
        is_fetching && info.state != RoomState::Paused
    }

    async fn save(
        &self,
        context: &mut Context,
        room: &Room,
        batch: &mut Batch,
        file: SharedFile,
        is_quiet: bool,
    ) -> Result<(), Problem> {
        // The callback cannot await, so it signals to the loop below that no connected peer has the file.
        let no_holder = Notify::new();
        let mut bars = Bars::new(&file.name, Some(file.size));
        // A batch puts off a file that nobody has, and returns to it later. The user is told only the first time.
        let mut may_report_wait = !is_quiet && !batch.is_told(&file);
        let show = |progress| {
            match progress {
                TransferProgress::Fetching(FileState::Fetching { done, .. }) => bars.show("fetching", Some(done)),
                TransferProgress::Saving(done) => bars.show("saving", Some(done)),
                TransferProgress::NoHolder => {
                    bars.hide();
                    no_holder.notify_one();
                }
                _ => {}
            }
            Ok(())
        };
        let mut getting = Box::pin(batch.save(room, &file, show));
        let saved = loop {
            tokio::select! {
                saved = &mut getting => break saved,
                () = no_holder.notified(), if may_report_wait => {
                    let waiting = no_holder_report(room, &file).await;
                    report_file(context, waiting).await?;
                    may_report_wait = false;
                }
            }
        };
        drop(getting);
        drop(bars);
        // If the batch puts the file off, saving ends at once, perhaps before the loop has seen the signal.
        if may_report_wait && no_holder.notified().now_or_never().is_some() {
            let waiting = no_holder_report(room, &file).await;
            report_file(context, waiting).await?;
        }
        // `unread` means that the reader of stdout has gone, which is no error.
        let reports =
            saved.map_err(
                |problem| if problem.code == Code::Unread { Problem::already_told(Code::Unread) } else { problem },
            )?;
        for report in reports {
            context.say_if_read(&report.into()).await?;
        }
        Ok(())
    }

    /// Returns the files that the user means. Catches up first, since a newer file may have the same name.
    async fn find(
        &self,
        context: &mut Context,
        room: &Room,
        save_to: &SaveTarget,
        is_up_to_date: bool,
    ) -> Result<RequestedFiles, Problem> {
        let are_ids = |wanted: &RequestedFiles| {
            let is_id = |id: &String| wanted.files.iter().any(|status| status.file.key.id.to_string().starts_with(id));
            !self.which.is_empty() && self.which.iter().all(is_id)
        };
        // An id always means the same file.
        if let Ok(wanted) = self.matching_files(room).await
            && (is_up_to_date || are_ids(&wanted))
        {
            return Ok(wanted);
        }
        let node = context.client.clone();
        let timeout = context.policy.waiting.for_first_peer(&node);
        let mut catching_up = Box::pin(catch_up::wait_within(&node, &self.target, timeout));
        let (prefetched, caught_up) = tokio::select! {
            caught_up = &mut catching_up => (None, caught_up),
            Some(file) = Box::pin(self.likely_file(context, room, save_to)) => {
                // A failure to begin is not reported here. If the guess was right, saving the file reports it.
                let (began, caught_up) = tokio::join!(room.fetch_file(file.key), catching_up);
                (began.is_ok().then_some(file), caught_up)
            }
        };
        let wanted = self.matching_files(room).await;
        let is_wanted = |file: &SharedFile| {
            wanted.as_ref().is_ok_and(|wanted| wanted.files.iter().any(|status| status.file.root == file.root))
        };
        if let Some(prefetched) = prefetched
            && !is_wanted(&prefetched)
            && let Err(problem) = room.cancel_fetch(prefetched.key).await
        {
            tracing::info!(%problem, "the fetch of a file that is no longer meant is not cancelled");
        }
        let Err(why) = caught_up else { return wanted };
        let behind = catch_up::behind(why).message;
        match wanted {
            Ok(_) if self.may_be_behind(context) => Err(Problem::unconfirmed(behind)),
            Ok(wanted) => {
                context.notice(behind).await?;
                Ok(wanted)
            }
            Err(mut problem) => {
                problem.message += &format!("; {behind}");
                Err(problem)
            }
        }
    }

    async fn matching_files(&self, room: &Room) -> Result<RequestedFiles, Problem> {
        let words = self.which.clone();
        let all = self.all;
        find::among(room, move |files| files.wanted(&words, all)).await
    }

    /// Guesses which single file is meant, once the room is in sync with the peers met so far. Its fetch can then run while
    /// catching up still waits for further peers, who may know a newer file.
    async fn likely_file(&self, context: &Context, room: &Room, save_to: &SaveTarget) -> Option<SharedFile> {
        // A wrong guess has to be cancelled. On another process's node, that could stop a fetch that somebody else wants.
        if context.client.attached_to().is_some() || matches!(save_to, SaveTarget::Stdout) {
            return None;
        }
        while context.client.room_info(&self.target).is_none_or(|info| info.sync != SyncState::InSync) {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        let mut wanted = self.matching_files(room).await.ok()?;
        if wanted.is_several {
            return None;
        }
        let status = wanted.files.pop()?;
        if status.state != FileState::Remote {
            return None;
        }
        save_to.check().await.ok()?;
        Some(status.file)
    }
}
