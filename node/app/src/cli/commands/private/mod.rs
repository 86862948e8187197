//! The commands for private rooms and conversations.

pub(super) mod pasted;
pub(super) mod via;
pub(super) mod warnings;

use std::time::Duration;

use clap::Subcommand;
use distchat_client::exit::Failure;
use distchat_client::private::invitees::Invitees;
use distchat_client::private::moving::Moving;
use distchat_client::private::report::Private;
use distchat_client::private::roll::Roll;
use distchat_client::private::via::mailbox;
use distchat_client::private::{self, Action, secret};
use distchat_client::report::Report;
use distchat_client::{catch_up, units};
use distchat_node::{Lifetime, RoomName, Secret};
use futures::future::join_all;

use super::context::Context;

#[derive(Clone, Debug, PartialEq, Eq, Subcommand)]
pub(crate) enum Verb {
    /// Create a room that only invited people can read
    ///
    /// The room is called p/LABEL. For colleagues with several rooms, use `distchat team`.
    Private {
        /// The room's name, up to 31 characters
        #[arg(value_parser = RoomName::parse_local)]
        label: RoomName,
        /// Let messages and files disappear after this time, such as 12h or 7d; this cannot be changed later
        #[arg(long, value_name = "TIME", value_parser = units::lifetime)]
        keep: Option<Lifetime>,
        /// Work across the internet, through the relay with this address; `-` reads it from stdin
        #[arg(long, value_name = "ADDRESS")]
        via: Option<Secret<String>>,
    },
    /// Show or change the relay of a private room
    ///
    /// The other members are asked whether they want to use the new relay, too.
    Via {
        /// The private room, such as p/team
        #[arg(value_name = "ROOM", value_parser = RoomName::parse_local)]
        target: RoomName,
        /// A relay's address, `-` to read it from stdin, or `off`; `yes` or `no` answers another member's change
        #[arg(value_name = "ADDRESS")]
        words: Vec<Secret<String>>,
    },
    /// Print the invitation to a private room, or send it to people
    Invite {
        /// The private room, such as p/team
        #[arg(value_name = "ROOM", value_parser = RoomName::parse_local)]
        target: RoomName,
        /// Names or keys, one in each argument
        who: Vec<String>,
    },
    /// Accept an invitation, or somebody's first direct message
    ///
    /// Without WHO, paste the invitation to a team or a private room, or give it on stdin.
    Accept {
        /// Whose invitation or message to accept, or `-` for stdin; add a room's name to choose an invitation, or give
        /// only that name
        who: Vec<String>,
        /// Join all new rooms that replace yours, and accept all invitations from your contacts
        #[arg(long, conflicts_with = "who")]
        all: bool,
    },
    /// Decline an invitation that somebody has sent
    Decline {
        /// Whose invitation to decline; add a room's name to choose an invitation, or give only that name
        who: Vec<String>,
    },
    /// Remove people from a private room
    ///
    /// Creates a new room, and invites all other members. Until they accept, the removed people can still read what
    /// they write. For a team, use `distchat team remove`.
    Remove {
        /// The private room, such as p/team
        #[arg(value_name = "ROOM", value_parser = RoomName::parse_local)]
        target: RoomName,
        /// Names or keys
        #[arg(required = true)]
        who: Vec<String>,
        /// Do not ask
        #[arg(short, long)]
        yes: bool,
    },
    /// Continue a room as a new private room, with people you choose
    Move {
        /// The room, which may be public or full
        #[arg(value_name = "ROOM", value_parser = RoomName::parse_local)]
        target: RoomName,
        /// The new room's name; if the old room is private, its name leads to the new room, too
        #[arg(value_parser = RoomName::parse_local)]
        label: RoomName,
        /// Invite only these members: names or keys
        #[arg(long, value_name = "WHO", num_args = 1.., value_delimiter = ',', conflicts_with = "without")]
        with: Vec<String>,
        /// Invite all members but these
        #[arg(long, value_name = "WHO", num_args = 1.., value_delimiter = ',')]
        without: Vec<String>,
        /// Do not ask
        #[arg(short, long)]
        yes: bool,
    },
    /// Ignore a removal or a move, and stay in the old private room
    ///
    /// You are not told of it again. If you are already in the new room, name the old room to stop waiting for the
    /// other members to follow.
    Dismiss {
        /// The private room, such as p/team
        #[arg(value_name = "ROOM", value_parser = RoomName::parse_local)]
        target: RoomName,
    },
    /// List your contacts, message requests and invitations
    ///
    /// Also lists who has not yet joined the new room after a removal.
    Contacts,
    /// Use somebody's new key, for example after they have reinstalled
    ///
    /// Your direct messages to NAME then go to the new key. Anybody can take a name, so ask the person first.
    Rebind {
        /// The name, such as bob
        #[arg(value_name = "NAME")]
        who: String,
        /// The new key, or at least its first 8 digits
        key: String,
    },
    /// Block somebody's direct messages
    Block {
        /// A name or a key
        who: String,
    },
    /// Allow somebody's direct messages again
    Unblock {
        /// A name or a key
        who: String,
    },
}

