//! Writes bundles.

use std::io::{self, Write};

use super::{HEADER_LEN, LENGTH_LEN, MARK, MAX_BUNDLE_CONTENT, VERSION, checksum, kind};
use crate::{MAX_MESSAGE, RoomName};

/// Writes a bundle of one room. Without [`Writer::finish`] the bundle has no end, and readers treat it as cut off.
///
/// Memory: one frame's content, some 64 KiB, and as much again while the frame is written.
#[derive(Debug)]
pub struct Writer<W> {
    to: W,
    room: RoomName,
    /// The content of the next frame, which is not full yet.
    content: Vec<u8>,
    messages: u64,
}

impl<W: Write> Writer<W> {
    /// Creates a writer for a bundle of this room. It writes whole frames, so `to` needs no buffer.
    ///
    /// `room` must not be an alias. With one, writing the first frame fails with [`io::ErrorKind::InvalidInput`].
    pub fn new(to: W, room: RoomName) -> Self {
        Self { to, room, content: Vec::with_capacity(MAX_BUNDLE_CONTENT), messages: 0 }
    }

    /// Adds a message, given as its encoded bytes. It is best to add the newest messages first: if the file is cut off,
    /// each message that can be read is still vouched for by one that was read before it.
    ///
    /// # Errors
    /// [`io::ErrorKind::InvalidInput`] if the bytes are longer than a message can be; then nothing was added. Any other
    /// error is the underlying writer's, and the bundle must then be given up.
    pub fn push(&mut self, message: &[u8]) -> io::Result<()> {
        let length = u16::try_from(message.len()).ok().filter(|length| usize::from(*length) <= MAX_MESSAGE);
        let Some(length) = length else {
            return Err(io::Error::new(io::ErrorKind::InvalidInput, "longer than a message can be"));
        };
        if self.content.len() + LENGTH_LEN + message.len() > MAX_BUNDLE_CONTENT {
            self.write_messages()?;
        }
        self.content.extend_from_slice(&length.to_be_bytes());
        self.content.extend_from_slice(message);
        self.messages += 1;
        Ok(())
    }

    /// Returns how many messages have been added.
    pub fn messages(&self) -> u64 {
        self.messages
    }

    /// Writes the remaining messages and the end, flushes, and returns the underlying writer. It does not fsync: that
    /// is up to the caller.
    ///
    /// # Errors
    /// If the underlying writer fails.
    pub fn finish(mut self) -> io::Result<W> {
        self.write_messages()?;
        self.to.write_all(&frame(kind::END, &self.room, &self.messages.to_be_bytes()))?;
        self.to.flush()?;
        Ok(self.to)
    }

    fn write_messages(&mut self) -> io::Result<()> {
        if self.room.is_alias() {
            return Err(io::Error::new(
                io::ErrorKind::InvalidInput,
                "a bundle needs the room's full name, not an alias",
            ));
        }
        if !self.content.is_empty() {
            self.to.write_all(&frame(kind::MESSAGES, &self.room, &self.content))?;
            self.content.clear();
        }
        Ok(())
    }
}

/// Builds a frame. The content must not be longer than [`MAX_BUNDLE_CONTENT`].
pub(super) fn frame(kind: u8, room: &RoomName, content: &[u8]) -> Vec<u8> {
    let name = room.as_str().as_bytes();
    let mut frame = Vec::with_capacity(HEADER_LEN + name.len() + content.len() + super::CHECKSUM_LEN);
    frame.extend_from_slice(&MARK);
    frame.extend_from_slice(&[VERSION, kind]);
    frame.extend_from_slice(&(name.len() as u16).to_be_bytes());
    frame.extend_from_slice(&(content.len() as u32).to_be_bytes());
    frame.extend_from_slice(name);
    frame.extend_from_slice(content);
    let checksum = checksum(&frame);
    frame.extend_from_slice(&checksum);
    frame
}
