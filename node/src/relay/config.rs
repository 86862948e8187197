//! How a relay is set up, and what can be wrong with that.

use std::{
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, TcpListener, UdpSocket},
    path::{Path, PathBuf},
    time::Duration,
};

use distchat_crdt::relay::RelayAddress;
use thiserror::Error;

use crate::net::relay::wire::MAX_TAGS;

/// The default port of a relay, for TCP and UDP.
pub const DEFAULT_PORT: u16 = 7652;
/// In bytes per second. With less, handshakes would time out.
const MIN_BANDWIDTH: u64 = 100_000;
/// How often the search for a free port is repeated after a failure.
const PORT_RETRIES: usize = 8;
/// A smaller quota most likely means that the user has left out the unit.
const MIN_QUOTA: u64 = 10_000;

/// The settings of a relay.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Config {
    /// Where its key, token and mailbox are.
    pub directory: PathBuf,
    /// How others reach it: `HOST` or `HOST:PORT`. `None` keeps those of the last run. The port defaults to that of `listen`.
    pub public: Option<String>,
    /// Where it listens by TCP and UDP. If empty: on all interfaces, at the public port.
    pub listen: Vec<SocketAddr>,
    /// The limits on its resources.
    pub limits: Limits,
}

/// The limits on a relay's resources. The defaults are above what a team of 100 needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Limits {
    /// How many nodes it serves at once.
    pub connections: usize,
    /// How many circuits it carries at once. Each pair of members who cannot connect directly needs one.
    pub circuits: usize,
    /// How many bytes it reads in a second, from all nodes together. Beyond that, they wait.
    pub bandwidth: u64,
    /// How many tags a node can name: one for each room, and seven for a room that forgets, whose periods have their own.
    pub tags: usize,
    /// How many bytes the mailbox holds.
    pub stored: u64,
    /// How many bytes the mailbox holds for one tag.
    pub stored_per_tag: u64,
    /// For how long it keeps an item or a file.
    pub keep: Duration,
    /// The size of the largest file that it keeps, in bytes. With 0, it keeps none.
    pub file: u64,
    /// How many bytes of files it holds beside the mailbox. With `None`, files get what the mailbox leaves of
    /// [`Limits::stored`]. The oldest files make room.
    pub stored_files: Option<u64>,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            connections: 1000,
            circuits: 10_000,
            bandwidth: 125_000_000,
            tags: MAX_TAGS,
            stored: 4_000_000_000,
            stored_per_tag: 500_000_000,
            keep: Duration::from_secs(30 * 24 * 3600),
            file: 25_000_000,
            stored_files: None,
        }
    }
}

impl Limits {
    pub(super) fn check(&self) -> Result<(), RelayError> {
        let invalid = |why: &str| Err(RelayError::Limit(why.to_owned()));
        if self.connections == 0 {
            return invalid("the limit of connections must be at least 1");
        }
        if !(1..=MAX_TAGS).contains(&self.tags) {
            return invalid(&format!("the limit of tags must be from 1 to {MAX_TAGS}"));
        }
        if self.bandwidth < MIN_BANDWIDTH {
            return invalid("the bandwidth must be at least 100 kB a second");
        }
        let too_small = 1..MIN_QUOTA;
        if too_small.contains(&self.stored) || too_small.contains(&self.stored_per_tag) {
            return invalid(
                "a limit of the mailbox is in bytes, and must be 0 or at least 10 kB: give a unit, as in 4G",
            );
        }
        if too_small.contains(&self.file) || self.stored_files.is_some_and(|bytes| too_small.contains(&bytes)) {
            return invalid("a limit of files is in bytes, and must be 0 or at least 10 kB: give a unit, as in 25M");
        }
        if self.keep.as_secs() == 0 {
            return invalid("items must be kept for at least a second");
        }
        Ok(())
    }
}

/// Why a relay cannot start, or its token cannot be replaced.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum RelayError {
    /// [`Config::public`] is not valid.
    #[error("{0}: --public takes the name or IP address at which others reach this machine, as HOST or HOST:PORT")]
    Public(String),
    /// One of the [`Limits`] is not valid.
    #[error("{0}")]
    Limit(String),
    /// Another relay has the directory.
    #[error("a relay is running in {} already; `distchat relay --address` prints its address", .0.display())]
    InUse(PathBuf),
    /// A port cannot be used.
    #[error("{cause}")]
    Listen {
        /// Which port it is, and why it cannot be used.
        cause: String,
    },
    /// A file cannot be used.
    #[error("{} cannot be used: {cause}", .path.display())]
    Storage {
        /// The file.
        path: PathBuf,
        /// Why it cannot be used.
        cause: String,
    },
    /// No relay has run in the directory.
    #[error("there is no relay in {} yet: `distchat relay --public HOST` starts one", .0.display())]
    Missing(PathBuf),
}

