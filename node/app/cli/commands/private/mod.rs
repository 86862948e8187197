//! The commands for private rooms and conversations.

pub(super) mod warnings;

use std::io::IsTerminal;

use clap::Subcommand;
use distchat_node::RoomName;

use super::context::{Context, stdin};
use crate::client::private::{self, Action, report::Private};
use crate::client::report::Report;
use crate::process::exit::Failure;
use crate::process::input::{Input, LONGEST};

/// How many bytes of stdin are read for an invitation, with all spaces.
const INVITATION: usize = 4096;

#[derive(Clone, Debug, PartialEq, Eq, Subcommand)]
pub(crate) enum Verb {
    /// Make a room that only invited people can read; it is called p/LABEL
    Private {
        /// At most 31 characters
        #[arg(value_parser = RoomName::parse_local)]
        label: RoomName,
    },
    /// Print the invitation to a private room, or send it to somebody
    Invite {
        /// The private room, such as p/team
        #[arg(value_name = "ROOM", value_parser = RoomName::parse_local)]
        target: RoomName,
        /// A name or a key
        who: Option<String>,
    },
    /// Join a private room by the invitation on stdin, or accept what somebody has sent
    Accept {
        /// Whose invitation or request to accept
        who: Option<String>,
    },
    /// Move the other members of a private room on to a new one, without these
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
    /// Stay in a private room although others have moved on, and do not be told again
    Dismiss {
        /// The private room, such as p/team
        #[arg(value_name = "ROOM", value_parser = RoomName::parse_local)]
        target: RoomName,
    },
    /// List conversations, requests and invitations
    Contacts,
    /// Refuse somebody's direct messages
    Block {
        /// A name or a key
        who: String,
    },
    /// Take somebody's direct messages again
    Unblock {
        /// A name or a key
        who: String,
    },
}

impl Verb {
    pub(super) async fn run(&self, context: &mut Context) -> Result<(), Failure> {
        match self.clone() {
            Self::Private { label } => act(context, None, Action::Create(label)).await,
            Self::Invite { target, who: None } => act(context, Some(&target), Action::Invite(None)).await,
            Self::Invite { target, who } => {
                act(context, Some(&target), Action::Invite(who)).await?;
                context.linger().await;
                Ok(())
            }
            Self::Accept { who } => {
                let which = match who {
                    Some(who) => Some(who),
                    None => read_invitation(context).await?,
                };
                act(context, None, Action::Accept(which.map(Into::into))).await?;
                context.linger().await;
                Ok(())
            }
            Self::Remove { target, who, yes } => remove(context, target, &who, yes).await,
            Self::Dismiss { target } => act(context, Some(&target), Action::Dismiss).await,
            Self::Contacts => act(context, None, Action::Contacts).await,
            Self::Block { who } => act(context, None, Action::Block(who)).await,
            Self::Unblock { who } => act(context, None, Action::Unblock(who)).await,
        }
    }
}

pub(super) async fn act(context: &mut Context, room: Option<&RoomName>, action: Action) -> Result<(), Failure> {
    let reports = private::run(&context.client, room, action).await?;
    let warning = private::alias_warning(&context.client, &reports).await;
    tell(context, reports).await?;
    match warning {
        Some(warning) => context.notice(warning).await,
        None => Ok(()),
    }
}

/// Returns the room to post in. For a conversation, warns if the user may mean somebody else.
pub(super) async fn destination(context: &mut Context, target: &RoomName) -> Result<RoomName, Failure> {
    if !target.is_conversation() {
        return Ok(target.clone());
    }
    let mut doubts = Vec::new();
    let contact = private::addressee(&context.client, target.as_str(), &mut doubts).await?;
    tell(context, doubts).await.map(|()| contact.room)
}

async fn tell(context: &mut Context, reports: Vec<Private>) -> Result<(), Failure> {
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
    let members = private::remaining(&context.client, &room, who).await?;
    if !yes {
        tell(context, vec![Private::Remaining { room: room.clone(), members: members.clone() }]).await?;
        context.confirm("move on with these?", &format!("{room} stays as it is")).await?;
    }
    let reports = private::replace(&context.client, room, members).await?;
    tell(context, reports).await?;
    context.linger().await;
    Ok(())
}

/// Reads stdin to its end; on a terminal, one line. Returns `None` if there is nothing but spaces.
async fn read_invitation(context: &mut Context) -> Result<Option<String>, Failure> {
    let is_typed = std::io::stdin().is_terminal();
    if is_typed {
        context.notice("paste the invitation, or press Enter to accept one that was sent to you".to_owned()).await?;
    }
    let (mut stdin, mut text, mut read) = (stdin(LONGEST)?, String::new(), 0);
    while let Some(input) = stdin.next().await {
        match input {
            Input::Line(line) if read + line.len() < INVITATION => {
                read += line.len() + 1;
                text.push_str(line.trim());
            }
            Input::Broken(message) => return Err(Failure::unexpected(message)),
            _ => return Err(Failure::usage(distchat_node::PrivateError::Invitation.to_string())),
        }
        if is_typed {
            break;
        }
    }
    Ok(Some(text).filter(|text| !text.is_empty()))
}
