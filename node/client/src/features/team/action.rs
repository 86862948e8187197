//! The commands for teams. `distchat team` and `/team` share this grammar.

use std::path::PathBuf;

use clap::{Parser, Subcommand};
use distchat_node::{Lifetime, RoomName, Secret};

use crate::base::units;
use crate::features::private::secret;

#[derive(Clone, Debug, PartialEq, Eq, Subcommand)]
pub enum TeamAction {
    /// List your teams and their rooms
    List,
    /// Create a team, with the room TEAM/general; you are its owner
    Create {
        /// Its name, such as acme
        team: String,
        /// Work across the internet, through the relay with this address, or that of this team; `-` reads stdin
        #[arg(long, value_name = "ADDRESS")]
        via: Option<Secret<String>>,
        /// Bring the history of this room into TEAM/general
        #[arg(long, value_name = "ROOM", value_parser = RoomName::parse_local)]
        from: Option<RoomName>,
        /// Do not ask
        #[arg(short, long)]
        yes: bool,
    },
    /// Create a room, for the whole team or only for people you choose
    Room {
        /// Its name, such as acme/dev
        #[arg(value_name = "TEAM/ROOM", value_parser = RoomName::parse_local)]
        target: RoomName,
        /// Only you and the colleagues whom you add with `invite` can read it
        #[arg(long = "private")]
        is_private: bool,
        /// Add these colleagues to the private room: names or keys, with commas between them
        #[arg(long, value_name = "WHO", value_delimiter = ',', requires = "is_private")]
        with: Vec<String>,
        /// Let new messages and files disappear after this time, such as 30d; this cannot be changed later
        #[arg(long, value_name = "TIME", value_parser = units::lifetime)]
        keep: Option<Lifetime>,
        /// Bring the history of this room along, such as p/dev
        #[arg(long, conflicts_with = "is_private", value_name = "ROOM", value_parser = RoomName::parse_local)]
        from: Option<RoomName>,
        /// Do not ask
        #[arg(short, long)]
        yes: bool,
    },
    /// Invite people to the team
    ///
    /// Prints an invitation for one person. With WHO, sends each of these people their own. An invitation works once,
    /// within a week.
    Invite {
        /// The team
        team: String,
        /// Names or keys, one in each argument
        who: Vec<String>,
    },
    /// List the invitations that nobody has used yet
    Invitations {
        /// The team
        team: String,
    },
    /// Cancel an invitation
    Cancel {
        /// The team
        team: String,
        /// The invitation, its id, or the name of the invited person
        which: Secret<String>,
    },
    /// List the members and their roles
    ///
    /// Also shows whose computer has not yet heard of a removal.
    Members {
        /// The team
        team: String,
    },
    /// Show who has joined, left or changed something
    Log {
        /// The team
        team: String,
    },
    /// Remove people from all rooms of the team
    ///
    /// Names the files that only they may have, which the team would lose.
    Remove {
        /// The team
        team: String,
        /// Names or keys, one in each argument
        #[arg(required = true)]
        who: Vec<String>,
        /// Wait for all files that only they have, and not just for 10 seconds; they stay members meanwhile
        #[arg(long)]
        fetch: bool,
        /// Do not ask
        #[arg(short, long)]
        yes: bool,
    },
    /// Let a colleague's new key take the place of a lost one
    ///
    /// Removes the old key, and lets the new one in without an invitation. `distchat retire` on their computer prints
    /// this command. Ask them in person whether the key is theirs.
    Replace {
        /// The team
        team: String,
        /// Their name, or their old key
        who: String,
        /// All 64 digits of their new key
        key: String,
        /// Do not ask
        #[arg(short, long)]
        yes: bool,
    },
    /// Make a member an admin, who can invite and remove people
    Admin {
        /// The team
        team: String,
        /// A name or a key
        who: String,
        /// Make them an ordinary member again
        #[arg(long)]
        off: bool,
        /// Do not ask
        #[arg(short, long)]
        yes: bool,
    },
    /// Hand the team over to a member; you stay an admin
    Owner {
        /// The team
        team: String,
        /// A name or a key
        who: String,
        /// Do not ask
        #[arg(short, long)]
        yes: bool,
    },
    /// Leave the team; you can still read the old messages
    Leave {
        /// The team
        team: String,
        /// Do not ask
        #[arg(short, long)]
        yes: bool,
    },
    /// Give a room a title that everybody sees
    ///
    /// Commands, scripts and webhooks go on using the room's name.
    Rename {
        /// The room, such as acme/dev
        #[arg(value_name = "TEAM/ROOM", value_parser = RoomName::parse_local)]
        target: RoomName,
        /// Up to 64 characters, such as "Design Team"
        #[arg(required_unless_present = "off")]
        title: Vec<String>,
        /// Show the room's name again
        #[arg(long, conflicts_with = "title")]
        off: bool,
    },
    /// Make a room read-only for everybody
    Archive {
        /// The room, such as acme/dev
        #[arg(value_name = "TEAM/ROOM", value_parser = RoomName::parse_local)]
        target: RoomName,
        /// Let members write there again
        #[arg(long)]
        off: bool,
    },
    /// Hide anybody's message for all members
    ///
    /// Only an admin can. The message stays on the members' disks. In the chat,
    /// `/team hide` alone hides the selected message.
    Hide {
        /// The room with the message, such as acme/dev
        #[arg(value_name = "TEAM/ROOM", value_parser = RoomName::parse_local)]
        target: RoomName,
        /// The message's id from the JSON output of `history`, or at least the first 8 digits
        #[arg(long, value_name = "ID", value_parser = units::message_id)]
        id: String,
        /// Show the message again
        #[arg(long)]
        off: bool,
    },
    /// Save all open rooms as web pages and JSON, with their files
    ///
    /// Anybody can read the pages in a browser. Deleted, hidden and disappearing messages are left out. Nothing is
    /// replaced: if DIR has other files, the export gets a new folder in it. The exit code is 7 if it lacks something that
    /// a later export may have.
    Export {
        /// The team
        team: String,
        /// The folder to write to; without it, a new one in your Downloads folder
        #[arg(value_name = "DIR")]
        folder: Option<PathBuf>,
        /// Also save your private rooms and group messages
        #[arg(long = "private")]
        includes_private: bool,
    },
    /// Show or change the team's relay
    Via {
        /// The team
        team: String,
        /// A relay's address, a team that uses it, `-` for stdin, or `off`
        address: Option<Secret<String>>,
    },
}

