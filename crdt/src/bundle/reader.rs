//! Reads bundles, even damaged ones.
//!
//! A frame with a correct checksum is taken as it is. A frame may also have a wrong checksum, be cut off, or have a
//! beginning that cannot be recognised. Then the reader still extracts every well-formed message up to the next mark.
//! This is safe, because the importing replica verifies each message anyway.
//!
//! Such messages need the name of their room, and the frame's own may be damaged. The invariant: they are returned only
//! under the name of a room whose id they bear. The reader tries the frame's own name and that of the last intact frame.
//! If neither fits, they wait as *orphans* for an intact frame of their room, at the latest the end of their bundle.
//! So one flipped bit costs one message at most, also in a file with several rooms.

use std::{
    collections::BTreeMap,
    io::{self, Read},
};

use super::{
    CHECKSUM_LEN, HEADER_LEN, Header, LENGTH_LEN, MARK, MAX_BUNDLE_CONTENT, MAX_FRAME, VERSION, checksum, kind,
};
use crate::{Message, RoomId, RoomName};

/// How many bytes are read at once.
const CHUNK: usize = 64 * 1024;
/// How many times the bytes read so far may go through a checksum. Beyond that, no more checksums are computed.
/// Ordinary damage costs a factor of two, but a file crafted with frames within frames could cost thousands.
const MAX_CHECKSUM_FACTOR: u64 = 16;
/// How many bytes of messages may wait until their room is known. Further ones are lost.
const MAX_ORPHAN_BYTES: usize = 8 * MAX_BUNDLE_CONTENT;

/// A piece of a bundle, as the reader returns it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Part {
    /// Messages that belong to the room, according to the bundle. Nobody has verified them yet.
    Messages {
        /// The room.
        room: RoomName,
        /// The encoded messages. Together they usually have some 64 KiB, and never more than 512 KiB. Importers should
        /// gather several parts, because each import waits for the disk.
        messages: Vec<Vec<u8>>,
    },
    /// The end of a bundle. Another one may follow.
    End {
        /// The room.
        room: RoomName,
        /// How many messages were written to the bundle.
        messages: u64,
    },
}

/// The condition of a bundle.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Tally {
    /// Intact frames. If there are none, and no messages either, the input is not a bundle.
    pub intact: u64,
    /// Frames that were changed or cut off. The messages that could be read from them were returned.
    pub damaged: u64,
    /// Bytes outside of frames, and bytes of damaged frames that belong to no message.
    pub lost: u64,
    /// How many messages were returned.
    pub messages: u64,
    /// How many messages were written, if the end was found. For several bundles in one file this is the sum.
    pub stated: Option<u64>,
    /// Frames of a newer version of the format, which are skipped.
    pub newer: u64,
}

impl Tally {
    /// Returns whether everything that was written could be read, unchanged.
    pub fn is_whole(&self) -> bool {
        self.damaged == 0 && self.lost == 0 && self.newer == 0 && self.stated == Some(self.messages)
    }
}

/// Reads a bundle. Damaged input never causes an error; [`Reader::tally`] reports the damage.
///
/// Memory: some 200 KiB, the returned messages, and up to 512 KiB if frames are damaged.
#[derive(Debug)]
pub struct Reader<R> {
    from: R,
    buffer: Vec<u8>,
    /// How much of the buffer has been processed.
    at: usize,
    /// Whether the source has ended, so that nothing follows the buffer.
    ended: bool,
    /// The room of the last intact frame.
    room: Option<RoomName>,
    /// Messages of damaged frames that wait for an intact frame of their room.
    orphans: BTreeMap<RoomId, Vec<Message>>,
    /// How many bytes these messages have.
    orphan_bytes: usize,
    tally: Tally,
    /// How many bytes have been consumed, and how many have gone through a checksum: see [`MAX_CHECKSUM_FACTOR`].
    pub(super) processed_bytes: u64,
    pub(super) checksummed_bytes: u64,
}

/// A frame whose checksum is right.
struct IntactFrame {
    header: Header,
    room: RoomName,
    content: Vec<u8>,
}

impl<R: Read> Reader<R> {
    /// Creates a reader that reads `from` in pieces of 64 KiB.
    pub fn new(from: R) -> Self {
        Self {
            from,
            buffer: Vec::new(),
            at: 0,
            ended: false,
            room: None,
            orphans: BTreeMap::new(),
            orphan_bytes: 0,
            tally: Tally::default(),
            processed_bytes: 0,
            checksummed_bytes: 0,
        }
    }

