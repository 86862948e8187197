//! Decides which addresses can be dialled, and takes them apart. A *bare* address is one without a peer id at its end.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use libp2p::{Multiaddr, PeerId, multiaddr::Protocol};

/// An address that can be dialled: the address without its peer id, and the peer id, if any.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Dialable {
    pub(super) address: Multiaddr,
    pub(super) peer: Option<PeerId>,
}

/// Takes an address apart. Returns `None` unless it is an IP address with either a TCP port or a UDP port and QUIC,
/// optionally followed by a peer id. Addresses from the network may contain anything, so no other kind is accepted.
pub(super) fn dialable(address: &Multiaddr) -> Option<Dialable> {
    let host = ip(address)?;
    if host.is_unspecified() || host.is_multicast() {
        return None;
    }
    // One part more than the longest valid address has.
    let parts: Vec<Protocol<'_>> = address.iter().take(5).collect();
    let (bare, peer) = match parts.as_slice() {
        [bare @ .., Protocol::P2p(peer)] => (bare, Some(*peer)),
        bare => (bare, None),
    };
    let is_supported = matches!(bare, [_, Protocol::Tcp(1..)] | [_, Protocol::Udp(1..), Protocol::QuicV1]);
    is_supported.then(|| Dialable { address: bare.iter().cloned().collect(), peer })
}

/// Like [`dialable`], but the host may also be a name. Only the user can give such an address.
pub(super) fn dialable_or_named(address: &Multiaddr) -> Option<Dialable> {
    if name(address).is_none() {
        return dialable(address);
    }
    // The parts after the name are checked with an IP address in its place.
    let stand_in = dialable(&with_host(address, Ipv4Addr::LOCALHOST.into()))?;
    let host_name = address.iter().take(1);
    let transport = stand_in.address.iter().skip(1);
    let bare = host_name.chain(transport).collect();
    Some(Dialable { address: bare, peer: stand_in.peer })
}

/// Returns the host name at the front of a multiaddr.
pub(super) fn name(address: &Multiaddr) -> Option<String> {
    match address.iter().next()? {
        Protocol::Dns(name) | Protocol::Dns4(name) | Protocol::Dns6(name) => Some(name.into_owned()),
        _ => None,
    }
}

/// Returns the address with another host at its front.
pub(super) fn with_host(address: &Multiaddr, host: IpAddr) -> Multiaddr {
    std::iter::once(Protocol::from(host)).chain(address.iter().skip(1)).collect()
}

/// Whether an address means something on other machines, whichever network they are on.
pub(super) fn is_routable(address: &Multiaddr) -> bool {
    match ip(address) {
        Some(IpAddr::V4(ip)) => !ip.is_loopback(),
        Some(IpAddr::V6(ip)) => !ip.is_loopback() && !ip.is_unicast_link_local() && ip.to_ipv4_mapped().is_none(),
        None => false,
    }
}

/// Returns the IP address at the front of a multiaddr.
pub(super) fn ip(address: &Multiaddr) -> Option<IpAddr> {
    match address.iter().next()? {
        Protocol::Ip4(ip) => Some(IpAddr::V4(ip)),
        Protocol::Ip6(ip) => Some(IpAddr::V6(ip)),
        _ => None,
    }
}

pub(super) fn is_circuit(address: &Multiaddr) -> bool {
    address.iter().any(|part| part == Protocol::P2pCircuit)
}

/// Returns the TCP socket address of a multiaddr, if it has one.
pub(crate) fn tcp(address: &Multiaddr) -> Option<SocketAddr> {
    match address.iter().nth(1)? {
        Protocol::Tcp(port) => Some((ip(address)?, port).into()),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(address: &str, expect: Option<&str>) {
        let bare = dialable(&address.parse().unwrap()).map(|dialable| dialable.address.to_string());
        assert_eq!(bare.as_deref(), expect, "{address}");
    }

    #[test]
    fn only_tcp_and_quic_on_one_host_can_be_dialled() {
        let peer = PeerId::random();
        check("/ip4/10.0.0.1/tcp/4001", Some("/ip4/10.0.0.1/tcp/4001"));
        check(&format!("/ip4/10.0.0.1/tcp/4001/p2p/{peer}"), Some("/ip4/10.0.0.1/tcp/4001"));
        check("/ip6/::1/udp/7/quic-v1", Some("/ip6/::1/udp/7/quic-v1"));
        for wrong in [
            "/ip4/10.0.0.1",
            "/ip4/10.0.0.1/tcp/0",
            "/ip4/0.0.0.0/tcp/4001",
            "/ip4/224.0.0.251/tcp/4001",
            "/ip4/10.0.0.1/udp/4001",
            "/ip4/10.0.0.1/udp/4001/quic",
            "/ip4/10.0.0.1/tcp/4001/ws",
            "/dns4/example.org/tcp/4001",
            "/memory/7",
        ] {
            check(wrong, None);
        }
        check(&format!("/ip4/10.0.0.1/tcp/4001/p2p/{peer}/p2p-circuit/p2p/{peer}"), None);
    }
}