#[derive(Parser)]
#[command(name = "/team", no_binary_name = true, disable_help_flag = true, disable_help_subcommand = true)]
struct TeamCommandLine {
    #[command(subcommand)]
    action: Option<TeamAction>,
}

/// Returns the first paragraph of clap's error in one line, with the list of commands.
fn explain(error: &clap::Error) -> String {
    let error = error.to_string();
    let paragraph = error.trim_start_matches("error:").split("\n\n").next().unwrap_or_default();
    let cause: Vec<&str> = paragraph.split_whitespace().collect();
    let grammar = <TeamCommandLine as clap::CommandFactory>::command();
    let commands: Vec<&str> = grammar.get_subcommands().map(clap::Command::get_name).collect();
    secret::hide(&format!("{}; the commands are {}", cause.join(" "), commands.join(", ")))
}

/// Reads `export TEAM DIR`, with `--private` before or after either. The folder is the rest of the line, since it may have spaces.
fn export_to_folder(text: &str) -> Option<TeamAction> {
    let mut words: Vec<&str> = text.trim().split(' ').collect();
    let includes_private = words.contains(&"--private");
    words.retain(|word| *word != "--private");
    let has_other_option = words.iter().any(|word| word.starts_with("--"));
    if has_other_option {
        return None;
    }
    let text = words.join(" ");
    let (team, folder) = text.strip_prefix("export ")?.trim().split_once(' ')?;
    let folder = folder.trim_start().trim_matches(['"', '\'']);
    Some(TeamAction::Export { team: team.to_owned(), folder: Some(folder.into()), includes_private })
}

impl TeamAction {
    /// Reads what follows `/team`.
    pub fn parse(text: &str) -> Result<Self, String> {
        if let Some(export) = export_to_folder(text) {
            return Ok(export);
        }
        // Phones make a dash of two hyphens.
        let words = text.split_whitespace().map(|word| match word.strip_prefix(['–', '—']) {
            Some(option) if !option.is_empty() => format!("--{option}"),
            _ => word.to_owned(),
        });
        let parsed = TeamCommandLine::try_parse_from(words).map_err(|error| explain(&error))?;
        let mut action = parsed.action.unwrap_or(Self::List);
        if let Self::Rename { title, .. } = &mut action {
            *title = vec![super::titles::unquoted(&title.join(" "))];
        }
        Ok(action)
    }

    /// The existing team that it is about.
    pub fn team(&self) -> Option<&str> {
        match self {
            Self::List | Self::Create { .. } => None,
            Self::Room { target, .. }
            | Self::Rename { target, .. }
            | Self::Archive { target, .. }
            | Self::Hide { target, .. } => target.team(),
            Self::Invite { team, .. }
            | Self::Invitations { team }
            | Self::Cancel { team, .. }
            | Self::Members { team }
            | Self::Export { team, .. }
            | Self::Log { team }
            | Self::Remove { team, .. }
            | Self::Replace { team, .. }
            | Self::Admin { team, .. }
            | Self::Owner { team, .. }
            | Self::Leave { team, .. }
            | Self::Via { team, .. } => Some(team),
        }
    }

    /// Whether the user has given `--yes`.
    pub(crate) fn has_yes(&self) -> bool {
        match self {
            Self::Create { yes, .. }
            | Self::Room { yes, .. }
            | Self::Remove { yes, .. }
            | Self::Replace { yes, .. }
            | Self::Admin { yes, .. }
            | Self::Owner { yes, .. }
            | Self::Leave { yes, .. } => *yes,
            _ => false,
        }
    }

    /// Whether the action revokes somebody's right. Any use of that right which this node has not yet seen becomes void.
    pub(crate) fn revokes(&self) -> bool {
        self.removes() || matches!(self, Self::Leave { .. } | Self::Owner { .. } | Self::Admin { off: true, .. })
    }

    /// Whether it takes somebody else's key out of the team.
    pub(crate) fn removes(&self) -> bool {
        matches!(self, Self::Remove { .. } | Self::Replace { .. })
    }

    /// Whether the user may have come to end an invitation. An admin's invitations end with their role.
    pub fn may_end_invitations(&self) -> bool {
        self.revokes() || matches!(self, Self::Cancel { .. } | Self::Invitations { .. })
    }

    /// Whether the other members have to hear of it.
    pub(crate) fn is_change(&self) -> bool {
        !matches!(
            self,
            Self::List
                | Self::Invitations { .. }
                | Self::Members { .. }
                | Self::Export { .. }
                | Self::Log { .. }
                | Self::Via { address: None, .. }
        )
    }
}
