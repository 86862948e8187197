//! The address by which a peer's connections are counted.

use std::net::IpAddr;

use libp2p::Multiaddr;

use crate::net::address::ip;

/// The first 64 bits of an IPv6 address name its network.
const IPV6_NETWORK_MASK: u128 = u128::MAX << 64;

/// An IP address. For IPv6 only its network part, because within a network anybody can have any number of addresses.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Origin(pub(crate) IpAddr);

impl Origin {
    pub(crate) fn of(address: &Multiaddr) -> Option<Self> {
        match ip(address)? {
            IpAddr::V6(v6) => {
                let network = v6.to_bits() & IPV6_NETWORK_MASK;
                Some(Self(IpAddr::V6(network.into())))
            }
            v4 => Some(Self(v4)),
        }
    }
}
