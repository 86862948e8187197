//! Messages in their encoding between nodes, as a JSON list of base64 texts (RFC 4648).

use data_encoding::BASE64;
use serde::{Deserialize, Deserializer, Serializer, de};

/// Returns how many bytes a message takes in the list: its text, two quotes and a comma.
pub(crate) fn listed_len(message: &[u8]) -> usize {
    BASE64.encode_len(message.len()) + 3
}

pub(super) fn serialize<S: Serializer>(messages: &[Vec<u8>], s: S) -> Result<S::Ok, S::Error> {
    s.collect_seq(messages.iter().map(|message| BASE64.encode(message)))
}

pub(super) fn deserialize<'de, D: Deserializer<'de>>(d: D) -> Result<Vec<Vec<u8>>, D::Error> {
    Vec::<String>::deserialize(d)?
        .iter()
        .map(|text| BASE64.decode(text.as_bytes()).map_err(de::Error::custom))
        .collect()
}
