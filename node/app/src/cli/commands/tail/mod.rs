//! `distchat tail`: prints the newest messages of a room, and those that follow.
//!
//! A message comes in two ways: it is read from the room, or an event reports it. [`Printed`] keeps it from being printed
//! twice. Events have a *gap* if this command falls behind, or if the process with the node ends and a *new node* takes
//! over. The room is then read again. With `--cursor`, [`resume`] is used instead of all this.

mod cursor_file;
mod delivery;
mod resume;

use std::collections::{BTreeSet, HashSet};
use std::path::PathBuf;
use std::sync::Arc;

use clap::Args;
use distchat_client::base::stdio::output;
use distchat_client::base::units::Moment;
use distchat_client::execute::slash::room_name;
use distchat_client::model::command::{HistorySelection, Listing};
use distchat_client::model::report::Report;
use distchat_client::rpc::{Notification, Problem, Room};
use distchat_node::{Change, Code, Key, Line, MessageId, Page, RoomName, Update};

use super::Context;
use super::catch_up::CatchUp;

/// How many messages are kept that a new node reports before it is ready. Further ones are printed at once.
const MAX_HELD_BACK: usize = 4096;
/// How many printed messages with a date in the future are remembered. Beyond that, the latest are printed again after
/// a gap.
const MAX_FUTURE_DATED: usize = 4096;
/// How many messages are read at once.
const PAGE: usize = 256;
/// How many ids of read messages are kept across a gap, since a new node may still report these messages. If there are
/// more, all are forgotten.
const MAX_READ_IDS: usize = 65_536;

const MISSED_NOTICE: &str =
    "tail fell behind, so messages that arrived late may be left out: with --cursor FILE it misses none";

/// Print the newest messages of a room, or follow it with -f.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub(crate) struct Tail {
    /// The room to read
    #[arg(value_name = "ROOM", value_parser = room_name::parse)]
    pub(super) target: RoomName,

    /// Start with the newest N messages
    #[arg(short = 'n', value_name = "N", default_value_t = 10, conflicts_with = "since")]
    newest: usize,

    /// Start with all messages since WHEN, such as 2h, 1d, today, 09:00 or 2026-11-23
    #[arg(long, value_name = "WHEN", value_parser = Moment::parse)]
    since: Option<Moment>,

    /// Keep printing new messages as they arrive, even if --sync fails; the room need not exist yet
    #[arg(short, long)]
    pub(crate) follow: bool,

    /// Resume where the last run with this file ended, and miss no late message; -n and --since apply only to the first run
    #[arg(long, value_name = "FILE")]
    cursor: Option<PathBuf>,

    /// With --cursor, also print old messages that arrive because you have joined, or after a gap
    #[arg(long, requires = "cursor")]
    history: bool,

    #[command(flatten)]
    catch_up: CatchUp,
}

impl Tail {
    pub(super) async fn run(&self, context: &mut Context) -> Result<(), Problem> {
        if let Some(path) = &self.cursor {
            return Box::pin(resume::run(self, context, path)).await;
        }
        // Subscribe before reading anything, so that no message is missed in between. With --sync, subscribe after
        // catching up: of the fetched messages, only those that -n or --since selects are to be printed.
        let subscribes_first = self.follow && !self.catch_up.sync;
        let early_events = if subscribes_first { Some(context.client.events_from_start().await) } else { None };
        let (room, caught_up) = self.open(context, Some(self.selection())).await?;
        let events = match early_events {
            Some(events) => events,
            None => context.client.events().await,
        };
        let mut printed = Printed {
            is_for_bot: self.follow && !std::io::IsTerminal::is_terminal(&std::io::stdout()),
            ..Printed::default()
        };
        match self.since {
            Some(since) => {
                printed.last = since.place();
                show_after(context, &room, since.place(), |line| printed.insert_read(line)).await?;
            }
            None => self.show_newest(context, &room, &mut printed).await?,
        }
        if !self.follow {
            return caught_up;
        }
        tokio::select! {
            followed = follow(context, &room, events, printed) => followed,
            () = output::reader_gone() => Err(Problem::already_told(Code::Unread)),
        }
    }

