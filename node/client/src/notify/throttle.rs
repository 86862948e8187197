//! Limits notifications for each author, so that a bot does not flood the user, and hides nobody else.

use std::collections::VecDeque;

use distchat_node::AuthorId;

/// How many notifications an author causes within how many milliseconds. The page has the same limit.
const BURST: usize = 3;
const WINDOW_MS: u64 = 60_000;
/// How many notifications are remembered.
const REMEMBERED: usize = 1024;

/// The recent notifications, oldest first.
#[derive(Debug, Default)]
pub struct Throttle {
    recent: VecDeque<ShownNotification>,
}

#[derive(Debug)]
struct ShownNotification {
    author: AuthorId,
    is_bot: bool,
    time: u64,
}

impl Throttle {
    /// Whether an author may notify the user at this time. If so, counts that. Their bots share a limit of their own.
    pub fn admits(&mut self, author: AuthorId, is_bot: bool, now: u64) -> bool {
        // The clock may have been set back.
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
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn author_notifies_again_after_a_minute() {
        let mut throttle = Throttle::default();
        let bot = AuthorId([1; 32]);
        let mut admitted = Vec::<u64>::new();
        for second in 0..100 {
            if throttle.admits(bot, true, second * 1000) {
                admitted.push(second);
            }
        }
        assert_eq!(admitted, [0, 1, 2, 60, 61, 62]);
        assert!(throttle.admits(bot, false, 99_000), "a bot does not silence its owner");
    }
}
