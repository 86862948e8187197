//! The sync protocol on the wire, and the way of its requests to the rooms.

mod buffer;
pub(super) mod codec;
mod fair_queue;
pub(super) mod gathered;
pub(super) mod inbound;
pub(super) mod inbox;
mod long_reads;
pub(super) mod outbound;
pub(super) mod pacer;
pub(super) mod routing;
mod send_buffer;
pub(super) mod short_frames;
