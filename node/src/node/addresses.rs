//! The addresses that a node remembers from one run to the next.

use std::sync::Arc;

use libp2p::Multiaddr;
use tokio_util::sync::CancellationToken;

use super::Node;
use crate::{
    event::Event,
    net::{ConnectError, Remembered, Saver},
    room::Shared,
};

impl Node {
    /// Like [`Node::connect`]. Once the address has worked, later runs of this profile dial it, too, until it has not
    /// worked for 30 days.
    ///
    /// ```
    /// # #[tokio::main]
    /// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// # use distchat_node::{Config, Node};
    /// # let listen = vec!["/ip4/127.0.0.1/tcp/0".parse()?];
    /// # let node = Node::start(Config { memory: true, mdns: false, same_machine: false, listen, ..Config::default() }).await?;
    /// node.remember("/dns/localhost/tcp/1".parse()?).await?;
    /// assert_eq!(node.remembered(), [], "it has not worked yet");
    /// # node.shutdown().await;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// As for [`Node::connect`].
    pub async fn remember(&self, address: Multiaddr) -> Result<(), ConnectError> {
        self.0.shared.network.remember(address).await
    }

    /// The remembered addresses: those given to [`Node::remember`], and those of members on other networks.
    ///
    /// ```
    /// # #[tokio::main]
    /// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// # use distchat_node::{Config, Node};
    /// # let listen = vec!["/ip4/127.0.0.1/tcp/0".parse()?];
    /// # let node = Node::start(Config { memory: true, mdns: false, same_machine: false, listen, ..Config::default() }).await?;
    /// assert!(node.remembered().is_empty());
    /// # node.shutdown().await;
    /// # Ok(())
    /// # }
    /// ```
    pub fn remembered(&self) -> Vec<Remembered> {
        self.0.book.addresses()
    }

    /// Stops dialling an address, and forgets it. A connection that exists stays. Returns whether the address was known.
    ///
    /// ```
    /// # #[tokio::main]
    /// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// # use distchat_node::{Config, Node};
    /// # let listen = vec!["/ip4/127.0.0.1/tcp/0".parse()?];
    /// # let node = Node::start(Config { memory: true, mdns: false, same_machine: false, listen, ..Config::default() }).await?;
    /// let address: distchat_node::Multiaddr = "/ip4/127.0.0.1/tcp/1".parse()?;
    /// node.connect(address.clone()).await?;
    /// assert!(node.forget(address.clone()).await?);
    /// assert!(!node.forget(address).await?);
    /// # node.shutdown().await;
    /// # Ok(())
    /// # }
    /// ```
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
