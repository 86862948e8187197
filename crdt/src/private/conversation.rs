//! The secrets that two authors share without exchanging anything.

use std::fmt;

use chacha20poly1305::{Key, KeyInit, XChaCha20Poly1305, XNonce, aead::Aead};
use curve25519_dalek::edwards::CompressedEdwardsY;
use hkdf::Hkdf;
use sha2::{Digest, Sha256, Sha512};

use super::{CONVERSATION, SECRET_LEN};
use crate::{AuthorId, MAX_BODY, MAX_MESSAGE, RoomName, id::sha256, sync::SEAL_LEN};

/// How many bytes of messages an envelope holds.
pub const ENVELOPE_CONTENT: usize = MAX_BODY - SEAL_LEN;
/// The longest body in a conversation. With it, every message fits into an envelope.
pub const MAX_DIRECT_BODY: usize = ENVELOPE_CONTENT - (MAX_MESSAGE - MAX_BODY);

/// The room of two authors, and the key of their envelopes.
#[derive(Clone)]
pub struct Conversation {
    name: RoomName,
    cipher: XChaCha20Poly1305,
}

impl Conversation {
    /// Derives the conversation of `own`, whose Ed25519 seed this is, with `other`. Returns `None` if `other` is the same
    /// author, no point of the curve, or one of small order.
    pub fn between(seed: &[u8; 32], own: AuthorId, other: AuthorId) -> Option<Self> {
        let point = CompressedEdwardsY(other.0).decompress()?;
        if point.is_small_order() || own == other {
            return None;
        }
        // X25519 on the Ed25519 keys. The secret scalar of such a key is the first half of its seed's SHA-512.
        let scalar = *Sha512::digest(seed).first_chunk::<32>()?;
        let shared = point.to_montgomery().mul_clamped(scalar);
        let hkdf = Hkdf::<Sha256>::new(None, shared.as_bytes());
        let low = own.min(other);
        let high = own.max(other);
        let mut secret = [0; SECRET_LEN];
        let mut key = [0; 32];
        hkdf.expand_multi_info(&[b"distchat/1/conversation\0", &low.0, &high.0], &mut secret).ok()?;
        hkdf.expand_multi_info(&[b"distchat/1/envelope\0", &low.0, &high.0], &mut key).ok()?;
        let name = super::name(&RoomName::parse(CONVERSATION).ok()?, &secret)?;
        Some(Self { name, cipher: XChaCha20Poly1305::new(&Key::from(key)) })
    }

    /// Returns the full name of the room that only the author with this Ed25519 seed can derive.
    pub fn own_room(seed: &[u8; 32]) -> Option<RoomName> {
        let mut secret = [0; SECRET_LEN];
        Hkdf::<Sha256>::new(None, seed).expand(b"distchat/1/own-room\0", &mut secret).ok()?;
        super::name(&RoomName::parse(CONVERSATION).ok()?, &secret)
    }

    /// The room's full name.
    pub fn name(&self) -> &RoomName {
        &self.name
    }

    /// Seals concatenated messages into the body of an envelope. The nonce must be random. Returns `None` for more than
    /// [`ENVELOPE_CONTENT`] bytes.
    pub fn seal(&self, nonce: [u8; 24], messages: &[u8]) -> Option<Vec<u8>> {
        if messages.len() > ENVELOPE_CONTENT {
            return None;
        }
        let sealed = self.cipher.encrypt(&XNonce::from(nonce), messages).ok()?;
        Some([nonce.as_slice(), &sealed].concat())
    }

    /// Opens the body of an envelope. Returns `None` if it belongs to another conversation.
    pub fn open(&self, body: &[u8]) -> Option<Vec<u8>> {
        let (nonce, sealed) = body.split_first_chunk::<24>()?;
        self.cipher.decrypt(&XNonce::from(*nonce), sealed).ok()
    }
}

impl fmt::Debug for Conversation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Conversation(..)")
    }
}

/// Returns the 60 digits that two people compare to be sure of each other's keys. Each key gives half of them, so an
/// impostor needs a second preimage, not just a collision.
pub fn safety_code(one: AuthorId, other: AuthorId) -> String {
    let mut groups: Vec<String> = Vec::new();
    for author in [one.min(other), one.max(other)] {
        let hash = sha256(&[b"distchat/1/safety\0", &author.0]);
        // Six groups of five digits, each from five bytes.
        let (fives, _) = hash.as_chunks::<5>();
        for bytes in fives {
            let number: u64 = bytes.iter().fold(0, |number, byte| number << 8 | u64::from(*byte));
            groups.push(format!("{:05}", number % 100_000));
        }
    }
    groups.join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Keypair, Signer};

    fn author(seed: u8) -> AuthorId {
        Keypair::from_seed([seed; 32]).author()
    }

    fn between(own: u8, other: AuthorId) -> Option<Conversation> {
        Conversation::between(&[own; 32], author(own), other)
    }

    #[test]
    fn only_the_two_authors_share_room_and_key() {
        let [ann, bob, eve] = [(1, 2), (2, 1), (3, 1)].map(|(own, other)| between(own, author(other)).unwrap());
        assert!(ann.name() == bob.name() && ann.name() != eve.name());
        let body = ann.seal([9; 24], &[5; ENVELOPE_CONTENT]).unwrap();
        assert_eq!((body.len(), bob.open(&body), eve.open(&body)), (MAX_BODY, Some(vec![5; ENVELOPE_CONTENT]), None));
        assert_eq!(ann.seal([9; 24], &[5; ENVELOPE_CONTENT + 1]), None);
    }

    #[test]
    fn own_key_and_small_order_are_refused() {
        let small = curve25519_dalek::constants::EIGHT_TORSION.map(|point| AuthorId(point.compress().0));
        assert!(small.into_iter().chain([author(1)]).all(|other| between(1, other).is_none()));
    }
}
