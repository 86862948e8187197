//! The commands that post about one line, such as `distchat edit`.

use clap::{Args, Subcommand};
use distchat_node::{Key, Post, RoomName};

use super::Context;
use super::private::warnings;
use crate::client::execute;
use crate::process::exit::Failure;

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
    /// Take back your latest message in a room
    Delete(Selector),
}

/// Selects a line.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub(crate) struct Selector {
    /// The room with the message
    #[arg(value_name = "ROOM", value_parser = RoomName::parse_local)]
    target: RoomName,

    /// The message with this id, as --json prints it, or at least its first 8 digits
    #[arg(long, value_name = "ID", value_parser = id)]
    id: Option<String>,
}

impl Verb {
    pub(super) fn room_mut(&mut self) -> &mut RoomName {
        match self {
            Self::Edit { line, .. } | Self::Delete(line) => &mut line.target,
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
        }
    }
}

impl Selector {
    async fn post(&self, context: &mut Context, about: impl Fn(Key) -> Post) -> Result<(), Failure> {
        let room = context.open_stored(&self.target).await?;
        let line = execute::find_target(&room, &about(Key::MIN), self.id.as_deref()).await?;
        room.post(about(line.key)).await?;
        if let Some(done) = execute::confirmation(&about(line.key), &line) {
            context.notice(done).await?;
        }
        context.linger().await;
        Ok(())
    }
}

fn id(text: &str) -> Result<String, String> {
    let is_id = (8..=64).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_hexdigit());
    is_id.then(|| text.to_ascii_lowercase()).ok_or_else(|| "an id has 8 to 64 hex digits".to_owned())
}
