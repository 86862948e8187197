//! Encoding of an author's ranges: the distances between their bounds, as LEB128. A malicious author can create many
//! ranges by skipping sequence numbers; each of them costs two bytes.

/// Encodes ranges, which must ascend.
pub(super) fn encode(ranges: impl Iterator<Item = (u64, u64)>) -> Vec<u8> {
    let mut bytes = Vec::new();
    let mut last = 0;
    for (low, high) in ranges {
        write(&mut bytes, low - last);
        write(&mut bytes, high - low);
        last = high;
    }
    bytes
}

/// The inverse of [`encode`]. Returns `None` for bytes that `encode` does not produce.
pub(super) fn decode(mut bytes: &[u8]) -> Option<Vec<(u64, u64)>> {
    let mut ranges = Vec::with_capacity(bytes.len() / 2);
    let mut last = 0_u64;
    while !bytes.is_empty() {
        let gap = read(&mut bytes)?;
        let low = last.checked_add(gap)?;
        let width = read(&mut bytes)?;
        last = low.checked_add(width)?;
        ranges.push((low, last));
    }
    Some(ranges)
}

fn write(bytes: &mut Vec<u8>, mut value: u64) {
    while value >= 0x80 {
        bytes.push(value as u8 | 0x80);
        value >>= 7;
    }
    bytes.push(value as u8);
}

fn read(bytes: &mut &[u8]) -> Option<u64> {
    let mut value = 0_u64;
    for shift in (0..64).step_by(7) {
        let (byte, rest) = bytes.split_first()?;
        *bytes = rest;
        let part = u64::from(byte & 0x7f);
        let overflows = (part << shift) >> shift != part;
        if overflows {
            return None;
        }
        value |= part << shift;
        if byte & 0x80 == 0 {
            return Some(value);
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn ranges_round_trip(ends in prop::collection::btree_set(prop_oneof![0..200_u64, any::<u64>()], 0..20)) {
            let ends: Vec<u64> = ends.into_iter().collect();
            let (pairs, _) = ends.as_chunks::<2>();
            let mut ranges: Vec<(u64, u64)> = pairs.iter().map(|&[first, last]| (first, last)).collect();
            // Ranges that touch are one range, and no log holds them as two.
            ranges.dedup_by(|next, range| range.1 + 1 == next.0);
            prop_assert_eq!(decode(&encode(ranges.iter().copied())), Some(ranges));
        }

        #[test]
        fn no_bytes_cause_a_panic(bytes: Vec<u8>) {
            decode(&bytes);
        }
    }

    #[test]
    fn overflow_is_refused() {
        assert_eq!(decode(&[0xff; 11]), None);
        assert_eq!(decode(&[0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x01, 0x01]), None);
        assert_eq!(decode(&[0x05]), None);
    }
}
