//! The lines that were typed before.

use distchat_client::base::memory::MOST_TYPED;
use distchat_client::execute::slash::has_secret;
use distchat_node::{Lifetime, RoomName};

/// The lines that were typed before, and the one that the user has gone back to.
#[derive(Debug, Default)]
pub(crate) struct InputHistory {
    /// Oldest first.
    lines: Vec<TypedLine>,
    /// The index of the line that is shown, and the text that was being typed before.
    browsing: Option<(usize, String)>,
}

#[derive(Debug, Default)]
struct TypedLine {
    text: String,
    /// Where the line was typed. This is not known for the lines of previous runs.
    room: Option<RoomName>,
    /// When [`InputHistory::expire`] first saw it, in milliseconds since 1970. This stands in for the time of typing.
    since_ms: Option<u64>,
}

impl InputHistory {
    /// Starts with the lines of previous runs.
    pub(crate) fn new(lines: Vec<String>) -> Self {
        Self {
            lines: lines.into_iter().map(|text| TypedLine { text, ..TypedLine::default() }).collect(),
            browsing: None,
        }
    }

    /// Returns the lines of previous runs, and of the rooms that `is_kept` selects.
    pub(crate) fn lines(&self, is_kept: impl Fn(&RoomName) -> bool) -> Vec<String> {
        let kept = self.lines.iter().filter(|line| line.room.as_ref().is_none_or(&is_kept));
        kept.map(|line| line.text.clone()).collect()
    }

    /// Adds a line that was typed, unless it is empty, has a secret in it, or repeats the last one.
    pub(crate) fn add(&mut self, line: &str, room: Option<&RoomName>) {
        self.browsing = None;
        if line.is_empty() || has_secret(line) || self.lines.last().is_some_and(|last| last.text == line) {
            return;
        }
        if self.lines.len() >= MOST_TYPED {
            self.lines.remove(0);
        }
        self.lines.push(TypedLine { text: line.to_owned(), room: room.cloned(), since_ms: None });
    }

    /// Forgets the matching lines.
    pub(crate) fn erase(&mut self, should_forget: impl Fn(&str) -> bool) {
        if let Some((_, draft)) = self.browsing.as_mut().filter(|(_, draft)| should_forget(draft)) {
            draft.clear();
        }
        self.remove(|line| should_forget(&line.text));
    }

    /// Forgets what was typed in a room longer ago than it keeps lines.
    pub(crate) fn expire(&mut self, room: &RoomName, lifetime: Lifetime, now_ms: u64) {
        for line in &mut self.lines {
            line.since_ms.get_or_insert(now_ms);
        }
        let is_over = |since_ms: u64| since_ms + lifetime.millis() <= now_ms;
        self.remove(|line| line.room.as_ref() == Some(room) && line.since_ms.is_some_and(is_over));
    }

    fn remove(&mut self, should_forget: impl Fn(&TypedLine) -> bool) {
        // The index must go on pointing at the line that is shown.
        if let Some((at, _)) = &mut self.browsing {
            *at -= self.lines.iter().take(*at).filter(|line| should_forget(line)).count();
        }
        self.lines.retain(|line| !should_forget(line));
    }

    /// Returns the line before the one that is shown. `typed` is the current text, which [`Self::newer`] gives back in
    /// the end.
    pub(crate) fn older(&mut self, typed: &str) -> Option<&str> {
        let (at, draft) = self.browsing.clone().unwrap_or_else(|| (self.lines.len(), typed.to_owned()));
        let before = at.checked_sub(1)?;
        self.browsing = Some((before, draft));
        self.lines.get(before).map(|line| line.text.as_str())
    }

    /// Returns the line after the one that is shown. After the last one comes the text that was being typed.
    pub(crate) fn newer(&mut self) -> Option<String> {
        let (at, draft) = self.browsing.take()?;
        match self.lines.get(at + 1) {
            Some(line) => {
                self.browsing = Some((at + 1, draft));
                Some(line.text.clone())
            }
            None => Some(draft),
        }
    }

    /// The user has changed the line that is shown, so it counts as a new one.
    pub(crate) fn stop_browsing(&mut self) {
        self.browsing = None;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn line_expires_with_its_room() {
        let mut history = InputHistory::default();
        let room = "team".parse().unwrap();
        let hour = "1h".parse().unwrap();
        history.add("elsewhere", None);
        history.add("secret", Some(&room));
        for (now_ms, newest) in [(5, "secret"), (3_600_004, "secret"), (3_600_005, "elsewhere")] {
            history.expire(&room, hour, now_ms);
            assert_eq!(history.lines(|_| true).last().unwrap(), newest);
        }
    }

    #[test]
    fn history_navigation_loses_nothing() {
        let mut history = InputHistory::default();
        assert_eq!(history.older("x"), None);
        assert_eq!(history.newer(), None);
        for line in ["one", "two", "two", "", "three"] {
            history.add(line, None);
        }
        assert_eq!(history.older("typing"), Some("three"));
        assert_eq!(history.older("three"), Some("two"));
        assert_eq!(history.newer().as_deref(), Some("three"));
        assert_eq!(history.newer().as_deref(), Some("typing"));
        assert_eq!(history.newer(), None);
        for _ in 0..2 * MOST_TYPED {
            history.add("a", None);
            history.add("b", None);
        }
        assert_eq!(history.lines(|_| true).len(), MOST_TYPED);
    }

    #[test]
    fn the_oldest_line_stays() {
        let mut history = InputHistory::new(vec!["one".to_owned()]);
        assert_eq!(history.older("x"), Some("one"));
        assert_eq!(history.older("one"), None);
        assert_eq!(history.newer().as_deref(), Some("x"));
    }
}
