//! Hides messages dated in the future, and messages that were already shown.

use std::collections::{BTreeMap, HashSet, VecDeque};

use distchat_node::{AuthorId, Key, Line, MessageId, RoomName};

use crate::base::escape;
use crate::base::names::name;

/// How many future-dated messages of a room are kept until their time. Further ones are only counted.
const MAX_HELD: usize = 500;
/// How many authors a summary names.
const MAX_NAMED: usize = 4;
/// How many of the messages that were shown are remembered.
const REMEMBERED: usize = 1024;

/// Future-dated messages, which would otherwise stay the newest. They are hidden until their time comes, and only counted.
#[derive(Debug, Default)]
pub(crate) struct FutureLines {
    rooms: BTreeMap<RoomName, HiddenLines>,
}

#[derive(Debug, Default)]
struct HiddenLines {
    messages: BTreeMap<Key, Line>,
    /// How many messages were dropped beyond [`MAX_HELD`].
    more: u64,
    /// Whether messages were hidden since the last [`FutureLines::take_news`].
    news: bool,
}

impl HiddenLines {
    /// Says how many of the messages are from whom, beginning with the author who has the most.
    fn describe_authors(&self) -> String {
        let mut by_author: BTreeMap<AuthorId, (&str, usize)> = BTreeMap::new();
        for message in self.messages.values() {
            let (_nick, count) = by_author.entry(message.author).or_insert((message.nick.as_str(), 0));
            *count += 1;
        }
        let mut authors: Vec<_> = by_author.into_iter().collect();
        authors.sort_by_key(|(_author, (_nick, count))| std::cmp::Reverse(*count));
        let mut parts = Vec::new();
        for (author, (nick, count)) in authors.iter().take(MAX_NAMED) {
            parts.push(format!("{count} from {} ({})", name(nick), author.short()));
        }
        if authors.len() > MAX_NAMED {
            parts.push(format!("the rest from {} others", authors.len() - MAX_NAMED));
        }
        if self.more > 0 {
            parts.push(format!("{} more", self.more));
        }
        parts.join(", ")
    }
}

impl FutureLines {
    /// Hides a message.
    pub(crate) fn hold(&mut self, room: &RoomName, message: &Line) {
        let held = self.rooms.entry(room.clone()).or_default();
        let is_new = held.messages.insert(message.key, message.clone()).is_none();
        held.news |= is_new;
        if held.messages.len() > MAX_HELD {
            held.messages.pop_last();
            held.more = held.more.saturating_add(1);
        }
    }

    /// Forgets a message that is shown after all.
    pub(crate) fn release(&mut self, room: &RoomName, key: Key) {
        if let Some(held) = self.rooms.get_mut(room) {
            held.messages.remove(&key);
        }
    }

    /// Forgets a room.
    pub(crate) fn forget(&mut self, room: &RoomName) {
        self.rooms.remove(room);
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.rooms.is_empty()
    }

    /// Removes and returns the messages whose time has come.
    pub(crate) fn take_due(&mut self, now_millis: u64) -> Vec<(RoomName, Line)> {
        let mut due = Vec::new();
        for (room, held) in &mut self.rooms {
            while let Some(first) = held.messages.first_entry() {
                if first.get().key.time.millis() > now_millis {
                    break;
                }
                due.push((room.clone(), first.remove()));
            }
        }
        self.rooms.retain(|_, held| held.news || !held.messages.is_empty());
        due
    }

    /// Returns a line for each room with newly hidden messages: how many, and from whom.
    pub(crate) fn take_news(&mut self) -> Vec<String> {
        let mut lines = Vec::new();
        for (room, held) in &mut self.rooms {
            if !held.news {
                continue;
            }
            held.news = false;
            let count = u64::try_from(held.messages.len()).unwrap_or(u64::MAX).saturating_add(held.more);
            // They may all have been shown since they were hidden.
            if count == 0 {
                continue;
            }
            let from = held.describe_authors();
            let room = escape::visible(room.as_str());
            let (messages, their) = if count == 1 { ("message", "its") } else { ("messages", "their") };
            lines.push(format!(
                "{count} {messages} in {room} dated in the future, hidden until {their} time comes: {from}"
            ));
        }
        lines
    }
}

