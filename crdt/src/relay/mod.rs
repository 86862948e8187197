//! What a private room shares with a relay: its address, a tag in place of the room's name, and sealed messages.

mod address;
mod file;

pub use self::{
    address::{RelayAddress, RelayAddressError},
    file::FileSecret,
};
pub use crate::id::{Lock, Tag, Token, WithdrawalKey};
use crate::{AuthorId, RoomId, RoomName, id::sha256, private::Invitation, sync::GossipKey};

impl Tag {
    /// Returns what a relay calls a room. It cannot be linked to the room's topic, which strangers on a LAN see.
    pub fn of(room: &RoomId) -> Self {
        Self(sha256(&[b"distchat/1/tag\0", room.as_bytes()]))
    }
}

impl WithdrawalKey {
    /// Derives the key of an author's items of one day, counted from 1970, from the author's secret `seed`. In the mailbox of the
    /// author's devices, each conversation has its own, by the `partner`.
    pub fn derive(seed: &[u8; 32], tag: Tag, day: u64, partner: Option<AuthorId>) -> Self {
        let partner = partner.as_ref().map_or(&[][..], |partner| &partner.0);
        Self(sha256(&[b"distchat/1/withdrawal\0", seed, &tag.0, &day.to_be_bytes(), partner]))
    }

    /// Returns the lock that this key opens.
    pub fn lock(&self) -> Lock {
        Lock(sha256(&[b"distchat/1/lock\0", &self.0]))
    }
}

/// Returns the key of a room's items in a mailbox. They are sealed like gossip, but cannot be linked to the room's gossip.
pub fn mailbox_key(room: &RoomId) -> GossipKey {
    GossipKey::from_secret(&sha256(&[b"distchat/1/mailbox\0", room.as_bytes()]))
}

/// The body of a message that says which relay its author uses for a private room.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Via {
    /// The room's [mark](Invitation::mark).
    pub room: [u8; 32],
    /// `None` if the author uses no relay any more.
    pub relay: Option<RelayAddress>,
}

impl Via {
    /// Names the relay of the room with this full name.
    pub fn new(room: &RoomName, relay: Option<RelayAddress>) -> Self {
        Self { room: Invitation::mark(room), relay }
    }

    /// Encodes the body.
    pub fn body(&self) -> Vec<u8> {
        let address = self.relay.as_ref().map(RelayAddress::expose).unwrap_or_default();
        [&self.room, address.as_bytes()].concat()
    }

    /// Decodes a body. Returns `None` if it is malformed.
    pub fn read(body: &[u8]) -> Option<Self> {
        let (room, address) = body.split_first_chunk::<32>()?;
        let address = str::from_utf8(address).ok()?;
        let relay = if address.is_empty() { None } else { Some(RelayAddress::exact(address)?) };
        Some(Self { room: *room, relay })
    }
}
