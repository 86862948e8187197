//! The lines that were typed before.

use distchat_node::RoomName;

use crate::client::memory::MOST_TYPED as MOST;
use crate::client::slash::has_secret;

/// The lines that were typed before, and the one that the user has gone back to.
#[derive(Debug, Default)]
pub(crate) struct History {
    /// Oldest first, each with the room in which it was typed during this run.
    lines: Vec<(String, Option<RoomName>)>,
    /// The index of the line that is shown, and the text that was being typed before.
    at: Option<(usize, String)>,
}

impl History {
    /// Starts with the lines of previous runs.
    pub(crate) fn new(lines: Vec<String>) -> Self {
        Self { lines: lines.into_iter().map(|line| (line, None)).collect(), at: None }
    }

    /// Returns the lines of previous runs, and of the rooms that `is_kept` selects.
    pub(crate) fn lines(&self, is_kept: impl Fn(&RoomName) -> bool) -> Vec<String> {
        self.lines.iter().filter(|(_, room)| room.as_ref().is_none_or(&is_kept)).map(|(line, _)| line.clone()).collect()
    }

    /// Adds a line that was typed.
    pub(crate) fn add(&mut self, line: &str, room: Option<&RoomName>) {
        self.at = None;
        if line.is_empty() || has_secret(line) || self.lines.last().is_some_and(|(last, _)| last == line) {
            return;
        }
        if self.lines.len() >= MOST {
            self.lines.remove(0);
        }
        self.lines.push((line.to_owned(), room.cloned()));
    }

    /// Forgets such lines.
    pub(crate) fn erase(&mut self, is_it: impl Fn(&str) -> bool) {
        if let Some((at, draft)) = &mut self.at {
            *at -= self.lines.iter().take(*at).filter(|(line, _)| is_it(line)).count();
            if is_it(draft) {
                draft.clear();
            }
        }
        self.lines.retain(|(line, _)| !is_it(line));
    }

    /// Returns the line before the one that is shown. `typed` is the current text, which [`Self::newer`] gives back in
    /// the end.
    pub(crate) fn older(&mut self, typed: &str) -> Option<&str> {
        let (at, draft) = self.at.clone().unwrap_or_else(|| (self.lines.len(), typed.to_owned()));
        let before = at.checked_sub(1)?;
        self.at = Some((before, draft));
        self.lines.get(before).map(|(line, _)| line.as_str())
    }

    /// Returns the line after the one that is shown. After the last one comes the text that was being typed.
    pub(crate) fn newer(&mut self) -> Option<String> {
        let (at, draft) = self.at.take()?;
        match self.lines.get(at + 1) {
            Some((line, _)) => {
                self.at = Some((at + 1, draft));
                Some(line.clone())
            }
            None => Some(draft),
        }
    }

    /// The user has changed the line that is shown, so it counts as a new one.
    pub(crate) fn leave(&mut self) {
        self.at = None;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn history_navigation_loses_nothing() {
        let mut history = History::default();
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
        for _ in 0..2 * MOST {
            history.add("a", None);
            history.add("b", None);
        }
        assert_eq!(history.lines(|_| true).len(), MOST);
    }

    #[test]
    fn the_oldest_line_stays() {
        let mut history = History::new(vec!["one".to_owned()]);
        assert_eq!(history.older("x"), Some("one"));
        assert_eq!(history.older("one"), None);
        assert_eq!(history.newer().as_deref(), Some("x"));
    }
}
