//! The protocol that moves a file's content: one [`Request`] and one [`Response`] on a stream.

use std::ops::Range;

use super::{BLOCK, ContentId};
use crate::Topic;

/// The protocol's id.
pub const FILE_PROTOCOL: &str = "/distchat/file/1";
/// The length of a request in bytes: the topic (32), the file's root (32) and size (8), the range's start (8) and length (4).
pub const REQUEST_LEN: usize = 84;
/// The length of a response's header in bytes: its type, and the length of the rest.
pub const HEADER_LEN: usize = 5;
/// The most content that one request may ask for.
pub const MAX_RANGE: u64 = 32 * BLOCK;
/// The most ranges in a [`Response::Held`].
pub const MAX_HELD: usize = 1024;
/// The most bytes after a header: content, and the hashes that prove it.
const MAX_PAYLOAD: usize = MAX_RANGE as usize + 8192;

// The type of a response, in the first byte of its header.
const ABSENT: u8 = 0;
const BUSY: u8 = 1;
const HELD: u8 = 2;
const DATA: u8 = 3;
const OTHER_SIZE: u8 = 4;

/// Asks for a range of a file's content.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Request {
    /// The room in which the file was shared.
    pub topic: Topic,
    /// The file.
    pub content: ContentId,
    /// Whole blocks, in bytes. An empty range asks which ranges the peer holds.
    pub range: Range<u64>,
}

/// The answer to a [`Request`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Response {
    /// The peer does not have this, or does not give it to the asker.
    Absent,
    /// The peer has too many requests now.
    Busy,
    /// The peer holds these ranges of whole blocks, in ascending order. An empty list says that it is about to fetch the file.
    Held(Vec<Range<u64>>),
    /// The range in bao's encoding: the content, with the BLAKE3 hashes that prove it.
    Data(Vec<u8>),
    /// The peer holds a file with this root, but of another size.
    OtherSize(u64),
}

impl ContentId {
    /// Whether a range consists of whole blocks of this file. Its last block may be short.
    pub fn is_aligned(&self, range: &Range<u64>) -> bool {
        range.start <= range.end
            && range.end <= self.size
            && range.start.is_multiple_of(BLOCK)
            && (range.end.is_multiple_of(BLOCK) || range.end == self.size)
    }
}

impl Request {
    /// Encodes the request.
    pub fn encode(&self) -> Vec<u8> {
        let length = u32::try_from(self.range.end.saturating_sub(self.range.start)).unwrap_or(u32::MAX);
        [&self.topic.0[..], &self.content.to_bytes(), &self.range.start.to_be_bytes(), &length.to_be_bytes()].concat()
    }

    /// Decodes a request. Returns `None` if it is malformed.
    pub fn decode(bytes: &[u8]) -> Option<Self> {
        let (topic, rest) = bytes.split_first_chunk::<32>()?;
        let (content, rest) = ContentId::split(rest)?;
        let (start, length) = rest.split_first_chunk::<8>()?;
        let start = u64::from_be_bytes(*start);
        let length = u64::from(u32::from_be_bytes(length.try_into().ok()?));
        let range = start..start.checked_add(length)?;
        if length > MAX_RANGE || !content.is_aligned(&range) {
            return None;
        }
        Some(Self { topic: Topic(*topic), content, range })
    }
}

impl Response {
    /// Returns the header and the payload.
    pub fn encode(self) -> ([u8; HEADER_LEN], Vec<u8>) {
        let (kind, payload) = match self {
            Self::Absent => (ABSENT, Vec::new()),
            Self::Busy => (BUSY, Vec::new()),
            Self::Held(ranges) => {
                let bounds = ranges.iter().take(MAX_HELD).flat_map(|range| [range.start, range.end]);
                (HELD, bounds.flat_map(u64::to_be_bytes).collect())
            }
            Self::Data(encoded) => (DATA, encoded),
            Self::OtherSize(size) => (OTHER_SIZE, size.to_be_bytes().to_vec()),
        };
        let [a, b, c, d] = u32::try_from(payload.len()).unwrap_or(u32::MAX).to_be_bytes();
        ([kind, a, b, c, d], payload)
    }

    /// Returns the length of the payload that a header announces, or `None` if it exceeds the limit.
    pub fn payload_len([_, length @ ..]: [u8; HEADER_LEN]) -> Option<usize> {
        usize::try_from(u32::from_be_bytes(length)).ok().filter(|length| *length <= MAX_PAYLOAD)
    }

    /// Decodes a response. Returns `None` if it is malformed.
    pub fn decode([kind, ..]: [u8; HEADER_LEN], payload: Vec<u8>) -> Option<Self> {
        match kind {
            ABSENT if payload.is_empty() => Some(Self::Absent),
            BUSY if payload.is_empty() => Some(Self::Busy),
            HELD => decode_ranges(&payload).map(Self::Held),
            DATA => Some(Self::Data(payload)),
            OTHER_SIZE => Some(Self::OtherSize(u64::from_be_bytes(payload.try_into().ok()?))),
            _ => None,
        }
    }
}

/// Decodes the start and the end of each range. All these bounds must ascend strictly.
fn decode_ranges(payload: &[u8]) -> Option<Vec<Range<u64>>> {
    let (numbers, []) = payload.as_chunks::<8>() else { return None };
    let bounds: Vec<u64> = numbers.iter().copied().map(u64::from_be_bytes).collect();
    let (pairs, []) = bounds.as_chunks::<2>() else { return None };
    if pairs.len() > MAX_HELD || !bounds.is_sorted_by(|a, b| a < b) {
        return None;
    }
    Some(pairs.iter().map(|[start, end]| *start..*end).collect())
}
