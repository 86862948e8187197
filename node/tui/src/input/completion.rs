//! Completes what is being typed: commands, rooms, names and emoji.

use distchat_client::base::emoji;
use distchat_client::execute::slash::{COMMANDS, Slash};
use distchat_node::TaggedName;

use crate::Direction;

/// A completion in progress. Each further Tab takes the next candidate.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Completion {
    candidates: Vec<String>,
    /// The index of the candidate in the input. `None` before the first step.
    shown: Option<usize>,
    /// How many bytes before the cursor the next step replaces: the typed word at first, and then the shown candidate.
    length: usize,
}

/// The words that can be completed to.
pub(crate) struct Vocabulary<'a> {
    pub rooms: Vec<&'a str>,
    /// Names, beginning with those that are most likely meant.
    pub(crate) nicks: Vec<String>,
}

fn has_tag(candidate: &str) -> bool {
    TaggedName::parse(candidate.trim_end_matches([':', ' '])).is_some()
}

impl Completion {
    /// Completes the word at the end of the text. Returns `None` if nothing fits.
    pub(crate) fn start(before: &str, known: &Vocabulary<'_>) -> Option<Self> {
        let word = before.rsplit(char::is_whitespace).next()?;
        let head = before.strip_suffix(word)?;
        let command = head.split_whitespace().next().filter(|word| word.starts_with('/'));
        let fitting = |all: Vec<String>| -> Vec<String> {
            let word = word.to_lowercase();
            all.into_iter().filter(|candidate| candidate.to_lowercase().starts_with(&word)).collect()
        };
        let wants_room = command.and_then(Slash::named).is_some_and(Slash::takes_room);
        let candidates = if command.is_none() && word.starts_with('/') {
            fitting(COMMANDS.iter().map(|slash| format!("{} ", slash.name())).collect())
        } else if wants_room {
            fitting(known.rooms.iter().map(|room| format!("{room} ")).collect())
        } else if word.is_empty() {
            Vec::new()
        } else if word.starts_with('@') {
            fitting(
                known.nicks.iter().map(String::as_str).chain(["here", "all"]).map(|nick| format!("@{nick} ")).collect(),
            )
        } else if word.starts_with(':') && word.len() > 1 {
            emoji::starting_with(word.trim_matches(':')).into_iter().map(str::to_owned).collect()
        } else {
            let suffix = if head.trim().is_empty() { ": " } else { " " };
            let mut names = fitting(known.nicks.iter().map(|nick| format!("{nick}{suffix}")).collect());
            // Without an `@`, a name with a tag would call all its namesakes.
            for name in names.iter_mut().filter(|name| command.is_none() && has_tag(name)) {
                name.insert(0, '@');
            }
            names
        };
        Self::among(candidates, word.len())
    }

    /// Offers these candidates for the `length` bytes before the cursor.
    pub(crate) fn among(candidates: Vec<String>, length: usize) -> Option<Self> {
        if candidates.is_empty() {
            return None;
        }
        Some(Self { candidates, shown: None, length })
    }

    /// Returns how many bytes before the cursor to replace, and by what.
    pub(crate) fn step(&mut self, direction: Direction) -> (usize, String) {
        let count = self.candidates.len();
        let next = match (self.shown, direction) {
            (None, _) => 0,
            (Some(shown), Direction::Next) => (shown + 1) % count,
            (Some(shown), Direction::Previous) => (shown + count - 1) % count,
        };
        self.shown = Some(next);
        let candidate = self.candidates.get(next).cloned().unwrap_or_default();
        let replaced_length = std::mem::replace(&mut self.length, candidate.len());
        (replaced_length, candidate)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(before: &str, expect: &[&str]) {
        let nicks = ["Ana", "andrea", "bob", "zoë", "sam#7f3a"].map(str::to_owned).into();
        let known = Vocabulary { rooms: vec!["general", "rust"], nicks };
        let mut text = before.to_owned();
        let mut seen = Vec::new();
        if let Some(mut completion) = Completion::start(before, &known) {
            for _ in 0..completion.candidates.len() {
                let (erase, candidate) = completion.step(Direction::Next);
                text.truncate(text.len() - erase);
                text += &candidate;
                seen.push(text.clone());
            }
        }
        assert_eq!(seen, expect, "{before:?}");
    }

    #[test]
    fn step_back_returns_to_the_previous_candidate() {
        use Direction::{Next, Previous};

        let mut completion = Completion::among(["a", "b", "c"].map(str::to_owned).into(), 0).unwrap();
        for (direction, expected) in [(Next, "a"), (Next, "b"), (Previous, "a"), (Previous, "c"), (Next, "a")] {
            let (_, candidate) = completion.step(direction);
            assert_eq!(candidate, expected);
        }
    }

    #[test]
    fn words_are_completed() {
        check("an", &["Ana: ", "andrea: "]);
        check("hello B", &["hello bob "]);
        check("@Bo", &["@bob "]);
        check("yes :+1", &["yes 👍"]);
        check("/j r", &["/j rust "]);
        check("zo", &["zoë: "]);
        check("@a", &["@Ana ", "@andrea ", "@all "]);
        check("@h", &["@here "]);
        check("sa", &["@sam#7f3a: "]);
        check("/msg sa", &["/msg sam#7f3a "]);
        check("x", &[]);
        check("", &[]);
        check("hello ", &[]);
        check("/jo", &["/join "]);
        check("/re", &["/reply ", "/react ", "/remove ", "/rebind ", "/retire ", "/restart "]);
        check("/join ", &["/join general ", "/join rust "]);
        check("/join r", &["/join rust "]);
        check("/mute an", &["/mute Ana ", "/mute andrea "]);
        check("日本\u{3000}an", &["日本\u{3000}Ana ", "日本\u{3000}andrea "]);
    }
}
