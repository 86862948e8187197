//! A relay, through which the members of private rooms reach each other across the internet.
//!
//! It is in no room, and can read nothing. It tells nodes which others have named the same tag, carries circuits between
//! them until they connect directly by hole punching, and keeps sealed messages and files for those who are away. It serves only nodes
//! that show its *token*, a secret in its address.
//!
//! ```
//! # #[tokio::main]
//! # async fn main() -> Result<(), Box<dyn std::error::Error>> {
//! use distchat_node::{Node, relay::{Config, Relay}};
//!
//! # let directory = tempfile::tempdir()?;
//! let mut config = Config::new(directory.path().into());
//! config.public = Some("relay.example.org".into());
//! # config.listen = vec!["127.0.0.1:0".parse()?];
//! let relay = Relay::start(config).await?;
//!
//! # let node = Node::builder().memory(true).offline(true).start().await?;
//! let room = node.create_via(&"team".parse()?, None, relay.address()).await?;
//! assert!(node.invitation(room.name()).await?.expose().contains("@relay.example.org:"));
//! # node.shutdown().await;
//! # relay.shutdown().await;
//! # Ok(())
//! # }
//! ```

mod config;
mod files;
mod identity;
mod mailbox;
mod rendezvous;
mod server;
mod swarm;
#[cfg(test)]
mod tests;

use std::{
    fs::File,
    net::SocketAddr,
    path::Path,
    sync::{Arc, Mutex},
    time::Duration,
};

use distchat_crdt::relay::RelayAddress;
use serde::Serialize;
use tokio::{sync::watch, task::spawn_blocking};
use tokio_util::sync::CancellationToken;

pub use self::config::{Config, DEFAULT_PORT, Limits, RelayError};
use self::{config::Endpoints, files::Files, identity::Identity, mailbox::Mailbox, server::Server};
use crate::{net::Bandwidth, util::restart};

/// How often a relay looks for a new token, and tells nodes of new items. Connected members do not wait for that,
/// since gossip reaches them first.
const TICK: Duration = Duration::from_millis(500);

/// A running relay. Cloning is cheap; it runs until [`Relay::shutdown`].
#[derive(Clone, Debug)]
pub struct Relay {
    address: watch::Receiver<RelayAddress>,
    metrics: watch::Receiver<Metrics>,
    bandwidth: Bandwidth,
    stop: CancellationToken,
    ended: CancellationToken,
}

/// What a relay holds now, and what it has done since its start.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Metrics {
    /// The nodes that it serves.
    pub nodes: u64,
    /// The open circuits.
    pub circuits: u64,
    /// The different tags that those nodes have named.
    pub tags: u64,
    /// The items in the mailbox.
    pub stored_items: u64,
    /// What they count for in [`Limits::stored`].
    pub stored_bytes: u64,
    /// The bytes read from nodes.
    pub received_bytes: u64,
    /// The items taken.
    pub deposits: u64,
    /// The requests that were refused for lack of the token.
    pub refused_token: u64,
    /// The refusals by [`Limits::connections`].
    pub refused_connections: u64,
    /// The refusals by [`Limits::circuits`].
    pub refused_circuits: u64,
    /// The refusals by [`Limits::tags`].
    pub refused_tags: u64,
    /// The refusals by a quota of the mailbox, or by its disk.
    pub refused_deposits: u64,
    /// The files that it holds, whole or in part.
    pub stored_files: u64,
    /// What they count for in [`Limits::stored_files`].
    pub stored_file_bytes: u64,
    /// The files that have become whole.
    pub file_deposits: u64,
    /// The files that were deleted before their time, to make room.
    pub evicted_files: u64,
    /// The requests for files that were refused, other than for lack of the token.
    pub refused_files: u64,
}

/// What outlives a crash of the relay's task.
struct Shared {
    config: Config,
    listen: Vec<SocketAddr>,
    identity: Identity,
    mailbox: Mailbox,
    files: Files,
    address: watch::Sender<RelayAddress>,
    metrics: watch::Sender<Metrics>,
    bandwidth: Bandwidth,
    _lock: File,
}

