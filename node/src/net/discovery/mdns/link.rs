//! The links on which a node announces itself.

use std::net::{IpAddr, Ipv4Addr};

use if_addrs::{IfAddr, Interface};

/// The start of 100.64.0.0/10, from which Tailscale and others take their addresses.
const SHARED_RANGE: Ipv4Addr = Ipv4Addr::new(100, 64, 0, 0);

/// How packets reach the other hosts of a link.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Medium {
    Multicast,
    /// The same packets as IPv4 broadcasts, for networks that drop multicast.
    Broadcast,
}

/// An address of this machine, and one way to send from it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Link {
    pub(super) medium: Medium,
    pub(super) interface: String,
    pub(super) index: Option<u32>,
    pub(super) address: IpAddr,
    pub(super) prefix: u8,
    /// The addresses to announce here: this one for IPv4, and all of the interface for IPv6.
    pub(super) announced: Vec<IpAddr>,
    /// Whether the user is warned if sends keep failing. Most VPNs carry no multicast, and fallbacks may fail.
    pub(super) essential: bool,
}

impl Link {
    /// Whether an address is on this link's subnet.
    pub(super) fn holds(&self, other: IpAddr) -> bool {
        let common_bits = match (self.address, other) {
            (IpAddr::V4(own), IpAddr::V4(other)) => (own.to_bits() ^ other.to_bits()).leading_zeros(),
            (IpAddr::V6(own), IpAddr::V6(other)) => (own.to_bits() ^ other.to_bits()).leading_zeros(),
            _ => return false,
        };
        common_bits >= u32::from(self.prefix)
    }

    /// Whether this is the IPv4 address of a VPN: on a point-to-point interface, or without a subnet.
    fn is_tunnel(&self) -> bool {
        self.medium == Medium::Multicast && self.address.is_ipv4() && (!self.essential || self.prefix == 32)
    }

    /// Whether an address seems to be of the same VPN as this one. Where each host has a single address, the VPN's
    /// range is a guess: the shared range of RFC 6598, or else the /16 of a private address.
    fn shares_vpn(&self, other: Ipv4Addr) -> bool {
        let IpAddr::V4(own) = self.address else { return false };
        let is_shared = |ip: Ipv4Addr| share_prefix(ip, SHARED_RANGE, 10);
        let is_near = self.prefix >= 30 && own.is_private() && share_prefix(own, other, 16);
        self.is_tunnel() && (self.holds(other.into()) || is_near || (is_shared(own) && is_shared(other)))
    }

    /// The subnet's broadcast address.
    pub(super) fn broadcast(&self) -> Option<Ipv4Addr> {
        let IpAddr::V4(address) = self.address else { return None };
        (self.prefix <= 30).then(|| Ipv4Addr::from_bits(address.to_bits() | u32::MAX >> self.prefix))
    }

    /// Whether two links use the same socket. There is one for each interface and IP version, and one for broadcasts.
    pub(super) fn shares_socket(&self, other: &Self) -> bool {
        let index_and_family = |link: &Self| (link.index, link.address.is_ipv4());
        self.medium == other.medium
            && (self.medium == Medium::Broadcast
                || (self.interface == other.interface && index_and_family(self) == index_and_family(other)))
    }
}

fn share_prefix(one: Ipv4Addr, other: Ipv4Addr, bits: u32) -> bool {
    (one.to_bits() ^ other.to_bits()).leading_zeros() >= bits
}

/// Returns the links of the interfaces on which packets can pass, IPv4 multicast first.
pub(super) fn links(mut interfaces: Vec<Interface>) -> Vec<Link> {
    interfaces.retain(|interface| interface.is_oper_up() && !interface.is_loopback());
    // IPv6 multicasts are sent from the link-local address, so that one stands for its interface.
    interfaces
        .sort_by_key(|interface| (interface.ip().is_ipv6(), interface.ip().is_ipv6() && !interface.is_link_local()));
    let mut links: Vec<Link> = Vec::new();
    for interface in &interfaces {
        let all: Vec<IpAddr> =
            interfaces.iter().filter(|other| other.name == interface.name).map(Interface::ip).collect();
        let (prefix, announced) = match &interface.addr {
            IfAddr::V4(v4) => (v4.prefixlen, vec![interface.ip()]),
            IfAddr::V6(v6) => (v6.prefixlen, all),
        };
        let is_main = interface.ip().is_ipv4() || announced.iter().all(IpAddr::is_ipv6);
        let link = Link {
            medium: Medium::Multicast,
            interface: interface.name.clone(),
            index: interface.index,
            address: interface.ip(),
            prefix,
            announced,
            essential: is_main && !interface.is_p2p(),
        };
        if link.address.is_ipv4() || !links.iter().any(|other| other.shares_socket(&link)) {
            links.push(link);
        }
    }
    let broadcasts = links.iter().filter(|link| link.essential && link.broadcast().is_some());
    let broadcasts: Vec<Link> =
        broadcasts.map(|link| Link { medium: Medium::Broadcast, essential: false, ..link.clone() }).collect();
    links.extend(broadcasts);
    links.sort_by_key(|link| link.address.is_ipv6());
    links
}

/// The subnets on which this node looks for others.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Subnets(pub(super) Vec<Link>);

impl Subnets {
    pub(crate) fn hold(&self, address: IpAddr) -> bool {
        self.0.iter().any(|link| link.holds(address))
    }

    /// Whether this is another host's address in one of this machine's VPNs.
    pub(crate) fn is_in_vpn(&self, address: Ipv4Addr) -> bool {
        let is_local = |link: &Link| link.address == address || (link.essential && link.holds(address.into()));
        self.0.iter().any(|link| link.shares_vpn(address)) && !self.0.iter().any(is_local)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn link(address: &str, prefix: u8, is_p2p: bool) -> Link {
        let medium = Medium::Multicast;
        let interface = address.to_owned();
        let address = address.parse().unwrap();
        Link { medium, interface, index: None, address, prefix, announced: vec![address], essential: !is_p2p }
    }

    #[test]
    fn addresses_of_a_vpn_are_recognised() {
        for (own, prefix, is_p2p, other, expected) in [
            ("100.64.0.1", 32, false, "100.127.3.4", true),
            ("100.64.0.1", 32, true, "100.128.0.1", false),
            ("100.64.0.1", 32, true, "100.64.0.1", false),
            ("100.64.0.1", 24, false, "100.64.1.1", false),
            ("10.8.0.1", 24, true, "10.8.0.2", true),
            ("10.8.0.1", 24, true, "10.8.1.2", false),
            ("10.8.0.1", 32, true, "10.8.1.2", true),
            ("10.8.0.1", 32, true, "172.17.0.1", false),
            ("192.168.9.1", 32, true, "192.168.1.7", false),
            ("203.0.113.1", 32, true, "203.0.113.2", false),
        ] {
            let subnets = Subnets(vec![link("192.168.1.2", 24, false), link(own, prefix, is_p2p)]);
            assert_eq!(subnets.is_in_vpn(other.parse().unwrap()), expected, "{other} from {own}/{prefix}");
        }
    }
}
