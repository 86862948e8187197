//! Where hooks are served.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::ops::Range;

use super::error::HookError;
use crate::base::http::listener::Listener;

/// Below the ports that systems hand out by themselves.
const RANDOM_PORTS: Range<u16> = 20_000..30_000;
const BIND_ATTEMPTS: usize = 20;

/// Listens on loopback unless an address is given. A missing port, or port 0, is drawn at random: the first free one may
/// be that of another profile, whose node is not running now.
pub(super) fn bind(address: Option<SocketAddr>) -> Result<Listener, HookError> {
    let bind = |address| Listener::bind(address).map_err(|error| HookError::Listen(address, error));
    let address = address.unwrap_or((Ipv4Addr::LOCALHOST, 0).into());
    if address.port() != 0 {
        return bind(address);
    }
    let bind_random_port = || bind((address.ip(), rand::random_range(RANDOM_PORTS)).into());
    for _ in 1..BIND_ATTEMPTS {
        if let Ok(listener) = bind_random_port() {
            return Ok(listener);
        }
    }
    bind_random_port()
}

/// Returns the address for a URL. `0.0.0.0` and `::` become the address of the first interface, preferably not loopback.
pub(super) async fn reachable(address: SocketAddr) -> SocketAddr {
    if !address.ip().is_unspecified() {
        return address;
    }
    let interfaces = match tokio::task::spawn_blocking(if_addrs::get_if_addrs).await {
        Ok(Ok(interfaces)) => interfaces,
        _ => Vec::new(),
    };
    let ips = interfaces
        .into_iter()
        .filter(|interface| !interface.is_link_local())
        .map(|interface| interface.ip())
        .filter(|ip| ip.is_ipv4() == address.is_ipv4());
    let ip = ips.min_by_key(IpAddr::is_loopback).unwrap_or(address.ip());
    SocketAddr::new(ip, address.port())
}
