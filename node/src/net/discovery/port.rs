//! The port on which a node listens unless it is told otherwise. It stays the same from one start to the next, so that
//! addresses and firewall rules stay valid.

use std::{
    io,
    net::{Ipv4Addr, SocketAddr},
    ops::Range,
};

use libp2p::Multiaddr;
use socket2::{Domain, Socket, Type};

/// The default port for TCP and QUIC.
pub const DEFAULT_PORT: u16 = 7650;
/// The UDP port of discovery by broadcast.
pub(super) const BEACON_PORT: u16 = 7651;
/// The ports of further nodes on a machine. They lie below those that systems hand out for outgoing connections.
const FURTHER_PORTS: Range<u16> = 7700..7800;
/// How many of these are tried before the system chooses one.
const TRIES: usize = 16;

/// Returns the addresses to listen on. The first must work.
pub(crate) fn addresses(port: u16) -> Vec<Multiaddr> {
    [format!("/ip4/0.0.0.0/tcp/{port}"), format!("/ip4/0.0.0.0/udp/{port}/quic-v1"), format!("/ip6/::/tcp/{port}")]
        .iter()
        .filter_map(|address| address.parse().ok())
        .collect()
}

/// Finds a port that is free for TCP and UDP: one of `preferred`, or else a further one.
///
/// libp2p's TCP listeners share their ports (`SO_REUSEPORT`), so two nodes that start together could both take one. The
/// returned UDP socket keeps the other node away, and must be held until this one listens by TCP.
pub(crate) fn reserve(preferred: impl Iterator<Item = u16>) -> Option<(u16, Socket)> {
    let further = std::iter::repeat_with(|| rand::random_range(FURTHER_PORTS)).take(TRIES);
    for port in preferred.chain(further) {
        let at = (Ipv4Addr::UNSPECIFIED, port).into();
        let Ok(reserved) = bind(at, Type::DGRAM) else { continue };
        if bind(at, Type::STREAM).is_ok() {
            return Some((port, reserved));
        }
    }
    None
}

/// Binds a port, which fails if another program listens there.
pub(crate) fn bind(at: SocketAddr, kind: Type) -> io::Result<Socket> {
    let socket = Socket::new(Domain::for_address(at), kind, None)?;
    if at.is_ipv6() {
        socket.set_only_v6(true)?;
    }
    // Connections of an earlier run may still be closing. On Windows, this option would take the port from its owner.
    socket.set_reuse_address(cfg!(unix) && kind == Type::STREAM)?;
    socket.bind(&at.into())?;
    Ok(socket)
}
