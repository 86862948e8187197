//! The inbox, threads and notification levels in words.

use distchat_node::{Concern, Contact, InboxItem, Invitation, Line, NotifyLevel, RoomName, Thread};

use super::{TextView, data, name, notice};
use crate::base::escape::visible;
use crate::base::room_kind::RoomKind;
use crate::features::private::report::is_to_group;
use crate::model::report::{InboxReport, OutputLine};

pub(crate) const EMPTY: &str = "your inbox is empty";
pub const NO_ROOT: &str = "the first message is not available";
pub const TRUNCATED: &str = "this thread is too long to show in full; the room has the other replies";

pub(super) fn rows(view: &TextView, inbox: &InboxReport) -> Vec<OutputLine> {
    let waiting = inbox.invitations.iter().map(invitation).chain(inbox.requests.iter().map(request));
    let mut rows: Vec<OutputLine> = waiting.map(|text| data(&format!("● {text}: /accept"))).collect();
    for item @ InboxItem { room, line, .. } in &inbox.items {
        rows.push(OutputLine::Data(format!("{} {} {}", mark(item), visible(view.place(room)), with_id(view, line))));
    }
    if rows.is_empty() { vec![notice(EMPTY)] } else { rows }
}

pub(super) fn thread(view: &TextView, thread: &Thread) -> Vec<OutputLine> {
    let row = |line| OutputLine::Data(with_id(view, line));
    let mut rows = vec![thread.root.as_ref().map_or_else(|| notice(NO_ROOT), row)];
    rows.extend(thread.replies.iter().map(row));
    if thread.truncated {
        rows.push(notice(TRUNCATED));
    }
    rows
}

fn with_id(view: &TextView, line: &Line) -> String {
    format!("{} {}", line.key.id.short(), view.dated(line))
}

/// Says whether an item is unread, and why it is listed.
pub fn mark(item: &InboxItem) -> String {
    let why = match item.line.concern {
        Some(Concern::Direct) => "direct",
        Some(Concern::Reply) => "reply",
        Some(Concern::Thread) => "thread",
        _ => "mention",
    };
    format!("{} {why:7}", if item.unread { '●' } else { '○' })
}

pub fn invitation(invitation: &Invitation) -> String {
    let what = if invitation.is_team { "team" } else { "private room" };
    let key = invitation.from.author.short();
    let who = invitation.from.nick.as_ref().map(|nick| format!("{} ({key})", name(nick))).unwrap_or(key);
    if is_to_group(invitation) {
        return format!("{who} invites you to a group message");
    }
    format!("{who} invites you to the {what} {}", invitation.label)
}

pub fn request(contact: &Contact) -> String {
    format!("{} ({}) wants to send you direct messages", contact.room.label(), contact.author.short())
}

pub(super) fn level(room: &RoomName, level: NotifyLevel) -> String {
    match level {
        NotifyLevel::None => format!("{room} is silenced; mentions still go to your inbox"),
        NotifyLevel::Mentions if !room.is_conversation() && RoomKind::of(room) != RoomKind::Group => {
            format!("{room} notifies you of mentions and replies")
        }
        _ => format!("{room} notifies you of all messages"),
    }
}
