//! The inbox, and which of the lines that concern the user they have seen. A *card* is one such line, or all of them in
//! one thread.

use std::collections::{BTreeMap, BTreeSet};

use distchat_client::base::escape::{visible, visible_start};
use distchat_client::base::hints::Hints;
use distchat_client::execute::inbox::LISTED as PAGE_SIZE;
use distchat_client::features::private::PrivateAction;
use distchat_client::features::private::report::PrivateReport;
use distchat_client::model::command::Command;
use distchat_client::model::question::Question;
use distchat_client::output::text::inbox as words;
use distchat_client::rpc::Problem;
use distchat_node::{Change, Concern, InboxCard, Invitation, Key, Line, NotifyLevel, RoomName, StateChange, Update};

use super::list::{Choice, Destination, Item};
use super::popup::Popup;
use super::{App, IoRequest};
use crate::lists::{InboxContent, ListContent, ListSource, Reload};
use crate::marks::{Mark, MarkQueue};

/// How many lines are remembered as seen. One that is forgotten is only reported again.
const MAX_SEEN: usize = 4_096;
/// After how many seconds unanswered invitations and contact requests are looked at again.
const POLL_TICKS: u64 = 5;
/// How many characters of a thread's first line its card shows.
const ROOT_CHARS: usize = 24;

#[derive(Debug, Default)]
pub(super) struct InboxView {
    /// The result of the last load, with the marks that the user has set since.
    content: InboxContent,
    mentions_only: bool,
    /// How many more items than at first the user has asked for.
    extra_items: usize,
    pub(super) reload: Reload,
    /// These may be in `content`, but not yet in the node. A load would undo them, so none begins while there are any.
    marks: MarkQueue,
    /// Whether the user has marked an item since the last load began.
    is_load_outdated: bool,
    /// Why the last load has failed.
    problem: Option<Problem>,
    /// The lines that were reported to the node as seen.
    seen: BTreeSet<Key>,
    ticks: u64,
}

impl InboxView {
    fn cards(&self) -> &[InboxCard] {
        &self.content.messages.cards
    }

    /// Returns the card that has this choice in the list.
    pub(super) fn card(&self, choice: &Choice) -> Option<&InboxCard> {
        self.cards().iter().find(|card| card_choice(card) == *choice)
    }

    /// Returns how many replies are unread, by the first line of their thread.
    pub(super) fn unread_replies(&self) -> BTreeMap<Key, usize> {
        let unread = self.cards().iter().filter(|card| card.unread > 0);
        unread.filter_map(|card| Some((card.thread?, card.unread))).collect()
    }

    pub(super) fn title(&self) -> &'static str {
        if self.mentions_only {
            "mentions: Enter opens, Tab marks read or unread, @ shows all"
        } else {
            "inbox: Enter opens, Tab marks read or unread, @ shows mentions"
        }
    }

    pub(super) fn toggle_filter(&mut self) {
        self.mentions_only = !self.mentions_only;
        self.reload.is_stale = true;
    }

    /// `None` if no loaded card stands for the line.
    pub(super) fn is_unread(&self, key: Key, thread: Option<Key>) -> Option<bool> {
        let has_line = |card: &&InboxCard| card.line.key == key || (thread.is_some() && card.thread == thread);
        let card = self.cards().iter().find(has_line)?;
        // An unread card shows its first unread line.
        Some(card.unread > 0 && card.line.key <= key)
    }

    /// Whether an invitation is known to be answered.
    pub(super) fn is_answered(&self, key: Key) -> bool {
        let is_known = self.problem.is_none() && self.reload.is_up_to_date();
        is_known && !self.content.invitations.iter().any(|invitation| invitation.key == key)
    }

    pub(super) fn list_more(&mut self) {
        self.extra_items += PAGE_SIZE;
        self.reload.is_stale = true;
    }

    /// Begins a load if one is due, and returns its request.
    fn begin_load(&mut self) -> Option<IoRequest> {
        if !self.marks.is_idle() {
            return None;
        }
        let has_begun = self.reload.begin();
        if !has_begun {
            return None;
        }
        self.is_load_outdated = false;
        Some(IoRequest::Inbox { wanted: PAGE_SIZE + self.extra_items, mentions_only: self.mentions_only })
    }

    pub(super) fn loaded(&mut self, result: Result<InboxContent, Problem>) {
        self.reload.end();
        if !self.is_load_outdated {
            self.problem = result.as_ref().err().cloned();
            self.content = result.unwrap_or_default();
        }
    }

    pub(super) fn tick(&mut self) {
        self.reload.tick();
        // No update says that another window has answered an invitation or a request.
        self.ticks += 1;
        let has_unanswered = !self.content.invitations.is_empty() || !self.content.requests.is_empty();
        if has_unanswered && self.ticks.is_multiple_of(POLL_TICKS) {
            self.reload.is_stale = true;
        }
    }

    /// Has the inbox loaded again if the update may change it.
    pub(super) fn note_update(&mut self, update: &Update) {
        let mut cards = self.content.messages.cards.iter();
        self.reload.is_stale |= match update {
            // If a new line concerns the user, `Update::Inbox` says so.
            Update::Line { change: Change::Added(_), .. } => false,
            Update::Line { change: Change::Changed(line), .. } => cards.any(|card| {
                [card.line.key, card.shown_line().key].contains(&line.key) || card.thread == Some(line.key)
            }),
            Update::State(StateChange::Read { room, .. } | StateChange::Seen { room, .. }) => {
                cards.any(|card| card.unread > 0 && card.room == *room)
            }
            Update::Line { .. } | Update::State(_) | Update::Room { .. } => true,
            Update::Inbox { .. } | Update::Invited(_) | Update::Request(_) | Update::Replaced { .. } => true,
            _ => false,
        };
    }

    /// Counts what waits for the user. A contact request counts only if none of its messages does.
    pub(super) fn count(&self) -> usize {
        let unread = || self.cards().iter().filter(|card| card.unread > 0);
        let requests = self.content.requests.iter().filter(|request| unread().all(|card| card.room != request.room));
        self.content.messages.unread + requests.count() + self.content.invitations.len()
    }

    /// Returns the text for the status bar, if anything waits.
    pub(super) fn button_label(&self) -> Option<String> {
        match self.count() {
            0 => None,
            PAGE_SIZE.. => Some(format!(" inbox {}+ ", PAGE_SIZE - 1)),
            count => Some(format!(" inbox {count} ")),
        }
    }
}

