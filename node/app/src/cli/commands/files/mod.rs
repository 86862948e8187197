//! `distchat share`, `files` and `get`.

mod get;
mod share;

use std::time::Duration;

use clap::Args;
use distchat_client::base::escape::visible_start;
use distchat_client::execute::slash::room_name;
use distchat_client::features::files::deposit;
use distchat_client::features::files::report::FileReport;
use distchat_client::model::command::{Command, Listing};
use distchat_client::model::report::Report;
use distchat_node::RoomName;

pub(crate) use self::get::Get;
pub(crate) use self::share::Share;
use super::Context;
use super::catch_up::CatchUp;
use super::progress::ProgressDisplay;
use distchat_client::rpc::Problem;

/// How long a command that posts waits for earlier files. It is enough for a relay to say which ones it lacks.
pub(super) const BRIEF_WAIT: Duration = Duration::from_millis(250);

/// List the files of a room, and which of them are downloaded
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub(crate) struct List {
    /// The room whose files are listed
    #[arg(value_name = "ROOM", value_parser = room_name::parse)]
    pub(super) target: RoomName,

    /// How many of the newest files are listed
    #[arg(short = 'n', value_name = "N", default_value_t = 1000)]
    newest: usize,

    #[command(flatten)]
    catch_up: CatchUp,
}

impl List {
    pub(super) fn command(&self) -> Command {
        self.catch_up.then_print(Listing::Files { newest: self.newest })
    }
}

/// Waits up to `time` for the files that are on their way to a relay, and names those that stay behind.
pub(super) async fn finish_deposits(context: &mut Context, time: Duration) -> Result<(), Problem> {
    let warning = Box::pin(deposit::finish_or_warn(&context.client, time)).await;
    match warning {
        Some(warning) => context.notice(warning).await,
        None => Ok(()),
    }
}

async fn report_file(context: &mut Context, report: FileReport) -> Result<(), Problem> {
    context.say_if_read(&Report::File(report.into())).await
}

/// A progress bar for each stage of a transfer.
struct Bars {
    name: String,
    size: Option<u64>,
    shown: Option<(&'static str, ProgressDisplay)>,
}

impl Bars {
    /// How much of a file's name is shown.
    const NAME_LENGTH: usize = 30;

    fn new(name: &str, size: Option<u64>) -> Self {
        Self { name: visible_start(name, Self::NAME_LENGTH), size, shown: None }
    }

    fn hide(&mut self) {
        self.shown = None;
    }

    /// Shows how many bytes of a stage are `done`, or a spinner if that cannot be measured.
    fn show(&mut self, stage: &'static str, done: Option<u64>) {
        let is_new_stage = self.shown.as_ref().is_some_and(|(shown, _)| *shown != stage);
        if is_new_stage {
            self.shown = None;
        }
        let new = || match done {
            Some(_) => (stage, ProgressDisplay::bytes(&format!("{stage} {}", self.name), self.size)),
            None => (stage, ProgressDisplay::busy(&format!("{stage} {}", self.name))),
        };
        let (_, bar) = self.shown.get_or_insert_with(new);
        bar.advance_to(done.unwrap_or(0));
    }
}
