//! The inbox for a front end that folds threads.

use distchat_crdt::{Key, RoomName};
use serde::{Deserialize, Serialize};

use super::{Concern, InboxItem, names::room_mention};
use crate::model::line::Line;

/// A line that concerns the user, or all such replies of one thread.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct InboxCard {
    /// The open room that shows it.
    pub room: RoomName,
    /// The first unread line, or else the newest. A reply that the user has marked as unread may have no concern.
    pub line: Line,
    /// The key of the thread's first line, if the card stands for replies. Direct messages have a card each.
    pub thread: Option<Key>,
    /// That first line, unless it has expired, is not here, or its author is muted.
    pub root: Option<Line>,
    /// How many of its lines are unread.
    pub unread: usize,
    /// Whether `line`, or another unread line, has the user's name, `@all` or `@here`.
    pub has_mention: bool,
    /// The first unread line with such a mention, if it comes after `line`.
    pub mention: Option<Line>,
}

impl InboxCard {
    /// The line to show and to go to. A mention goes before other replies.
    pub fn shown_line(&self) -> &Line {
        self.mention.as_ref().unwrap_or(&self.line)
    }
}

impl From<InboxItem> for InboxCard {
    fn from(InboxItem { room, line, unread }: InboxItem) -> Self {
        let has_mention = is_mention(&line);
        Self { room, line, thread: None, root: None, unread: usize::from(unread), has_mention, mention: None }
    }
}

/// The beginning of the inbox: see [`Inbox::cards`](crate::Inbox::cards).
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct InboxCards {
    /// The unread ones first, and the newest first among both.
    pub cards: Vec<InboxCard>,
    /// Whether asking for more would give more.
    pub more: bool,
    /// How many cards the whole inbox has unread, counted up to 100.
    pub unread: usize,
}

pub(crate) fn is_mention(line: &Line) -> bool {
    match line.concern {
        Some(Concern::Mention | Concern::All | Concern::Here) => true,
        // A line has only its first reason, and these come before `@all` and `@here`.
        Some(Concern::Reply | Concern::Thread) => {
            line.mentions.iter().any(|mention| room_mention(&mention.text).is_some())
        }
        Some(Concern::Direct) | None => false,
    }
}
