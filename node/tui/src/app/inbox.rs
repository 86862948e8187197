//! The inbox, and which of the lines that concern the user they have seen.

use std::collections::BTreeSet;

use distchat_client::command::Command;
use distchat_client::escape::visible;
use distchat_client::execute::inbox::LISTED;
use distchat_client::private::Action;
use distchat_client::private::report::Private;
use distchat_client::question::Question;
use distchat_client::report::Inbox;
use distchat_client::rpc::Problem;
use distchat_client::text::inbox as words;
use distchat_node::{Change, Event, Invitation, Key, Line, RoomName, StateChange, Update};

use super::list::{Choice, Item};
use super::{App, Request};
use crate::lists::{Content, Reload, Source};

/// How many lines are remembered as seen. One that is forgotten is only reported again.
const SEEN: usize = 4_096;
/// After how many seconds unanswered invitations and requests are looked at again.
const POLL_TICKS: u64 = 5;

#[derive(Debug, Default)]
pub(super) struct InboxView {
    listed: Inbox,
    /// How many more items than at first the user has asked for.
    more: usize,
    pub(super) reload: Reload,
    /// How many marks are in `listed`, but perhaps not yet in the node. A load would undo them, so none begins.
    pending_marks: usize,
    /// Whether the user has marked an item since the last load began.
    is_load_outdated: bool,
    /// Why the last load has failed.
    problem: Option<Problem>,
    seen: BTreeSet<Key>,
    ticks: u64,
}

impl InboxView {
    /// `None` if the line is not listed.
    pub(super) fn is_unread(&self, key: Key) -> Option<bool> {
        self.listed.items.iter().find(|item| item.line.key == key).map(|item| item.unread)
    }

    pub(super) fn extend(&mut self) {
        (self.more, self.reload.is_stale) = (self.more + LISTED, true);
    }

    pub(super) fn wanted(&mut self) -> Option<Request> {
        let begins = self.pending_marks == 0 && self.reload.begin();
        self.is_load_outdated &= !begins;
        begins.then_some(Request::Inbox(LISTED + self.more))
    }

    pub(super) fn loaded(&mut self, result: Result<Inbox, Problem>) {
        self.reload.end();
        if !self.is_load_outdated {
            self.problem = result.as_ref().err().cloned();
            self.listed = result.unwrap_or_default();
        }
    }

    /// Takes note that the node has stored a mark, or has failed to.
    pub(super) fn marked(&mut self) {
        self.pending_marks = self.pending_marks.saturating_sub(1);
        self.reload.is_stale = true;
    }

    pub(super) fn tick(&mut self) {
        self.reload.tick();
        // No update says that another window has answered an invitation or a request.
        self.ticks += 1;
        self.reload.is_stale |= self.ticks.is_multiple_of(POLL_TICKS)
            && !(self.listed.invitations.is_empty() && self.listed.requests.is_empty());
    }

    pub(super) fn follow(&mut self, update: &Update) {
        let mut items = self.listed.items.iter();
        self.reload.is_stale |= match update {
            Update::Line { change: Change::Added(_), .. } => false,
            Update::Line { change: Change::Changed(line), .. } => items.any(|it| it.line.key == line.key),
            Update::State(StateChange::Read { room, .. }) => items.any(|it| it.unread && it.room == *room),
            Update::Line { .. } | Update::State(_) | Update::Event(Event::Room { .. }) => true,
            Update::Inbox { .. } | Update::Invited(_) | Update::Request(_) | Update::Replaced { .. } => true,
            _ => false,
        };
    }

    /// Returns the text for the status bar, if anything waits. A request with unread messages counts by those.
    pub(super) fn count(&self) -> Option<String> {
        let unread = || self.listed.items.iter().filter(|it| it.unread);
        let requests = self.listed.requests.iter().filter(|request| unread().all(|it| it.room != request.room));
        match unread().count() + requests.count() + self.listed.invitations.len() {
            0 => None,
            LISTED.. => Some(format!(" inbox {}+ ", LISTED - 1)),
            count => Some(format!(" inbox {count} ")),
        }
    }
}

