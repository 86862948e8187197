//! The frames that tell who is typing, and which guests are online. PROTOCOL.md specifies their bytes.

use distchat_crdt::{AuthorId, RoomId, Signature, Signer, Topic, Verifier, sync::List};
use libp2p::PeerId;
use serde::{Deserialize, Serialize};

/// The name under which peers negotiate this protocol.
pub(crate) const PROTOCOL: &str = "/distchat/presence/1";
/// The longest frame, in bytes.
pub(crate) const MAX_FRAME: usize = 32 * 1024;
/// How many signs a frame may have.
pub(crate) const MAX_SIGNS: usize = 256;
const SIGNATURE_TAG: &[u8] = b"distchat/1/hosted\0";

/// A request.
pub(crate) type Frame = (Topic, Signs);
pub(crate) type Signs = List<Sign, MAX_SIGNS>;
/// What somebody is doing. Without a guest, the sign is about the author as which the sender has entered the room.
pub(crate) type Sign = (Activity, Option<Guest>);

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "u8", into = "u8")]
pub(crate) enum Activity {
    Away = 0,
    Online = 1,
    Typing = 2,
}

impl From<u8> for Activity {
    fn from(number: u8) -> Self {
        match number {
            0 => Self::Away,
            2 => Self::Typing,
            // A later version may know more things that people do.
            _ => Self::Online,
        }
    }
}

impl From<Activity> for u8 {
    fn from(activity: Activity) -> Self {
        activity as Self
    }
}

/// A guest, with their statement that one peer speaks for them in one room.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Guest(AuthorId, Signature);

impl Guest {
    pub(crate) fn sign(guest: &dyn Signer, room: &RoomId, host: &PeerId) -> Self {
        Self(guest.author(), guest.sign(&bytes_to_sign(room, host)))
    }

    pub(crate) fn author(&self) -> AuthorId {
        self.0
    }

    /// Returns a forgery: the same signature under another author.
    #[cfg(test)]
    pub(crate) fn with_author(self, author: AuthorId) -> Self {
        let Self(_, signature) = self;
        Self(author, signature)
    }

    /// Whether the guest has signed that this host speaks for them in this room.
    pub(crate) fn is_of(&self, verifier: &dyn Verifier, room: &RoomId, host: &PeerId) -> bool {
        let Self(author, signature) = self;
        verifier.verify(author, &bytes_to_sign(room, host), signature)
    }
}

fn bytes_to_sign(room: &RoomId, host: &PeerId) -> Vec<u8> {
    [SIGNATURE_TAG, room.as_bytes(), &host.to_bytes()].concat()
}
