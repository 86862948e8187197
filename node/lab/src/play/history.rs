//! The long history with which a lesson can begin. It is written once, and copied for each run.

use std::sync::{Arc, LazyLock};

use distchat_crdt::{Draft, Message, Room, Signer, Timestamp, kind};

use crate::script::FIRST_NODES;
use crate::world::cheap::{Author, Cheap};
use crate::world::disk::Durable;
use crate::world::host::{START_MS, room_id};

pub(crate) const LENGTH: usize = 10_000;
/// The node that lacks a message.
pub(super) const LACKING_NODE: usize = FIRST_NODES - 1;
/// The index of the message that it lacks.
const MISSING_MESSAGE: usize = 6180;
/// The history ends before any time to which a clock can be set.
pub(super) const END_MS: u64 = START_MS - 2 * 86_400_000;
/// The author of the history, who is none of the lesson's nodes.
const AUTHOR: Author = Author(99);

struct Disks {
    complete: Durable,
    /// Has all messages but the missing one.
    lacking: Durable,
}

static DISKS: LazyLock<Disks> = LazyLock::new(|| {
    let mut messages = messages();
    let missing = messages.remove(MISSING_MESSAGE);
    let reader = Author(0).author();
    let mut room = Room::new(room_id(), reader, Arc::new(Cheap));

    let mut lacking = Durable::default();
    lacking.write(reader, &room.merge(messages).commit);
    let mut complete = lacking.clone();
    complete.write(reader, &room.merge(vec![missing]).commit);
    Disks { complete, lacking }
});

/// Returns the history: one message a minute, by one author.
fn messages() -> Vec<Message> {
    let mut messages: Vec<Message> = Vec::new();
    for n in 0..LENGTH {
        let time = Timestamp::from_millis(END_MS - (LENGTH - n) as u64 * 60_000);
        let prev = messages.last().map(Message::key);
        let body = text(n).into_bytes();
        let draft = Draft { room: room_id(), seq: n as u64, time, prev, seen: Vec::new(), kind: kind::TEXT, body };
        if let Ok(message) = draft.sign(&AUTHOR) {
            messages.push(message);
        }
    }
    messages
}

/// All texts have the same length.
pub fn text(n: usize) -> String {
    format!("Old message {n:04}, about as long as a line of a chat")
}

pub(crate) fn text_length() -> usize {
    text(0).len()
}

pub(crate) fn complete_disk() -> &'static Durable {
    &DISKS.complete
}

/// Returns the disk with which a node begins.
pub fn disk(node: usize) -> &'static Durable {
    if node == LACKING_NODE { &DISKS.lacking } else { &DISKS.complete }
}
