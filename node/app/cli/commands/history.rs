//! `distchat history`: a room's messages, page by page.

use clap::Args;
use distchat_node::{Key, Message, RoomName};

use super::Context;
use super::catch_up::CatchUp;
use super::span::Moment;
use crate::client::report::Report;
use crate::client::rpc::Room;
use crate::process::exit::Failure;

/// How many messages are read at once.
const PAGE: usize = 256;

/// Print the messages of a room, oldest first.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub(crate) struct History {
    /// The room to read
    #[arg(value_name = "ROOM", value_parser = RoomName::parse)]
    target: RoomName,

    /// Print only the newest N messages
    #[arg(short = 'n', value_name = "N", default_value_t = 50, conflicts_with = "since")]
    newest: usize,

    /// Print all messages since WHEN, such as 2h (ago) or 2026-11-23
    #[arg(long, value_name = "WHEN", value_parser = Moment::parse)]
    since: Option<Moment>,

    /// Print only messages from before WHEN
    #[arg(long, value_name = "WHEN", value_parser = Moment::parse)]
    until: Option<Moment>,

    #[command(flatten)]
    catch_up: CatchUp,
}

impl History {
    pub(super) async fn run(&self, context: &mut Context) -> Result<(), Failure> {
        let (room, caught_up) = self.catch_up.open(context, &self.target).await?;
        let until = self.until.map(Moment::place);
        match self.since {
            Some(since) => since_then(context, &room, since.place(), until, |_| true).await?,
            None => {
                let messages = match until {
                    Some(until) => room.messages_before(until, self.newest).await?,
                    None => room.messages(self.newest).await?,
                };
                show(context, &room, messages).await?;
            }
        }
        caught_up
    }
}

/// Prints the messages after one place and before another that `wanted` selects.
pub(super) async fn since_then(
    context: &mut Context,
    room: &Room,
    mut after: Key,
    until: Option<Key>,
    mut wanted: impl FnMut(&Message) -> bool,
) -> Result<(), Failure> {
    loop {
        let mut page = room.messages_after(after, PAGE).await?;
        let full = page.len() == PAGE;
        if let Some(until) = until {
            page.retain(|message| message.key < until);
        }
        let all = full && page.len() == PAGE;
        after = page.last().map_or(after, |message| message.key);
        page.retain(&mut wanted);
        show(context, room, page).await?;
        if !all {
            return Ok(());
        }
    }
}

/// Prints messages.
pub(super) async fn show(context: &mut Context, room: &Room, messages: Vec<Message>) -> Result<(), Failure> {
    for message in messages {
        context.say(&Report::Message { room: room.name().clone(), message: message.into() }).await?;
    }
    Ok(())
}