    fn selection(&self) -> HistorySelection {
        HistorySelection { newest: Some(self.newest), since: self.since, until: None }
    }

    /// Prints the messages that `-n` selects.
    async fn show_newest(&self, context: &mut Context, room: &Room, printed: &mut Printed) -> Result<(), Problem> {
        // Read at least one message, even if none is to be printed: it tells where to continue.
        let newest = room.lines(Page::Newest(self.newest.max(1))).await?;
        if self.follow {
            printed.last = newest_before_now(room, &newest).await?;
        }
        if self.newest > 0 {
            return show(context, room, newest, |line| printed.insert_read(line)).await;
        }
        // With `-n 0`, the message only marks the place. It is not noted as read: if it has only just arrived, its event
        // is to print it.
        for line in &newest {
            printed.mark_printed(line);
        }
        Ok(())
    }

    /// Opens the room. The inner result becomes the command's result once the messages are printed. It is an error if
    /// `--sync` has failed, except with `--follow`, which only warns.
    async fn open(
        &self,
        context: &mut Context,
        selection: Option<HistorySelection>,
    ) -> Result<(Room, Result<(), Problem>), Problem> {
        // A room that is followed need not be stored here yet: somebody may begin to write in it.
        let only_follows = self.follow && !self.catch_up.sync;
        let sync_problem = if only_follows { None } else { self.sync_or_check_stored(context, selection).await? };
        let caught_up = match sync_problem {
            Some(problem) if self.follow => {
                context.notice(problem.message).await?;
                Ok(())
            }
            Some(problem) => Err(problem),
            None => Ok(()),
        };
        let room = context.client.visit_room(&self.target).await?;
        let reads_earlier_rooms = false;
        Ok((room.with_earlier(reads_earlier_rooms), caught_up))
    }

    /// With `--sync`, catches up, and returns why the room may still be behind. Otherwise fails unless the room is stored here.
    async fn sync_or_check_stored(
        &self,
        context: &mut Context,
        selection: Option<HistorySelection>,
    ) -> Result<Option<Problem>, Problem> {
        // Every listing begins with this step, so a deferred listing does nothing else.
        let command = self.catch_up.then_print(Listing::Deferred(selection));
        let outcome = context.execute(context.execution_in(Some(&self.target)), command).await?;
        Ok(outcome.behind)
    }
}

/// Like [`show`], for all stored messages after `place`.
async fn show_after(
    context: &mut Context,
    room: &Room,
    mut place: Key,
    mut note: impl FnMut(&Line) -> bool,
) -> Result<(), Problem> {
    loop {
        let page = room.lines(Page::After(place, PAGE)).await?;
        let last_of_full_page = page.get(PAGE - 1).map(|line| line.key);
        show(context, room, page, &mut note).await?;
        match last_of_full_page {
            Some(last) => place = last,
            None => return Ok(()),
        }
    }
}

/// Prints messages. `note` records each one, and returns whether to print it.
async fn show(
    context: &mut Context,
    room: &Room,
    lines: Vec<Line>,
    mut note: impl FnMut(&Line) -> bool,
) -> Result<(), Problem> {
    for line in lines {
        let is_wanted = note(&line);
        if is_wanted {
            context.say(&Report::Line { room: room.name().clone(), line: line.into() }).await?;
        }
    }
    Ok(())
}

/// Returns the key of the newest message that is not dated in the future. `newest` holds the newest messages of the
/// room.
async fn newest_before_now(room: &Room, newest: &[Line]) -> Result<Key, Problem> {
    let mut older;
    let mut page = newest;
    loop {
        if let Some(line) = page.iter().rfind(|line| !line.future) {
            return Ok(line.key);
        }
        let Some(first) = page.first() else { return Ok(Key::MIN) };
        older = room.lines(Page::Before(first.key, PAGE)).await?;
        page = &older;
    }
}

