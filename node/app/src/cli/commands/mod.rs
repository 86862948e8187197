//! The program's commands. Most only turn their arguments into a [`Command`], which a [`Context`] carries out and prints.
//!
//! The others stream files, run until they are stopped, or replace the profile. No other front end has them.

mod addresses;
mod backup;
mod catch_up;
mod completions;
mod context;
mod conversion;
mod daemon;
mod devices;
mod doctor;
mod export;
mod files;
mod forget;
mod history;
mod homes;
mod hook;
mod import;
mod line;
mod linking;
mod private;
mod progress;
mod relay;
mod search;
mod send;
pub(super) mod service;
mod tail;
mod team;
mod verify;
mod web;

use clap::Subcommand;
use distchat_client::base::room_kind::{RoomKind, Successor};
use distchat_client::execute::warnings;
use distchat_client::features::devices::old_key;
use distchat_client::features::team::groups;
use distchat_client::features::undelivered::Written;
use distchat_client::model::command::Command;
use distchat_client::rpc::{FrontEnd, Problem};
use distchat_node::RoomName;

pub(crate) use self::{backup::BackupJob, context::Context};

/// What to do instead of chatting.
#[derive(Clone, Debug, PartialEq, Eq, Subcommand)]
pub(crate) enum Verb {
    Open(service::Open),
    Send(send::Send),
    Tail(tail::Tail),
    History(history::History),
    Search(search::Search),
    #[command(flatten)]
    Line(line::LineVerb),
    Share(files::Share),
    Files(files::List),
    Get(files::Get),
    Team(team::Team),
    Hook(hook::Hook),
    #[command(flatten)]
    Private(private::PrivateVerb),
    Link(devices::Link),
    Devices(devices::Devices),
    Retire(devices::Retire),
    Export(export::Export),
    Import(import::Import),
    Backup(backup::Backup),
    Restore(backup::Restore),
    Forget(forget::Forget),
    Verify(verify::Verify),
    /// List your rooms, and other rooms on this network.
    ///
    /// If distchat is not running yet, this looks for others for up to --linger seconds. Room names are not sent over the
    /// network, so a room that you do not know is listed without its name.
    Rooms,
    /// Show how much disk space each room takes, and who uses the most
    Usage,
    /// Show who is online, and this computer's addresses.
    ///
    /// Also shows their rooms, and how far their clocks are off. You see a person's name only if you share a room. If
    /// distchat is not running yet, this looks for others for up to --linger seconds, in the rooms of --room or else those
    /// you have joined.
    Peers,
    Here(homes::Here),
    Addresses(addresses::Addresses),
    /// Show your name, your key, and where your profile is stored
    Id,
    /// Stay online without a chat window
    ///
    /// Opens the rooms of --room, or else the lobby and the rooms you have joined, and runs until it is stopped. You
    /// can chat and run commands meanwhile.
    Daemon,
    Service(service::Service),
    Relay(relay::Relay),
    Web(web::Web),
    Lab(web::lab::Lab),
    Doctor(doctor::Doctor),
    /// Print your current options as a configuration file
    ///
    /// Also shows where each value comes from.
    Config,
    Completions(completions::Completions),
    Man(completions::Man),
}

/// `dm/bo,cy` may be a group message.
fn lists_people(room: &RoomName) -> bool {
    room.is_conversation() && room.label().contains(',')
}

fn names_one_person(room: &RoomName) -> bool {
    room.is_conversation() && !lists_people(room)
}

impl Verb {
    /// Returns the output of a command that only describes the command line.
    pub(super) fn fixed_output(&self) -> Option<String> {
        match self {
            Self::Completions(completions) => Some(completions.text()),
            Self::Man(man) => Some(man.text()),
            _ => None,
        }
    }

    /// Returns the room that the command names, so that the node's name for it can be put in its place.
    pub(super) fn room_to_resolve(&mut self) -> Option<&mut RoomName> {
        match self {
            // These look up a person themselves, to warn of namesakes.
            Self::Send(send) if names_one_person(&send.target) => None,
            Self::Share(share) if names_one_person(&share.target) => None,
            Self::Here(here) => here.target.as_mut(),
            Self::Hook(hook) => hook.room_mut(),
            Self::Line(verb) => Some(verb.room_mut()),
            Self::Send(send::Send { target, .. })
            | Self::Tail(tail::Tail { target, .. })
            | Self::History(history::History { target, .. })
            | Self::Export(export::Export { target, .. })
            | Self::Forget(forget::Forget { target, .. })
            | Self::Share(files::Share { target, .. })
            | Self::Files(files::List { target, .. })
            | Self::Get(files::Get { target, .. })
            | Self::Private(
                private::PrivateVerb::Invite { target, .. }
                | private::PrivateVerb::Remove { target, .. }
                | private::PrivateVerb::Move { target, .. }
                | private::PrivateVerb::Via { target, .. }
                | private::PrivateVerb::Dismiss { target },
            ) => Some(target),
            _ => None,
        }
    }