fn card_choice(card: &InboxCard) -> Choice {
    match card.thread {
        Some(root) => Choice::ThreadCard(card.room.clone(), root),
        None => Choice::Jump(Destination::of(&card.room, &card.line)),
    }
}

/// Says why a card is listed.
fn reason(card: &InboxCard) -> &'static str {
    match card.line.concern {
        Some(Concern::Direct) => "direct",
        _ if card.has_mention => "mention",
        Some(Concern::Reply) => "reply",
        Some(Concern::Thread) | None => "thread",
        _ => "mention",
    }
}

fn invitation_item(invitation: &Invitation) -> Item {
    let id = || Some(invitation.key.id.to_string().into());
    // The report's text also names the invitation's relay, and the room that the new one replaces.
    let (_, details) = PrivateReport::Invited(invitation.clone().into()).text(Hints::Slash);
    let question = Question::new("invitation", details.unwrap_or_default())
        .answer("accept", Command::Private(PrivateAction::Accept(id())))
        .answer("decline", Command::Private(PrivateAction::Decline(id())));
    Item::plain(format!("● {}", visible(&words::invitation(invitation))), Choice::Ask(question))
}

impl App {
    /// Counts what is in the inbox, and the other unread lines of the rooms in which all lines notify.
    pub(crate) fn waiting_count(&self) -> usize {
        let notifying = self.rooms.iter().filter(|room| room.notify_level == NotifyLevel::All);
        let ordinary: u64 = notifying.map(|room| room.unread.saturating_sub(room.mentions)).sum();
        self.inbox.count().saturating_add(usize::try_from(ordinary).unwrap_or(usize::MAX))
    }

    pub(super) fn open_inbox(&mut self) {
        self.inbox.reload.is_stale = true;
        match self.inbox.problem.clone() {
            Some(problem) => self.error_notice(&format!("the inbox cannot be shown: {problem}")),
            None => self.open_list(ListSource::Inbox, ListContent::Unfetched),
        }
    }

    pub(super) fn request_inbox(&mut self) {
        // The filter ends with the list, since the rows of threads need all cards.
        let is_open = matches!(&self.popup, Some(Popup::List(list)) if list.source == ListSource::Inbox);
        if self.inbox.mentions_only && !is_open {
            self.inbox.toggle_filter();
        }
        if let Some(request) = self.inbox.begin_load() {
            self.request(request);
        }
    }

    pub(super) fn inbox_items(&self) -> Vec<Item> {
        let InboxContent { messages, invitations, requests } = &self.inbox.content;
        let mut all: Vec<_> = invitations.iter().map(invitation_item).collect();
        for request in requests {
            let text = format!("● {}", visible(&words::request(request)));
            all.push(Item::plain(text, Choice::Run(Command::Join(request.room.clone()))));
        }
        for card in &messages.cards {
            let passes_filter = card.has_mention || !self.inbox.mentions_only;
            if passes_filter && !self.has_expired(&card.room, card.line.key) {
                all.push(self.card_item(card));
            }
        }
        if messages.more {
            all.push(Item::plain("show more", Choice::More));
        }
        if messages.unread > 0 {
            all.push(Item::plain("mark all as read", Choice::ReadAll));
        }
        all
    }

