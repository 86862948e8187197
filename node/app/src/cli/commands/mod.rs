//! The program's commands, one a file.
//!
//! Each works through a [`Context`], which holds the node and the output. Its result becomes the exit code.

mod addresses;
mod backup;
mod catch_up;
mod completions;
mod context;
mod daemon;
mod devices;
mod doctor;
mod export;
mod files;
mod forget;
mod history;
mod homes;
mod hook;
mod id;
mod import;
mod line;
mod peers;
mod private;
mod progress;
mod relay;
mod rooms;
mod search;
mod send;
pub(super) mod service;
mod tail;
mod team;
mod verify;
mod web;

use clap::Subcommand;
use distchat_client::exit::Failure;
use distchat_client::report::Report;
use distchat_client::rpc::FrontEnd;
use distchat_node::RoomName;

pub(crate) use self::{backup::Job, context::Context};

/// What to do instead of chatting.
#[derive(Clone, Debug, PartialEq, Eq, Subcommand)]
pub(crate) enum Verb {
    Open(service::Open),
    Send(send::Send),
    Tail(tail::Tail),
    History(history::History),
    Search(search::Search),
    #[command(flatten)]
    Line(line::Verb),
    Share(files::Share),
    Files(files::List),
    Get(files::Get),
    Team(team::Team),
    Hook(hook::Hook),
    #[command(flatten)]
    Private(private::Verb),
    Link(devices::Link),
    Devices(devices::Devices),
    Retire(devices::Retire),
    Export(export::Export),
    Import(import::Import),
    Backup(backup::Backup),
    Restore(backup::Restore),
    Forget(forget::Forget),
    Verify(verify::Verify),
    Rooms(rooms::Rooms),
    /// Show how much disk space each room takes, and who uses the most
    Usage,
    Peers(peers::Peers),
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

impl Verb {
    /// Returns the output of a command that needs no node.
    pub(super) fn answer(&self) -> Option<String> {
        match self {
            Self::Completions(completions) => Some(completions.text()),
            Self::Man(man) => Some(man.text()),
            _ => None,
        }
    }

    /// Returns the room that the command is about, if it names one.
    pub(super) fn target_mut(&mut self) -> Option<&mut RoomName> {
        match self {
            // These look up a person themselves, to warn of namesakes.
            Self::Send(send) if send.target.is_conversation() => None,
            Self::Share(share) if share.target.is_conversation() => None,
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
                private::Verb::Invite { target, .. }
                | private::Verb::Remove { target, .. }
                | private::Verb::Move { target, .. }
                | private::Verb::Via { target, .. }
                | private::Verb::Dismiss { target },
            ) => Some(target),
            _ => None,
        }
    }

    /// Whether the command itself says what is wrong with the relay that it needs.
    pub(super) fn reports_relay(&self) -> bool {
        use private::Verb::{Accept, Invite, Private, Via};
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

    /// Returns the command's result if a signal has ended it.
    pub(super) fn interrupted(&self) -> Result<(), Failure> {
        match self {
            // These run until a signal ends them.
            Self::Daemon | Self::Tail(_) | Self::Web(_) => Ok(()),
            Self::Lab(lab) if !lab.check => Ok(()),
            _ => Err(Failure::unexpected("the command was interrupted before it was done".to_owned())),
        }
    }

    /// Returns the rooms that the user has named for this command.
    fn named_rooms(&self, context: &Context) -> Vec<RoomName> {
        let (args, mut rooms) = (&context.args, Vec::new());
        rooms.extend(self.clone().target_mut().cloned());
        if args.rooms_are_typed || args.rooms_are_given && matches!(self, Self::Daemon | Self::Web(_)) {
            rooms.extend(args.rooms.iter().cloned());
        }
        rooms
    }

    /// Runs the command, between the warnings about its room.
    pub(super) async fn run(&self, context: &mut Context) -> Result<(), Failure> {
        let asks = match self {
            // A question would take the message for its answer.
            Self::Send(send) => !(send.reads_stdin() && crate::cli::terminal::prompt::has_waiting_input()),
            Self::Share(share) => !share.yes,
            _ => false,
        };
        private::warnings::check_rooms(context, self.named_rooms(context), asks).await?;
        let posts = !matches!(self, Self::Line(line::Verb::Pins(_)))
            && matches!(self, Self::Send(_) | Self::Share(_) | Self::Line(_) | Self::Private(_));
        if posts && self.clone().target_mut().is_some_and(|room| room.is_private() && room.team().is_none()) {
            // Another device may have given the alias to a new room. A node of an older release does not wait.
            let _ = context.client.await_devices().await;
        }
        if matches!(self, Self::Daemon | Self::Web(_)) {
            hook::check(context).await?;
        }
        let result = self.perform(context).await;
        if let Some(room) = self.clone().target_mut().filter(|_| posts && result.is_ok()) {
            team::check_posted(context, room).await?;
        }
        match self
            .clone()
            .target_mut()
            .filter(|_| !matches!(self, Self::Here(_) | Self::Private(private::Verb::Via { .. })))
        {
            Some(room) => result.and(private::warnings::of_alerts(context, room).await),
            None => result,
        }
    }

    async fn perform(&self, context: &mut Context) -> Result<(), Failure> {
        match self {
            Self::Send(send) => send.run(context).await,
            Self::Tail(tail) => tail.run(context).await,
            Self::History(history) => history.run(context).await,
            Self::Search(search) => search.run(context).await,
            Self::Export(export) => export.run(context).await,
            Self::Import(import) => import.run(context).await,
            Self::Forget(forget) => forget.run(context).await,
            Self::Verify(verify) => verify.run(context).await,
            Self::Line(verb) => verb.run(context).await,
            Self::Share(share) => share.run(context).await,
            Self::Files(list) => list.run(context).await,
            Self::Get(get) => get.run(context).await,
            Self::Private(verb) => verb.run(context).await,
            Self::Team(team) => Box::pin(team.run(context)).await,
            Self::Hook(hook) => hook.run(context).await,
            Self::Link(link) => link.run(context).await,
            Self::Devices(devices) => devices.run(context).await,
            Self::Retire(retire) => Box::pin(retire.run(context)).await,
            Self::Rooms(rooms) => rooms.run(context).await,
            Self::Usage => context.say(&Report::Usage(context.client.usage().await?)).await,
            Self::Peers(peers) => peers.run(context).await,
            Self::Here(here) => here.run(context).await,
            Self::Addresses(addresses) => addresses.run(context).await,
            Self::Web(web) => {
                distchat_client::notify::beside(
                    context.client.clone(),
                    context.args.notifications(),
                    Box::pin(web.run(context)),
                )
                .await
            }
            Self::Id => id::run(context).await,
            Self::Daemon => daemon::run(context).await,
            Self::Backup(_) | Self::Restore(_) | Self::Relay(_) | Self::Lab(_) => Ok(()),
            Self::Config | Self::Completions(_) | Self::Doctor(_) | Self::Man(_) => Ok(()),
            Self::Open(_) | Self::Service(_) => Ok(()),
        }
    }
}
