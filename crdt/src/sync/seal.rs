//! Encryption of gossip, so that only those who know the room can read it.
//!
//! Anybody who is connected can receive the messages of any topic: gossipsub announces the topics of a node to all its
//! peers, and lets every peer subscribe. Therefore payloads are encrypted under a key derived from the room id.
//! Everybody who knows the room's name can derive that key, and knowing the name is all it takes to be in the room.

use std::fmt;

use chacha20poly1305::{Key, KeyInit, XChaCha20Poly1305, XNonce, aead::Aead};

use super::MAX_GOSSIP;
use crate::{RoomId, id::sha256};

/// Length of the nonce at the start of a sealed frame, in bytes.
const NONCE_LEN: usize = 24;
/// By how many bytes sealing lengthens a gossip frame: the nonce before it and the authentication tag after it.
pub const SEAL_LEN: usize = NONCE_LEN + 16;

/// The key that encrypts a room's gossip with XChaCha20-Poly1305 (draft-irtf-cfrg-xchacha-03, RFC 8439).
#[derive(Clone)]
pub struct GossipKey([u8; 32]);

impl GossipKey {
    /// Derives the key of a room.
    pub fn of(room: &RoomId) -> Self {
        Self::from_secret(room.as_bytes())
    }

    /// Derives a key from any secret, for other data that is sealed like gossip.
    pub(crate) fn from_secret(secret: &[u8; 32]) -> Self {
        Self(sha256(&[b"distchat/1/gossip\0", secret]))
    }

    /// Encrypts a frame, which becomes [`SEAL_LEN`] bytes longer. Returns `None` if it exceeds [`MAX_GOSSIP`] bytes.
    ///
    /// The nonce is derived from the frame. So the same frame always seals to the same bytes, and no two different
    /// frames share a nonce, even if the machine's random numbers are bad or repeat those of a cloned machine.
    pub fn seal(&self, frame: &[u8]) -> Option<Vec<u8>> {
        if frame.len() > MAX_GOSSIP {
            return None;
        }
        self.seal_unlimited(frame)
    }

    /// Like [`Self::seal`], for data whose length the caller limits.
    pub(crate) fn seal_unlimited(&self, frame: &[u8]) -> Option<Vec<u8>> {
        let hash = sha256(&[b"distchat/1/nonce\0", &self.0, frame]);
        let (nonce, _) = hash.split_first_chunk::<NONCE_LEN>()?;
        // Encryption fails only for lengths far beyond the limit.
        let encrypted = self.cipher().encrypt(&XNonce::from(*nonce), frame).ok()?;
        Some([nonce, encrypted.as_slice()].concat())
    }

    /// Decrypts a sealed frame. Returns `None` if it was not sealed under this key, or if its content exceeds
    /// [`MAX_GOSSIP`] bytes.
    pub fn open(&self, sealed: &[u8]) -> Option<Vec<u8>> {
        if sealed.len() > MAX_GOSSIP + SEAL_LEN {
            return None;
        }
        self.open_unlimited(sealed)
    }

    /// Like [`Self::open`], for data whose length the caller limits.
    pub(crate) fn open_unlimited(&self, sealed: &[u8]) -> Option<Vec<u8>> {
        let (nonce, encrypted) = sealed.split_first_chunk::<NONCE_LEN>()?;
        self.cipher().decrypt(&XNonce::from(*nonce), encrypted).ok()
    }

    fn cipher(&self) -> XChaCha20Poly1305 {
        XChaCha20Poly1305::new(&Key::from(self.0))
    }
}

/// Omits the key, because debug output may end up in a log.
impl fmt::Debug for GossipKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("GossipKey(..)")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key(room: u8) -> GossipKey {
        GossipKey::of(&RoomId([room; 32]))
    }

    #[test]
    fn sealed_frame_opens_only_in_its_room() {
        for length in [0, 1, 15, 16, 17, 300, 4097, MAX_GOSSIP] {
            let frame: Vec<u8> = (0..length).map(|n| n as u8).collect();
            let sealed = key(1).seal(&frame).unwrap();
            assert_eq!(sealed.len(), length + SEAL_LEN);
            assert_eq!(key(1).open(&sealed), Some(frame));
            assert_eq!(key(2).open(&sealed), None);
        }
    }

    #[test]
    fn flipped_bit_or_truncation_fails_to_open() {
        let sealed = key(1).seal(b"what was said").unwrap();
        for bit in 0..8 * sealed.len() {
            let mut changed = sealed.clone();
            changed[bit / 8] ^= 1 << (bit % 8);
            assert_eq!(key(1).open(&changed), None, "bit {bit}");
        }
        for length in 0..sealed.len() {
            assert_eq!(key(1).open(&sealed[..length]), None, "cut to {length}");
        }
        assert_eq!(key(1).open(&[sealed, vec![0]].concat()), None);
    }

    #[test]
    fn oversized_frame_is_not_opened() {
        let nonce = XNonce::from([3; NONCE_LEN]);
        let frame = vec![1; MAX_GOSSIP + 1];
        let encrypted = key(1).cipher().encrypt(&nonce, frame.as_slice()).unwrap();
        assert_eq!(key(1).open(&[nonce.as_slice(), &encrypted].concat()), None);
    }

    #[test]
    fn no_two_frames_and_no_two_rooms_share_a_nonce() {
        let nonces = [(1, &b"one"[..]), (1, b"two"), (2, b"one")]
            .map(|(room, frame)| key(room).seal(frame).unwrap()[..NONCE_LEN].to_vec());
        assert!(nonces[0] != nonces[1] && nonces[0] != nonces[2]);
    }

    #[test]
    fn the_key_is_not_shown() {
        assert_eq!(format!("{:?}", key(1)), "GossipKey(..)");
    }
}
