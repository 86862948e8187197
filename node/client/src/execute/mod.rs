//! The one path from a [`Command`] to its [`Outcome`]: resolving names, catching up, asking and acting.
//!
//! A command that needs an answer does nothing, and ends with a [`Report::Question`]. Each answer is another command.

mod commands;
pub mod outbox;
pub mod profile;
pub mod review;
pub mod session;
pub mod slash;
pub mod target;
pub mod transfers;
pub mod waiting;
pub mod warnings;

use distchat_node::{GuestId, Key, PostToken, RoomName};
use tokio::sync::mpsc;

use self::commands::{Run, perform};
pub use self::commands::{inbox, receive_left_rooms};
use crate::features::files;
use crate::model::command::Command;
use crate::model::policy::Policy;
use crate::model::report::Report;
use crate::rpc::{Client, Problem};

/// What a command starts from.
#[derive(Clone)]
pub struct ExecutionContext {
    pub node: Client,
    /// The room that lines go to.
    pub current: Option<RoomName>,
    pub policy: Policy,
    /// The name that a script has chosen, for the rooms that it opens later. A person's name is kept by the node instead.
    pub nick: Option<String>,
    /// Whether the options or the configuration give the user a name.
    pub has_name: bool,
    /// Who posts, if it is not the user.
    pub guest: Option<GuestId>,
    /// Lets the caller retry a post: with the same token, it is stored only once.
    pub token: Option<PostToken>,
    /// The line that was the default target when the user began to type a post, or that a script has last posted. A newer one
    /// may have come since.
    pub target: Option<Key>,
    /// The folder that the options name for downloads.
    pub download_dir: Option<std::path::PathBuf>,
}

impl ExecutionContext {
    pub fn new(node: Client, current: Option<RoomName>, policy: Policy) -> Self {
        Self {
            node,
            current,
            policy,
            nick: None,
            has_name: false,
            guest: None,
            token: None,
            target: None,
            download_dir: None,
        }
    }
}

/// The result of a command.
#[derive(Debug, Default)]
pub struct Outcome {
    pub reports: Vec<Report>,
    /// The room that lines go to from now on.
    pub current: Option<RoomName>,
    /// The room that the user has entered.
    pub entered: Option<RoomName>,
    /// The room that was left, or could not be opened.
    pub closed: Option<RoomName>,
    /// The name that a script has chosen.
    pub nick: Option<String>,
    /// The line that was posted.
    pub posted: Option<Key>,
    /// The conversation in which a direct message was sent.
    pub written_to: Option<RoomName>,
    /// Why a direct message was not sent.
    pub unsent: Option<Problem>,
    /// What is to be done with a file. The outbox starts the transfer, and later posts do not wait for it.
    pub transfer: Option<files::FileAction>,
    /// Whether the profile did not have the room that a script writes to.
    pub is_new_room: bool,
    /// Why the room that was read may lack newer messages.
    pub behind: Option<Problem>,
    /// Whether the user wants to leave.
    pub quit: bool,
    /// Why no room could be opened. Line mode and the daemon then end, while the full-screen chat only shows it.
    pub failure: Option<String>,
}

/// Carries out a command. All reports are part of the outcome, and so is an error.
pub async fn execute(context: ExecutionContext, command: Command) -> Outcome {
    let mut run = Run::new(context, None);
    let result = perform(&mut run, command).await;
    if let Err(problem) = result {
        run.outcome.reports.push(problem.into());
    }
    run.outcome
}

/// Carries out a command, and sends each report at once: the command may go on to wait, or have more than fits in memory.
pub async fn stream(
    context: ExecutionContext,
    command: Command,
    reports: mpsc::Sender<Report>,
) -> Result<Outcome, Problem> {
    let mut run = Run::new(context, Some(reports));
    perform(&mut run, command).await?;
    Ok(run.outcome)
}
