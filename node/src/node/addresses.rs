//! The addresses that a node remembers from one run to the next.

use std::sync::Arc;

use libp2p::Multiaddr;
use tokio_util::sync::CancellationToken;

use super::Node;
use crate::{
    model::event::Event,
    net::{ConnectError, Remembered, Saver},
    room::Shared,
};

impl Node {
    /// Like [`Node::connect`]. Once the address has worked, later runs of this profile dial it, too, until it has not
    /// worked for 30 days.
    ///
    /// # Errors
    /// As for [`Node::connect`].
    pub async fn remember(&self, address: Multiaddr) -> Result<(), ConnectError> {
        self.0.shared.network.remember(address).await
    }

    /// The remembered addresses: those given to [`Node::remember`], and those of members on other networks.
    pub fn remembered(&self) -> Vec<Remembered> {
        self.0.book.addresses()
    }

    /// Stops dialling an address, and forgets it. A connection that exists stays. Returns whether the address was known.
    ///
    /// # Errors
    /// If the node has shut down.
    pub async fn forget(&self, address: Multiaddr) -> Result<bool, ConnectError> {
        self.0.shared.network.forget(address).await
    }
}

/// Saves the address book until `stop`, and warns users if that fails.
pub(super) async fn save(saver: Saver, shared: Arc<Shared>, stop: CancellationToken) {
    saver.run(stop, |message| shared.events.emit(Event::Warning { code: "addresses-unsaved".into(), message })).await;
}
