//! The frames in which a node asks a peer of which times it may lack a room's messages, too.

use distchat_crdt::Topic;
use libp2p::{PeerId, StreamProtocol};
use tokio::sync::oneshot;

use crate::{model::private::gap::Lacked, net::sync::short_frames::ShortFrames};

pub(in crate::net) const PROTOCOL: StreamProtocol = StreamProtocol::new("/distchat/gaps/1");
/// How many requests may wait for the node. A further one fails, and is repeated after the next sync.
pub(super) const QUEUE_CAPACITY: usize = 64;

pub(in crate::net) type GapsCodec = ShortFrames<Topic, Lacked, 1024>;

/// A request of a peer. Dropping `reply` fails it.
#[derive(Debug)]
pub(crate) struct GapsRequest {
    pub(crate) peer: PeerId,
    pub(crate) topic: Topic,
    pub(crate) reply: oneshot::Sender<Lacked>,
}
