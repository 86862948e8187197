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
/// With less, handshakes would time out.
const LEAST_BANDWIDTH: u64 = 100_000;
/// A smaller quota is a size without its unit.
const LEAST_STORED: u64 = 10_000;

/// The settings of a relay.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Config {
    /// Where its key, token and mailbox are.
    pub directory: PathBuf,
    /// How others reach it: `HOST` or `HOST:PORT`. Without this, it stays as it was. The port defaults to that of `listen`.
    pub public: Option<String>,
    /// Where it listens by TCP and UDP. If empty: on all interfaces, at the public port.
    pub listen: Vec<SocketAddr>,
    /// What it gives at most.
    pub limits: Limits,
}

/// What a relay gives at most. The defaults are above what a team of 100 brings.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Limits {
    /// How many nodes it serves at once.
    pub connections: usize,
    /// How many circuits it carries at once. Each pair of members who cannot punch a hole needs one.
    pub circuits: usize,
    /// How many bytes it reads in a second, from all nodes together. Beyond that, they wait.
    pub bandwidth: u64,
    /// How many tags a node can name: one for each room, and seven for one that forgets.
    pub tags: usize,
    /// How many bytes the mailbox holds.
    pub stored: u64,
    /// How many of them one tag may have.
    pub stored_per_tag: u64,
    /// For how long the mailbox keeps an item.
    pub keep: Duration,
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
        }
    }
}

impl Limits {
    pub(super) fn check(&self) -> Result<(), RelayError> {
        Err(RelayError::Limit(match self {
            Self { connections: 0, .. } => "the limit of connections must be at least 1".to_owned(),
            _ if !(1..=MAX_TAGS).contains(&self.tags) => format!("the limit of tags must be from 1 to {MAX_TAGS}"),
            _ if self.bandwidth < LEAST_BANDWIDTH => "the bandwidth must be at least 100 kB a second".to_owned(),
            _ if [self.stored, self.stored_per_tag].iter().any(|bytes| (1..LEAST_STORED).contains(bytes)) => {
                "a limit of the mailbox is in bytes, and must be 0 or at least 10 kB: give a unit, as in 4G".to_owned()
            }
            _ if self.keep.as_secs() == 0 => "items must be kept for at least a second".to_owned(),
            _ => return Ok(()),
        }))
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
        /// Which, and why.
        cause: String,
    },
    /// A file cannot be used.
    #[error("{} cannot be used: {cause}", .path.display())]
    Storage {
        /// Which.
        path: PathBuf,
        /// Why.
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

impl Config {
    /// The defaults, in this directory.
    pub fn new(directory: PathBuf) -> Self {
        Self { directory, public: None, listen: Vec::new(), limits: Limits::default() }
    }

    /// Returns the public host and port, and where to listen. `known` is the address of the last run.
    pub(super) fn places(&self, known: Option<&RelayAddress>) -> Result<(String, u16, Vec<SocketAddr>), RelayError> {
        let (host, port) = match (&self.public, known) {
            (Some(public), _) => split(public.trim())?,
            (None, Some(known)) => (known.host(), Some(known.port())),
            (None, None) => return Err(RelayError::Missing(self.directory.clone())),
        };
        let listened = self.listen.iter().map(SocketAddr::port).find(|port| *port > 0);
        let port = match (port.or(listened).or(known.map(RelayAddress::port)), self.listen.first()) {
            (Some(port), _) => port,
            (None, Some(first)) => free_port(*first)?,
            (None, None) => DEFAULT_PORT,
        };
        let all = [IpAddr::from(Ipv4Addr::UNSPECIFIED), Ipv6Addr::UNSPECIFIED.into()].map(|ip| (ip, 0).into());
        let mut listen = if self.listen.is_empty() { all.to_vec() } else { self.listen.clone() };
        listen.iter_mut().filter(|at| at.port() == 0).for_each(|at| at.set_port(port));
        listen.sort_unstable();
        listen.dedup();
        Ok((host.to_owned(), port, listen))
    }
}

fn split(public: &str) -> Result<(&str, Option<u16>), RelayError> {
    if public.contains('/') {
        return Err(RelayError::Public("a relay has no URL".to_owned()));
    }
    let is_host = public.parse::<IpAddr>().is_ok() || public.ends_with(']');
    let (host, port) = match public.rsplit_once(':').filter(|_| !is_host) {
        Some((host, port)) => {
            let wrong = || RelayError::Public("what follows the colon is no port".to_owned());
            (host, Some(port.parse().ok().filter(|port| *port > 0).ok_or_else(wrong)?))
        }
        None => (public, None),
    };
    Ok((host.trim_start_matches('[').trim_end_matches([']', '.']), port))
}

/// Has the system choose a port that is free for both TCP and UDP.
fn free_port(at: SocketAddr) -> Result<u16, RelayError> {
    let attempt = || UdpSocket::bind(TcpListener::bind(at)?.local_addr()?)?.local_addr();
    let found = (0..8).fold(attempt(), |found, _| found.or_else(|_| attempt()));
    found.map(|at| at.port()).map_err(|error| RelayError::listen(format!("cannot listen on {at}: {error}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn public_host_may_have_a_port() {
        assert_eq!(split("example.org."), Ok(("example.org", None)));
        assert_eq!(split("example.org:443"), Ok(("example.org", Some(443))));
        assert_eq!(split("2001:db8::1:2"), Ok(("2001:db8::1:2", None)));
        assert_eq!(split("[2001:db8::1]:2"), Ok(("2001:db8::1", Some(2))));
        assert!(["a:0", "a:", "a:70000", "https://example.org"].iter().all(|wrong| split(wrong).is_err()));
    }
}
