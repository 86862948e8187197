//! Dials link-local IPv6 addresses. A multiaddr does not say on which interface such a host is, so all are tried.

use std::{
    io,
    net::{SocketAddr, SocketAddrV6},
    pin::Pin,
    task::{Context, Poll},
};

use futures::{
    FutureExt,
    future::{BoxFuture, select_ok},
};
use libp2p::{
    Multiaddr, Transport, TransportError,
    core::transport::{DialOpts, ListenerId, TransportEvent},
    tcp::tokio::TcpStream,
};
use tokio::task::spawn_blocking;

use crate::net::address::tcp;

/// On how many interfaces an address is tried.
const MAX_INTERFACES: usize = 32;

/// A TCP transport that only dials, and only link-local IPv6 addresses.
pub(super) struct LinkLocal;

impl Transport for LinkLocal {
    type Output = TcpStream;
    type Error = io::Error;
    type ListenerUpgrade = BoxFuture<'static, io::Result<TcpStream>>;
    type Dial = BoxFuture<'static, io::Result<TcpStream>>;

    fn listen_on(&mut self, _: ListenerId, address: Multiaddr) -> Result<(), TransportError<io::Error>> {
        Err(TransportError::MultiaddrNotSupported(address))
    }

    fn remove_listener(&mut self, _: ListenerId) -> bool {
        false
    }

    fn dial(&mut self, address: Multiaddr, _: DialOpts) -> Result<Self::Dial, TransportError<io::Error>> {
        match tcp(&address) {
            Some(SocketAddr::V6(to)) if to.ip().is_unicast_link_local() => Ok(connect(to).boxed()),
            _ => Err(TransportError::MultiaddrNotSupported(address)),
        }
    }

    fn poll(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<TransportEvent<Self::ListenerUpgrade, io::Error>> {
        Poll::Pending
    }
}

async fn connect(to: SocketAddrV6) -> io::Result<TcpStream> {
    let mut interfaces = spawn_blocking(if_addrs::get_if_addrs).await??;
    interfaces.retain(|interface| interface.ip().is_ipv6() && interface.is_link_local());
    // An address's scope id is the index of its interface.
    let scopes = interfaces.iter().filter_map(|interface| interface.index).take(MAX_INTERFACES);
    let attempt = |scope| tokio::net::TcpStream::connect(SocketAddrV6::new(*to.ip(), to.port(), 0, scope)).boxed();
    let attempts: Vec<_> = scopes.map(attempt).collect();
    if attempts.is_empty() {
        return Err(io::ErrorKind::NetworkUnreachable.into());
    }
    let (stream, _) = select_ok(attempts).await?;
    stream.set_nodelay(true)?;
    Ok(TcpStream(stream))
}
