//! `tail --cursor`: prints what has arrived since the last run.

use std::collections::HashSet;
use std::path::Path;

use distchat_client::base::stdio::output;
use distchat_client::model::report::Report;
use distchat_client::rpc::{Events, Notification, Problem, Room};
use distchat_node::{Arrival, ArrivalPage, Code, Cursor, Line, MessageId, Page, Standing, Update};
use tokio::task::block_in_place;

use super::cursor_file::CursorFile;
use super::delivery::TailDelivery;
use super::{Context, Tail, show, show_after, show_change};

/// How long one request waits for a message.
const WAIT_MS: u64 = 3_600_000;

pub(super) async fn run(tail: &Tail, context: &mut Context, path: &Path) -> Result<(), Problem> {
    let file = block_in_place(|| CursorFile::open(path))?;
    let selection = file.saved().is_none().then(|| tail.selection());
    let (room, caught_up) = tail.open(context, selection).await?;
    let mut events = if tail.follow { Some(context.client.events().await) } else { None };
    let saved = file.saved().cloned();
    let mut delivery = TailDelivery::new(file);
    if is_contact_request(&room).await? {
        context
            .notice(format!("{} is waiting for your approval: its messages come once you `accept` it", room.name()))
            .await?;
    }
    // The first run's opening messages. The cursor may bring the newest of them again.
    let mut printed = HashSet::new();
    let mut cursor = match saved {
        Some(cursor) => cursor,
        None => {
            // The cursor is taken before the first messages are read, so that none that arrives meanwhile is missed.
            let end = cursor_at_end(&room).await?;
            if !end.awaits_acceptance() {
                printed = show_start(tail, context, &room).await?;
            }
            delivery.commit(context, end.clone()).await?;
            end
        }
    };
    if tail.follow {
        context.warn_of_alerts(room.name()).await?;
    }
    // A gap that spans several pages is reported once.
    let mut is_in_gap = false;
    loop {
        let page = match &mut events {
            Some(events) => wait(context, &room, events, read(tail, &room, &cursor)).await?,
            None => read(tail, &room, &cursor).await?,
        };
        if page.gap && !is_in_gap {
            report_gap(context, &room).await?;
        }
        is_in_gap = page.gap && page.has_more;
        for Arrival { line, cursor, .. } in page.lines {
            let was_printed = printed.remove(&line.key.id);
            if !was_printed {
                delivery.print(context, &Report::Line { room: room.name().clone(), line: line.into() }, cursor).await?;
            }
        }
        cursor = page.cursor;
        delivery.commit(context, cursor.clone()).await?;
        if !tail.follow && !page.has_more {
            return caught_up;
        }
    }
}

/// Without a cursor, the node answers with one after the latest arrival.
async fn cursor_at_end(room: &Room) -> Result<Cursor, Problem> {
    let wait_ms = 0;
    let with_history = false;
    let at_most = None;
    Ok(room.arrivals(None, at_most, wait_ms, with_history).await?.cursor)
}

async fn read(tail: &Tail, room: &Room, after: &Cursor) -> Result<ArrivalPage, Problem> {
    let wait_ms = if tail.follow { WAIT_MS } else { 0 };
    let at_most = None;
    room.arrivals(Some(after.to_string()), at_most, wait_ms, tail.history).await
}

/// Whether the room is a conversation that the user has not accepted yet.
async fn is_contact_request(room: &Room) -> Result<bool, Problem> {
    let contacts = if room.name().is_conversation() { room.client().contacts().await? } else { Vec::new() };
    Ok(contacts.iter().any(|contact| contact.room == *room.name() && contact.standing == Standing::Request))
}

/// Prints what `-n` or `--since` selects, without the messages that a cursor leaves out. Returns the printed ones.
async fn show_start(tail: &Tail, context: &mut Context, room: &Room) -> Result<HashSet<MessageId>, Problem> {
    let mut printed = HashSet::new();
    let note = |line: &Line| {
        if line.non_member || line.body.is_deleted() {
            return false;
        }
        printed.insert(line.key.id)
    };
    match tail.since {
        Some(since) => show_after(context, room, since.place(), note).await?,
        None => {
            let lines = room.lines(Page::Newest(tail.newest)).await?;
            show(context, room, lines, note).await?;
        }
    }
    Ok(printed)
}

/// Waits for a page, and prints the room's other changes meanwhile. If the node ends, the client repeats the request on the next one.
async fn wait(
    context: &mut Context,
    room: &Room,
    events: &mut Events,
    page: impl Future<Output = Result<ArrivalPage, Problem>>,
) -> Result<ArrivalPage, Problem> {
    let reader_gone = output::reader_gone();
    tokio::pin!(page, reader_gone);
    loop {
        tokio::select! {
            biased;
            page = &mut page => return page,
            () = &mut reader_gone => return Err(Problem::already_told(Code::Unread)),
            Some(notification) = events.next() => match notification {
                Notification::Update(Update::Moved(moved)) if moved.room == *room.name() => {
                    context.warn_of_alerts(room.name()).await?;
                }
                Notification::Update(update) => show_change(context, room, update).await?,
                Notification::Gone | Notification::Back => {}
            },
        }
    }
}

async fn report_gap(context: &mut Context, room: &Room) -> Result<(), Problem> {
    let message = format!(
        "there is a gap in {}, so messages may be missing or repeated: the history was restored or repaired, messages have \
         disappeared since, or the cursor is another profile's",
        room.name()
    );
    if !context.printer.is_text() {
        // Most scripts pick only the messages from stdout, so say it on stderr, too.
        context.notice(message.clone()).await?;
    }
    context.say(&Report::Error { code: Code::Gap, message }).await
}
