//! The identity of the peer at the other end of a connection.

use std::{fmt, sync::Arc};

/// A peer's transport identity, as authenticated by the transport.
///
/// At most 255 bytes, because [`super::proof()`] writes the length in one byte.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Peer(Arc<[u8]>);

impl Peer {
    /// Creates a peer from the bytes of its identity.
    pub fn new(id: &[u8]) -> Self {
        Self(id.into())
    }

    /// Returns the bytes of the identity.
    pub fn as_bytes(&self) -> &[u8] {
        &self.0
    }
}

impl fmt::Debug for Peer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Peer(")?;
        // The first bytes of a libp2p id are the same for all peers.
        for byte in self.0.iter().rev().take(4) {
            write!(f, "{byte:02x}")?;
        }
        f.write_str(")")
    }
}
