//! What a peer must prove to enter a room: that it knows the room id, and that it owns an author key.

use super::{Peer, Proof};
use crate::{AuthorId, RoomId, Signature, Verifier, id::sha256, sign::Signer};

/// Proves to the peer `to` that the peer `from` knows the room id, without revealing the id.
///
/// The proof is SHA-256 over a tag, the room id, and both peer ids, each preceded by its length in one byte. Nobody
/// else can reuse it, and it is not valid in the opposite direction.
pub fn proof(room: &RoomId, from: &Peer, to: &Peer) -> Proof {
    let from = from.as_bytes();
    let to = to.as_bytes();
    let length = |bytes: &[u8]| [u8::try_from(bytes.len()).unwrap_or(u8::MAX)];
    Proof(sha256(&[b"distchat/1/enter\0", room.as_bytes(), &length(from), from, &length(to), to]))
}

fn signed_peer(peer: &Peer) -> Vec<u8> {
    [b"distchat/1/peer\0", peer.as_bytes()].concat()
}

/// Signs a peer id with an author key: the author confirms that this peer is its own.
pub fn sign_peer(signer: &dyn Signer, peer: &Peer) -> Signature {
    signer.sign(&signed_peer(peer))
}

/// Whether `signature` is the author's confirmation that this peer is its own, as made by [`sign_peer`].
pub fn verify_peer(verifier: &dyn Verifier, author: &AuthorId, peer: &Peer, signature: &Signature) -> bool {
    verifier.verify(author, &signed_peer(peer), signature)
}
