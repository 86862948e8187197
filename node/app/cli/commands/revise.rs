//! `distchat edit` and `distchat delete`: change an own message.

use clap::Args;
use distchat_node::{Key, Post, RoomName};

use super::Context;
use super::private::warnings;
use crate::client::execute;
use crate::client::report::COPIES_STAY;
use crate::process::exit::Failure;

/// Selects one of the user's messages.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub(crate) struct Line {
    /// The room with the message
    #[arg(value_name = "ROOM", value_parser = RoomName::parse_local)]
    pub(super) target: RoomName,

    /// The message with this id, as --json prints it, or at least its first 8 digits
    #[arg(long, value_name = "ID", value_parser = id)]
    id: Option<String>,
}

/// Change the text of your latest message in a room
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub(crate) struct Edit {
    #[command(flatten)]
    pub(super) line: Line,

    /// The new text, after `--` if it begins with a dash
    #[arg(value_name = "TEXT", required = true)]
    text: Vec<String>,
}

/// Take back your latest message in a room
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub(crate) struct Delete {
    #[command(flatten)]
    pub(super) line: Line,
}

impl Edit {
    pub(super) async fn run(&self, context: &mut Context) -> Result<(), Failure> {
        let text = self.text.join(" ");
        warnings::of_text(context, &self.line.target, &text).await?;
        self.line.revise(context, |to| Post::Edit { to, text }).await
    }
}

impl Delete {
    pub(super) async fn run(&self, context: &mut Context) -> Result<(), Failure> {
        self.line.revise(context, |to| Post::Retraction { to }).await
    }
}

impl Line {
    async fn revise(&self, context: &mut Context, post: impl FnOnce(Key) -> Post) -> Result<(), Failure> {
        let room = context.open_stored(&self.target).await?;
        let line = execute::own_line(&room, self.id.as_deref()).await?;
        room.post(post(line.key)).await?;
        context.notice(format!("message {} is changed; {COPIES_STAY}", line.key.id.short())).await?;
        context.linger().await;
        Ok(())
    }
}

fn id(text: &str) -> Result<String, String> {
    let is_id = (8..=64).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_hexdigit());
    is_id.then(|| text.to_ascii_lowercase()).ok_or_else(|| "an id has 8 to 64 hex digits".to_owned())
}
