//! The commands that the page's buttons can give. People are named by their keys, since names can change.

use distchat_client::base::{emoji, units};
use distchat_client::execute::slash::room_name::NameField;
use distchat_client::features::private::invitees::Invitees;
use distchat_client::features::private::via::{RelaySource, Via};
use distchat_client::features::private::{self, secret};
use distchat_client::features::{devices, homes, team};
use distchat_client::model::command::Command;
use distchat_client::rpc::Problem;
use distchat_node::{AuthorId, Code, Lifetime, Post, RoomName, Secret};
use serde::{Deserialize, Serialize};

/// What a button does. A field called `name` holds what the user has typed into a form.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "do", rename_all = "snake_case")]
pub(crate) enum Button {
    Join {
        room: RoomName,
    },
    JoinByName {
        name: String,
    },
    Leave,
    SetTopic {
        text: String,
    },
    Rename {
        name: String,
    },
    ShowTyping {
        on: bool,
    },

    Message {
        author: AuthorId,
    },
    OpenGroup {
        authors: Vec<AuthorId>,
    },
    Verify {
        author: AuthorId,
    },
    Mute {
        author: AuthorId,
        muted: bool,
    },
    Block {
        author: AuthorId,
        blocked: bool,
    },
    Rebind {
        contact: String,
        author: AuthorId,
    },

    CreatePrivate {
        name: String,
        keep: Option<String>,
        relay: Option<Secret<String>>,
    },
    ShowInvitation,
    Invite {
        authors: Vec<AuthorId>,
    },
    InviteByName {
        name: String,
    },
    /// Takes a pasted invitation or the id of one that was sent. Without either, it accepts the room's request.
    Accept {
        invitation: Option<Secret<String>>,
    },
    Decline {
        invitation: Secret<String>,
    },
    Remove {
        author: AuthorId,
    },
    Move {
        name: String,
    },
    Dismiss,
    AnswerRelay {
        room: RoomName,
        proposal: String,
        yes: bool,
    },

    TrustNetwork,
    /// Like `TrustNetwork`, after a dialog that has warned.
    TrustEverybodyHere,
    Admit {
        author: AuthorId,
    },
    NewRoomHere,
    GoOnline,
    AnswerLink {
        allow: bool,
    },
    AcceptCopy {
        device: String,
    },

    CreateTeam {
        name: String,
        from: Option<RoomName>,
        relay: Option<Secret<String>>,
    },
    CreateTeamRoom {
        name: String,
        from: Option<RoomName>,
        keep: Option<String>,
    },
    CreatePrivateTeamRoom {
        name: String,
        keep: Option<String>,
        authors: Vec<AuthorId>,
    },
    Archive {
        room: RoomName,
        archived: bool,
    },
    /// Without `title`, the room goes by its name again.
    RenameRoom {
        room: RoomName,
        title: Option<String>,
    },
    /// Without `name`, it makes an invitation to pass on.
    InviteToTeam {
        team: String,
        name: Option<String>,
    },
    CancelInvitation {
        team: String,
        invitation: Secret<String>,
    },
    MakeAdmin {
        team: String,
        author: AuthorId,
        admin: bool,
    },
    MakeOwner {
        team: String,
        author: AuthorId,
    },
    RemoveFromTeam {
        team: String,
        author: AuthorId,
    },
    ReplaceKey {
        team: String,
        name: String,
        key: String,
    },
    ExportTeam {
        team: String,
        includes_private: bool,
    },
    LeaveTeam {
        team: String,
    },
    SetTeamRelay {
        team: String,
        relay: Option<Secret<String>>,
    },
}

impl Button {
    /// Returns the text that the user has typed, which may be an invitation by mistake.
    pub(super) fn typed_text(&self) -> &str {
        match self {
            Self::SetTopic { text } => text,
            Self::JoinByName { name }
            | Self::Rename { name }
            | Self::CreatePrivate { name, .. }
            | Self::InviteByName { name }
            | Self::Move { name } => name,
            _ => "",
        }
    }

