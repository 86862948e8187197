//! The commands for single lines: editing, deleting and pinning.

use clap::{Args, Subcommand};
use distchat_client::execute;
use distchat_client::exit::Failure;
use distchat_client::report::Report;
use distchat_node::{Key, Page, Post, RoomName};

use super::Context;
use super::catch_up::CatchUp;
use super::private::warnings;

#[derive(Clone, Debug, PartialEq, Eq, Subcommand)]
pub(crate) enum Verb {
    /// Change the text of your latest message in a room
    Edit {
        #[command(flatten)]
        line: Selector,
        /// The new text, after `--` if it begins with a dash
        #[arg(value_name = "TEXT", required = true)]
        text: Vec<String>,
    },
    /// Delete your latest message in a room, for everybody
    ///
    /// The message is no longer shown, but a copy stays on the members' disks. A bot's message needs --id.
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
    #[arg(value_name = "ROOM", value_parser = RoomName::parse_local)]
    target: RoomName,

    /// Use this message instead of the latest: its id as --json prints it, or at least the first 8 digits
    #[arg(long, value_name = "ID", value_parser = id)]
    id: Option<String>,
}

#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub(crate) struct Pins {
    /// The room to read
    #[arg(value_name = "ROOM", value_parser = RoomName::parse_local)]
    target: RoomName,

    #[command(flatten)]
    catch_up: CatchUp,
}

impl Verb {
    pub(super) fn room_mut(&mut self) -> &mut RoomName {
        match self {
            Self::Edit { line, .. } | Self::Delete(line) | Self::Pin(line) | Self::Unpin(line) => &mut line.target,
            Self::Pins(pins) => &mut pins.target,
        }
    }

    pub(super) async fn run(&self, context: &mut Context) -> Result<(), Failure> {
        match self {
            Self::Edit { line, text } => {
                let text = text.join(" ");
                warnings::of_text(context, &line.target, &text).await?;
                line.post(context, |to| Post::Edit { to, text: text.clone() }).await
            }
            Self::Delete(line) => line.post(context, |to| Post::Retraction { to }).await,
            Self::Pin(line) => line.post(context, |to| Post::Pin { to, pinned: true }).await,
            Self::Unpin(line) => line.post(context, |to| Post::Pin { to, pinned: false }).await,
            Self::Pins(Pins { target, catch_up }) => {
                let (room, caught_up) = catch_up.open(context, target).await?;
                let lines = room.lines(Page::Pinned).await?;
                context.say(&Report::Lines { room: room.name().clone(), page: Page::Pinned, lines }).await?;
                caught_up
            }
        }
    }
}

impl Selector {
    async fn post(&self, context: &mut Context, about: impl Fn(Key) -> Post) -> Result<(), Failure> {
        let room = context.open_stored(&self.target).await?;
        let line = execute::find_target(&room, &about(Key::MIN), self.id.as_deref(), false).await?;
        room.post(about(line.key)).await?;
        if let Some(done) = execute::confirmation(&about(line.key), &line) {
            context.notice(done).await?;
        }
        context.linger().await;
        let (node, name) = (&context.client, room.name());
        let is_earlier =
            name.is_private() && node.successions().await.unwrap_or_default().iter().any(|it| it.earlier == *name);
        if is_earlier && node.room_info(name).is_none_or(|info| info.peers == 0) && !room.delivered().await? {
            context
                .notice(format!(
                    "nobody else is in {name} now: the others keep the message until you are online together"
                ))
                .await?;
        }
        Ok(())
    }
}

fn id(text: &str) -> Result<String, String> {
    let is_id = (8..=64).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_hexdigit());
    is_id.then(|| text.to_ascii_lowercase()).ok_or_else(|| "an id has 8 to 64 hex digits".to_owned())
}
