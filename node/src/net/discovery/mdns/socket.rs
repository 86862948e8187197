//! The sockets of discovery: multicast over IPv4 and IPv6, and broadcast.

use std::{
    io,
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, SocketAddrV6},
};

use socket2::{Domain, Protocol, SockRef, Socket, Type};
use tokio::net::UdpSocket;

use super::link::{Link, Medium};
use crate::net::{discovery::multicast, discovery::port::BEACON_PORT};

const GROUP_V6: Ipv6Addr = Ipv6Addr::new(0xff02, 0, 0, 0, 0, 0, 0, 0xfb);
const MDNS_PORT: u16 = 5353;
/// The value from RFC 6762.
const HOP_LIMIT: u32 = 255;

/// Opens the socket of a link.
pub(super) fn open(link: &Link) -> io::Result<UdpSocket> {
    let socket = match (link.medium, link.address) {
        (Medium::Multicast, IpAddr::V4(address)) => {
            let link =
                multicast::Link { name: link.interface.clone(), index: link.index, address, prefix: link.prefix };
            return multicast::listen(&link);
        }
        (Medium::Multicast, IpAddr::V6(_)) => {
            let index = link.index.ok_or(io::ErrorKind::AddrNotAvailable)?;
            // As over IPv4, only Linux can send from a socket that is bound to the group.
            let at =
                if cfg!(target_os = "linux") { group_v6(index) } else { (Ipv6Addr::UNSPECIFIED, MDNS_PORT).into() };
            let socket = bind_shared(at)?;
            socket.join_multicast_v6(&GROUP_V6, index)?;
            socket.set_multicast_if_v6(index)?;
            socket.set_multicast_hops_v6(HOP_LIMIT)?;
            socket
        }
        (Medium::Broadcast, _) => {
            let socket = bind_shared((Ipv4Addr::UNSPECIFIED, BEACON_PORT).into())?;
            socket.set_broadcast(true)?;
            socket
        }
    };
    socket.set_nonblocking(true)?;
    UdpSocket::from_std(socket.into())
}

/// Binds a port that other nodes on this machine bind as well.
fn bind_shared(at: SocketAddr) -> io::Result<Socket> {
    let socket = Socket::new(Domain::for_address(at), Type::DGRAM, Some(Protocol::UDP))?;
    if at.is_ipv6() {
        socket.set_only_v6(true)?;
    }
    socket.set_reuse_address(true)?;
    #[cfg(all(unix, not(target_os = "linux")))]
    socket.set_reuse_port(true)?;
    socket.bind(&at.into())?;
    Ok(socket)
}

fn group_v6(index: u32) -> SocketAddr {
    SocketAddrV6::new(GROUP_V6, MDNS_PORT, 0, index).into()
}

/// Sends a packet to all hosts of a link. It does not wait: the packet is short, and a lost one is repeated.
pub(super) fn send(socket: &UdpSocket, link: &Link, packet: &[u8]) -> io::Result<()> {
    let to = match (link.medium, link.address) {
        (Medium::Multicast, IpAddr::V4(from)) => return multicast::send(SockRef::from(socket), from, packet),
        (Medium::Multicast, IpAddr::V6(_)) => group_v6(link.index.unwrap_or_default()),
        (Medium::Broadcast, _) => (link.broadcast().ok_or(io::ErrorKind::AddrNotAvailable)?, BEACON_PORT).into(),
    };
    SockRef::from(socket).send_to(packet, &to.into()).map(drop)
}

/// Returns the link, of those of one socket, on which a packet from this sender was sent. `None` if it may have come
/// through a router.
pub(super) fn link_of(links: &[Link], from: SocketAddr) -> Option<&Link> {
    let first = links.first()?;
    // A link-local sender's scope id is the index of the interface on which the packet came in. Other senders have 0.
    if let SocketAddr::V6(from) = from
        && from.scope_id() != 0
        && Some(from.scope_id()) != first.index
    {
        return None;
    }
    // What is sent to the group is from this link, whatever the sender's subnet (RFC 6762, section 11). On Linux the socket
    // receives nothing else. Elsewhere it also gets unicast packets, so only a sender with a private address is believed.
    let is_private = matches!(from.ip(), IpAddr::V4(ip) if ip.is_private() || ip.is_link_local());
    let is_local = first.medium == Medium::Multicast && (cfg!(target_os = "linux") || is_private);
    match links.iter().find(|link| link.holds(from.ip())) {
        Some(link) => Some(link),
        None if is_local => Some(first),
        None => None,
    }
}
