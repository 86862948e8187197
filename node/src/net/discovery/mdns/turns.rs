//! Decides which of a node's marks go into its next announcement on one link. Beyond what fits, they take turns.

use std::collections::{BTreeSet, VecDeque};

use super::wire::{MAX_MARKS, Mark};

#[derive(Debug, Default)]
pub(super) struct MarkTurns {
    /// In the order of their turns.
    queue: VecDeque<Mark>,
    /// How many of the first have never been announced.
    unannounced: usize,
    /// How many announcements are still to be sent at once.
    owed: usize,
}

impl MarkTurns {
    /// Sets the marks. New ones come first.
    pub(super) fn set(&mut self, marks: &BTreeSet<Mark>) {
        self.queue.retain(|mark| marks.contains(mark));
        let known: BTreeSet<Mark> = self.queue.iter().copied().collect();
        for mark in marks.difference(&known) {
            self.queue.push_front(*mark);
            self.unannounced += 1;
        }
        self.unannounced = self.unannounced.min(self.queue.len());
        // One more, because wireless networks lose many multicasts.
        self.owed = self.unannounced.div_ceil(MAX_MARKS) + 1;
    }

    /// Returns the marks of the next announcement.
    pub(super) fn take(&mut self) -> Vec<Mark> {
        let count = self.queue.len().min(MAX_MARKS);
        let marks = self.queue.iter().take(count).copied().collect();
        self.queue.rotate_left(count);
        self.unannounced = self.unannounced.saturating_sub(count);
        self.owed = self.owed.saturating_sub(1);
        marks
    }

    pub(super) fn owes_announcement(&self) -> bool {
        self.owed > 0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_marks_are_announced_at_once_and_a_new_one_comes_first() {
        let mut marks: BTreeSet<Mark> = (0..200).map(|number| [0, 0, number]).collect();
        let mut turns = MarkTurns::default();
        turns.set(&marks);
        let mut announced = BTreeSet::new();
        while turns.owes_announcement() {
            announced.extend(turns.take());
        }
        assert_eq!(announced, marks);

        marks.insert([1, 1, 1]);
        turns.set(&marks);
        assert!(turns.take().contains(&[1, 1, 1]));
    }
}
