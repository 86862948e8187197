//! What concerns the user, and what notifies them.

pub(crate) mod cards;
pub(crate) mod encounters;
pub(crate) mod hints;
pub(crate) mod names;
pub(crate) mod pages;
pub(crate) mod thread_marks;

use distchat_crdt::{AuthorId, Key, RoomName, clock::FUTURE_LIMIT_MS};
use serde::{Deserialize, Serialize};

use super::{line::Line, serial::is_default};

/// Why a line concerns the user. The first reason that holds counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Concern {
    /// It is a direct message, or in a group message.
    Direct,
    /// It addresses the user by name.
    Mention,
    /// It answers a line of the user.
    Reply,
    /// The user has written in its thread before it, or follows the thread.
    Thread,
    /// It says `@all`.
    All,
    /// It says `@here`, which notifies only those who are online.
    Here,
}

/// Which lines of a room notify the user.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum NotifyLevel {
    /// All lines of others, and of bots.
    All,
    /// Those that [concern](Concern) the user.
    #[default]
    Mentions,
    /// None. The inbox still lists what concerns the user.
    None,
}

/// An `@` in a line that reaches somebody.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Mention {
    /// As it was typed, with the `@`. [`crate::addressed`] finds it in the text.
    pub text: String,
    /// Who has that name now. Empty for `@here` and `@all`.
    pub authors: Vec<AuthorId>,
}

/// A line that concerns the user.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct InboxItem {
    /// The open room that shows it.
    pub room: RoomName,
    /// The line as it is now.
    pub line: Line,
    /// Whether the user has yet to see it, or has marked it so.
    pub unread: bool,
}

/// A line with the replies that lead to it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Thread {
    /// The key of the first line. A reply to that continues the thread.
    pub key: Key,
    /// The first line, unless it has expired or is not here.
    pub root: Option<Line>,
    /// A page of the replies, in the transcript's order.
    pub replies: Vec<Line>,
    /// How many replies come before these.
    pub earlier: usize,
    /// How many replies come after these.
    #[serde(default, skip_serializing_if = "is_default")]
    pub later: usize,
    /// Whether the thread has more than the 10,000 replies that are followed. The transcript has the rest.
    pub truncated: bool,
}

/// The time before which no mention is unread, because the user had not joined on any device.
#[derive(Default)]
pub(crate) struct NewsStart {
    /// When the user joined, or 0 if that is not known.
    pub(crate) joined_ms: u64,
    /// Who has invited the user to the team or added them to the room, and when by their own clock.
    pub(crate) invited: Option<(AuthorId, u64)>,
}

impl NewsStart {
    /// Whether a line is from before the user joined. Its sender's clock may be slow, so a line from just before counts as
    /// news, unless it is an `@all` or `@here`: missing that is no worse than having joined a moment later.
    pub(crate) fn is_history(&self, line: &Line) -> bool {
        let calls_room = matches!(line.concern, Some(Concern::All | Concern::Here));
        let start_ms = if calls_room { self.joined_ms } else { self.ms_for(line.author) };
        line.key.time.millis() < start_ms
    }

    /// Returns when the user joined by a sender's clock. The clock may be slow, so the time is moved back by [`FUTURE_LIMIT_MS`]. For
    /// the inviter, the time of the invitation is a closer bound.
    fn ms_for(&self, sender: AuthorId) -> u64 {
        let earliest_ms = self.joined_ms.saturating_sub(FUTURE_LIMIT_MS);
        match self.invited {
            Some((inviter, invited_ms)) if inviter == sender => invited_ms.clamp(earliest_ms, self.joined_ms),
            _ => earliest_ms,
        }
    }
}

/// The user, as one room knows them.
pub(crate) struct Recipient<'a> {
    pub(crate) author: AuthorId,
    pub(crate) nick: &'a str,
    /// `None` if somebody else in the room has it, too.
    pub(crate) first_name: Option<&'a str>,
    /// Whether the room is a conversation or a group message.
    pub(crate) is_direct: bool,
    pub(crate) level: NotifyLevel,
}

fn can_concern(line: &Line) -> bool {
    !(line.is_by_user() || line.muted || line.after_removal || line.body.is_deleted())
}

/// Guesses why a line has got into the inbox, if that can no longer be seen: a namesake has come, a name has changed, or its
/// thread has expired. An edited line gets no concern, because its author may have taken the mention out.
pub(crate) fn restore_concern(line: &mut Line) {
    if line.concern.is_none() && can_concern(line) && !line.edited {
        let likely_reason = if line.quote.is_some() { Concern::Thread } else { Concern::Mention };
        line.concern = Some(likely_reason);
    }
}

impl Recipient<'_> {
    /// Decides whether a finished line concerns the user, and whether it notifies them.
    pub(crate) fn judge(&self, line: &mut Line, follows_thread: bool) {
        line.concern = self.concern(line, follows_thread);
        let is_wanted = match self.level {
            NotifyLevel::All => can_concern(line),
            NotifyLevel::Mentions => line.concern.is_some(),
            NotifyLevel::None => false,
        };
        line.notifies = is_wanted && !line.non_member;
    }

    fn concern(&self, line: &Line, follows_thread: bool) -> Option<Concern> {
        if !can_concern(line) {
            None
        } else if self.is_direct {
            Some(Concern::Direct)
        } else if self.is_named_in(line) {
            Some(Concern::Mention)
        } else if line.answers_user() {
            Some(Concern::Reply)
        } else if follows_thread {
            Some(Concern::Thread)
        } else {
            // If a line has both, `@all` counts, which sorts before `@here`.
            line.mentions.iter().filter_map(|mention| names::room_mention(&mention.text)).min()
        }
    }

    fn is_named_in(&self, line: &Line) -> bool {
        line.mentions.iter().any(|mention| mention.authors.contains(&self.author))
            || line.addresses(self.nick)
            || self.first_name.is_some_and(|name| line.addresses(name))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn invitation_bounds_only_the_inviters_lines_and_never_passes_the_join() {
        let inviter = AuthorId([1; 32]);
        for (invited_ms, expected_ms) in [(990_000, 990_000), (5, 880_000), (2_000_000, 1_000_000)] {
            let start = NewsStart { joined_ms: 1_000_000, invited: Some((inviter, invited_ms)) };
            assert_eq!(start.ms_for(inviter), expected_ms);
            assert_eq!(start.ms_for(AuthorId([2; 32])), 880_000);
        }
    }
}