    /// A button confirms nothing by itself, so its command asks the same questions as when it is typed.
    pub(super) fn command(self) -> Result<Command, Problem> {
        use private::PrivateAction;
        use team::TeamAction;

        Ok(match self {
            Self::Join { room } => Command::Join(room),
            Self::JoinByName { name } => {
                // Other chats write `#` before a name.
                let name = name.strip_prefix('#').filter(|name| !name.is_empty()).unwrap_or(&name);
                NameField::Join.read(name).map_err(usage)?
            }
            Self::Leave => Command::Leave(None),
            Self::SetTopic { text } => Command::Post(Post::Topic { text: emoji::expand(&text) }),
            Self::Rename { name } => Command::Nick(emoji::expand(&name)),
            Self::ShowTyping { on } => Command::Typing(Some(on)),

            Self::Message { author } => Command::Join(RoomName::direct(&author.to_string()).map_err(usage)?),
            Self::OpenGroup { authors } => Command::OpenGroup(keys(&authors)),
            Self::Verify { author } => PrivateAction::Verify(author.to_string(), None).into(),
            Self::Mute { author, muted: true } => Command::Mute(Some(author.to_string())),
            Self::Mute { author, muted: false } => Command::Unmute(author.to_string()),
            Self::Block { author, blocked: true } => PrivateAction::Block(author.to_string()).into(),
            Self::Block { author, blocked: false } => PrivateAction::Unblock(author.to_string()).into(),
            Self::Rebind { contact, author } => PrivateAction::Rebind { name: contact, key: author.to_string() }.into(),

            Self::CreatePrivate { name, keep, relay } => create_private(&name, keep, relay)?,
            Self::ShowInvitation => PrivateAction::Invite(None).into(),
            Self::Invite { authors } => PrivateAction::Invite(Some(Invitees::Listed(keys(&authors)))).into(),
            Self::InviteByName { name } => PrivateAction::Invite(Some(Invitees::Typed(name))).into(),
            Self::Accept { invitation } => PrivateAction::Accept(invitation).into(),
            Self::Decline { invitation } => PrivateAction::Decline(Some(invitation)).into(),
            Self::Remove { author } => PrivateAction::Remove { who: vec![author.to_string()], yes: false }.into(),
            Self::Move { name } => NameField::Move.read(&name).map_err(usage)?,
            Self::Dismiss => PrivateAction::Dismiss.into(),
            Self::AnswerRelay { room, proposal, yes } => {
                PrivateAction::Via(Some(room), Via::Answer { yes, id: Some(proposal) }).into()
            }

            Self::TrustNetwork => Command::Home(homes::HomeAction::Add { yes: false }),
            Self::TrustEverybodyHere => Command::Home(homes::HomeAction::Add { yes: true }),
            Self::Admit { author } => Command::Home(homes::HomeAction::Admit(author.to_string())),
            Self::NewRoomHere => Command::NewRoomHere,
            Self::GoOnline => Command::Offline(false),
            Self::AnswerLink { allow } => Command::Device(devices::DeviceAction::Answer(allow)),
            Self::AcceptCopy { device } => Command::Device(devices::DeviceAction::Accept(device)),

            Self::CreateTeam { name, from, relay } => {
                TeamAction::Create { team: name, via: relay, from, yes: false }.into()
            }
            Self::CreateTeamRoom { name, from, keep } => {
                let target = RoomName::parse_local(&name).map_err(usage)?;
                TeamAction::Room {
                    target,
                    is_private: false,
                    with: Vec::new(),
                    keep: lifetime(keep)?,
                    from,
                    yes: false,
                }
                .into()
            }
            Self::CreatePrivateTeamRoom { name, keep, authors } => {
                let target = RoomName::parse_local(&name).map_err(usage)?;
                let with = keys(&authors);
                TeamAction::Room { target, is_private: true, with, keep: lifetime(keep)?, from: None, yes: false }
                    .into()
            }
            Self::RenameRoom { room, title } => {
                let off = title.is_none();
                TeamAction::Rename { target: room, title: title.into_iter().collect(), off }.into()
            }
            Self::Archive { room, archived } => TeamAction::Archive { target: room, off: !archived }.into(),
            Self::InviteToTeam { team, name } => TeamAction::Invite { team, who: name.into_iter().collect() }.into(),
            Self::CancelInvitation { team, invitation } => TeamAction::Cancel { team, which: invitation }.into(),
            Self::MakeAdmin { team, author, admin } => {
                TeamAction::Admin { team, who: author.to_string(), off: !admin, yes: false }.into()
            }
            Self::MakeOwner { team, author } => TeamAction::Owner { team, who: author.to_string(), yes: false }.into(),
            Self::RemoveFromTeam { team, author } => {
                TeamAction::Remove { team, who: vec![author.to_string()], fetch: false, yes: false }.into()
            }
            Self::ReplaceKey { team, name, key } => TeamAction::Replace { team, who: name, key, yes: false }.into(),
            Self::ExportTeam { team, includes_private } => {
                TeamAction::Export { team, folder: None, includes_private }.into()
            }
            Self::LeaveTeam { team } => TeamAction::Leave { team, yes: false }.into(),
            Self::SetTeamRelay { team, relay } => {
                let address = relay.unwrap_or_else(|| "off".to_owned().into());
                TeamAction::Via { team, address: Some(address) }.into()
            }
        })
    }

