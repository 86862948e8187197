//! `distchat history`: a room's messages, page by page.

use clap::Args;
use distchat_client::exit::Failure;
use distchat_client::report::Report;
use distchat_client::rpc::Room;
use distchat_client::slash::HISTORY;
use distchat_client::units::Moment;
use distchat_node::{Key, Line, Page, RoomName};

use super::Context;
use super::catch_up::CatchUp;

/// How many messages are read at once.
const PAGE: usize = 256;

/// Print the messages of a room, oldest first.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub(crate) struct History {
    /// The room to read
    #[arg(value_name = "ROOM", value_parser = RoomName::parse_local)]
    pub(super) target: RoomName,

    /// Print only the newest N messages (default: 50)
    #[arg(short = 'n', value_name = "N", conflicts_with = "since")]
    newest: Option<usize>,

    /// Print all messages since WHEN, such as 2h, 1d, today, 09:00 or 2026-11-23
    #[arg(long, value_name = "WHEN", value_parser = Moment::parse)]
    since: Option<Moment>,

    /// Print only messages from before WHEN
    #[arg(long, value_name = "WHEN", value_parser = Moment::parse)]
    until: Option<Moment>,

    /// With --json, also print the messages of the old rooms that this one replaced; a team's room always includes them
    #[arg(long)]
    earlier: bool,

    #[command(flatten)]
    catch_up: CatchUp,
}

impl History {
    pub(crate) fn syncs(&self) -> bool {
        self.catch_up.sync
    }

    pub(super) async fn run(&self, context: &mut Context) -> Result<(), Failure> {
        let (room, caught_up) = self.catch_up.open(context, &self.target).await?;
        let room = room.with_earlier(self.earlier || context.printer.is_text());
        let until = self.until.map(Moment::place);
        match self.since {
            Some(since) => show_between(context, &room, since.place(), until, |_| true).await?,
            None => {
                // One more shows whether the default leaves anything out.
                let count = self.newest.unwrap_or(HISTORY + 1);
                let page = until.map_or(Page::Newest(count), |until| Page::Before(until, count));
                let mut lines = room.lines(page).await?;
                if self.newest.is_none() && lines.len() > HISTORY {
                    lines.remove(0);
                    context
                        .notice(format!("these are only the newest {HISTORY}: -n N or --since WHEN prints more"))
                        .await?;
                }
                show(context, &room, lines).await?;
            }
        }
        caught_up
    }
}

/// Prints the messages after one place and before another that `wanted` selects.
pub(super) async fn show_between(
    context: &mut Context,
    room: &Room,
    mut after: Key,
    until: Option<Key>,
    mut wanted: impl FnMut(&Line) -> bool,
) -> Result<(), Failure> {
    loop {
        let mut page = room.lines(Page::After(after, PAGE)).await?;
        let full = page.len() == PAGE;
        if let Some(until) = until {
            page.retain(|line| line.key < until);
        }
        let all = full && page.len() == PAGE;
        after = page.last().map_or(after, |line| line.key);
        page.retain(&mut wanted);
        show(context, room, page).await?;
        if !all {
            return Ok(());
        }
    }
}

pub(super) async fn show(context: &mut Context, room: &Room, lines: Vec<Line>) -> Result<(), Failure> {
    for line in lines {
        context.say(&Report::Line { room: room.name().clone(), line: line.into() }).await?;
    }
    Ok(())
}