fn invitation_item(invitation: &Invitation) -> Item {
    let id = || Some(invitation.key.id.to_string().into());
    // This also names the relay, and the room that it replaces.
    let details = Private::Invited(invitation.clone().into()).text("/").1.unwrap_or_default();
    let question = Question::new("invitation", details)
        .answer("accept", Command::Private(Action::Accept(id())))
        .answer("decline", Command::Private(Action::Decline(id())));
    Item::plain(format!("● {}", visible(&words::invitation(invitation))), Choice::Ask(question))
}

impl App {
    pub(super) fn open_inbox(&mut self) {
        self.inbox.reload.is_stale = true;
        match self.inbox.problem.clone() {
            Some(problem) => self.notice(&format!("the inbox cannot be shown: {problem}"), true),
            None => self.open_list(Source::Inbox, Content::Known),
        }
    }

    pub(super) fn inbox_items(&self) -> Vec<Item> {
        let Inbox { items, invitations, requests } = &self.inbox.listed;
        let mut all = Vec::from_iter(invitations.iter().map(invitation_item));
        for request in requests {
            let text = format!("● {}", visible(&words::request(request)));
            all.push(Item::plain(text, Choice::Run(Command::Join(request.room.clone()))));
        }
        for it in items {
            let mut item = self.line_item(&it.room, &it.line, "");
            item.head.insert(0, (words::mark(it) + " ", if it.unread { self.theme.mention } else { self.theme.dim }));
            all.push(item);
        }
        all.extend((items.len() >= LISTED + self.inbox.more).then(|| Item::plain("show more", Choice::More)));
        all.extend(
            items.iter().any(|it| it.unread).then(|| Item::plain("mark all as read", Choice::Run(Command::ReadInbox))),
        );
        all
    }

    /// Changes whether a line is unread, if it is in the inbox.
    pub(super) fn mark_in_inbox(&mut self, key: Key, change: fn(bool) -> bool) {
        if let Some(item) =
            self.inbox.listed.items.iter_mut().find(|it| it.line.key == key && change(it.unread) != it.unread)
        {
            item.unread = !item.unread;
            let request = Request::MarkInInbox { room: item.room.clone(), key, unread: item.unread };
            self.inbox.pending_marks += 1;
            self.inbox.is_load_outdated = true;
            self.request(request);
        }
    }

    /// Tells the node which lines that concern the user have come on the screen. For the end of a frame.
    pub(super) fn report_seen(&mut self) {
        let is_looking = self.focused && self.popup.is_none() && self.questions.is_empty();
        let Some(room) = self.room().filter(|room| is_looking && !room.is_marked_unread()) else { return };
        let lines =
            room.shown().on_screen().filter(|line| line.concern.is_some() && !self.inbox.seen.contains(&line.key));
        let (keys, room) = (Vec::from_iter(lines.map(|line| line.key)), room.name.clone());
        if !keys.is_empty() {
            if self.inbox.seen.len() >= SEEN {
                self.inbox.seen.clear();
            }
            self.inbox.seen.extend(&keys);
            self.request(Request::Seen { room, keys });
        }
    }

    /// Takes the node's word that a line notifies.
    pub(super) fn notification(&mut self, name: &RoomName, line: Box<Line>) {
        let is_looking = self.room().filter(|room| self.focused && room.name == *name).is_some_and(|room| {
            let shown = room.shown();
            // The next frame may be the first to show it.
            let is_next = shown.is_up_to_date() && shown.newest() == Some(line.key);
            is_next || shown.on_screen().any(|it| it.key == line.key)
        });
        if is_looking || self.inbox.seen.contains(&line.key) {
            self.request(Request::Notified(line.key));
        } else {
            self.notify_of(name, line.into());
        }
    }
}
