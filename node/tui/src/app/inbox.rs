//! The inbox, and which of the lines that concern the user they have seen. To *mark* an item is to set it to read or unread.

use std::collections::BTreeSet;

use distchat_client::command::Command;
use distchat_client::escape::visible;
use distchat_client::execute::inbox::LISTED as PAGE_SIZE;
use distchat_client::private::PrivateAction;
use distchat_client::private::report::PrivateReport;
use distchat_client::question::Question;
use distchat_client::report::InboxReport;
use distchat_client::rpc::Problem;
use distchat_client::text::inbox as words;
use distchat_node::{Change, Event, Invitation, Key, Line, RoomName, StateChange, Update};

use super::list::{Choice, Item};
use super::{App, COMMAND_PREFIX, IoRequest};
use crate::lists::{ListContent, ListSource, Reload};

/// How many lines are remembered as seen. One that is forgotten is only reported again.
const MAX_SEEN: usize = 4_096;
/// After how many seconds unanswered invitations and contact requests are looked at again.
const POLL_TICKS: u64 = 5;

#[derive(Debug, Default)]
pub(super) struct InboxView {
    /// The result of the last load, with the marks that the user has set since.
    report: InboxReport,
    /// How many more items than at first the user has asked for.
    extra_items: usize,
    pub(super) reload: Reload,
    /// How many marks are in `report`, but perhaps not yet in the node. A load would undo them, so no load begins.
    pending_marks: usize,
    /// Whether the user has marked an item since the last load began.
    is_load_outdated: bool,
    /// Why the last load has failed.
    problem: Option<Problem>,
    /// The lines that were reported to the node as seen.
    seen: BTreeSet<Key>,
    ticks: u64,
}

impl InboxView {
    /// `None` if the line is not among the loaded items.
    pub(super) fn is_unread(&self, key: Key) -> Option<bool> {
        self.report.items.iter().find(|item| item.line.key == key).map(|item| item.unread)
    }

    /// Whether an invitation is known to be answered.
    pub(super) fn is_answered(&self, key: Key) -> bool {
        let is_known = self.problem.is_none() && self.reload.is_up_to_date();
        is_known && !self.report.invitations.iter().any(|invitation| invitation.key == key)
    }

    pub(super) fn list_more(&mut self) {
        self.extra_items += PAGE_SIZE;
        self.reload.is_stale = true;
    }

    /// Begins a load if one is due, and returns its request.
    pub(super) fn begin_load(&mut self) -> Option<IoRequest> {
        if self.pending_marks > 0 {
            return None;
        }
        let has_begun = self.reload.begin();
        if !has_begun {
            return None;
        }
        self.is_load_outdated = false;
        Some(IoRequest::Inbox(PAGE_SIZE + self.extra_items))
    }

    pub(super) fn loaded(&mut self, result: Result<InboxReport, Problem>) {
        self.reload.end();
        if !self.is_load_outdated {
            self.problem = result.as_ref().err().cloned();
            self.report = result.unwrap_or_default();
        }
    }

    /// Takes note that the node has stored a mark, or has failed to.
    pub(super) fn mark_answered(&mut self) {
        self.pending_marks = self.pending_marks.saturating_sub(1);
        self.reload.is_stale = true;
    }

    pub(super) fn tick(&mut self) {
        self.reload.tick();
        // No update says that another window has answered an invitation or a request.
        self.ticks += 1;
        let has_unanswered = !self.report.invitations.is_empty() || !self.report.requests.is_empty();
        if has_unanswered && self.ticks.is_multiple_of(POLL_TICKS) {
            self.reload.is_stale = true;
        }
    }

