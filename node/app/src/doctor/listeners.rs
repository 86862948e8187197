//! Listens for multicasts on several interfaces at once.
//!
//! A [`Link`] is an IPv4 address of an interface, with its subnet.

use std::{
    collections::BTreeMap,
    io,
    net::{IpAddr, SocketAddr},
};

use distchat_node::probe::{Link, listen};
use futures::{StreamExt, future::BoxFuture, stream::FuturesUnordered};
use tokio::{net::UdpSocket, time::Instant};

/// The longest packet that is read, in bytes. mDNS allows packets as long as an Ethernet jumbo frame.
const MAX_PACKET: usize = 9000;

/// A received packet.
#[derive(Debug)]
pub(super) struct ReceivedPacket {
    pub(super) interface: String,
    pub(super) from: IpAddr,
    pub(super) bytes: Vec<u8>,
}

/// Open sockets, one for each interface that can be listened on.
pub(super) struct Listeners {
    waiting: FuturesUnordered<BoxFuture<'static, Received>>,
    /// Why the other interfaces cannot be listened on, by interface.
    pub(super) errors: BTreeMap<String, String>,
}

/// A socket, and what it has received.
type Received = (Listener, io::Result<(SocketAddr, Vec<u8>)>);

struct Listener {
    interface: String,
    socket: UdpSocket,
}

impl Listener {
    async fn receive(self) -> Received {
        let mut bytes = vec![0; MAX_PACKET];
        let received = self.socket.recv_from(&mut bytes).await;
        let received = received.map(|(length, from)| {
            bytes.truncate(length);
            (from, bytes)
        });
        (self, received)
    }
}

/// Returns one link of each interface except the loopback interface.
pub(super) fn one_per_interface(links: &[Link]) -> Vec<Link> {
    let mut one: BTreeMap<&str, &Link> = BTreeMap::new();
    for link in links.iter().filter(|link| !link.address.is_loopback()) {
        one.entry(&link.name).or_insert(link);
    }
    one.into_values().cloned().collect()
}

impl Listeners {
    pub(super) fn open(links: &[Link]) -> Self {
        let mut listeners = Self { waiting: FuturesUnordered::new(), errors: BTreeMap::new() };
        for link in links {
            match listen(link) {
                Ok(socket) => listeners.wait(Listener { interface: link.name.clone(), socket }),
                Err(error) => {
                    listeners.errors.insert(link.name.clone(), error.to_string());
                }
            }
        }
        listeners
    }

    fn wait(&mut self, listener: Listener) {
        self.waiting.push(Box::pin(listener.receive()));
    }

    /// Returns the next packet, or `None` if there is none before `until`.
    pub(super) async fn next(&mut self, until: Instant) -> Option<ReceivedPacket> {
        loop {
            let next = tokio::select! {
                Some(next) = self.waiting.next() => next,
                () = tokio::time::sleep_until(until) => return None,
            };
            match next {
                (listener, Ok((from, bytes))) => {
                    let packet = ReceivedPacket { interface: listener.interface.clone(), from: from.ip(), bytes };
                    self.wait(listener);
                    return Some(packet);
                }
                (listener, Err(error)) => {
                    self.errors.insert(listener.interface, error.to_string());
                }
            }
        }
    }
}
