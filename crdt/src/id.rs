//! Fixed-size identifiers of rooms, topics, authors and messages; fingerprints and signatures.

use std::fmt;

use serde::{Deserialize, Deserializer, Serialize, Serializer, de};
use sha2::{Digest, Sha256};

use crate::RoomName;

/// Returns the SHA-256 hash of the concatenated parts.
///
/// Callers put a domain tag first, so that no two uses hash the same input. Only a message, or its end from the
/// body on, has no tag: its first byte (0x8a, or 0x40 to 0x59) differs from that of every tag.
pub(crate) fn sha256(parts: &[&[u8]]) -> [u8; 32] {
    let mut hasher = Sha256::new();
    for part in parts {
        hasher.update(part);
    }
    hasher.finalize().into()
}

/// Formats bytes as lower-case hex. It avoids the formatting machinery because every message on the screen needs some hex.
fn hex(bytes: &[u8]) -> String {
    let mut text = String::with_capacity(2 * bytes.len());
    let digits = bytes.iter().flat_map(|byte| [byte >> 4, byte & 15]);
    text.extend(digits.filter_map(|digit| char::from_digit(digit.into(), 16)));
    text
}

/// Parses exactly `N` bytes of hex, in upper or lower case.
fn parse_hex<const N: usize>(text: &str) -> Option<[u8; N]> {
    let digits = text.as_bytes();
    if digits.len() != 2 * N {
        return None;
    }
    let mut bytes = [0; N];
    let (pairs, _) = digits.as_chunks::<2>();
    for (byte, &[high, low]) in bytes.iter_mut().zip(pairs) {
        let high = char::from(high).to_digit(16)?;
        let low = char::from(low).to_digit(16)?;
        *byte = u8::try_from(high << 4 | low).ok()?;
    }
    Some(bytes)
}

struct BytesVisitor<const N: usize>;

impl<'de, const N: usize> de::Visitor<'de> for BytesVisitor<N> {
    type Value = [u8; N];

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "a byte string of {N} bytes")
    }

    fn visit_bytes<E: de::Error>(self, bytes: &[u8]) -> Result<Self::Value, E> {
        bytes.try_into().map_err(|_| E::invalid_length(bytes.len(), &self))
    }
}

/// Deserializes a byte string of exactly `N` bytes. It allocates nothing: the data format's own buffer limits the memory.
pub(crate) fn deserialize_array<'de, const N: usize, D: Deserializer<'de>>(d: D) -> Result<[u8; N], D::Error> {
    d.deserialize_bytes(BytesVisitor::<N>)
}

/// Defines a type for a fixed number of bytes. It is hex in human-readable data formats, and a byte string in binary ones.
macro_rules! fixed_bytes {
    ($(#[$doc:meta])* $name:ident, $len:literal) => {
        $(#[$doc])*
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub struct $name(pub [u8; $len]);

        impl $name {
            /// The bytes themselves.
            pub fn as_bytes(&self) -> &[u8; $len] {
                &self.0
            }

            /// Parses the hex form that `Display` writes, in upper or lower case. Returns `None` for anything else.
            pub fn from_hex(text: &str) -> Option<Self> {
                parse_hex(text).map(Self)
            }

            /// Returns the first 8 hex digits: enough to tell a handful of values apart, but no more.
            pub fn short(&self) -> String {
                let [a, b, c, d, ..] = self.0;
                hex(&[a, b, c, d])
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(&hex(&self.0))
            }
        }

        impl fmt::Debug for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                write!(f, "{}({})", stringify!($name), self.short())
            }
        }

        impl Serialize for $name {
            fn serialize<S: Serializer>(&self, s: S) -> Result<S::Ok, S::Error> {
                if s.is_human_readable() { s.collect_str(self) } else { s.serialize_bytes(&self.0) }
            }
        }

        impl<'de> Deserialize<'de> for $name {
            fn deserialize<D: Deserializer<'de>>(d: D) -> Result<Self, D::Error> {
                if !d.is_human_readable() {
                    return deserialize_array(d).map(Self);
                }
                let text = String::deserialize(d)?;
                let wrong = || de::Error::invalid_value(de::Unexpected::Str(&text), &"hex digits, two per byte");
                Self::from_hex(&text).ok_or_else(wrong)
            }
        }
    };
}

fixed_bytes!(
    /// A room's id: SHA-256 over a domain tag and the normalised name. Anyone who knows the name can compute it.
    RoomId,
    32
);
fixed_bytes!(
    /// A room's name on the network: a hash of the room's id, so that the topic does not reveal the id.
    Topic,
    32
);
fixed_bytes!(
    /// A room's name at a relay: another hash of the room's id.
    Tag,
    32
);
fixed_bytes!(
    /// The secret without which a relay serves nobody.
    Token,
    15
);
fixed_bytes!(
    /// The secret with which a depositor takes items back from a relay.
    WithdrawalKey,
    32
);
fixed_bytes!(
    /// The hash of a [`WithdrawalKey`], which a relay keeps beside an item.
    Lock,
    32
);
fixed_bytes!(
    /// An author's id: an Ed25519 public key (RFC 8032). The bytes are not checked until a signature is verified with them.
    AuthorId,
    32
);
fixed_bytes!(
    /// The random id of one of an author's devices.
    DeviceId,
    16
);
fixed_bytes!(
    /// A message's id: SHA-256 over all its bytes, including the signature.
    MessageId,
    32
);
fixed_bytes!(
    /// A 32-byte hash of a room's whole transcript. Two fingerprints are equal if and only if the transcripts are.
    Fingerprint,
    32
);
fixed_bytes!(
    /// The BLAKE3 hash of a file's content, as `b3sum` prints it.
    FileRoot,
    32
);
fixed_bytes!(
    /// An Ed25519 signature (RFC 8032), verified by the rules of ZIP 215.
    Signature,
    64
);

fixed_bytes!(
    /// A team's id: a hash of its founder's key and its first entry.
    TeamId,
    32
);
fixed_bytes!(
    /// The id of an entry of a roster: a hash of all its bytes.
    EntryId,
    32
);
fixed_bytes!(
    /// A hash of all grants of roles and all revocations in a roster.
    Epoch,
    32
);

impl RoomId {
    /// Returns the id of the room with this name.
    pub fn of(name: &RoomName) -> Self {
        Self(sha256(&[b"distchat/1/room\0", name.as_str().as_bytes()]))
    }

    /// Returns the room's name on the network.
    pub fn topic(&self) -> Topic {
        Topic(sha256(&[b"distchat/1/topic\0", &self.0]))
    }
}

impl Fingerprint {
    /// Returns the first 16 hex digits in groups of four, for people to read to each other.
    pub fn grouped(&self) -> String {
        let groups: Vec<String> = self.0.chunks(2).take(4).map(hex).collect();
        groups.join(" ")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hex_round_trips() {
        let id = MessageId(std::array::from_fn(|i| i as u8 * 7));
        assert_eq!(MessageId::from_hex(&id.to_string()), Some(id));
        assert_eq!(id.short(), id.to_string()[..8]);
        for wrong in ["", "00", &"0".repeat(63), &"g".repeat(64), &"é".repeat(32)] {
            assert_eq!(MessageId::from_hex(wrong), None, "{wrong}");
        }
    }

    #[test]
    fn a_fingerprint_is_grouped_for_people() {
        assert_eq!(Fingerprint([0xab; 32]).grouped(), "abab abab abab abab");
    }
}