    /// Returns the condition of the bundle, as far as it has been read.
    pub fn tally(&self) -> &Tally {
        &self.tally
    }

    /// Returns the next part, or `None` at the end.
    ///
    /// # Errors
    /// If the source fails. The call can be repeated if the source permits it.
    pub fn next_part(&mut self) -> io::Result<Option<Part>> {
        loop {
            self.fill(MAX_FRAME + MARK.len())?;
            if self.rest().is_empty() {
                // No frame names the room of the remaining orphans, so they are lost.
                self.orphans.clear();
                self.tally.lost += std::mem::take(&mut self.orphan_bytes) as u64;
                return Ok(None);
            }
            let part = match self.intact_frame_at_front() {
                Some(IntactFrame { header, room, content }) => {
                    // The messages that have waited for this room come first. The next call reads the frame again.
                    if let Some(orphans) = self.take_orphans(&room) {
                        return Ok(Some(orphans));
                    }
                    self.read_intact(header, room, &content)
                }
                None => self.read_damaged(),
            };
            if part.is_some() {
                return Ok(part);
            }
        }
    }

    /// Returns the frame at the front, if it is intact. Beyond [`MAX_CHECKSUM_FACTOR`], every frame counts as damaged.
    fn intact_frame_at_front(&mut self) -> Option<IntactFrame> {
        let header = Header::parse(self.rest())?;
        let frame = self.buffer.get(self.at..self.at + header.frame_len())?;
        if self.checksummed_bytes > MAX_CHECKSUM_FACTOR * (self.processed_bytes + MAX_FRAME as u64) {
            return None;
        }
        self.checksummed_bytes += header.frame_len() as u64;
        let (body, sum) = frame.split_last_chunk::<CHECKSUM_LEN>()?;
        if *sum != checksum(body) {
            return None;
        }
        let (name, content) = body.get(HEADER_LEN..)?.split_at_checked(header.name_len)?;
        Some(IntactFrame { header, room: room_name(name)?, content: content.to_vec() })
    }

    fn read_intact(&mut self, header: Header, room: RoomName, content: &[u8]) -> Option<Part> {
        self.skip(header.frame_len());
        if header.version != VERSION {
            self.tally.newer += 1;
            return None;
        }
        self.tally.intact += 1;
        self.room = Some(room.clone());
        match header.kind {
            kind::MESSAGES => {
                let (messages, leftover_len) = split(content);
                self.tally.lost += leftover_len as u64;
                Some(self.count_and_wrap(room, messages))
            }
            kind::END => {
                let messages = u64::from_be_bytes(*content.first_chunk()?);
                self.tally.stated = Some(self.tally.stated.unwrap_or(0).saturating_add(messages));
                Some(Part::End { room, messages })
            }
            // Another kind of frame, which a later program may write.
            _ => None,
        }
    }

    /// Extracts the messages of a damaged frame, or of bytes outside of frames, up to the next mark.
    fn read_damaged(&mut self) -> Option<Part> {
        let rest = self.rest();
        let end = damaged_len(rest);
        let piece = rest.get(..end).unwrap_or_default();
        let messages = salvage(piece);
        let bears_id = |room: &RoomName| {
            let id = RoomId::of(room);
            messages.iter().any(|message| message.room() == id)
        };
        let room = [room_of_frame(piece), self.room.clone()].into_iter().flatten().find(bears_id);

        let has_mark = piece.starts_with(&MARK);
        if has_mark || !messages.is_empty() {
            self.tally.damaged += 1;
        }
        let bytes = size(&messages);
        let lengths_len = LENGTH_LEN * messages.len();
        let framing_len = if has_mark { HEADER_LEN + CHECKSUM_LEN } else { 0 };
        self.tally.lost += end.saturating_sub(bytes + lengths_len + framing_len) as u64;
        self.skip(end);
        if messages.is_empty() {
            return None;
        }
        match room {
            Some(room) => Some(self.count_and_wrap(room, bytes_of(&messages))),
            None if self.orphan_bytes + bytes <= MAX_ORPHAN_BYTES => {
                self.orphan_bytes += bytes;
                for message in messages {
                    self.orphans.entry(message.room()).or_default().push(message);
                }
                None
            }
            None => {
                self.tally.lost += bytes as u64;
                None
            }
        }
    }

