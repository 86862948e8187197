//! The body of an invitation that is sent in a conversation.

use super::MAX_DIRECT_BODY;
use crate::{AuthorId, RoomId, RoomName, id::sha256};

/// How many authors an invitation can list: 32 bytes each, after the mark (32), the name's length (1) and the name (255).
pub const MAX_INVITED: usize = (MAX_DIRECT_BODY - 32 - 1 - 255) / 32;

/// An invitation to a private room.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Invitation {
    /// The room's full name.
    pub room: RoomName,
    /// The [mark](Invitation::mark) of the room that this one replaces. All zeros if it replaces none.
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
        // The length fits into a byte: a label has at most 31 characters of 4 bytes, and `~` and the secret add 33.
        // A team adds 53.
        let mut body = [self.replaces.as_slice(), &[name.len() as u8], name].concat();
        body.extend(self.invited.iter().flat_map(|author| author.0));
        body
    }

    /// Decodes a body. Returns `None` if it is malformed or does not name a private room.
    pub fn read(body: &[u8]) -> Option<Self> {
        Self::read_with(body, super::read_name)
    }

    /// Like [`Invitation::read`], for the invitation to an [unlisted](crate::team::is_unlisted) room of a team.
    pub fn read_unlisted(body: &[u8]) -> Option<Self> {
        Self::read_with(body, |name| RoomName::parse(name).ok().filter(super::is_unlisted))
    }

    fn read_with(body: &[u8], read_name: fn(&str) -> Option<RoomName>) -> Option<Self> {
        let (replaces, rest) = body.split_first_chunk::<32>()?;
        let (length, rest) = rest.split_first()?;
        let (name, keys) = rest.split_at_checked(usize::from(*length))?;
        let (keys, []) = keys.as_chunks::<32>() else { return None };
        let name = std::str::from_utf8(name).ok()?;
        let room = read_name(name)?;
        Some(Self { room, replaces: *replaces, invited: keys.iter().copied().map(AuthorId).collect() })
    }
}
