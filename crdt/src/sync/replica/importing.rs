//! Importing: messages that come from a file and not from a peer.
//!
//! They are merged, stored, shown and served to peers like any others. But no peer can be charged if they are useless,
//! and no peer can be asked at once for the messages they refer to: the anti-entropy rounds have to find those.

use std::ops::AddAssign;

use super::{Merged, Origin};
use crate::{
    Message,
    sync::{Output, Replica, Ticket},
};

/// How many imported messages had which outcome. The numbers add up to the number of messages imported.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Imported {
    /// Valid, and not held before.
    pub new: u64,
    /// Already held, or repeated within the same import.
    pub known: u64,
    /// Not valid by its signature, nor vouched for by any message held here. It is not kept.
    ///
    /// Either somebody has altered the message, or the message that vouches for it has not arrived yet. In the second
    /// case it is accepted if it is imported again after that one.
    pub unvouched: u64,
    /// Messages of another room.
    pub foreign: u64,
    /// Bytes that are not a well-formed message.
    pub malformed: u64,
}

impl Imported {
    /// The number of messages imported.
    pub fn total(&self) -> u64 {
        self.new + self.known + self.unvouched + self.foreign + self.malformed
    }
}

impl AddAssign for Imported {
    fn add_assign(&mut self, other: Self) {
        self.new += other.new;
        self.known += other.known;
        self.unvouched += other.unvouched;
        self.foreign += other.foreign;
        self.malformed += other.malformed;
    }
}

impl Replica {
    pub(super) fn import(&mut self, ticket: Ticket, bytes: &[Vec<u8>]) {
        let messages: Vec<Message> = Message::decode_each(bytes).into_iter().flatten().collect();
        let malformed = bytes.len() - messages.len();
        let before = self.out.len();
        let Merged { gain, duplicates, unauthentic, foreign } = self.merge(messages, Origin::Import);
        let imported = Imported {
            new: gain.messages as u64,
            known: duplicates as u64,
            unvouched: unauthentic as u64,
            foreign: foreign as u64,
            malformed: malformed as u64,
        };
        // This precedes the commit, so that the driver knows which import waits for the commit before writing it.
        self.out.insert(before, Output::Imported { ticket, imported, commit: self.commits.last() });
    }
}
