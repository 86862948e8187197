//! A prefix of a key, which identifies a subtree.

use std::{cmp::Ordering, fmt};

use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

use super::digits::digit;
use crate::{KEY_LEN, Key};

/// How many half bytes a key has.
const NIBBLES: usize = 2 * KEY_LEN;

/// The first digits of a key. A prefix's *region* is all keys that begin with it.
///
/// On the wire, with digits of 4 bits, a prefix is a byte string: the number of digits in one byte, then the digits,
/// two per byte. The first digit of a pair is in the upper half of its byte. An unused last half is zero.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Prefix {
    /// The digits, followed by zeros.
    bytes: [u8; KEY_LEN],
    /// How many bits the prefix has.
    bits: u16,
}

impl Prefix {
    /// The empty prefix, with which every key begins.
    pub const EMPTY: Self = Self { bytes: [0; KEY_LEN], bits: 0 };

    /// Returns the first `digits` digits of a key, or the whole key if it has no more.
    pub fn of<const BITS: usize>(key: &Key, digits: usize) -> Self {
        let bits = (digits * BITS).min(8 * KEY_LEN);
        let mut bytes = key.to_bytes();
        if let Some(byte) = bytes.get_mut(bits / 8) {
            *byte &= upper_bits(bits % 8);
        }
        for byte in bytes.iter_mut().skip(bits / 8 + 1) {
            *byte = 0;
        }
        Self { bytes, bits: bits as u16 }
    }

    /// Returns this prefix with one more digit, which must be below 2^`BITS`. This prefix must be shorter than a key.
    pub fn child<const BITS: usize>(&self, digit: u8) -> Self {
        let mut child = *self;
        let bit = usize::from(self.bits);
        if let Some(byte) = child.bytes.get_mut(bit / 8) {
            *byte |= digit << (8 - BITS - bit % 8);
        }
        child.bits += BITS as u16;
        child
    }

    /// Returns how many digits the prefix has.
    pub fn digits<const BITS: usize>(&self) -> usize {
        usize::from(self.bits) / BITS
    }

    /// Returns whether the key begins with this prefix.
    pub fn covers(&self, key: &Key) -> bool {
        self.cmp_region(&key.to_bytes()) == Ordering::Equal
    }

    /// Returns whether every key that begins with `other` also begins with this prefix.
    pub fn contains(&self, other: &Self) -> bool {
        self.bits <= other.bits && self.cmp_region(&other.bytes) == Ordering::Equal
    }

    /// Returns where the key is: before the region (`Less`), in it (`Equal`) or after it (`Greater`).
    pub(super) fn cmp_region(&self, key: &[u8; KEY_LEN]) -> Ordering {
        // Few nodes are deeper than the time's 64 bits, so most prefixes fit in a machine word.
        if let Some(unused) = 64_u16.checked_sub(self.bits) {
            let digits = |bytes: &[u8; KEY_LEN]| first_word(bytes).checked_shr(unused.into()).unwrap_or(0);
            return digits(key).cmp(&digits(&self.bytes));
        }
        let whole = usize::from(self.bits) / 8;
        let rest = usize::from(self.bits) % 8;
        let by_whole_bytes = key[..whole].cmp(&self.bytes[..whole]);
        if by_whole_bytes != Ordering::Equal || rest == 0 {
            return by_whole_bytes;
        }
        (key[whole] & upper_bits(rest)).cmp(&self.bytes[whole])
    }

    /// Returns the digit at this depth.
    pub(super) fn digit<const BITS: usize>(&self, depth: usize) -> u8 {
        digit::<BITS>(&self.bytes, depth)
    }

    /// Returns the smallest key of the region.
    pub fn first(&self) -> Key {
        Key::from_bytes(&self.bytes)
    }

    /// Returns the first key after the region, or `None` if the region contains the greatest of all keys.
    pub fn end(&self) -> Option<Key> {
        // Add one at the prefix's last bit.
        let mut bytes = self.bytes;
        let last = usize::from(self.bits).checked_sub(1)?;
        let mut carry = 1_u16 << (7 - last % 8);
        for byte in bytes[..=last / 8].iter_mut().rev() {
            let sum = u16::from(*byte) + carry;
            *byte = sum as u8;
            carry = sum >> 8;
        }
        (carry == 0).then(|| Key::from_bytes(&bytes))
    }
}

/// Returns a mask for the upper `count` bits of a byte.
fn upper_bits(count: usize) -> u8 {
    !(0xff_u16 >> count) as u8
}

/// Returns a key's first eight bytes as a number.
fn first_word(key: &[u8; KEY_LEN]) -> u64 {
    key.first_chunk().map_or(0, |word| u64::from_be_bytes(*word))
}

impl fmt::Debug for Prefix {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Prefix(")?;
        for depth in 0..self.digits::<4>() {
            write!(f, "{:x}", self.digit::<4>(depth))?;
        }
        f.write_str(")")
    }
}

impl Serialize for Prefix {
    fn serialize<S: Serializer>(&self, s: S) -> Result<S::Ok, S::Error> {
        let nibbles = self.digits::<4>();
        let mut wire = Vec::with_capacity(1 + KEY_LEN);
        wire.push(nibbles as u8);
        wire.extend_from_slice(&self.bytes[..nibbles.div_ceil(2)]);
        s.serialize_bytes(&wire)
    }
}

impl<'de> Deserialize<'de> for Prefix {
    fn deserialize<D: Deserializer<'de>>(d: D) -> Result<Self, D::Error> {
        struct PrefixVisitor;

        impl de::Visitor<'_> for PrefixVisitor {
            type Value = Prefix;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a prefix: the number of half bytes, then the half bytes")
            }

            fn visit_bytes<E: de::Error>(self, wire: &[u8]) -> Result<Prefix, E> {
                let (nibbles, packed) = wire.split_first().ok_or_else(|| E::invalid_length(0, &self))?;
                let nibbles = usize::from(*nibbles);
                if nibbles > NIBBLES || packed.len() != nibbles.div_ceil(2) {
                    return Err(E::invalid_length(wire.len(), &self));
                }
                let mut bytes = [0; KEY_LEN];
                bytes[..packed.len()].copy_from_slice(packed);
                let key = Key::from_bytes(&bytes);
                let prefix = Prefix::of::<4>(&key, nibbles);
                // Each prefix has only one valid encoding, so the unused half byte must be zero.
                if prefix.bytes == bytes { Ok(prefix) } else { Err(E::custom("the unused half byte is not zero")) }
            }
        }
        d.deserialize_bytes(PrefixVisitor)
    }
}
