//! Watching a world step by step, and reaching into it. None of this draws a random number, so watching changes no run.

use std::{cmp::Reverse, time::Duration};

use distchat_crdt::{Message, sync::Verdict};

use super::{REQUEST_TIME, SimEvent, SimPacket, World};

/// Something that has happened.
pub enum Note {
    /// A packet is under way. `World::lose` takes its number.
    Sent { number: u64, from: usize, to: usize, arrives: Duration, packet: SimPacket },
    /// An author's messages are on their way to the disk.
    Signed(Vec<Message>),
    /// Their author was told that they are safe.
    Acknowledged(Vec<Message>),
    /// A replica has looked at the gossip frame with this hash.
    Judged { host: usize, frame: u64, verdict: Verdict },
    /// A sync session has ended.
    Synced { host: usize, peer: usize, received: u64, sent: u64 },
    /// A crashed task runs again.
    Restarted { host: usize, by_hand: bool },
}

/// The ways in which messages can travel.
pub(crate) struct Switches {
    pub(crate) gossip: bool,
    pub(crate) anti_entropy: bool,
}

impl World {
    pub(super) fn note(&mut self, note: impl FnOnce() -> Note) {
        if let Some(notes) = &mut self.notes {
            notes.push(note());
        }
    }

    /// Returns when the next event is due.
    pub(crate) fn next_at(&self) -> Option<Duration> {
        let Reverse((at, _)) = self.queue.peek()?;
        Some(*at)
    }

    /// Loses a packet that is under way.
    pub(crate) fn lose(&mut self, number: u64) {
        let Some(SimEvent::Arrive { from, to, packet }) = self.events.remove(&number) else { return };
        match packet {
            SimPacket::Frame(_) => {}
            SimPacket::Request { ticket, .. } => self.time_out(ticket),
            SimPacket::Response { id, .. } => self.after(REQUEST_TIME, SimEvent::Unanswered { me: to, peer: from, id }),
        }
    }
}
