//! Bytes as base64 (RFC 4648): a part of a file, or a message in its encoding between nodes.

use data_encoding::BASE64;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

/// Returns how many bytes a message takes in a list: its text, two quotes and a comma.
pub fn listed_len(message: &[u8]) -> usize {
    BASE64.encode_len(message.len()) + 3
}

/// Bytes as one base64 text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Bytes(pub Vec<u8>);

impl Serialize for Bytes {
    fn serialize<S: Serializer>(&self, s: S) -> Result<S::Ok, S::Error> {
        s.serialize_str(&BASE64.encode(&self.0))
    }
}

impl<'de> Deserialize<'de> for Bytes {
    fn deserialize<D: Deserializer<'de>>(d: D) -> Result<Self, D::Error> {
        BASE64.decode(String::deserialize(d)?.as_bytes()).map(Self).map_err(de::Error::custom)
    }
}
