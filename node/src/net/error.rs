//! The network's errors, with messages that say what to do.

use std::io;

use libp2p::{Multiaddr, TransportError};
use thiserror::Error;

/// Why the network cannot start.
#[derive(Debug, Error)]
pub(crate) enum NetError {
    /// A configured address cannot be listened on.
    #[error("cannot listen on {address}: {cause}")]
    Listen {
        /// The configured address.
        address: Multiaddr,
        /// What is wrong with it, and what to do about it.
        cause: String,
    },
    /// Too many addresses to connect to.
    #[error(transparent)]
    Connect(#[from] ConnectError),
    /// Something that a node needs from the machine is missing.
    #[error("cannot set up the network: {0}")]
    Setup(String),
}

/// Why an address is not dialled.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum ConnectError {
    /// Not a TCP or QUIC address.
    #[error(
        "cannot connect to {0}: give an address such as /ip4/192.168.1.7/tcp/4001 or /ip4/192.168.1.7/udp/4001/quic-v1"
    )]
    Unsupported(Multiaddr),
    /// The address contains this node's own peer id.
    #[error("{0} is your own address: give that of another computer")]
    Own(Multiaddr),
    /// There are as many addresses to keep connections to as allowed.
    #[error("{0} addresses are being tried already, which is the limit: leave out those that are not needed")]
    TooMany(usize),
    /// The node was started without a network.
    #[error("distchat was started offline: start it online to connect to others")]
    Offline,
    /// The node is shutting down.
    #[error("distchat is shutting down")]
    Closed,
}

/// Why a request has no response.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub(crate) enum RequestError {
    /// The request was not sent: the peer has not shown that it speaks the protocol, or has too many open requests.
    #[error("not sent")]
    Unsent,
    /// The request was not sent because the peer is not connected.
    #[error("the peer is not connected")]
    Gone,
    /// There was no response in time. The peer may have processed the request.
    #[error("no answer in time")]
    Timeout,
    /// The connection was lost. The peer may have processed the request.
    #[error("the connection was lost")]
    Disconnected,
    /// The response breaks the protocol. The peer has been charged.
    #[error("a malformed answer")]
    Malformed,
}

/// The network task has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error("the network task has ended")]
pub(crate) struct Closed;

/// Explains a failed attempt to listen to the user who gave the address.
pub(super) fn listen_error(address: &Multiaddr, error: &TransportError<io::Error>) -> NetError {
    let cause = match error {
        TransportError::MultiaddrNotSupported(_) => {
            "not an address to listen on: give one such as /ip4/0.0.0.0/tcp/4001 or /ip4/0.0.0.0/udp/4001/quic-v1"
                .to_owned()
        }
        TransportError::Other(error) => io_cause(error),
    };
    NetError::Listen { address: address.clone(), cause }
}

/// Explains an error of the operating system.
pub(super) fn io_cause(error: &io::Error) -> String {
    match root_kind(error) {
        io::ErrorKind::AddrInUse => {
            "port already in use: stop the program that uses it, or choose another port (0 takes any free one)"
                .to_owned()
        }
        io::ErrorKind::AddrNotAvailable => {
            "this machine has no such address: give one of its own, or 0.0.0.0 for all of them".to_owned()
        }
        io::ErrorKind::PermissionDenied => "not permitted: choose a port above 1023".to_owned(),
        _ => error.to_string(),
    }
}

/// Returns the kind of the innermost I/O error, because transports wrap the system's error.
fn root_kind(error: &io::Error) -> io::ErrorKind {
    let inner = error.get_ref().map(|inner| inner as &(dyn std::error::Error + 'static));
    let mut sources = std::iter::successors(inner, |inner| inner.source());
    match sources.find_map(|source| source.downcast_ref::<io::Error>()) {
        Some(wrapped) => root_kind(wrapped),
        None => error.kind(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wrapped_error_is_understood() {
        let inner = io::Error::from(io::ErrorKind::AddrInUse);
        let wrapped = io::Error::other(io::Error::other(inner));
        assert!(io_cause(&wrapped).starts_with("port already in use"));
        assert_eq!(io_cause(&io::Error::other("boom")), "boom");
    }
}
