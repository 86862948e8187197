//! Signs of presence, which every member of a room can send.

#[path = "../../../../node/src/net/presence/wire.rs"]
mod wire;

use wire::{Frame, MAX_FRAME, MAX_SIGNS};

use crate::codec::{decode, encode};

/// A frame stays within its limits, and means the same when it is encoded again.
pub(super) fn run(bytes: &[u8]) {
    let Ok(frame) = decode::<Frame>(bytes) else { return };
    let again = encode(&frame).expect("what came in can go out");
    assert!(frame.1.len() <= MAX_SIGNS && again.len() <= MAX_FRAME);
    assert_eq!(decode::<Frame>(&again[4..]).expect("an own frame"), frame);
}
