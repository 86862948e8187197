//! Limits notifications for each author, so that a bot does not flood the user, and hides nobody else.
//!
//! A notification beyond the limit waits. A later one from the same source takes its place, and stands for both.

use std::collections::VecDeque;

use distchat_node::{AuthorId, Key, RoomName};

/// How many notifications an author causes within how many milliseconds. The page has the same limit.
const BURST: usize = 3;
const WINDOW_MS: u64 = 60_000;
/// How many notifications are remembered.
const REMEMBERED: usize = 1024;
/// Of how many messages a summary keeps the keys. The page has the same limit.
const MAX_SUMMARISED: usize = 32;

/// Who causes a notification, and where.
#[derive(Debug, PartialEq, Eq)]
pub struct Source {
    pub author: AuthorId,
    pub is_bot: bool,
    /// `None` for an invitation.
    pub room: Option<RoomName>,
}

/// What to do with a notification.
#[derive(Debug, PartialEq, Eq)]
pub enum Turn {
    /// Show it with this title, if any of the messages with these keys is still unread.
    Show { title: String, keys: Vec<Key> },
    /// Ask again later.
    Wait,
    /// Forget it: a later one stands for it, or the user has come to look.
    Superseded,
}

#[derive(Debug, Default)]
pub struct Throttle {
    /// Oldest first.
    recent: VecDeque<ShownNotification>,
    /// At most one for each source. Callers limit how many they let wait.
    queued: Vec<QueuedNotification>,
}

#[derive(Debug)]
struct QueuedNotification {
    source: Source,
    /// The messages that it stands for, newest first.
    keys: Vec<Key>,
    title: String,
}

#[derive(Debug)]
struct ShownNotification {
    author: AuthorId,
    is_bot: bool,
    time: u64,
}

impl Throttle {
    /// Queues the notification of a message. Call [`Self::poll`] until it no longer has to wait.
    pub fn enqueue(&mut self, source: Source, key: Key, title: String) {
        match self.queued.iter_mut().find(|queued| queued.source == source) {
            Some(earlier) => {
                earlier.keys.insert(0, key);
                earlier.keys.truncate(MAX_SUMMARISED);
                earlier.title = format!("{title} (several messages)");
            }
            None => self.queued.push(QueuedNotification { source, keys: vec![key], title }),
        }
    }

    /// Takes a notification out of the queue if its turn has come.
    pub fn poll(&mut self, key: Key, now: u64) -> Turn {
        let Some(index) = self.queued.iter().position(|queued| queued.keys.first() == Some(&key)) else {
            return Turn::Superseded;
        };
        let queued = self.queued.swap_remove(index);
        let is_admitted = self.try_admit(queued.source.author, queued.source.is_bot, now);
        if is_admitted {
            return Turn::Show { title: queued.title, keys: queued.keys };
        }
        self.queued.push(queued);
        Turn::Wait
    }

    /// Whether an author may notify the user at this time. If so, counts that. Their bots share a limit of their own.
    fn try_admit(&mut self, author: AuthorId, is_bot: bool, now: u64) -> bool {
        // With `abs_diff`, entries also expire after the clock was set back.
        self.recent.retain(|shown| shown.time.abs_diff(now) < WINDOW_MS);
        let of_sender = self.recent.iter().filter(|shown| shown.author == author && shown.is_bot == is_bot);
        let is_admitted = of_sender.count() < BURST;
        if is_admitted {
            self.recent.push_back(ShownNotification { author, is_bot, time: now });
        }
        if self.recent.len() > REMEMBERED {
            self.recent.pop_front();
        }
        is_admitted
    }

    /// The user has come to look, so whatever comes next is news.
    pub fn reset(&mut self) {
        self.recent.clear();
        self.queued.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn notifications_beyond_the_limit_are_summarised_for_each_room() {
        let mut throttle = Throttle::default();
        let key = |number: u8| Key::from_bytes(&[number; distchat_crdt::KEY_LEN]);
        let show = |title: &str, keys: &[Key]| Turn::Show { title: title.to_owned(), keys: keys.to_vec() };
        for (number, name) in (0..).zip(["dev", "dev", "dev", "dev", "ops", "dev"]) {
            let room = Some(distchat_samples::room_name(name));
            throttle.enqueue(Source { author: AuthorId([1; 32]), is_bot: false, room }, key(number), name.to_owned());
            let expected = if number < 3 { show(name, &[key(number)]) } else { Turn::Wait };
            assert_eq!(throttle.poll(key(number), 0), expected);
        }
        assert_eq!(throttle.poll(key(3), WINDOW_MS), Turn::Superseded);
        assert_eq!(throttle.poll(key(4), WINDOW_MS), show("ops", &[key(4)]));
        assert_eq!(throttle.poll(key(5), WINDOW_MS), show("dev (several messages)", &[key(5), key(3)]));
    }

    #[test]
    fn author_notifies_again_after_a_minute() {
        let mut throttle = Throttle::default();
        let bot = AuthorId([1; 32]);
        let mut admitted = Vec::<u64>::new();
        for second in 0..100 {
            if throttle.try_admit(bot, true, second * 1000) {
                admitted.push(second);
            }
        }
        assert_eq!(admitted, [0, 1, 2, 60, 61, 62]);
        assert!(throttle.try_admit(bot, false, 99_000), "a bot does not silence its owner");
    }
}