    fn card_item(&self, card: &InboxCard) -> Item {
        let mut item = self.line_item(&card.room, card.shown_line());
        item.choice = card_choice(card);
        let (dot, style) = if card.unread > 0 { ('●', self.theme.mention) } else { ('○', self.theme.dim) };
        item.head.insert(0, (format!("{dot} {:7} ", reason(card)), style));
        if card.unread > 1 {
            item.head.push((format!(" ({} new)", card.unread), self.theme.unread));
        }
        if let Some(root) = &card.root
            && !root.muted
            && !self.has_expired(&card.room, root.key)
        {
            let start = visible_start(root.display_text().lines().next().unwrap_or_default(), ROOT_CHARS);
            item.text.insert(0, (format!("{start} ↳ "), self.theme.dim));
        }
        item
    }

    /// Marks a card as read or unread, whichever it is not. Does nothing if no card has this choice.
    pub(super) fn toggle_in_inbox(&mut self, choice: &Choice) {
        let messages = &mut self.inbox.content.messages;
        let Some(card) = messages.cards.iter_mut().find(|card| card_choice(card) == *choice) else { return };
        let unread = card.unread == 0;
        card.unread = usize::from(unread);
        let mark = Mark::Card { room: card.room.clone(), key: card.line.key, thread: card.thread, unread };
        messages.unread = if unread { messages.unread + 1 } else { messages.unread.saturating_sub(1) };
        self.inbox.is_load_outdated = true;
        self.mark(mark);
    }

    pub(super) fn mark(&mut self, mark: Mark) {
        let is_queued = self.inbox.marks.add(mark);
        if !is_queued {
            self.error_notice("earlier changes of your inbox are still being saved; try again soon");
        }
        self.store_next_mark();
    }

    /// Takes note that the node has stored a mark, or has failed to.
    pub(super) fn mark_answered(&mut self) {
        self.inbox.marks.end();
        self.inbox.reload.is_stale = true;
        self.store_next_mark();
    }

    fn store_next_mark(&mut self) {
        if let Some(mark) = self.inbox.marks.begin() {
            self.request(IoRequest::MarkInInbox(mark));
        }
    }

    /// Tells the node which lines that concern the user have come on the screen. Call it once the transcript is drawn.
    pub(super) fn report_seen(&mut self) {
        let is_looking = self.focused && self.popup.is_none() && self.questions.is_empty();
        if !is_looking {
            return;
        }
        self.report_thread_read();
        if let Some(room) = self.room_mut() {
            room.read_screen();
        }
        let Some(room) = self.room() else { return };
        let is_thread_marked = room.thread.as_ref().is_some_and(|thread| thread.is_marked_unread());
        // A catch-up brings the newest lines first, so those on the screen may only be passing.
        let is_passing = room.thread.is_none() && room.catch_up.is_holding();
        if room.is_marked_unread() || is_thread_marked || is_passing {
            return;
        }
        // An item stays in the inbox if its line no longer concerns the user, as after a change of name.
        let is_item = |key: Key| self.inbox.cards().iter().any(|card| card.unread > 0 && card.line.key == key);
        let concerning = room.active_transcript().readable().filter(|line| line.concern.is_some() || is_item(line.key));
        let keys: Vec<Key> = concerning.map(|line| line.key).filter(|key| !self.inbox.seen.contains(key)).collect();
        if keys.is_empty() {
            return;
        }

        let room = room.name.clone();
        if self.inbox.seen.len() >= MAX_SEEN {
            self.inbox.seen.clear();
        }
        self.inbox.seen.extend(&keys);
        self.request(IoRequest::Seen { room, keys });
    }

    /// Notifies the user of a line, as the node asks, unless they see it or have seen it.
    pub(super) fn notify_unless_seen(&mut self, name: &RoomName, line: Box<Line>) {
        let is_looking = self.room().filter(|room| self.focused && room.name == *name).is_some_and(|room| {
            let shown = room.active_transcript();
            let is_in_next_frame = shown.is_up_to_date() && shown.newest() == Some(line.key);
            is_in_next_frame || shown.on_screen().any(|other| other.key == line.key)
        });
        if is_looking || self.inbox.seen.contains(&line.key) {
            // No other program should notify of it either.
            self.request(IoRequest::Notified(line.key));
        } else {
            self.notify_of(name, line.into());
        }
    }
}
