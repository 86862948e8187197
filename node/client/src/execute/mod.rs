//! The one path from a [`Command`] to its [`Outcome`]: resolving names, catching up, asking and acting.
//!
//! A command that needs an answer does nothing, and ends with a [`Report::Question`]. Each answer is another command.

mod closed;
mod delivery;
mod forget;
mod hooks;
pub mod inbox;
mod network;
mod people;
mod posts;
mod private;
mod reading;
mod rooms;
mod run;
mod successors;
pub mod target;
mod teams;
mod unlisted;
pub mod waiting;
pub mod warnings;

use distchat_node::{GuestId, Key, PostToken, RoomName};
use futures::future::BoxFuture;
use futures::{FutureExt, TryFutureExt};
use tokio::sync::mpsc;

pub use self::closed::receive_left_rooms;
pub(crate) use self::rooms::namesake_notice;
use self::run::Run;
use crate::command::{Agreed, Command};
use crate::files;
use crate::policy::Policy;
use crate::report::Report;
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
    /// Whether a typed reaction is added to the user's others, or taken back. Otherwise it replaces them.
    pub adds_reaction: bool,
    /// The line that was the default target when the user began to type a post. A newer one may have come since.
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
            adds_reaction: false,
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

async fn perform(run: &mut Run, command: Command) -> Result<(), Problem> {
    dispatch(run, command).await?;
    rooms::remember_joined(run).await
}

fn dispatch(run: &mut Run, command: Command) -> BoxFuture<'_, Result<(), Problem>> {
    match command {
        Command::Join(name) => rooms::join(run, name).boxed(),
        Command::Leave(name) => rooms::leave(run, name).boxed(),
        Command::Rooms => rooms::list_open(run).boxed(),
        Command::Catalogue => rooms::list_all(run).boxed(),
        Command::Usage => rooms::usage(run).boxed(),
        Command::Fingerprint => rooms::fingerprint(run).boxed(),
        Command::Crash(name) => rooms::crash(run, name).boxed(),
        Command::Restart(name) => rooms::restart(run, name).boxed(),
        Command::ForgetRoom { confirmed } => forget::room(run, confirmed).boxed(),
        Command::Thin { who, confirmed } => forget::messages_of(run, who, confirmed).boxed(),

        Command::WriteTo(name) => posts::write_to(run, name).boxed(),
        Command::Post(post) => posts::post(run, post).boxed(),
        Command::ChangeLine { post, id } => posts::change_line(run, post, id).boxed(),
        Command::Deliver(delivery) => delivery::deliver(run, delivery).boxed(),

        Command::Lines(page) => reading::lines(run, page).boxed(),
        Command::Read { listing, sync } => reading::read(run, listing, sync).boxed(),
        Command::Visit => rooms::visit_stored(run).map_ok(drop).boxed(),
        Command::Topic => reading::topic(run).boxed(),
        Command::Search(words) => reading::search(run, words).boxed(),
        Command::Find { query, newest } => reading::find(run, *query, newest).boxed(),
        Command::Inbox => inbox::show(run).boxed(),
        Command::ReadInbox => inbox::mark_read(run).boxed(),
        Command::Thread(id) => inbox::thread(run, id).boxed(),
        Command::Unread(id) => inbox::mark_unread(run, id).boxed(),
        Command::Notify(level) => inbox::notify(run, level).boxed(),

        Command::Who => people::members(run).boxed(),
        Command::Mute(who) => people::mute(run, who).boxed(),
        Command::Unmute(who) => people::unmute(run, who).boxed(),
        Command::Nick(nick) => people::rename(run, nick).boxed(),
        Command::Typing(on) => people::typing(run, on).boxed(),
        Command::Identity => people::identity(run).boxed(),
        Command::Device(action) => people::devices(run, action).boxed(),

        Command::Peers(rooms) => network::peers(run, rooms).boxed(),
        Command::Counters => network::counters(run).boxed(),
        Command::Connect(address) => network::connect(run, address).boxed(),
        Command::Addresses => network::addresses(run).boxed(),
        Command::ForgetAddress(address) => network::forget(run, address).boxed(),
        Command::Home(action) => network::home(run, action).boxed(),
        Command::NewRoomHere => rooms::new_room_here(run).boxed(),
        Command::Offline(is_offline) => network::set_offline(run, is_offline).boxed(),
        Command::Trace(on) => network::trace(run, on).boxed(),

        Command::Private(action) => private::dispatch(run, action),
        Command::Team(action) => teams::prepare(run, *action).boxed(),
        Command::OpenGroup(with) => unlisted::open_group(run, with).boxed(),
        Command::MessageGroup { with, text } => unlisted::message_group(run, with, text).boxed(),
        Command::Hook(action) => hooks::perform(run, action).boxed(),
        Command::Agreed(Agreed::Team(action)) => teams::perform(run, *action).boxed(),
        Command::Agreed(Agreed::Removal(roll)) => successors::replace(run, roll).boxed(),
        Command::Agreed(Agreed::Move { label, roll }) => successors::move_with(run, label, roll).boxed(),
        Command::Agreed(Agreed::FreshRoom { with, title }) => unlisted::create_fresh(run, with, title).boxed(),
        Command::Agreed(Agreed::ForgetRoom) => forget::delete_room(run).boxed(),
        Command::Agreed(Agreed::Thin(author)) => forget::delete_messages(run, author).boxed(),

        Command::Help => run.tell(Report::Help).map(Ok).boxed(),
        Command::Explain(text) => run.notice(text).map(Ok).boxed(),
        Command::File(action) => {
            run.outcome.transfer = Some(action);
            futures::future::ok(()).boxed()
        }
        Command::Quit => {
            run.outcome.quit = true;
            futures::future::ok(()).boxed()
        }
    }
}