    /// Returns the messages that have waited for this room, if there are any.
    fn take_orphans(&mut self, room: &RoomName) -> Option<Part> {
        // This usual case saves hashing the room's name.
        if self.orphans.is_empty() {
            return None;
        }
        let messages = self.orphans.remove(&RoomId::of(room))?;
        self.orphan_bytes -= size(&messages);
        Some(self.count_and_wrap(room.clone(), bytes_of(&messages)))
    }

    fn count_and_wrap(&mut self, room: RoomName, messages: Vec<Vec<u8>>) -> Part {
        self.tally.messages += messages.len() as u64;
        Part::Messages { room, messages }
    }

    fn rest(&self) -> &[u8] {
        self.buffer.get(self.at..).unwrap_or_default()
    }

    fn skip(&mut self, bytes: usize) {
        self.at += bytes;
        self.processed_bytes += bytes as u64;
    }

    /// Reads until this many unprocessed bytes are in the buffer, or the source has ended.
    fn fill(&mut self, bytes: usize) -> io::Result<()> {
        while !self.ended && self.buffer.len() - self.at < bytes {
            if self.at >= CHUNK {
                self.buffer.drain(..self.at);
                self.at = 0;
            }
            let before = self.buffer.len();
            self.buffer.resize(before + CHUNK, 0);
            let result = self.from.read(self.buffer.get_mut(before..).unwrap_or_default());
            let added = result.as_ref().copied().unwrap_or(0).min(CHUNK);
            self.buffer.truncate(before + added);
            match result {
                Ok(read) => self.ended = read == 0,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }
}

/// Returns the length of the damaged piece at the front: up to the next mark, and at most one frame.
fn damaged_len(bytes: &[u8]) -> usize {
    let frame_len = Header::parse(bytes).map_or(MAX_FRAME, |header| header.frame_len());
    let at_most = frame_len.min(bytes.len());
    // A mark at the very start is the piece's own.
    let next_mark = (1..at_most).find(|at| bytes[*at..].starts_with(&MARK));
    next_mark.unwrap_or(at_most)
}

fn size(messages: &[Message]) -> usize {
    messages.iter().map(|message| message.bytes().len()).sum()
}

fn bytes_of(messages: &[Message]) -> Vec<Vec<u8>> {
    messages.iter().map(|message| message.bytes().to_vec()).collect()
}

/// Returns the room's name in what may be a frame.
fn room_of_frame(frame: &[u8]) -> Option<RoomName> {
    /// After the mark, the version and the kind.
    const NAME_LENGTH_AT: usize = MARK.len() + 2;
    let length = u16::from_be_bytes(*frame.get(NAME_LENGTH_AT..)?.first_chunk()?);
    room_name(frame.get(HEADER_LEN..HEADER_LEN + usize::from(length))?)
}

/// Parses a room's name. Returns `None` if it is not valid, or not in its normalised form.
fn room_name(name: &[u8]) -> Option<RoomName> {
    let name = std::str::from_utf8(name).ok()?;
    RoomName::parse(name).ok().filter(|room| room.as_str() == name)
}

/// Returns the messages of an intact frame, and how many bytes are left over.
fn split(mut content: &[u8]) -> (Vec<Vec<u8>>, usize) {
    let mut messages = Vec::new();
    while let Some((length, rest)) = content.split_first_chunk::<LENGTH_LEN>()
        && let Some((message, rest)) = rest.split_at_checked(u16::from_be_bytes(*length).into())
    {
        messages.push(message.to_vec());
        content = rest;
    }
    (messages, content.len())
}

/// Returns everything that is a well-formed message. Signatures are not verified.
fn salvage(mut bytes: &[u8]) -> Vec<Message> {
    let mut messages = Vec::new();
    while let Some(at) = (0..bytes.len()).find(|at| Message::may_begin(&bytes[*at..])) {
        let begin = bytes.get(at..).unwrap_or_default();
        bytes = match Message::decode_first(begin) {
            Ok((message, rest)) => {
                messages.push(message);
                rest
            }
            Err(_) => begin.get(1..).unwrap_or_default(),
        };
    }
    messages
}