    /// Has the inbox loaded again if the update may change it.
    pub(super) fn note_update(&mut self, update: &Update) {
        let mut items = self.report.items.iter();
        self.reload.is_stale |= match update {
            // If a new line concerns the user, `Update::Inbox` says so.
            Update::Line { change: Change::Added(_), .. } => false,
            Update::Line { change: Change::Changed(line), .. } => items.any(|item| item.line.key == line.key),
            Update::State(StateChange::Read { room, .. }) => items.any(|item| item.unread && item.room == *room),
            Update::Line { .. } | Update::State(_) | Update::Event(Event::Room { .. }) => true,
            Update::Inbox { .. } | Update::Invited(_) | Update::Request(_) | Update::Replaced { .. } => true,
            _ => false,
        };
    }

    /// Returns the text for the status bar, if anything waits. A contact request counts only if none of its messages does.
    pub(super) fn button_label(&self) -> Option<String> {
        let unread = || self.report.items.iter().filter(|item| item.unread);
        let requests = self.report.requests.iter().filter(|request| unread().all(|item| item.room != request.room));
        match unread().count() + requests.count() + self.report.invitations.len() {
            0 => None,
            PAGE_SIZE.. => Some(format!(" inbox {}+ ", PAGE_SIZE - 1)),
            count => Some(format!(" inbox {count} ")),
        }
    }
}

fn invitation_item(invitation: &Invitation) -> Item {
    let id = || Some(invitation.key.id.to_string().into());
    // The report's text also names the invitation's relay, and the room that the new one replaces.
    let (_, details) = PrivateReport::Invited(invitation.clone().into()).text(COMMAND_PREFIX);
    let question = Question::new("invitation", details.unwrap_or_default())
        .answer("accept", Command::Private(PrivateAction::Accept(id())))
        .answer("decline", Command::Private(PrivateAction::Decline(id())));
    Item::plain(format!("● {}", visible(&words::invitation(invitation))), Choice::Ask(question))
}

impl App {
    pub(super) fn open_inbox(&mut self) {
        self.inbox.reload.is_stale = true;
        match self.inbox.problem.clone() {
            Some(problem) => self.error_notice(&format!("the inbox cannot be shown: {problem}")),
            None => self.open_list(ListSource::Inbox, ListContent::Unfetched),
        }
    }

    pub(super) fn inbox_items(&self) -> Vec<Item> {
        let InboxReport { items, invitations, requests } = &self.inbox.report;
        let mut all: Vec<_> = invitations.iter().map(invitation_item).collect();
        for request in requests {
            let text = format!("● {}", visible(&words::request(request)));
            all.push(Item::plain(text, Choice::Run(Command::Join(request.room.clone()))));
        }
        for listed in items {
            let mut item = self.line_item(&listed.room, &listed.line);
            let style = if listed.unread { self.theme.mention } else { self.theme.dim };
            item.head.insert(0, (words::mark(listed) + " ", style));
            all.push(item);
        }
        let may_have_more = items.len() >= PAGE_SIZE + self.inbox.extra_items;
        if may_have_more {
            all.push(Item::plain("show more", Choice::More));
        }
        if items.iter().any(|item| item.unread) {
            all.push(Item::plain("mark all as read", Choice::Run(Command::ReadInbox)));
        }
        all
    }

    /// Marks a line as read or unread, whichever it is not. Does nothing if the inbox does not list it.
    pub(super) fn toggle_in_inbox(&mut self, key: Key) {
        let Some(item) = self.inbox.report.items.iter_mut().find(|item| item.line.key == key) else { return };
        item.unread = !item.unread;
        let request = IoRequest::MarkInInbox { room: item.room.clone(), key, unread: item.unread };
        self.inbox.pending_marks += 1;
        self.inbox.is_load_outdated = true;
        self.request(request);
    }

    /// Tells the node which lines that concern the user have come on the screen. Call it once the transcript is drawn.
    pub(super) fn report_seen(&mut self) {
        let Some(room) = self.room() else { return };
        let is_looking = self.focused && self.popup.is_none() && self.questions.is_empty();
        if !is_looking || room.is_marked_unread() {
            return;
        }
        let concerning = room.active_transcript().on_screen().filter(|line| line.concern.is_some());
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
