//! The body of the message by which an author gives up their key.

use crate::{AuthorId, KEY_LEN, Key, RoomId, Signature, Signer, Verifier, private::MAX_DIRECT_BODY};

/// How many last good messages a retirement can name.
pub const MAX_TIPS: usize = (MAX_DIRECT_BODY - size_of::<AuthorId>() - size_of::<Signature>()) / KEY_LEN;

/// Says in one room that its author's key must no longer be trusted. Whoever has that key can say so.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Retired {
    /// The key that is offered in its place.
    pub successor: AuthorId,
    /// The last good messages of the old key in this room, at most [`MAX_TIPS`]. Those that they refer to are good, too.
    pub tips: Vec<Key>,
}

impl Retired {
    /// Encodes the body with which `old` retires in a room. The successor countersigns it.
    pub fn body(room: &RoomId, old: AuthorId, successor: &dyn Signer, tips: &[Key]) -> Vec<u8> {
        let tips: Vec<u8> = tips.iter().take(MAX_TIPS).flat_map(Key::to_bytes).collect();
        let signature = successor.sign(&signed_bytes(room, old, successor.author(), &tips));
        [successor.author().0.as_slice(), &signature.0, &tips].concat()
    }

    /// Decodes the body of a message by `old`. Returns `None` if it is malformed, or the successor has not signed it.
    pub fn read(room: &RoomId, old: AuthorId, body: &[u8], verifier: &dyn Verifier) -> Option<Self> {
        let (successor, rest) = body.split_first_chunk::<32>()?;
        let (signature, tips) = rest.split_first_chunk::<64>()?;
        let (keys, []) = tips.as_chunks::<KEY_LEN>() else { return None };
        let successor = AuthorId(*successor);
        let is_signed = verifier.verify(&successor, &signed_bytes(room, old, successor, tips), &Signature(*signature));
        if !is_signed || successor == old {
            return None;
        }
        Some(Self { successor, tips: keys.iter().map(Key::from_bytes).collect() })
    }
}

fn signed_bytes(room: &RoomId, old: AuthorId, successor: AuthorId, tips: &[u8]) -> Vec<u8> {
    [b"distchat/1/successor\0".as_slice(), &room.0, &old.0, &successor.0, tips].concat()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Keypair, Zip215};

    #[test]
    fn only_the_countersigned_body_is_read() {
        let [old, new] = [1, 2].map(|seed| Keypair::from_seed([seed; 32]));
        let room = RoomId([7; 32]);
        let verifier = Zip215::new([0; 32]);
        let read = |room: &RoomId, old: &Keypair, body: &[u8]| Retired::read(room, old.author(), body, &verifier);
        let body = Retired::body(&room, old.author(), &new, &[Key::MIN]);
        assert_eq!(read(&room, &old, &body), Some(Retired { successor: new.author(), tips: vec![Key::MIN] }));
        assert_eq!([read(&RoomId([8; 32]), &old, &body), read(&room, &new, &body)], [None, None]);
        assert!((0..body.len()).all(|length| read(&room, &old, &body[..length]).is_none()));
        assert_eq!(read(&room, &old, &Retired::body(&room, old.author(), &old, &[])), None);
    }
}
