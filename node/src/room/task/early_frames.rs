//! Gossip that has overtaken its author's name.
//!
//! A name is a message of its own, and the first that an author writes in a room. Just after two nodes have met, gossip may
//! bring a newer message before anti-entropy brings that one. Its line would show key digits, and a notification or a
//! script's input cannot be corrected afterwards. So the frame waits for a moment, until the room knows its author.

use std::{collections::VecDeque, time::Duration};

use distchat_crdt::{Message, Room};
use libp2p::PeerId;
use tokio::time::Instant;

use crate::net::GossipTicket;

/// How long a frame waits at most. gossipsub forgets it after two or three seconds, and could not forward it then.
const MAX_WAIT: Duration = Duration::from_secs(1);
/// How many frames wait at most. A further one ends the wait of the oldest.
const MAX_FRAMES: usize = 16;

/// A gossip frame that has not been merged yet.
pub(super) struct Frame {
    pub(super) from: PeerId,
    pub(super) ticket: GossipTicket,
    pub(super) bytes: Vec<u8>,
}

impl Frame {
    fn is_author_known(&self, room: &Room) -> bool {
        room.authors().contains_key(&self.ticket.author())
    }

    /// Whether its author has written before, but the room has nothing of that.
    fn is_early(&self, room: &Room) -> bool {
        if self.is_author_known(room) {
            return false;
        }
        // The replica rejects a frame that does not decode.
        let Ok(messages) = Message::decode_all(&self.bytes) else { return false };
        messages.first().is_some_and(|first| first.seq() > 0)
    }
}

/// The waiting frames in their order of arrival, each with the time until which it waits.
#[derive(Default)]
pub(super) struct EarlyFrames(VecDeque<(Frame, Instant)>);

impl EarlyFrames {
    /// Keeps a frame if it is early. Otherwise returns it.
    pub(super) fn hold(&mut self, frame: Frame, room: &Room) -> Option<Frame> {
        if !frame.is_early(room) {
            return Some(frame);
        }
        self.0.push_back((frame, Instant::now() + MAX_WAIT));
        None
    }

    /// Returns the oldest frame that need not wait any longer.
    pub(super) fn release(&mut self, room: &Room) -> Option<Frame> {
        let is_overfull = self.0.len() > MAX_FRAMES;
        let is_due = |(frame, until): &(Frame, Instant)| frame.is_author_known(room) || *until <= Instant::now();
        let position = if is_overfull { 0 } else { self.0.iter().position(is_due)? };
        let (frame, _) = self.0.remove(position)?;
        Some(frame)
    }

    /// Removes all frames.
    pub(super) fn take_all(&mut self) -> impl Iterator<Item = Frame> {
        self.0.drain(..).map(|(frame, _)| frame)
    }

    /// When the oldest frame has waited long enough. `None` if no frame waits.
    pub(super) fn deadline(&self) -> Option<Instant> {
        self.0.front().map(|(_, until)| *until)
    }
}