    /// Returns the room of [`Self::room_to_resolve`], which has been resolved by the time a command runs.
    fn resolved_room(&self) -> Option<RoomName> {
        self.clone().room_to_resolve().cloned()
    }

    /// Whether it would do harm if the name of the command's room came to mean another room.
    pub(super) fn needs_lasting_name(&self) -> bool {
        match self {
            Self::Private(_) => false,
            Self::Hook(_) | Self::Forget(_) => true,
            _ => self.writes(),
        }
    }

    pub(super) fn lists_teams(&self) -> bool {
        matches!(self, Self::Team(team) if team.is_list())
    }

    /// Whether the command itself says what is wrong with the relay that it needs.
    pub(super) fn reports_relay(&self) -> bool {
        use private::PrivateVerb::{Accept, Invite, Private, Via};
        matches!(self, Self::Team(team) if team.is_about_relay())
            || matches!(
                self,
                Self::Send(send::Send { lines: false, .. })
                    | Self::Private(Accept { .. } | Invite { .. } | Private { .. } | Via { .. })
            )
    }

    /// Returns what kind of program runs the node if this command starts it.
    pub(super) fn front_end(&self) -> FrontEnd {
        match self {
            Self::Daemon => FrontEnd::Daemon,
            Self::Web(_) => FrontEnd::Page,
            _ => FrontEnd::Command,
        }
    }

    /// Whether stdout gets a file's content, among which no JSON may stand. Blocks.
    pub(super) fn writes_bytes_to_stdout(&self) -> bool {
        match self {
            Self::Export(export) => export.file().is_none(),
            Self::Get(get) => get.writes_to_stdout(),
            _ => false,
        }
    }

    /// Returns the command's result if a signal has ended it.
    pub(super) fn interrupted(&self) -> Result<(), Problem> {
        match self {
            // These run until a signal ends them.
            Self::Daemon | Self::Tail(_) | Self::Web(_) => Ok(()),
            Self::Lab(lab) if !lab.check => Ok(()),
            _ => Err(Problem::unexpected("the command was interrupted before it was done".to_owned())),
        }
    }

    /// Runs the command. A person sees the titles of private rooms, also in its error.
    pub(super) async fn run(&self, context: &mut Context) -> Result<(), Problem> {
        context.load_titles().await;
        let result = Box::pin(self.run_with_warnings(context)).await;
        result.map_err(|failure| Problem { message: context.printer.with_titles(&failure.message), ..failure })
    }

    /// Runs the command, between the warnings about its room.
    async fn run_with_warnings(&self, context: &mut Context) -> Result<(), Problem> {
        let room = self.resolved_room();
        let written_room = if self.writes() { room.as_ref() } else { None };
        if let Some(target) = self.target_to_confirm() {
            context.review_target(target).await?;
        }
        Box::pin(self.prepare(context, room.as_ref())).await?;
        let result = Box::pin(self.perform(context)).await;
        if let Some(room) = written_room
            && result.is_ok()
        {
            // The node may have learnt only during the command that the user was removed.
            warnings::check_membership(&context.client, room).await?;
        }
        let posted_in = match self {
            Self::Send(send) if !send.lines => Some(&send.target),
            Self::Share(share) => Some(&share.target),
            Self::Line(_) => written_room,
            _ => None,
        };
        if let Some(room) = posted_in
            && let Some(why) = Box::pin(groups::explain_new(&context.client, room)).await
        {
            context.notice(why).await?;
        }
        let linger = context.args.linger;
        let time_for_files = match self {
            Self::Send(_) | Self::Line(_) if self.writes() => Some(linger.min(files::BRIEF_WAIT)),
            // These may have changed the relay, or the key of the files.
            Self::Team(_) | Self::Private(_) => Some(linger),
            _ => None,
        };
        if let Some(time) = time_for_files
            && result.is_ok()
        {
            files::finish_deposits(context, time).await?;
        }
        let result = match (result, self.written(room.as_ref())) {
            (Ok(()), Some(written)) => {
                let checking = context.policy.waiting.check_handover(&context.client, written);
                Box::pin(checking).await
            }
            (result, _) => result,
        };
        // Alerts are what a chat shows about a room, such as a waiting stranger. These two commands are about them already.
        let is_about_alerts = matches!(self, Self::Here(_) | Self::Private(private::PrivateVerb::Via { .. }));
        match room {
            Some(room) if !is_about_alerts => result.and(context.warn_of_alerts(&room).await),
            _ => result,
        }
    }