/// The messages shown last. A message may be shown before its event arrives: in a history that the user asked for, or
/// because its time has come.
#[derive(Debug, Default)]
pub(crate) struct RecentlyShown {
    order: VecDeque<MessageId>,
    set: HashSet<MessageId>,
}

impl RecentlyShown {
    /// Remembers a message. Returns whether it is new.
    pub(crate) fn insert(&mut self, id: MessageId) -> bool {
        if !self.set.insert(id) {
            return false;
        }
        self.order.push_back(id);
        if self.order.len() > REMEMBERED
            && let Some(oldest) = self.order.pop_front()
        {
            self.set.remove(&oldest);
        }
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use distchat_samples::{NOON, author, line, room_name};

    #[test]
    fn future_dated_messages_are_counted_and_released() {
        let room = room_name("general");
        let mut future = FutureLines::default();
        for n in 1..=3 {
            future.hold(&room, &line(n, "mallory\u{202e}", "spam"));
        }
        let mut other = line(9, "bob", "hi");
        other.author = author(8);
        future.hold(&room, &other);
        assert_eq!(
            future.take_news(),
            ["4 messages in general dated in the future, hidden until their time comes: \
              3 from mallory\\u{202e} (07070707), 1 from bob (08080808)"]
        );
        assert!(future.take_news().is_empty(), "said once");
        assert!(future.take_due(NOON).is_empty());
        let due: Vec<u64> = future.take_due(NOON + 3).into_iter().map(|(_, message)| message.seq).collect();
        assert_eq!(due, [1, 2, 3]);
        future.release(&room, other.key);
        assert!(future.take_due(NOON + 9).is_empty() && future.is_empty());
    }

    #[test]
    fn one_future_dated_message_is_reported_in_the_singular() {
        let mut future = FutureLines::default();
        future.hold(&room_name("r"), &line(1, "ann", "x"));
        assert_eq!(
            future.take_news(),
            ["1 message in r dated in the future, hidden until its time comes: 1 from ann (07070707)"]
        );
    }

    #[test]
    fn message_whose_time_has_come_is_not_reported() {
        let mut future = FutureLines::default();
        future.hold(&room_name("r"), &line(1, "ann", "x"));
        assert_eq!(future.take_due(NOON + 1).len(), 1);
        assert!(future.take_news().is_empty());
    }

    #[test]
    fn future_dated_messages_are_bounded() {
        let room = room_name("general");
        let mut future = FutureLines::default();
        for n in 0..MAX_HELD as u64 + 10 {
            let mut message = line(1, "ann", "x");
            message.key.time = distchat_node::Timestamp::from_millis(NOON + n);
            future.hold(&room, &message);
        }
        assert_eq!(future.rooms[&room].messages.len(), MAX_HELD);
        let news = future.take_news();
        assert!(news[0].starts_with("510 messages") && news[0].ends_with("10 more"), "{news:?}");
        assert_eq!(future.take_due(u64::MAX).len(), MAX_HELD);
        assert!(future.is_empty());
    }

    #[test]
    fn shown_messages_are_remembered_for_a_while() {
        let mut shown = RecentlyShown::default();
        let id = |n: usize| {
            let mut id = [0; 32];
            id[..8].copy_from_slice(&n.to_be_bytes());
            MessageId(id)
        };
        assert!(shown.insert(id(0)) && !shown.insert(id(0)));
        for n in 1..=REMEMBERED {
            assert!(shown.insert(id(n)));
        }
        assert_eq!(shown.order.len(), shown.set.len());
        assert!(shown.insert(id(0)), "forgotten by now");
    }
}