    /// Returns the button for an answer to an alert.
    pub(crate) fn for_answer(answer: Command) -> Option<Self> {
        Some(match answer {
            Command::Join(room) => Self::Join { room },
            Command::Leave(None) => Self::Leave,
            Command::NewRoomHere => Self::NewRoomHere,
            Command::Offline(false) => Self::GoOnline,
            Command::Home(homes::HomeAction::Add { yes: true }) => Self::TrustEverybodyHere,
            Command::Home(homes::HomeAction::Admit(key)) => Self::Admit { author: AuthorId::from_hex(&key)? },
            Command::Device(devices::DeviceAction::Answer(allow)) => Self::AnswerLink { allow },
            Command::Device(devices::DeviceAction::Accept(device)) => Self::AcceptCopy { device },
            Command::Private(private::PrivateAction::Accept(invitation)) => Self::Accept { invitation },
            Command::Private(private::PrivateAction::Dismiss) => Self::Dismiss,
            Command::Private(private::PrivateAction::Via(Some(room), Via::Answer { yes, id: Some(proposal) })) => {
                Self::AnswerRelay { room, proposal, yes }
            }
            Command::Private(private::PrivateAction::Rebind { name, key }) => {
                Self::Rebind { contact: name, author: AuthorId::from_hex(&key)? }
            }
            Command::Private(private::PrivateAction::Remove { who, .. }) => {
                let key = who.first()?;
                Self::Remove { author: AuthorId::from_hex(key)? }
            }
            Command::Team(action) => {
                let team::TeamAction::Remove { team, who, .. } = *action else { return None };
                let key = who.first()?;
                Self::RemoveFromTeam { team, author: AuthorId::from_hex(key)? }
            }
            _ => return None,
        })
    }
}

/// The name field may hold options, such as `--keep 7d`. The form's own fields override them.
fn create_private(name: &str, keep: Option<String>, relay: Option<Secret<String>>) -> Result<Command, Problem> {
    let mut command = NameField::Private.read(name).map_err(usage)?;
    if let Command::Private(private::PrivateAction::Create(_, typed_lifetime, typed_relay)) = &mut command {
        if let Some(chosen) = lifetime(keep)? {
            *typed_lifetime = Some(chosen);
        }
        if let Some(chosen) = relay {
            *typed_relay = Some(RelaySource::parse(chosen.expose()).map_err(usage)?);
        }
    }
    Ok(command)
}

fn keys(authors: &[AuthorId]) -> Vec<String> {
    authors.iter().map(AuthorId::to_string).collect()
}

fn lifetime(text: Option<String>) -> Result<Option<Lifetime>, Problem> {
    text.map(|text| units::lifetime(&text)).transpose().map_err(usage)
}

fn usage(why: impl ToString) -> Problem {
    Problem::new(Code::Usage, secret::hide(&why.to_string()))
}

#[cfg(test)]
mod tests {
    use distchat_client::execute::slash;

    use super::*;

    fn typed(line: &str) -> Result<Command, Problem> {
        super::super::parse_command(line.to_owned())
    }

    #[test]
    fn name_field_means_what_it_means_in_a_typed_command() {
        let join = |name: &str| Button::JoinByName { name: name.to_owned() }.command();
        assert_eq!(join("#Design Team"), typed("/join design-team"));
        assert!(join("#p team").is_err() && join("plans --keep 7d").is_err());

        let create = |name: &str, keep: Option<&str>| {
            Button::CreatePrivate { name: name.to_owned(), keep: keep.map(str::to_owned), relay: None }.command()
        };
        assert_eq!(create("Big Plans", Some("7d")), typed("/private big-plans --keep 7d"));
        assert_eq!(create("plans --keep 7d", None), typed("/private plans --keep 7d"));
        assert!(create("plans 7d", None).is_err());

        assert_eq!(Button::Move { name: "team without bob".to_owned() }.command(), typed("/move team without bob"));
    }

    #[test]
    fn button_of_an_alert_does_what_its_answer_does() {
        let key = "ab".repeat(32);
        let lines = [
            "/here yes".to_owned(),
            "/online".to_owned(),
            format!("/admit {key}"),
            "/here new".to_owned(),
            "/link yes".to_owned(),
            "/dismiss".to_owned(),
            "/devices accept 12345678".to_owned(),
            format!("/accept {key}"),
            format!("/via p/team yes {key}"),
            format!("/rebind bob {key}"),
            format!("/remove {key}"),
            format!("/team remove acme {key}"),
        ];
        for line in lines {
            let answer = slash::read(line.clone()).command().unwrap().unwrap();
            let button = Button::for_answer(answer.clone()).expect(&line);
            assert_eq!(button.command(), Ok(answer), "{line}");
        }
    }
}
