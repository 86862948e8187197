//! `distchat get`: fetches a file, and saves it.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use distchat_node::{FileState, RoomName, SharedFile};
use tokio::sync::Notify;

use super::{Bars, mention};
use crate::cli::args;
use crate::cli::commands::{Context, catch_up};
use crate::client::files::get::{self, Target};
use crate::client::files::report::FileReport;
use crate::client::files::{self, Progress, blocking};
use crate::client::rpc::Room;
use crate::process::exit::Failure;

/// Fetch a file of a room, and save it.
///
/// It comes from all members who hold it, and is verified. If none is online, the command waits. An interrupted fetch goes
/// on where it was. No file is ever replaced.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub(crate) struct Get {
    /// The room with the file
    #[arg(value_name = "ROOM", value_parser = RoomName::parse_local)]
    pub(in crate::cli::commands) target: RoomName,

    /// The file's name, or at least 8 digits of its id; without it, the newest file
    #[arg(value_name = "NAME-OR-ID")]
    which: Option<String>,

    /// The file or folder to save it to, or `-` for stdout
    #[arg(short, long, value_name = "PATH", default_value = ".")]
    output: PathBuf,

    /// Give up after this many seconds, and exit with 7
    #[arg(long, value_name = "SECS", value_parser = args::seconds)]
    timeout: Option<Duration>,
}

impl Get {
    pub(in crate::cli::commands) async fn run(&self, context: &mut Context) -> Result<(), Failure> {
        let getting = Box::pin(self.get(context));
        let why = "the time is up, and the file is not saved; the next `get` goes on from what has arrived";
        let in_time = tokio::time::timeout(self.timeout.unwrap_or(Duration::MAX), getting).await;
        in_time.unwrap_or_else(|_| Err(Failure::unconfirmed(why.to_owned())))
    }

    async fn get(&self, context: &mut Context) -> Result<(), Failure> {
        let output = self.output.clone();
        let target = blocking(move || Target::at(output)).await?;
        let room = context.client.visit_room(&self.target).await?;
        let (file, no_holder) = (self.find(context, &room).await?, Notify::new());
        let (mut bars, mut is_told) = (Bars::new(&file.name, Some(file.size)), false);
        let show = |progress| {
            match progress {
                Progress::Fetching(FileState::Fetching { done, .. }) => bars.show("fetching", Some(done)),
                Progress::Saving(done) => bars.show("saving", Some(done)),
                Progress::NoHolder => {
                    bars.shown = None;
                    no_holder.notify_one();
                }
                _ => {}
            }
            Ok(())
        };
        // The file itself may be on stdout.
        let is_quiet = matches!(target, Target::Stdout) && context.args.json;
        let mut getting = Box::pin(get::get(&room, &file, target, show));
        let saved = loop {
            tokio::select! {
                saved = &mut getting => break saved,
                () = no_holder.notified(), if !is_told && !is_quiet => {
                    mention(context, FileReport::NoHolder { room: self.target.clone(), file: file.clone() }).await?;
                    is_told = true;
                }
            }
        };
        drop(getting);
        drop(bars);
        match saved {
            Err(problem) if problem.code == "unread" => Err(Failure::unread()),
            Ok(Some(path)) => mention(context, FileReport::Saved { room: self.target.clone(), file, path }).await,
            saved => Ok(saved.map(drop)?),
        }
    }

    /// Catches up first, unless that cannot change which file is meant.
    async fn find(&self, context: &Context, room: &Room) -> Result<SharedFile, Failure> {
        let which = self.which.as_deref();
        if let Ok(file) = files::find(room, which).await
            && (context.client.attached_to().is_some()
                || which.is_some_and(|id| file.key.id.to_string().starts_with(id)))
        {
            return Ok(file);
        }
        let caught_up = catch_up::wait(context, &self.target).await;
        files::find(room, which).await.map_err(|problem| {
            let Failure { message, code } = problem.into();
            let why = caught_up.err().map(|failure| format!("; {}", failure.message)).unwrap_or_default();
            Failure { message: message + &why, code }
        })
    }
}
