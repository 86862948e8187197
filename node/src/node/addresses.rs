//! The addresses that a node remembers from one run to the next.

use libp2p::Multiaddr;

use super::Node;
use crate::net::{ConnectError, Remembered};

impl Node {
    /// Like [`Node::connect`]. Once the address has worked, later runs of this profile dial it, too, until it has not
    /// worked for 30 days.
    ///
    /// # Errors
    /// As for [`Node::connect`].
    pub async fn remember(&self, address: Multiaddr) -> Result<(), ConnectError> {
        // The user means whoever is there now.
        self.0.homes.book.forget_address(&address);
        self.0.shared.network.remember(address).await
    }

    /// The remembered addresses: those given to [`Node::remember`], and those of members on other networks or in a VPN.
    pub fn remembered(&self) -> Vec<Remembered> {
        self.0.book.addresses()
    }

    /// Stops dialling an address, and forgets it. A connection that exists stays. Returns whether the address was known.
    ///
    /// # Errors
    /// If the node has shut down.
    pub async fn forget(&self, address: Multiaddr) -> Result<bool, ConnectError> {
        self.0.homes.book.forget_address(&address);
        self.0.shared.network.forget(address).await
    }
}
