//! The commands for private rooms and conversations.

pub(super) mod pasted;

use clap::Subcommand;
use distchat_client::base::units;
use distchat_client::features::private::invitees::Invitees;
use distchat_client::features::private::moving::Moving;
use distchat_client::features::private::via::{RelaySource, Via};
use distchat_client::features::private::{self, PrivateAction};
use distchat_client::model::command::Command;
use distchat_node::{Lifetime, RoomName, Secret};

use super::context::Context;
use distchat_client::rpc::Problem;

#[derive(Clone, Debug, PartialEq, Eq, Subcommand)]
pub(crate) enum PrivateVerb {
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
        /// Work across the internet, through the relay with this address, or that of this team; `-` reads stdin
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
        /// A relay's address, a team that uses it, `-` for stdin, or `off`; `yes` or `no` answers another member's change
        #[arg(value_name = "ADDRESS")]
        words: Vec<Secret<String>>,
    },
    /// Print the invitation to a private room, or send it to people
    ///
    /// In a team's private room, adds these colleagues at once. They get its whole history, for good.
    Invite {
        /// The private room, such as acme/deal or p/team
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
    /// Creates a new room, and invites all other members. Until they hear of it, the removed people can still read
    /// what they write. For a team, use `distchat team remove`.
    ///
    /// For a team's private room, creates an empty one with the other members. The old room stays, and its members are
    /// asked before they write there.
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
    /// Go on writing where somebody who was removed can still read
    ///
    /// A private room refuses messages after a member has moved on from it. It also does so, as do direct messages, while
    /// a former colleague or a replaced key can read them. This ends that.
    ///
    /// If you are already in the new room, name the old room to stop waiting for the other members to follow. In a
    /// team's private room, this ends the warnings about former members.
    Dismiss {
        /// The private room or the person, such as p/team or dm/bob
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

impl PrivateVerb {
    pub(super) async fn run(&self, context: &mut Context) -> Result<(), Problem> {
        let action = self.clone().action(context).await?;
        context.run(self.room(), Command::Private(action)).await
    }

    fn room(&self) -> Option<&RoomName> {
        match self {
            Self::Via { target, .. }
            | Self::Invite { target, .. }
            | Self::Remove { target, .. }
            | Self::Move { target, .. }
            | Self::Dismiss { target } => Some(target),
            _ => None,
        }
    }

    /// Reads from stdin what the arguments leave out.
    async fn action(self, context: &mut Context) -> Result<PrivateAction, Problem> {
        Ok(match self {
            Self::Private { label, keep, via: None } => PrivateAction::Create(label, keep, None),
            Self::Private { label, keep, via: Some(address) } => {
                let relay = relay_source(context, address.expose()).await?;
                PrivateAction::Create(label, keep, Some(relay))
            }
            Self::Via { words, .. } => PrivateAction::Via(None, relay_choice(context, &words).await?),
            Self::Invite { who, .. } if who.is_empty() => PrivateAction::Invite(None),
            Self::Invite { who, .. } => PrivateAction::Invite(Some(Invitees::Listed(who))),
            Self::Accept { all: true, .. } => PrivateAction::Accept(Some(private::ALL.to_owned().into())),
            Self::Accept { who, .. } => {
                let which = pasted::invitation(context, &who).await?;
                PrivateAction::Accept(which.map(Secret::from))
            }
            Self::Decline { who } if who.is_empty() => PrivateAction::Decline(None),
            Self::Decline { who } => PrivateAction::Decline(Some(who.join(" ").into())),
            Self::Remove { who, yes, .. } => PrivateAction::Remove { who, yes },
            Self::Move { label, with, without, yes, .. } => {
                let with = if with.is_empty() { None } else { Some(with) };
                PrivateAction::Move(Moving { label, with, without, yes })
            }
            Self::Dismiss { .. } => PrivateAction::Dismiss,
            Self::Contacts => PrivateAction::Contacts,
            Self::Rebind { who, key } => PrivateAction::Rebind { name: who, key },
            Self::Block { who } => PrivateAction::Block(who),
            Self::Unblock { who } => PrivateAction::Unblock(who),
        })
    }
}

async fn relay_source(context: &mut Context, argument: &str) -> Result<RelaySource, Problem> {
    if argument == "-" {
        return pasted::address(context).await.map(RelaySource::Address);
    }
    RelaySource::parse(argument).map_err(Problem::usage)
}

async fn relay_choice(context: &mut Context, words: &[Secret<String>]) -> Result<Via, Problem> {
    let words: Vec<&str> = words.iter().map(|word| word.expose().as_str()).collect();
    if words == ["-"] {
        let source = relay_source(context, "-").await?;
        return Ok(Via::Set(Some(source)));
    }
    Via::parse(&words.join(" ")).map_err(Problem::usage)
}
