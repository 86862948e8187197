//! Which of an author's sequence numbers are held, and whether two messages share one.
//!
//! An author numbers their messages in a room from 0, and each names the one before. Together they are the author's *chain*.

use crate::ranges::Ranges;

/// The sequence numbers that are held of one author, as ranges. A chain without gaps is one range, so the memory does
/// not grow with the number of messages.
///
/// Cloning is cheap, and so is a change after it: if there are many ranges, the clones continue to share most of them.
#[derive(Clone, Debug, Default)]
pub struct AuthorLog {
    ranges: SeqRanges,
    /// Whether two of the held messages have the same sequence number. The author's key is then in use in two places.
    forked: bool,
    /// How many messages are held.
    count: u64,
}

/// Inclusive ranges, ascending, neither overlapping nor touching.
#[derive(Clone, Debug)]
enum SeqRanges {
    /// At most one range, as for nearly every author.
    One(Option<(u64, u64)>),
    Many(Ranges),
}

impl Default for SeqRanges {
    fn default() -> Self {
        Self::One(None)
    }
}

impl PartialEq for AuthorLog {
    fn eq(&self, other: &Self) -> bool {
        (self.forked, self.count, self.range_count()) == (other.forked, other.count, other.range_count())
            && self.ranges().eq(other.ranges())
    }
}

impl Eq for AuthorLog {}

impl AuthorLog {
    /// Restores a log from its parts. Returns `None` unless the ranges ascend and neither overlap nor touch.
    pub fn from_parts(ranges: Vec<(u64, u64)>, forked: bool, count: u64) -> Option<Self> {
        let each_ascends = ranges.iter().all(|(low, high)| low <= high);
        let are_apart = ranges.is_sorted_by(|(_, end), (next_start, _)| end.saturating_add(1) < *next_start);
        if !each_ascends || !are_apart {
            return None;
        }
        let ranges = match &ranges[..] {
            [] => SeqRanges::One(None),
            [one] => SeqRanges::One(Some(*one)),
            many => SeqRanges::Many(Ranges::new(many)),
        };
        Some(Self { ranges, forked, count })
    }

    /// Returns the held sequence numbers as inclusive ranges, ascending, neither overlapping nor touching.
    pub fn ranges(&self) -> impl Iterator<Item = (u64, u64)> + '_ {
        let (one, many) = match &self.ranges {
            SeqRanges::One(one) => (*one, None),
            SeqRanges::Many(many) => (None, Some(many.iter())),
        };
        one.into_iter().chain(many.into_iter().flatten())
    }

    /// Returns how many ranges there are. A chain without gaps is one range.
    pub fn range_count(&self) -> usize {
        match &self.ranges {
            SeqRanges::One(None) => 0,
            SeqRanges::One(Some(_)) => 1,
            SeqRanges::Many(many) => many.len(),
        }
    }

    /// Returns whether two of the held messages have the same sequence number.
    pub fn is_forked(&self) -> bool {
        self.forked
    }

    /// Returns how many messages are held.
    pub fn count(&self) -> u64 {
        self.count
    }

    /// Adds a message's sequence number, which must be below [`crate::SEQ_LIMIT`].
    pub(crate) fn insert(&mut self, seq: u64) {
        self.count += 1;
        let one = match &mut self.ranges {
            SeqRanges::One(one) => one,
            SeqRanges::Many(many) => {
                let is_new = many.insert(seq);
                self.forked |= !is_new;
                return;
            }
        };
        match one {
            None => *one = Some((seq, seq)),
            Some((low, high)) if (*low..=*high).contains(&seq) => self.forked = true,
            Some((_, high)) if seq == *high + 1 => *high = seq,
            Some((low, _)) if seq + 1 == *low => *low = seq,
            Some(held) => {
                let mut both = [*held, (seq, seq)];
                both.sort_unstable();
                self.ranges = SeqRanges::Many(Ranges::new(&both));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use std::collections::BTreeSet;

    proptest! {
        #[test]
        fn any_order_gives_the_same_log(mut seqs in prop::collection::vec(0..40_u64, 0..60)) {
            let log = |seqs: &[u64]| seqs.iter().fold(AuthorLog::default(), |mut log, seq| { log.insert(*seq); log });
            let first = log(&seqs);
            let held: BTreeSet<u64> = seqs.iter().copied().collect();
            let listed: BTreeSet<u64> = first.ranges().flat_map(|(low, high)| low..=high).collect();
            prop_assert_eq!(&listed, &held);
            prop_assert_eq!(first.is_forked(), held.len() < seqs.len());
            prop_assert_eq!(first.count(), seqs.len() as u64);
            let parts = AuthorLog::from_parts(first.ranges().collect(), first.is_forked(), first.count());
            prop_assert_eq!(parts, Some(first.clone()));
            seqs.reverse();
            prop_assert_eq!(log(&seqs), first);
        }
    }
}
