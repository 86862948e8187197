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
pub struct Throttle(VecDeque<((AuthorId, bool), u64)>);

impl Throttle {
    /// Whether an author may notify the user at this time. If so, counts that. Their bots share a limit of their own.
    pub fn admits(&mut self, author: AuthorId, is_bot: bool, now: u64) -> bool {
        let sender = (author, is_bot);
        // The clock may have been set back.
        self.0.retain(|(_, at)| at.abs_diff(now) < WINDOW_MS);
        let is_admitted = self.0.iter().filter(|(other, _)| *other == sender).count() < BURST;
        self.0.extend(is_admitted.then_some((sender, now)));
        self.0.drain(..self.0.len().saturating_sub(REMEMBERED));
        is_admitted
    }

    /// The user has come to look, so whatever comes next is news.
    pub fn reset(&mut self) {
        self.0.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn author_notifies_again_after_a_minute() {
        let (mut throttle, bot) = (Throttle::default(), AuthorId([1; 32]));
        let admitted: Vec<u64> = (0..100).filter(|second| throttle.admits(bot, true, second * 1000)).collect();
        assert_eq!(admitted, [0, 1, 2, 60, 61, 62]);
        assert!(throttle.admits(bot, false, 99_000), "a bot does not silence its owner");
    }
}
