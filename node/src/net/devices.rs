//! The frames by which the devices of one person meet, and a new one gets the key. PROTOCOL.md specifies their bytes.

use distchat_crdt::{DeviceId, RoomName, sync::Proof};
use libp2p::{PeerId, StreamProtocol};
use serde::{Deserialize, Serialize};
use tokio::sync::oneshot;

use super::sync::short_frames::ShortFrames;
use crate::model::{devices::Identity, secret::Secret};

pub(super) const PROTOCOL: StreamProtocol = StreamProtocol::new("/distchat/devices/1");
/// How many rooms a [`Grant`] names. With the longest names, they still fit into a frame.
pub(crate) const MAX_GRANTED_ROOMS: usize = 200;

pub(super) type DevicesCodec = ShortFrames<Request, Response, { 64 * 1024 }>;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Request {
    /// Only between peers that have proved the same author.
    Hello(Identity),
    /// Asks for the author's key, with proof of the link code that the user has copied from the answering device. `name` is
    /// the new device's, and is `None` until the answerer has proved that it knows the code, too.
    Link { proof: Proof, name: Option<String> },
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Response {
    /// The asker has not proved the author, or the code.
    Unknown,
    Hello(Identity),
    Link {
        proof: Proof,
        outcome: LinkOutcome,
    },
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
// Decoding errors show this name.
#[serde(rename = "Outcome", expecting = "enum Outcome")]
pub(crate) enum LinkOutcome {
    Waiting,
    Refused,
    Expired,
    Granted(Box<Grant>),
}

/// What makes a profile a device.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Grant {
    /// The author's secret key.
    pub(crate) seed: Secret<[u8; 32]>,
    /// The new device's id.
    pub(crate) id: DeviceId,
    pub(crate) from: Identity,
    /// The name under which the user appears until they choose one.
    pub(crate) nick: Option<String>,
    /// The public rooms to catch up with.
    pub(crate) rooms: Vec<RoomName>,
    /// The rooms that the user has left. Both lists together have at most [`MAX_GRANTED_ROOMS`].
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) left: Vec<RoomName>,
}

/// A request of a peer. Dropping `reply` answers [`Response::Unknown`].
#[derive(Debug)]
pub(crate) struct DeviceRequest {
    pub(crate) peer: PeerId,
    pub(crate) request: Request,
    pub(crate) reply: oneshot::Sender<Response>,
}
