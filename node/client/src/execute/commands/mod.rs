//! The functions that carry out the commands, in one file for each subject.

mod closed;
mod delivery;
mod forget;
mod hooks;
pub mod inbox;
mod network;
mod people;
mod posts;
mod private;
mod readers;
mod reading;
mod rooms;
mod run;
mod successors;
mod teams;
mod unlisted;

use futures::future::BoxFuture;
use futures::{FutureExt, TryFutureExt};

pub use self::closed::receive_left_rooms;
pub(super) use self::rooms::namesake_notice;
pub(super) use self::run::Run;
use crate::model::command::{Agreed, Command};
use crate::model::report::Report;
use crate::rpc::Problem;

pub(super) async fn perform(run: &mut Run, command: Command) -> Result<(), Problem> {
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
        Command::ForgetRoom { yes } => forget::room(run, yes).boxed(),
        Command::Thin { who, yes } => forget::messages_of(run, who, yes).boxed(),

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
        Command::Agreed(Agreed::FreshRoom(fresh)) => unlisted::create_fresh(run, fresh).boxed(),
        Command::Agreed(Agreed::NewKey { name, key, then }) => private::use_new_key(run, name, key, *then).boxed(),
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
