//! The commands for single lines: editing, deleting and pinning.

use clap::{Args, Subcommand};
use distchat_client::base::units;
use distchat_client::execute::slash::room_name;
use distchat_client::model::command::{Command, KEY_CHOSEN_LATER, Listing};
use distchat_node::{Post, RoomName};

use super::catch_up::CatchUp;
use super::{Context, send};
use distchat_client::rpc::Problem;

#[derive(Clone, Debug, PartialEq, Eq, Subcommand)]
pub(crate) enum LineVerb {
    /// Change the text of your latest message in a room
    ///
    /// A script needs --id, and so does a bot's message.
    Edit {
        #[command(flatten)]
        line: Selector,
        /// The new text, after `--` if it begins with a dash
        #[arg(value_name = "TEXT", required = true)]
        text: Vec<String>,
        /// Send it even if it has an invitation, a link code or a command; TEXT must then be in quotes
        #[arg(long)]
        yes: bool,
    },
    /// Delete your latest message in a room, for everybody
    ///
    /// Its text is erased from the members' computers. Somebody may have read it, so change any password in it. A script
    /// needs --id, and so does a bot's message.
    Delete(Selector),
    /// Pin the latest message of a room, for everybody
    Pin(Selector),
    /// Unpin the latest pinned message of a room
    Unpin(Selector),
    /// Print the pinned messages of a room, with their ids
    ///
    /// Prints at most the newest 256.
    Pins(Pins),
}

/// Selects a line.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub(crate) struct Selector {
    /// The room with the message
    #[arg(value_name = "ROOM", value_parser = room_name::parse)]
    target: RoomName,

    /// Use this message instead of the latest: its id as --json prints it, or at least the first 8 digits
    #[arg(long, value_name = "ID", value_parser = units::message_id)]
    id: Option<String>,
}

#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub(crate) struct Pins {
    /// The room to read
    #[arg(value_name = "ROOM", value_parser = room_name::parse)]
    target: RoomName,

    #[command(flatten)]
    catch_up: CatchUp,
}

impl LineVerb {
    pub(super) fn room_mut(&mut self) -> &mut RoomName {
        match self {
            Self::Edit { line, .. } | Self::Delete(line) | Self::Pin(line) | Self::Unpin(line) => &mut line.target,
            Self::Pins(pins) => &mut pins.target,
        }
    }

    pub(super) async fn run(&self, context: &mut Context) -> Result<(), Problem> {
        if let Self::Edit { line, text, yes } = self {
            send::check_quoted(text, *yes)?;
            if !yes {
                context.review_text(&line.target, &text.join(" ")).await?;
            }
        }
        context.run(Some(self.room()), self.command()).await
    }

    fn room(&self) -> &RoomName {
        match self {
            Self::Edit { line, .. } | Self::Delete(line) | Self::Pin(line) | Self::Unpin(line) => &line.target,
            Self::Pins(pins) => &pins.target,
        }
    }

    /// The key in each post is a placeholder. The command finds the line when it runs, by `--id` or as the latest.
    fn command(&self) -> Command {
        match self {
            Self::Edit { line, text, .. } => line.change(Post::Edit { to: KEY_CHOSEN_LATER, text: text.join(" ") }),
            Self::Delete(line) => line.change(Post::Retraction { to: KEY_CHOSEN_LATER }),
            Self::Pin(line) => line.change(Post::Pin { to: KEY_CHOSEN_LATER, pinned: true }),
            Self::Unpin(line) => line.change(Post::Pin { to: KEY_CHOSEN_LATER, pinned: false }),
            Self::Pins(pins) => pins.catch_up.then_print(Listing::Pins),
        }
    }
}

impl Selector {
    fn change(&self, post: Post) -> Command {
        Command::ChangeLine { post, id: self.id.clone() }
    }
}