    /// Returns the room that the command posts in, unless the user has confirmed it with `--yes`.
    fn target_to_confirm(&self) -> Option<&RoomName> {
        match self {
            Self::Send(send) if !send.yes => Some(&send.target),
            Self::Share(share) if !share.yes => Some(&share.target),
            Self::Hook(hook) => hook.target_to_confirm(),
            _ => None,
        }
    }

    /// Whether the command posts a message, for which a `--nick` must not rename the user.
    pub(super) fn posts(&self) -> bool {
        matches!(self, Self::Send(_) | Self::Share(_) | Self::Line(_))
    }

    /// Waits for what the command depends on, and reminds the user of an unfinished `retire`.
    async fn prepare(&self, context: &mut Context, room: Option<&RoomName>) -> Result<(), Problem> {
        let may_have_successor = room.is_some_and(|room| RoomKind::of(room).successor() == Successor::SameName);
        if self.writes() && may_have_successor {
            // Wait for news from the user's other devices, where the alias may lead to a successor by now.
            context.client.await_devices().await?;
        }
        if matches!(self, Self::Daemon | Self::Web(_)) {
            hook::check(context).await?;
        }
        let is_about_team = matches!(self, Self::Team(_)) || room.is_some_and(|room| room.team().is_some());
        if is_about_team && let Some(reminder) = old_key::teams_reminder(&context.client).await {
            context.notice(reminder).await?;
        }
        Ok(())
    }

    /// Whether the command may write in its room.
    fn writes(&self) -> bool {
        match self {
            Self::Line(line::LineVerb::Pins(_)) => false,
            Self::Send(_) | Self::Share(_) | Self::Line(_) | Self::Private(_) => true,
            _ => false,
        }
    }

    /// Returns what the command writes for others to get. `room` is its resolved room.
    fn written<'a>(&'a self, room: Option<&'a RoomName>) -> Option<Written<'a>> {
        use private::PrivateVerb::{Invite, Move, Remove, Via};
        match self {
            Self::Send(send) => Some(Written::Messages(&send.target)),
            // `--wait` has seen a holder, who may be gone by now.
            Self::Share(share) if share.wait > 0 => None,
            Self::Share(share) => Some(Written::Files(&share.target)),
            Self::Line(_) if self.writes() => room.map(Written::Messages),
            Self::Private(Via { target, .. }) => Some(Written::Messages(target)),
            Self::Private(Invite { .. } | Remove { .. } | Move { .. }) => room.map(Written::Invitations),
            Self::Team(team) => team.action.as_ref().map(Written::Team),
            _ => None,
        }
    }

    async fn perform(&self, context: &mut Context) -> Result<(), Problem> {
        match self {
            Self::Send(send) => send.run(context).await,
            Self::Tail(tail) => tail.run(context).await,
            Self::History(history) => context.run(Some(&history.target), history.command()).await,
            Self::Search(search) => context.run(None, search.command(&context.args)).await,
            Self::Export(export) => export.run(context).await,
            Self::Import(import) => import.run(context).await,
            Self::Forget(forget) => context.run(Some(&forget.target), forget.command()).await,
            Self::Verify(verify) => verify.run(context).await,
            Self::Line(verb) => verb.run(context).await,
            Self::Share(share) => share.run(context).await,
            Self::Files(list) => context.run(Some(&list.target), list.command()).await,
            Self::Get(get) => get.run(context).await,
            Self::Private(verb) => verb.run(context).await,
            Self::Team(team) => team.run(context).await,
            Self::Hook(hook) => context.run(None, hook.command()).await,
            Self::Link(link) => link.run(context).await,
            Self::Devices(devices) => context.run(None, devices.command()).await,
            Self::Retire(retire) => Box::pin(retire.run(context)).await,
            Self::Rooms => context.run(None, Command::Catalogue).await,
            Self::Usage => context.run(None, Command::Usage).await,
            Self::Peers => {
                let rooms = context.args.rooms_are_given.then(|| context.args.rooms.clone());
                context.run(None, Command::Peers(rooms)).await
            }
            Self::Here(here) => context.run(here.target.as_ref(), here.command()).await,
            Self::Addresses(addresses) => context.run(None, addresses.command()).await,
            Self::Web(web) => Box::pin(web.run(context)).await,
            Self::Id => context.run(None, Command::Identity).await,
            Self::Daemon => daemon::run(context).await,
            // These need no node, and have run before one would be opened.
            Self::Backup(_) | Self::Restore(_) | Self::Relay(_) | Self::Lab(_) => Ok(()),
            Self::Config | Self::Completions(_) | Self::Doctor(_) | Self::Man(_) => Ok(()),
            Self::Open(_) | Self::Service(_) => Ok(()),
        }
    }
}
