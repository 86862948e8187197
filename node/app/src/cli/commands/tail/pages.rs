//! Prints stored messages.

use distchat_client::exit::Failure;
use distchat_client::report::Report;
use distchat_client::rpc::Room;
use distchat_node::{Key, Line, Page};

use super::PAGE;
use crate::cli::commands::Context;

/// Prints those messages behind a place that `is_wanted` selects.
pub(super) async fn show_after(
    context: &mut Context,
    room: &Room,
    mut place: Key,
    mut is_wanted: impl FnMut(&Line) -> bool,
) -> Result<(), Failure> {
    loop {
        let mut page = room.lines(Page::After(place, PAGE)).await?;
        let last_of_full_page = page.get(PAGE - 1).map(|line| line.key);
        page.retain(&mut is_wanted);
        show(context, room, page).await?;
        match last_of_full_page {
            Some(last) => place = last,
            None => return Ok(()),
        }
    }
}

pub(super) async fn show(context: &mut Context, room: &Room, lines: Vec<Line>) -> Result<(), Failure> {
    for line in lines {
        context.say(&Report::Line { room: room.name().clone(), line: line.into() }).await?;
    }
    Ok(())
}