impl Shared {
    /// Locks the directory and opens its files, with blocking I/O.
    fn open(config: Config) -> Result<Self, RelayError> {
        config.limits.check()?;
        let known = Identity::load(&config.directory)?;
        let Endpoints { host, port, listen } = config.endpoints(known.as_ref().map(|known| &known.address))?;
        let _lock = identity::lock(&config.directory)?;
        let identity = Identity::at(known, &host, port)?;
        let metrics = watch::Sender::default();
        let files = Files::open(&config.directory, config.limits, metrics.clone());
        let mailbox = Mailbox::open(&config.directory, config.limits, metrics.clone())?;
        let address = watch::Sender::new(identity.address.clone());
        let bandwidth = Bandwidth::new(config.limits.bandwidth);
        Ok(Self { config, listen, identity, mailbox, files, address, metrics, bandwidth, _lock })
    }
}

impl Relay {
    /// Starts a relay. The first start in a directory makes its key and its token.
    ///
    /// # Errors
    /// If the configuration is not valid, the directory cannot be used, or a port is taken.
    pub async fn start(config: Config) -> Result<Self, RelayError> {
        let directory = config.directory.clone();
        let opening = spawn_blocking(move || {
            let shared = Arc::new(Shared::open(config)?);
            let server = Box::new(Server::new(shared.clone())?);
            // Only now, so that a start that cannot listen leaves the saved address as it was.
            shared.identity.save(&shared.config.directory)?;
            Ok::<_, RelayError>((shared, server))
        });
        let (shared, first_server) = opening.await.map_err(|error| RelayError::storage(&directory, error))??;
        Ok(Self::spawn(shared, first_server))
    }

    /// Runs the server in a task, and a new one after each crash.
    fn spawn(shared: Arc<Shared>, first_server: Box<Server>) -> Self {
        let relay = Self {
            address: shared.address.subscribe(),
            metrics: shared.metrics.subscribe(),
            bandwidth: shared.bandwidth.clone(),
            stop: CancellationToken::new(),
            ended: CancellationToken::new(),
        };
        let stop = relay.stop.clone();
        let ended = relay.ended.clone().drop_guard();
        tokio::spawn(async move {
            let first_server = Mutex::new(Some(first_server));
            let run = || {
                // Only the first run finds a server here. Later runs build their own.
                let server = match first_server.lock() {
                    Ok(mut first_server) => first_server.take(),
                    Err(_) => None,
                };
                Box::pin(server::run(server, shared.clone(), stop.clone()))
            };
            restart::supervise("the relay", run).await;
            shared.mailbox.wait_until_idle().await;
            shared.files.wait_until_idle().await;
            // The directory must be free by the time that the end is reported.
            drop(shared);
            drop(ended);
        });
        relay
    }

    /// The address for [`crate::Node::create_via`]. It stays the same after a restart.
    pub fn address(&self) -> RelayAddress {
        self.address.borrow().clone()
    }

    /// What the relay holds, and has done.
    pub fn metrics(&self) -> Metrics {
        Metrics { received_bytes: self.bandwidth.received(), ..*self.metrics.borrow() }
    }

    /// Waits until the relay has shut down, or has crashed too often.
    pub async fn stopped(&self) {
        self.ended.cancelled().await;
    }

    /// Ends all connections, and frees the directory.
    pub async fn shutdown(&self) {
        self.stop.cancel();
        self.stopped().await;
    }
}

/// Returns the address of the relay in a directory, running or not. Blocks.
///
/// # Errors
/// If there is none, or it cannot be read.
pub fn address(directory: &Path) -> Result<RelayAddress, RelayError> {
    Ok(Identity::existing(directory)?.address)
}

/// Gives the relay in a directory a new token, and returns its new address. A running relay then drops all nodes. The mailbox
/// stays. Blocks for a second, so that the address works when this returns.
///
/// # Errors
/// If there is no relay, or its file cannot be written.
pub fn replace_token(directory: &Path) -> Result<RelayAddress, RelayError> {
    let identity = Identity::existing(directory)?.with_new_token()?;
    identity.save(directory)?;
    std::thread::sleep(2 * TICK);
    Ok(identity.address)
}
