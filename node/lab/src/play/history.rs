//! The long history with which a lesson can begin. It is written once, and copied for each run.

use std::sync::{Arc, LazyLock};

use distchat_crdt::{Draft, Message, Room, Signer, Timestamp, kind};

use crate::script::FIRST_NODES;
use crate::world::cheap::{Author, Cheap};
use crate::world::disk::Durable;
use crate::world::host::{START_MS, room_id};

pub(crate) const LENGTH: usize = 10_000;
/// The node that lacks a message, and that message.
pub(super) const LACKING: usize = FIRST_NODES - 1;
const MISSING: usize = 6180;
/// The history ends before any time to which a clock can be set.
pub(super) const END_MS: u64 = START_MS - 2 * 86_400_000;
/// Somebody who has left.
const AUTHOR: Author = Author(99);

/// A disk with all messages, and one without the missing message.
static DISKS: LazyLock<[Durable; 2]> = LazyLock::new(|| {
    let mut messages: Vec<Message> = Vec::new();
    for n in 0..LENGTH {
        let time = Timestamp::from_millis(END_MS - (LENGTH - n) as u64 * 60_000);
        let (prev, body) = (messages.last().map(Message::key), text(n).into_bytes());
        let draft = Draft { room: room_id(), seq: n as u64, time, prev, seen: Vec::new(), kind: kind::TEXT, body };
        messages.extend(draft.sign(&AUTHOR));
    }
    let (missing, reader) = (messages.remove(MISSING), Author(0).author());
    let (mut room, mut lacking) = (Room::new(room_id(), reader, Arc::new(Cheap)), Durable::default());
    lacking.write(reader, &room.merge(messages).commit);
    let mut whole = lacking.clone();
    whole.write(reader, &room.merge(vec![missing]).commit);
    [whole, lacking]
});

/// All texts have the same length.
pub fn text(n: usize) -> String {
    format!("Old message {n:04}, about as long as a line of a chat")
}

pub fn disk(node: usize) -> &'static Durable {
    &DISKS[usize::from(node == LACKING)]
}
