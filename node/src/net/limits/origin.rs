//! The address by which a peer's connections are counted.

use std::net::IpAddr;

use libp2p::Multiaddr;

use crate::net::address::ip;

/// An IP address. For IPv6 only its network part, because within a network anybody can have any number of addresses.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Origin(pub(crate) IpAddr);

impl Origin {
    pub(crate) fn of(address: &Multiaddr) -> Option<Self> {
        Some(Self(match ip(address)? {
            IpAddr::V6(v6) => IpAddr::V6((v6.to_bits() >> 64 << 64).into()),
            v4 => v4,
        }))
    }
}