impl Verb {
    pub(super) async fn run(&self, context: &mut Context) -> Result<(), Failure> {
        match self.clone() {
            Self::Private { label, keep, via: None } => act(context, None, Action::Create(label, keep, None)).await,
            Self::Private { label, keep, via: Some(via) } => {
                let relay = pasted::address(context, via.expose()).await?;
                act(context, None, Action::Create(label, keep, Some(relay))).await
            }
            Self::Via { target, words } => {
                via::run(context, &target, &Vec::from_iter(words.iter().map(|word| &**word.expose())).join(" ")).await
            }
            Self::Move { target, label, with, without, yes } => {
                let with = (!with.is_empty()).then_some(with);
                move_on(context, &target, &Moving { label, with, without, confirmed: yes }).await
            }
            Self::Invite { target, who } if who.is_empty() => act(context, Some(&target), Action::Invite(None)).await,
            Self::Invite { target, who } => {
                act(context, Some(&target), Action::Invite(Some(Invitees::Listed(who)))).await?;
                context.linger().await;
                Ok(())
            }
            Self::Accept { who, all } => {
                let which = if all { Some(private::ALL.to_owned()) } else { pasted::invitation(context, &who).await? };
                if which.as_deref().is_some_and(secret::is_meant) {
                    context.take_login_name().await?;
                } else {
                    fetch_invitations(context).await;
                }
                act(context, None, Action::Accept(which.map(Into::into))).await?;
                context.linger().await;
                Ok(())
            }
            Self::Decline { who } => {
                act(context, None, Action::Decline((!who.is_empty()).then(|| who.join(" ").into()))).await
            }
            Self::Rebind { who, key } => act(context, None, Action::Rebind { name: who, key }).await,
            Self::Remove { target, who, yes } => remove(context, target, &who, yes).await,
            Self::Dismiss { target } => act(context, Some(&target), Action::Dismiss).await,
            Self::Contacts => act(context, None, Action::Contacts).await,
            Self::Block { who } => act(context, None, Action::Block(who)).await,
            Self::Unblock { who } => act(context, None, Action::Unblock(who)).await,
        }
    }
}

pub(super) async fn act(context: &mut Context, room: Option<&RoomName>, action: Action) -> Result<(), Failure> {
    let depends_on_mail = match &action {
        Action::Accept(Some(text)) => !secret::is_meant(text.expose()),
        // The user means the invitation that they have seen, and not one that comes now.
        Action::Accept(None) => context.client.invitations().await?.is_empty(),
        action => matches!(action, Action::Invite(_) | Action::Contacts),
    };
    if depends_on_mail {
        context.fetch_mail().await;
    }
    let mut reports = private::run(&context.client, room, action).await?;
    reports.extend(private::via::try_new(&context.client, &reports, Duration::MAX).await);
    let notices = private::after_joining(&context.client, &reports, "distchat ").await;
    tell(context, reports.clone()).await?;
    for notice in notices {
        context.notice(notice).await?;
    }
    for team in reports.iter().filter_map(|it| if let Private::Joined(room) = it { room.team() } else { None }) {
        super::catch_up::with_team(context, team).await?;
    }
    Ok(())
}

/// Returns the room to post in. For a conversation, warns if the user may mean somebody else.
pub(super) async fn destination(context: &mut Context, target: &RoomName) -> Result<RoomName, Failure> {
    if !target.is_conversation() {
        return Ok(target.clone());
    }
    mailbox::look_for(&context.client, target).await;
    let mut doubts = Vec::new();
    let contact = private::addressee(&context.client, target.as_str(), &mut doubts).await?;
    tell(context, doubts).await.map(|()| contact.room)
}

/// Another device of the user may hold invitations that this one lacks. It is no error if none answers.
async fn fetch_invitations(context: &Context) {
    let node = &context.client;
    if node.attached_to().is_none() && node.await_devices().await.is_ok() {
        let is_here =
            |device: &distchat_node::Device| device.kind == distchat_node::DeviceKind::Linked && device.online;
        if node.devices().await.is_ok_and(|devices| devices.iter().any(is_here)) {
            let rooms = Vec::from_iter(node.rooms().into_iter().filter(|room| room.name.is_conversation()));
            join_all(rooms.iter().map(|room| catch_up::wait(node, &room.name, context.args.linger))).await;
        }
    }
}

pub(super) async fn tell(context: &mut Context, reports: Vec<Private>) -> Result<(), Failure> {
    for report in reports {
        context.mention(&Report::Private(report)).await?;
    }
    Ok(())
}

async fn remove(context: &mut Context, room: RoomName, who: &[String], yes: bool) -> Result<(), Failure> {
    if let Some(warning) = private::catch_up(&context.client, &room, context.args.linger).await? {
        context.notice(warning).await?;
    }
    warnings::of_alerts(context, &room).await?;
    let roll = Roll::without(&context.client, &room, who).await;
    if roll.is_err() {
        // This start may have finished a removal that was interrupted.
        context.linger().await;
    }
    let roll = roll?;
    if !yes {
        tell(context, roll.reports(|members| Private::Remaining { room: room.clone(), members })).await?;
        context.confirm("invite these people to the new room?", &format!("{room} stays as it is")).await?;
    }
    let reports = roll.replace(&context.client, room).await?;
    tell(context, reports).await?;
    context.linger().await;
    Ok(())
}

async fn move_on(context: &mut Context, room: &RoomName, moving: &Moving) -> Result<(), Failure> {
    context.check_stored(room).await?;
    if let Some(warning) = moving.catch_up(&context.client, room, context.args.linger).await? {
        context.notice(warning).await?;
    }
    warnings::of_alerts(context, room).await?;
    let roll = moving.roll(&context.client, room).await?;
    if !moving.confirmed {
        tell(context, roll.reports(|members| Private::Moving { room: room.clone(), members })).await?;
        context.confirm("invite these people to the new room?", &format!("{room} stays as it is")).await?;
    }
    let reports = moving.go(&context.client, room, &roll).await?;
    tell(context, reports).await?;
    context.linger().await;
    Ok(())
}
