//! Where the latest messages on the screen belong.
//!
//! Line mode shows all rooms in one stream, but `/reply`, `/edit` and `/delete` choose a message of the current room. A person
//! means the last one that they see, which may be a direct message.

use distchat_client::base::room_kind::RoomKind;
use distchat_client::execute::Outcome;
use distchat_client::model::command::Command;
use distchat_node::{Change, Post, RoomName, Update};

/// The rooms of the latest messages since the user has entered the current room.
#[derive(Default)]
pub(super) struct LatestMessages {
    by_user: Option<RoomName>,
    by_others: Option<RoomName>,
    /// Another room with chosen readers, in which somebody has written since the user last did. The user may be typing a
    /// reply to that while further messages arrive.
    unanswered: Option<RoomName>,
    /// The previous line of the input, if it was refused. The user confirms it by entering it again.
    refused_line: Option<String>,
}

impl LatestMessages {
    pub(super) fn update_shown(&mut self, update: &Update, current: Option<&RoomName>) {
        let Update::Line { room, change: Change::Added(line) } = update else { return };
        // It is not shown before its time.
        if line.future {
            return;
        }
        if line.is_by_user() {
            return self.user_has_written(room);
        }
        self.by_others = Some(room.clone());
        let has_chosen_readers = !matches!(RoomKind::of(room), RoomKind::Public | RoomKind::TeamOpen);
        if has_chosen_readers && current != Some(room) {
            self.unanswered = Some(room.clone());
            // The same words may now be meant for this message.
            self.refused_line = None;
        }
    }

    /// The next line of the input may come before the message is shown.
    pub(super) fn user_has_written(&mut self, room: &RoomName) {
        self.by_user = Some(room.clone());
        self.unanswered = None;
    }

    pub(super) fn command_ended(&mut self, outcome: &Outcome) {
        if outcome.entered.is_some() {
            *self = Self::default();
        }
        if let Some(room) = &outcome.written_to {
            self.user_has_written(room);
        }
    }

    pub(super) fn line_reviewed(&mut self, line: &str, is_refused: bool) {
        self.refused_line = is_refused.then(|| line.to_owned());
    }

    /// Returns the room of the message that a command seems to mean. Reactions and pins are left out: they can be undone.
    pub(super) fn room_meant_by(&self, line: &str, command: Option<&Command>) -> Option<&RoomName> {
        let is_confirmed = self.refused_line.as_deref() == Some(line);
        if is_confirmed {
            return None;
        }
        match command? {
            Command::Post(Post::Reply { .. }) => self.unanswered.as_ref().or(self.by_others.as_ref()),
            Command::Post(post) if post.is_revision() => self.by_user.as_ref(),
            _ => None,
        }
    }
}