/// What has been printed of a room.
#[derive(Debug)]
struct Printed {
    /// The last printed message, from which to continue after a gap. Never one dated in the future: everything that is
    /// written until its time comes stands before it.
    last: Key,
    /// Printed messages after `last`, which are dated in the future.
    future_dated: BTreeSet<Key>,
    /// Messages that were read from the room, and whose events may still come.
    read_ids: HashSet<MessageId>,
    /// Whether a program may act on the messages. In a team's room, it gets only those of current members.
    is_for_bot: bool,
}

impl Default for Printed {
    fn default() -> Self {
        Self { last: Key::MIN, future_dated: BTreeSet::new(), read_ids: HashSet::new(), is_for_bot: false }
    }
}

impl Printed {
    /// Notes a message that was read from the room. Returns whether to print it.
    fn insert_read(&mut self, line: &Line) -> bool {
        self.read_ids.insert(line.key.id);
        let is_new = self.mark_printed(line);
        let is_withheld = self.is_for_bot && line.non_member;
        is_new && !is_withheld
    }

    /// Notes a message that an event reports. Returns whether to print it.
    ///
    /// A bot needs no check here: the node never reports a non-member's message as added.
    fn insert_event(&mut self, line: &Line) -> bool {
        let was_read = self.read_ids.remove(&line.key.id);
        if was_read {
            return false;
        }
        self.mark_printed(line)
    }

    /// Marks a message as printed. Returns `false` if it was printed already while it was dated in the future.
    fn mark_printed(&mut self, line: &Line) -> bool {
        let is_new = !self.future_dated.contains(&line.key);
        if line.future {
            self.future_dated.insert(line.key);
            if self.future_dated.len() > MAX_FUTURE_DATED {
                self.future_dated.pop_last();
            }
        } else if line.key > self.last {
            self.last = line.key;
            // Keep only the keys after it.
            self.future_dated = self.future_dated.split_off(&line.key);
            self.future_dated.remove(&line.key);
        }
        is_new
    }
}

fn is_change_in(event: &Update, name: &RoomName) -> bool {
    matches!(event, Update::Named { room, .. } | Update::Reacted { room, .. } | Update::Topic { room, .. } if room == name)
}

/// Prints messages as they arrive, until the node ends.
async fn follow(
    context: &mut Context,
    room: &Room,
    mut events: distchat_client::rpc::Events,
    mut printed: Printed,
) -> Result<(), Problem> {
    // What a new node reports is held back until the messages missed before it have been read.
    let mut held_back: Option<Vec<Arc<Line>>> = None;
    while let Some(notification) = events.next().await {
        match notification {
            Notification::Update(Update::Line { room: name, change: Change::Added(line) }) if name == *room.name() => {
                if let Some(held_back) = &mut held_back
                    && held_back.len() < MAX_HELD_BACK
                {
                    held_back.push(line);
                } else if printed.insert_event(&line) {
                    context.say(&Report::Line { room: name, line }).await?;
                }
            }
            // A gap has ended, so read on after the last printed message. Missed messages that sort before that message are
            // never printed.
            Notification::Back | Notification::Update(Update::Lagged { .. }) => {
                let has_lagged = !matches!(notification, Notification::Back);
                if has_lagged {
                    context.notice(MISSED_NOTICE.to_owned()).await?;
                }
                if printed.read_ids.len() > MAX_READ_IDS {
                    printed.read_ids.clear();
                }
                show_after(context, room, printed.last, |line| printed.insert_read(line)).await?;
                for line in held_back.take().into_iter().flatten() {
                    if printed.insert_event(&line) {
                        context.say(&Report::Line { room: room.name().clone(), line }).await?;
                    }
                }
            }
            // The node could not keep all updates from before this command subscribed. The room is read after each
            // subscription anyway, so only the notice is needed.
            Notification::Update(Update::Warning { code: Code::Lagged, .. }) => {
                context.notice(MISSED_NOTICE.to_owned()).await?;
            }
            Notification::Gone => held_back = Some(Vec::new()),
            Notification::Update(update) => show_change(context, room, update).await?,
        }
    }
    Ok(())
}

