//! The frames in which nodes greet each other about a team, and the [`clearance`] that results.
//!
//! In a *greeting* and its answer, two nodes compare their rosters of one team, and confirm its epoch.

pub(crate) mod clearance;

use distchat_crdt::{AuthorId, Signature, sync::Proof};
use libp2p::{PeerId, StreamProtocol};
use serde::{Deserialize, Serialize};
use tokio::sync::oneshot;

use super::sync::short_frames::ShortFrames;
use crate::model::team::greeting::Greeting;

pub(super) const PROTOCOL: StreamProtocol = StreamProtocol::new("/distchat/team/1");

/// The greeting in return. `None` from a node that does not have the team.
pub(crate) type GreetingResponse = Option<Box<Frame>>;
pub(super) type TeamCodec = ShortFrames<Box<Frame>, GreetingResponse, { 256 * 1024 }>;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Frame {
    /// A hash of the team's id and both peer ids, which only a node that knows the team recognises.
    pub(crate) team: Proof,
    pub(crate) author: AuthorId,
    /// The author's signature of the sender's peer id, as in a request to enter a room.
    pub(crate) signature: Signature,
    pub(crate) greeting: Greeting,
}

/// Dropping this fails the request, which is then repeated.
pub(crate) type GreetingReply = oneshot::Sender<GreetingResponse>;

#[derive(Debug)]
pub(crate) struct GreetingRequest {
    pub(crate) peer: PeerId,
    pub(crate) frame: Box<Frame>,
    pub(crate) reply: GreetingReply,
}
