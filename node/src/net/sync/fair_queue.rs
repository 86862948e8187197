//! A queue in which one source's flood does not delay the others.
//!
//! Each source has a queue of its own, and the queues are served in turn, one item at a time. So before each item of one
//! source, at most one item of every other source is served. If there are too many items in total, the longest queue loses
//! one.

use std::collections::{BTreeMap, VecDeque};

/// How many items may wait: of one source, and of all together.
const MAX_PER_SOURCE: usize = 128;
const MAX_TOTAL: usize = 256;

/// The waiting items by source.
#[derive(Debug)]
pub(super) struct FairQueue<K, T> {
    queues: BTreeMap<K, VecDeque<T>>,
    /// The sources in the order of their turns, each source with waiting items once.
    turns: VecDeque<K>,
    waiting: usize,
}

impl<K, T> Default for FairQueue<K, T> {
    fn default() -> Self {
        Self { queues: BTreeMap::new(), turns: VecDeque::new(), waiting: 0 }
    }
}

impl<K: Copy + Ord, T> FairQueue<K, T> {
    /// Adds an item to the queue of `source`. Returns the item that there is no space for, if any: this one, or the last one
    /// of the longest queue.
    pub(super) fn push(&mut self, source: K, item: T) -> Option<T> {
        let own_len = self.queues.get(&source).map_or(0, VecDeque::len);
        if own_len >= MAX_PER_SOURCE {
            return Some(item);
        }
        let mut lost = None;
        if self.waiting >= MAX_TOTAL {
            let longest = self.queues.values_mut().max_by_key(|queue| queue.len());
            // The longest queue gives up an item only if it is then still as long as this source's.
            match longest {
                Some(queue) if queue.len() > own_len + 1 => lost = queue.pop_back(),
                _ => return Some(item),
            }
            self.waiting -= 1;
        }
        if own_len == 0 {
            self.turns.push_back(source);
        }
        self.queues.entry(source).or_default().push_back(item);
        self.waiting += 1;
        lost
    }

    /// Takes the first item of the source whose turn it is.
    pub(super) fn pop(&mut self) -> Option<T> {
        while let Some(source) = self.turns.pop_front() {
            let Some(queue) = self.queues.get_mut(&source) else { continue };
            let Some(item) = queue.pop_front() else { continue };
            self.waiting -= 1;
            if queue.is_empty() {
                self.queues.remove(&source);
            } else {
                self.turns.push_back(source);
            }
            return Some(item);
        }
        None
    }

    /// Drops the waiting items of one source, except those for which `keep` returns true.
    pub(super) fn retain(&mut self, source: &K, keep: impl Fn(&T) -> bool) {
        let Some(queue) = self.queues.get_mut(source) else { return };
        let before = queue.len();
        queue.retain(keep);
        self.waiting -= before - queue.len();
        if queue.is_empty() {
            self.queues.remove(source);
            self.turns.retain(|other| other != source);
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.waiting == 0
    }

    /// Drops all items, and frees the memory.
    pub(super) fn clear(&mut self) {
        *self = Self::default();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_peer_gets_a_turn() {
        let mut fair = FairQueue::default();
        for n in 0..10 {
            assert_eq!(fair.push('a', n), None);
        }
        assert_eq!(fair.push('b', 100), None);
        assert_eq!(fair.push('c', 200), None);
        let order: Vec<i32> = std::iter::from_fn(|| fair.pop()).collect();
        assert_eq!(order, [0, 100, 200, 1, 2, 3, 4, 5, 6, 7, 8, 9]);
        assert!(fair.is_empty() && fair.turns.is_empty() && fair.queues.is_empty());
    }

    #[test]
    fn longest_queue_loses_first() {
        let mut fair = FairQueue::default();
        let taken = (0..1000).filter(|n| fair.push(0, *n).is_none()).count();
        assert_eq!(taken, MAX_PER_SOURCE, "nobody fills it alone");
        for source in 1..100 {
            for n in 0..MAX_PER_SOURCE {
                fair.push(source, n);
            }
        }
        assert_eq!(fair.waiting, MAX_TOTAL);
        let lost = fair.push(1000, usize::MAX).expect("somebody else's makes way for it");
        assert_ne!(lost, usize::MAX);
        assert_eq!(fair.waiting, MAX_TOTAL);
        let before_it = std::iter::from_fn(|| fair.pop()).position(|n| n == usize::MAX).unwrap();
        assert!(before_it <= 100, "{before_it} came before it");
    }

    #[test]
    fn retain_drops_entries_of_one_peer() {
        let mut fair = FairQueue::default();
        for n in 0..4 {
            fair.push('a', n);
            fair.push('b', 10 + n);
        }
        fair.retain(&'a', |n| n % 2 == 1);
        fair.retain(&'b', |_| false);
        fair.retain(&'c', |_| false);
        assert_eq!(std::iter::from_fn(|| fair.pop()).collect::<Vec<_>>(), [1, 3]);
        assert_eq!(fair.waiting, 0);
    }
}
