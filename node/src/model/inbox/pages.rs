//! The pages in which a chat reads a room with threads, and a thread.

use std::ops::Range;

use distchat_crdt::Key;
use serde::{Deserialize, Serialize};

use crate::model::line::Line;

/// The result of [`crate::Room::folded_lines`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct FoldedPage {
    /// In the transcript's order. A [folded](Line::folded) line is the newest reply of its thread, and stands for all.
    pub lines: Vec<Line>,
    /// The first lines of the folded threads, with the numbers of their [replies](Line::replies).
    pub roots: Vec<Line>,
    /// Whether more lines may follow in the direction of the read.
    pub more: bool,
}

/// Which replies of a thread to read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum ThreadPage {
    /// The newest replies.
    Newest,
    /// The newest replies before a place.
    Before(Key),
    /// The oldest replies after a place.
    After(Key),
    /// This reply and those on both sides of it. If the thread has no such reply, the newest ones.
    Around(Key),
}

impl ThreadPage {
    /// Returns where this page lies among the sorted keys of a thread's replies.
    pub fn range(self, replies: &[Key], at_most: usize) -> Range<usize> {
        let count = at_most.min(replies.len());
        let ending_at = |end: usize| end.saturating_sub(count)..end;
        let starting_at = |start: usize| start..replies.len().min(start + count);
        match self {
            Self::Newest => ending_at(replies.len()),
            Self::Before(key) => ending_at(replies.partition_point(|reply| *reply < key)),
            Self::After(key) => starting_at(replies.partition_point(|reply| *reply <= key)),
            Self::Around(key) => {
                let middle = replies.binary_search(&key).unwrap_or(replies.len());
                let last_start = replies.len() - count;
                starting_at(middle.saturating_sub(count / 2).min(last_start))
            }
        }
    }
}
