//! The links on which a node announces itself.

use std::net::{IpAddr, Ipv4Addr};

use if_addrs::{IfAddr, Interface};

/// The start of 100.64.0.0/10, from which Tailscale and others take their addresses.
const SHARED_RANGE: Ipv4Addr = Ipv4Addr::new(100, 64, 0, 0);
const SHARED_RANGE_PREFIX: u32 = 10;
/// The prefix of an IPv4 address without a subnet.
const SINGLE_HOST_PREFIX: u8 = 32;
/// The prefix of the smallest subnet with a broadcast address. It has space for two hosts.
const TWO_HOSTS_PREFIX: u8 = 30;
/// The prefix that a VPN is guessed to have if its interface does not show it.
const GUESSED_VPN_PREFIX: u32 = 16;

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
    /// Whether discovery relies on this link, so that the user is warned if sends keep failing. It does not rely on a
    /// point-to-point interface, since most VPNs carry no multicast, nor on the fallbacks: broadcast, and IPv6 beside IPv4.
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
        let is_ipv4_multicast = self.medium == Medium::Multicast && self.address.is_ipv4();
        // IPv4 multicast is essential on every interface except a point-to-point one.
        let is_point_to_point = !self.essential;
        is_ipv4_multicast && (is_point_to_point || self.prefix == SINGLE_HOST_PREFIX)
    }

    /// Whether an address seems to be of the same VPN as this one. If the interface shows no subnet, the VPN's
    /// range is a guess: the shared range of RFC 6598, or else the /16 of a private address.
    fn shares_vpn(&self, other: Ipv4Addr) -> bool {
        let IpAddr::V4(own) = self.address else { return false };
        let is_shared = |ip: Ipv4Addr| share_prefix(ip, SHARED_RANGE, SHARED_RANGE_PREFIX);
        let are_both_shared = is_shared(own) && is_shared(other);
        let hides_vpn_range = self.prefix >= TWO_HOSTS_PREFIX;
        let is_in_guessed_range = hides_vpn_range && own.is_private() && share_prefix(own, other, GUESSED_VPN_PREFIX);
        self.is_tunnel() && (self.holds(other.into()) || is_in_guessed_range || are_both_shared)
    }

    /// The subnet's broadcast address.
    pub(super) fn broadcast(&self) -> Option<Ipv4Addr> {
        let IpAddr::V4(address) = self.address else { return None };
        if self.prefix > TWO_HOSTS_PREFIX {
            return None;
        }
        let host_bits = u32::MAX >> self.prefix;
        Some(Ipv4Addr::from_bits(address.to_bits() | host_bits))
    }

    /// Whether two links use the same socket. There is one for each interface and IP version, and one for broadcasts.
    pub(super) fn shares_socket(&self, other: &Self) -> bool {
        match (self.medium, other.medium) {
            (Medium::Broadcast, Medium::Broadcast) => true,
            (Medium::Multicast, Medium::Multicast) => {
                let is_same_interface = self.interface == other.interface && self.index == other.index;
                is_same_interface && self.address.is_ipv4() == other.address.is_ipv4()
            }
            _ => false,
        }
    }
}

fn share_prefix(one: Ipv4Addr, other: Ipv4Addr, bits: u32) -> bool {
    (one.to_bits() ^ other.to_bits()).leading_zeros() >= bits
}

/// Returns the links of the interfaces on which packets can pass: IPv4 multicast, then broadcast, then IPv6.
/// `interfaces` has one entry for each address.
pub(super) fn links(mut interfaces: Vec<Interface>) -> Vec<Link> {
    interfaces.retain(|interface| interface.is_oper_up() && !interface.is_loopback());
    // The order is IPv4, link-local IPv6, other IPv6. An interface gets one IPv6 link, from its first such address, and that
    // should be the link-local one, from which multicasts are sent.
    interfaces.sort_by_key(|interface| match interface.ip() {
        IpAddr::V4(_) => 0,
        IpAddr::V6(_) if interface.is_link_local() => 1,
        IpAddr::V6(_) => 2,
    });
    let mut links: Vec<Link> = Vec::new();
    for interface in &interfaces {
        let interface_ips: Vec<IpAddr> =
            interfaces.iter().filter(|other| other.name == interface.name).map(Interface::ip).collect();
        let (prefix, announced) = match &interface.addr {
            IfAddr::V4(v4) => (v4.prefixlen, vec![interface.ip()]),
            IfAddr::V6(v6) => (v6.prefixlen, interface_ips),
        };
        let is_fallback = interface.ip().is_ipv6() && announced.iter().any(IpAddr::is_ipv4);
        let link = Link {
            medium: Medium::Multicast,
            interface: interface.name.clone(),
            index: interface.index,
            address: interface.ip(),
            prefix,
            announced,
            essential: !is_fallback && !interface.is_p2p(),
        };
        let is_further_ipv6 = link.address.is_ipv6() && links.iter().any(|other| other.shares_socket(&link));
        if !is_further_ipv6 {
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
        let is_own_or_on_lan = |link: &Link| link.address == address || (link.essential && link.holds(address.into()));
        self.0.iter().any(|link| link.shares_vpn(address)) && !self.0.iter().any(is_own_or_on_lan)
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