/// Prints an update that is no new message, if the user wants it.
async fn show_change(context: &mut Context, room: &Room, update: Update) -> Result<(), Problem> {
    match update {
        event if context.args.all_events && is_change_in(&event, room.name()) => {
            context.say(&Report::Event(event)).await
        }
        Update::Revised { room: name, revision }
            if name == *room.name() && (context.args.all_events || context.printer.is_text()) =>
        {
            context.say(&Report::Revised { room: name, revision }).await
        }
        // If this process runs the node, `cli::show_warnings` has printed the warning already.
        Update::Warning { code, message } if code == Code::TeamRemoved && context.client.attached_to().is_some() => {
            context.notice(message).await
        }
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use distchat_node::Timestamp;

    use distchat_node::Node;

    use super::*;
    use distchat_client::rpc::{Client, FrontEnd};
    use distchat_samples::line;

    fn future(n: u8) -> Line {
        let mut ahead = line(n, "eve", "from the future");
        ahead.future = true;
        ahead
    }

    #[test]
    fn future_dated_message_does_not_hide_later_ones() {
        let mut printed = Printed::default();
        let [first, second, third] = [1, 2, 3].map(|n| line(n, "ann", "hi"));
        assert!(printed.insert_read(&first) && printed.insert_read(&future(9)));
        // A message that was read is not printed again when its event arrives. Another one is.
        assert!(!printed.insert_event(&first) && printed.insert_event(&future(8)));
        assert_eq!(printed.last, first.key);

        // Events were missed, so everything after `last` is read again. Only what is new is printed.
        printed.read_ids.clear();
        assert!(
            printed.insert_read(&second)
                && printed.insert_read(&third)
                && !printed.insert_read(&future(8))
                && !printed.insert_read(&future(9))
        );
        assert_eq!(printed.last, third.key);

        // The time of message 8 has come.
        printed.read_ids.clear();
        assert!(!printed.insert_read(&line(8, "eve", "from the past")) && printed.insert_read(&line(10, "ann", "hi")));
        assert_eq!(printed.last, line(10, "ann", "hi").key);
        assert!(printed.future_dated.is_empty());
        // A late message is printed, but `last` does not go back to it.
        assert!(printed.insert_event(&line(4, "bob", "late")));
        assert_eq!(printed.last, line(10, "ann", "hi").key);
    }

    #[test]
    fn flood_of_future_dated_messages_takes_bounded_memory() {
        let mut printed = Printed::default();
        for n in 0..=MAX_FUTURE_DATED {
            let mut line = future(1);
            line.key.time = Timestamp::from_millis(n as u64);
            assert!(printed.insert_event(&line));
        }
        assert_eq!(printed.future_dated.len(), MAX_FUTURE_DATED);
    }

    #[tokio::test]
    async fn resume_point_skips_future_dated_messages() {
        let config = Node::builder().memory(true).offline(true);
        let client = Client::start(config, FrontEnd::Command).await.unwrap();
        let room = client.open_room(&RoomName::parse("general").unwrap()).await.unwrap();
        assert_eq!(newest_before_now(&room, &[]).await.unwrap(), Key::MIN);
        let said = room.post(distchat_node::Post::text("now")).await.unwrap().unwrap();
        assert_eq!(newest_before_now(&room, std::slice::from_ref(&said)).await.unwrap(), said.key);
        let mut ahead = future(1);
        ahead.key.time = Timestamp::MAX;
        assert_eq!(newest_before_now(&room, &[said.clone(), ahead.clone()]).await.unwrap(), said.key);
        assert_eq!(newest_before_now(&room, &[ahead]).await.unwrap(), said.key);
        client.shutdown().await;
    }
}
