//! Turns host names into addresses, with the system's resolver. Nothing is cached: a host may have moved.

use std::{io, net::IpAddr};

use libp2p::{Multiaddr, multiaddr::Protocol};
use tokio::net::lookup_host;

use crate::net::address::{name, with_host};

/// How many addresses of a name are used.
const MAX_ADDRESSES: usize = 8;

/// Returns the addresses that this one stands for, at least one. IPv4 comes first, since release 0.4 listens only there.
pub(crate) async fn resolve(address: &Multiaddr) -> io::Result<Vec<Multiaddr>> {
    let Some(name) = name(address) else { return Ok(vec![address.clone()]) };
    let is_wanted = |ip: &IpAddr| match address.iter().next() {
        Some(Protocol::Dns4(_)) => ip.is_ipv4(),
        Some(Protocol::Dns6(_)) => ip.is_ipv6(),
        _ => true,
    };
    let mut hosts: Vec<IpAddr> = lookup_host((name, 0)).await?.map(|found| found.ip()).filter(is_wanted).collect();
    hosts.sort_by_key(IpAddr::is_ipv6);
    hosts.dedup();
    if hosts.is_empty() {
        return Err(io::Error::new(io::ErrorKind::NotFound, "the name has no address of that kind"));
    }
    Ok(hosts.into_iter().take(MAX_ADDRESSES).map(|host| with_host(address, host)).collect())
}
