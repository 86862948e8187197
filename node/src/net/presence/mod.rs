//! The network's end of the presence protocol.

pub(crate) mod wire;

use libp2p::PeerId;

use self::wire::{Frame, MAX_FRAME, Signs};
use super::sync::short_frames::ShortFrames;

pub(super) type PresenceCodec = ShortFrames<Frame, (), MAX_FRAME>;

/// The signs of a peer that has entered the room.
#[derive(Debug)]
pub(crate) struct ReceivedSigns {
    /// The number that this node's network task has given the room.
    pub(crate) handle: u32,
    pub(crate) peer: PeerId,
    pub(crate) signs: Signs,
}
