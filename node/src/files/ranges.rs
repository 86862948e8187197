//! Sets of byte ranges.

use std::ops::Range;

pub(super) use bao_tree::ByteRanges;

/// Returns the ranges of a bounded set, in ascending order.
pub(super) fn list(set: &ByteRanges) -> impl Iterator<Item = Range<u64>> + '_ {
    let (pairs, _) = set.boundaries().as_chunks::<2>();
    pairs.iter().map(|[start, end]| *start..*end)
}

pub(super) fn bytes(set: &ByteRanges) -> u64 {
    list(set).map(|range| range.end - range.start).sum()
}

pub(super) fn union(ranges: impl IntoIterator<Item = Range<u64>>) -> ByteRanges {
    let mut set = ByteRanges::empty();
    for range in ranges {
        set |= ByteRanges::from(range);
    }
    set
}

pub(super) fn covers(set: &ByteRanges, range: &Range<u64>) -> bool {
    range.is_empty() || list(set).any(|held| held.start <= range.start && range.end <= held.end)
}
