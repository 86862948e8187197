//! Retries addresses that a restarted network task cannot listen on yet.
//!
//! A QUIC port becomes free only when its last connection has drained, which takes some round trips after the connection has
//! ended (RFC 9000, section 10.2). So after a crash, this process itself may still hold the ports that it used before.

use std::{
    mem::{replace, take},
    time::{Duration, Instant},
};

use libp2p::{Multiaddr, multiaddr::Protocol};
use tracing::info;

use super::{Task, start::listen_on};

/// How long to wait for the previous port. After that, another program must be using it.
const PATIENCE: Duration = Duration::from_secs(15);

/// An address on which the node does not listen yet.
pub(super) struct Retry {
    address: Multiaddr,
    /// The address's index among all the addresses on which the node listens.
    nth: usize,
    since: Instant,
    /// Whether the user has been told.
    told: bool,
}

impl Retry {
    pub(super) fn new(now: Instant, nth: usize, address: Multiaddr) -> Self {
        Self { address, nth, since: now, told: false }
    }
}

/// Whether ended connections may still hold this address's port for a while.
pub(super) fn drains(address: &Multiaddr) -> bool {
    address.iter().any(|part| matches!(part, Protocol::Udp(_)))
}

impl Task {
    /// Tries again to listen on the previous port, and after [`PATIENCE`] on the address that was configured.
    pub(super) fn listen_again(&mut self, now: Instant) {
        for mut deaf in take(&mut self.deaf) {
            let late = now.saturating_duration_since(deaf.since) >= PATIENCE;
            if late && let Some(first) = self.supervised.listen_first().into_iter().nth(deaf.nth) {
                deaf.address = first;
            }
            match listen_on(self, &deaf.address, true) {
                Ok(listener) => {
                    info!(address = %deaf.address, "listening again");
                    self.supervised.listens(deaf.nth, deaf.address, listener);
                }
                Err(error) => {
                    if late && !replace(&mut deaf.told, true) {
                        self.out.warn("listen-failed", format!("{error}; trying again every second"));
                    }
                    self.deaf.push(deaf);
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::{net::UdpSocket, sync::Arc};

    use futures::StreamExt;
    use libp2p::identity::Keypair;
    use tokio::sync::{mpsc, watch};

    use super::*;
    use crate::net::{
        NetConfig, NetEvent,
        counters::Counting,
        discovery::members::Members,
        entered::Entered,
        swarm::{Outputs, start, supervision::Supervised},
        tests::help::soon,
    };

    /// Restarts a task whose previous port `taken` is in use. The node was configured to listen on `first`.
    async fn deaf(first: &Multiaddr, taken: &Multiaddr) -> (Box<Task>, mpsc::Receiver<NetEvent>) {
        let (events, heard) = mpsc::channel(100);
        let counting = Arc::<Counting>::default();
        let out =
            Outputs { events, listeners: watch::channel(Vec::new()).0, peers: watch::channel(Vec::new()).0, counting };
        let config = NetConfig { listen: vec![first.clone()], ..NetConfig::default() };
        let keypair = Keypair::generate_ed25519();
        let members = Members::new(keypair.public().to_peer_id());
        let supervised = Arc::new(Supervised::new(keypair, config, out, Entered::default(), members));
        let mut task = start::task(&supervised, vec![taken.clone()], start::Start::Again).await.unwrap();
        task.listen_again(Instant::now());
        assert!(task.listening.is_empty());
        (task, heard)
    }

    /// Returns the address on which the task listens, as soon as it does.
    async fn listens(task: &mut Task) -> Multiaddr {
        while task.listening.is_empty() {
            let event = soon("an address", task.swarm.select_next_some()).await;
            task.on_swarm_event(event);
        }
        task.listening[0].1.clone()
    }

    fn taken() -> (UdpSocket, Multiaddr) {
        let socket = UdpSocket::bind(("127.0.0.1", 0)).unwrap();
        let port = socket.local_addr().unwrap().port();
        (socket, format!("/ip4/127.0.0.1/udp/{port}/quic-v1").parse().unwrap())
    }

    #[tokio::test]
    async fn a_port_that_stays_taken_is_told_of_once_and_used_when_it_is_free() {
        let (socket, address) = taken();
        let (mut task, mut heard) = deaf(&address, &address).await;
        assert!(heard.try_recv().is_err(), "it may be a moment");
        for _ in 0..3 {
            task.listen_again(Instant::now() + PATIENCE);
        }
        let Ok(NetEvent::Warning { code, message }) = heard.try_recv() else { panic!("nothing is told") };
        assert_eq!(code, "listen-failed");
        assert!(message.starts_with(&format!("cannot listen on {address}: port already in use")), "{message}");
        assert!(heard.try_recv().is_err(), "it is told once");
        drop(socket);
        task.listen_again(Instant::now());
        assert_eq!(listens(&mut task).await, address);
        assert!(task.deaf.is_empty());
    }

    #[tokio::test]
    async fn where_any_port_will_do_another_one_is_taken() {
        let (_socket, address) = taken();
        let (mut task, mut heard) = deaf(&"/ip4/127.0.0.1/udp/0/quic-v1".parse().unwrap(), &address).await;
        task.listen_again(Instant::now() + PATIENCE);
        let chosen = listens(&mut task).await;
        assert_ne!(chosen, address);
        assert_eq!(task.supervised.listened(), [chosen], "after the next crash it is to be found there");
        let warned = std::iter::from_fn(|| heard.try_recv().ok());
        assert!(!warned.into_iter().any(|event| matches!(event, NetEvent::Warning { .. })));
    }
}
