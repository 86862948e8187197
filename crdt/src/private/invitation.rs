//! The body of an invitation that is sent in a conversation.

use super::MAX_DIRECT_BODY;
use crate::{AuthorId, RoomId, RoomName, id::sha256};

/// How many authors an invitation can list.
pub const MAX_INVITED: usize = (MAX_DIRECT_BODY - 32 - 1 - 255) / 32;

/// An invitation to a private room.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Invitation {
    /// The room's full name.
    pub room: RoomName,
    /// The [mark](Invitation::mark) of the room that this one replaces, or zeros.
    pub replaces: [u8; 32],
    /// The authors who are invited together, at most [`MAX_INVITED`].
    pub invited: Vec<AuthorId>,
}

impl Invitation {
    /// Names a room so that only its members recognise it. Its topic would not do, because strangers see that.
    pub fn mark(room: &RoomName) -> [u8; 32] {
        sha256(&[b"distchat/1/replaces\0", RoomId::of(room).as_bytes()])
    }

    /// Encodes the invitation.
    pub fn body(&self) -> Vec<u8> {
        let name = self.room.as_str().as_bytes();
        // A private name has at most 31 * 4 + 33 bytes.
        let mut body = [self.replaces.as_slice(), &[name.len() as u8], name].concat();
        body.extend(self.invited.iter().flat_map(|author| author.0));
        body
    }

    /// Decodes a body. Returns `None` if it is malformed or does not name a private room.
    pub fn read(body: &[u8]) -> Option<Self> {
        let (replaces, rest) = body.split_first_chunk()?;
        let (length, rest) = rest.split_first()?;
        let (name, keys) = rest.split_at_checked(usize::from(*length))?;
        let (keys, []) = keys.as_chunks() else { return None };
        let name = std::str::from_utf8(name).ok()?;
        let room = super::read_name(name)?;
        Some(Self { room, replaces: *replaces, invited: keys.iter().copied().map(AuthorId).collect() })
    }
}