impl RelayError {
    pub(super) fn storage(path: &Path, cause: impl ToString) -> Self {
        Self::Storage { path: path.to_owned(), cause: cause.to_string() }
    }

    pub(super) fn listen(cause: impl ToString) -> Self {
        Self::Listen { cause: cause.to_string() }
    }
}

/// The host and port at which others reach a relay, and the addresses on which it listens.
pub(super) struct Endpoints {
    pub(super) host: String,
    pub(super) port: u16,
    pub(super) listen: Vec<SocketAddr>,
}

impl Config {
    /// The defaults, in this directory.
    pub fn new(directory: PathBuf) -> Self {
        Self { directory, public: None, listen: Vec::new(), limits: Limits::default() }
    }

    /// Returns the public host and port, and where to listen. `known` is the address of the last run.
    pub(super) fn endpoints(&self, known: Option<&RelayAddress>) -> Result<Endpoints, RelayError> {
        let (host, port) = match (&self.public, known) {
            (Some(public), _) => split_host_and_port(public.trim())?,
            (None, Some(known)) => (known.host(), Some(known.port())),
            (None, None) => return Err(RelayError::Missing(self.directory.clone())),
        };
        let port = match port {
            Some(port) => port,
            None => self.default_port(known)?,
        };
        Ok(Endpoints { host: host.to_owned(), port, listen: self.listen_addresses(port) })
    }

    /// Chooses the public port if the user has named only a host.
    fn default_port(&self, known: Option<&RelayAddress>) -> Result<u16, RelayError> {
        if let Some(address) = self.listen.iter().find(|address| address.port() > 0) {
            return Ok(address.port());
        }
        if let Some(known) = known {
            return Ok(known.port());
        }
        match self.listen.first() {
            // Every address to listen on has port 0, which asks for any free one.
            Some(first) => free_port(*first),
            None => Ok(DEFAULT_PORT),
        }
    }

    fn listen_addresses(&self, public_port: u16) -> Vec<SocketAddr> {
        let mut listen = self.listen.clone();
        if listen.is_empty() {
            listen.push(SocketAddr::new(Ipv4Addr::UNSPECIFIED.into(), public_port));
            listen.push(SocketAddr::new(Ipv6Addr::UNSPECIFIED.into(), public_port));
        }
        for address in &mut listen {
            if address.port() == 0 {
                address.set_port(public_port);
            }
        }
        listen.sort_unstable();
        listen.dedup();
        listen
    }
}

fn split_host_and_port(public: &str) -> Result<(&str, Option<u16>), RelayError> {
    if public.contains('/') {
        return Err(RelayError::Public("a relay has no URL".to_owned()));
    }
    let is_bare_ip = public.parse::<IpAddr>().is_ok() || public.ends_with(']');
    let mut host = public;
    let mut port = None;
    if !is_bare_ip && let Some((before, after)) = public.rsplit_once(':') {
        host = before;
        port = match after.parse::<u16>() {
            Ok(0) | Err(_) => return Err(RelayError::Public("what follows the colon is no port".to_owned())),
            Ok(number) => Some(number),
        };
    }
    Ok((host.trim_start_matches('[').trim_end_matches([']', '.']), port))
}

/// Asks the system for a port that is free for both TCP and UDP.
fn free_port(at: SocketAddr) -> Result<u16, RelayError> {
    let attempt = || {
        let tcp = TcpListener::bind(at)?;
        let udp = UdpSocket::bind(tcp.local_addr()?)?;
        udp.local_addr()
    };
    let mut found = attempt();
    for _ in 0..PORT_RETRIES {
        if found.is_ok() {
            break;
        }
        found = attempt();
    }
    found.map(|at| at.port()).map_err(|error| RelayError::listen(format!("cannot listen on {at}: {error}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn public_host_may_have_a_port() {
        assert_eq!(split_host_and_port("example.org."), Ok(("example.org", None)));
        assert_eq!(split_host_and_port("example.org:443"), Ok(("example.org", Some(443))));
        assert_eq!(split_host_and_port("2001:db8::1:2"), Ok(("2001:db8::1:2", None)));
        assert_eq!(split_host_and_port("[2001:db8::1]:2"), Ok(("2001:db8::1", Some(2))));
        assert!(
            ["a:0", "a:", "a:70000", "https://example.org"].iter().all(|wrong| split_host_and_port(wrong).is_err())
        );
    }
}
