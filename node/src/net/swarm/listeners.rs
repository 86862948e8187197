//! The addresses on which the network task listens.
//!
//! The invariant: [`Supervised`] always knows the current ports, so that a restarted task listens on the same ones.
//!
//! A QUIC port becomes free only when its last connection has drained, which takes some round trips after the connection has
//! ended (RFC 9000, section 10.2). So after a crash, this process itself may still hold such a port, and it is tried again.

use std::{
    net::IpAddr,
    sync::Arc,
    time::{Duration, Instant},
};

use libp2p::{Multiaddr, Swarm, core::transport::ListenerId, multiaddr::Protocol, swarm::NetworkBehaviour};
use socket2::{Socket, Type};
use tracing::{debug, info};

use super::{behaviour::Behaviour, supervision::Supervised};
use crate::model::error::Code;
use crate::net::{
    NetError,
    address::ip,
    discovery::port,
    error::{io_cause, listen_error},
};

/// How long to wait for the previous port. After that, another program must be using it.
const PORT_WAIT: Duration = Duration::from_secs(15);

/// Why a task is created.
pub(super) enum Start {
    /// The node starts. The socket holds its default port: see [`port::reserve`].
    First(Option<Socket>),
    /// The previous task has crashed, or was offline.
    Again,
}

pub(super) struct Listeners {
    supervised: Arc<Supervised>,
    slots: Vec<ListenSlot>,
    /// The addresses that the listeners have reported. Scripts take the first, so those of IPv4 come first.
    active: Vec<(ListenerId, Multiaddr)>,
}

/// An address to listen on, with the port that the system chose once that is known.
struct ListenSlot {
    address: Multiaddr,
    listener: Option<ListenerId>,
    retry: Option<Retry>,
}

struct Retry {
    since: Instant,
    warned: bool,
}

impl Listeners {
    pub(super) fn new(supervised: Arc<Supervised>) -> Self {
        Self { supervised, slots: Vec::new(), active: Vec::new() }
    }

    pub(super) fn addresses(&self) -> impl Iterator<Item = &Multiaddr> {
        self.active.iter().map(|(_, address)| address)
    }

    pub(super) fn quic_port(&self) -> Option<u16> {
        let mut parts = self.addresses().flatten();
        parts.find_map(|part| if let Protocol::Udp(port) = part { Some(port) } else { None })
    }

    /// Starts a listener for each address. A failure is an error, with two exceptions:
    ///
    /// * After a crash, a QUIC port may not be free yet. It is tried again later.
    /// * Of the default addresses, only the first must work.
    pub(super) fn start(
        &mut self,
        swarm: &mut Swarm<Behaviour>,
        addresses: Vec<Multiaddr>,
        start: Start,
    ) -> Result<(), NetError> {
        let is_restart = matches!(start, Start::Again);
        let mut port_holder = match start {
            Start::First(port_holder) => port_holder,
            Start::Again => None,
        };
        let has_configured_listeners = self.supervised.has_configured_listeners();
        for address in addresses {
            let mut listener = None;
            let mut retry = None;
            let is_quic = address.iter().any(|part| matches!(part, Protocol::Udp(_)));
            let is_first = self.slots.is_empty();
            let must_work = has_configured_listeners || is_first;
            // A default port was checked when it was reserved.
            let check_port = has_configured_listeners;
            match listen_on(swarm, &address, check_port) {
                Ok(id) => listener = Some(id),
                Err(error) if is_restart && is_quic => {
                    debug!(%error, "not yet");
                    retry = Some(Retry { since: Instant::now(), warned: false });
                }
                Err(error) if must_work => return Err(error),
                Err(error) if is_ipv6(&address) => debug!(%error, "no IPv6"),
                Err(error) => self.supervised.out.warn(Code::ListenFailed, error.to_string()),
            }
            self.slots.push(ListenSlot { address, listener, retry });
            // The first listener holds the port for TCP now. QUIC comes next, and needs the UDP port that this socket holds.
            drop(port_holder.take());
        }
        self.save();
        Ok(())
    }

    /// Whether the listeners have reported an address each. The default one for IPv6 need not, since a machine may have
    /// none.
    pub(super) fn have_reported(&self) -> bool {
        let expected =
            self.slots.iter().filter(|slot| self.supervised.has_configured_listeners() || !is_ipv6(&slot.address));
        expected.filter_map(|slot| slot.listener).all(|id| self.active.iter().any(|(active, _)| *active == id))
    }

    /// Tries again to listen on the ports of the crashed task. After [`PORT_WAIT`], it tries the configured address instead,
    /// or any free port if none is configured.
    pub(super) fn retry(&mut self, swarm: &mut Swarm<Behaviour>, now: Instant) {
        for (nth, slot) in self.slots.iter_mut().enumerate() {
            let Some(retry) = &mut slot.retry else { continue };
            let is_wait_over = now.saturating_duration_since(retry.since) >= PORT_WAIT;
            if is_wait_over && let Some(initial) = self.supervised.initial_listen_addresses().into_iter().nth(nth) {
                slot.address = initial;
            }
            // No socket has held the port since the crash, so it may be taken.
            let check_port = true;
            match listen_on(swarm, &slot.address, check_port) {
                Ok(listener) => {
                    info!(address = %slot.address, "listening again");
                    slot.listener = Some(listener);
                    slot.retry = None;
                }
                Err(error) if is_wait_over && !retry.warned => {
                    retry.warned = true;
                    self.supervised.out.warn(Code::ListenFailed, format!("{error}; trying again every second"));
                }
                Err(_) => {}
            }
        }
    }

    /// Whether this listener is a reservation at a relay, as opposed to a port on this machine. To libp2p both are
    /// listeners, but only ports have a slot here.
    pub(super) fn is_reservation(&self, listener: ListenerId) -> bool {
        self.slots.iter().all(|slot| slot.listener != Some(listener))
    }

    pub(super) fn is_retrying(&self) -> bool {
        self.slots.iter().any(|slot| slot.retry.is_some())
    }

    pub(super) fn add_address(&mut self, listener: ListenerId, address: Multiaddr) {
        let slot = self.slots.iter_mut().find(|slot| slot.listener == Some(listener));
        if let Some(slot) = slot
            && let Some(chosen) = port(&address)
        {
            slot.address = with_chosen_port(&slot.address, chosen);
            self.save();
        }
        self.active.push((listener, address));
        self.active.sort_by_key(|(_, address)| is_ipv6(address));
    }

    /// Removes an address. Returns its IP address if nothing listens there any more.
    pub(super) fn remove_address(&mut self, listener: ListenerId, address: &Multiaddr) -> Option<IpAddr> {
        self.active.retain(|(id, active)| (*id, active) != (listener, address));
        ip(address).filter(|gone| self.addresses().all(|other| ip(other) != Some(*gone)))
    }

    pub(super) fn closed(&mut self, listener: ListenerId) {
        self.active.retain(|(id, _)| *id != listener);
    }

    fn save(&self) {
        self.supervised.set_listened(self.slots.iter().map(|slot| slot.address.clone()).collect());
    }
}

fn is_ipv6(address: &Multiaddr) -> bool {
    ip(address).is_some_and(|ip| ip.is_ipv6())
}

/// Starts a listener. If `check_port` is set, checks first whether the port is free.
pub(crate) fn listen_on(
    swarm: &mut Swarm<impl NetworkBehaviour>,
    address: &Multiaddr,
    check_port: bool,
) -> Result<ListenerId, NetError> {
    if check_port {
        check_port_is_free(address)?;
    }
    swarm.listen_on(address.clone()).map_err(|error| listen_error(address, &error))
}

/// Checks whether a port is free. This is necessary for two reasons. The TCP transport shares its ports (`SO_REUSEPORT`), so
/// it would silently listen beside another program of the same user, and each would get some of the other's connections. And
/// the QUIC transport wraps the system's error beyond recognition.
fn check_port_is_free(address: &Multiaddr) -> Result<(), NetError> {
    let Some(ip) = ip(address) else { return Ok(()) };
    let bound = match address.iter().nth(1) {
        Some(Protocol::Tcp(port @ 1..)) => port::bind((ip, port).into(), Type::STREAM),
        Some(Protocol::Udp(port @ 1..)) => port::bind((ip, port).into(), Type::DGRAM),
        _ => return Ok(()),
    };
    bound.map(drop).map_err(|error| NetError::Listen { address: address.clone(), cause: io_cause(&error) })
}

fn port(address: &Multiaddr) -> Option<u16> {
    address.iter().find_map(|part| match part {
        Protocol::Tcp(port) | Protocol::Udp(port) => Some(port),
        _ => None,
    })
}

/// Replaces the port 0, which leaves the choice to the system. Any other port stays.
fn with_chosen_port(address: &Multiaddr, port: u16) -> Multiaddr {
    let with_port = |part| match part {
        Protocol::Tcp(0) => Protocol::Tcp(port),
        Protocol::Udp(0) => Protocol::Udp(port),
        part => part,
    };
    address.iter().map(with_port).collect()
}

#[cfg(test)]
mod tests {
    use std::{net::UdpSocket, sync::Arc};

    use futures::StreamExt;
    use libp2p::identity::Keypair;
    use tokio::sync::{mpsc, watch};

    use super::*;
    use crate::net::swarm::NetworkTask;
    use crate::net::{
        NetConfig, NetEvent,
        counters::LiveCounters,
        discovery::members::Members,
        entered::Entered,
        swarm::{TaskOutputs, start, supervision::Supervised},
        tests::help::soon,
    };

    /// Restarts a task whose previous port `taken` is in use. The node was configured to listen on `first`.
    async fn restarted(first: &Multiaddr, taken: &Multiaddr) -> (Box<NetworkTask>, mpsc::Receiver<NetEvent>) {
        let (events, heard) = mpsc::channel(100);
        let counting = Arc::<LiveCounters>::default();
        let out = TaskOutputs {
            events,
            listeners: watch::channel(Vec::new()).0,
            peers: watch::channel(Vec::new()).0,
            counting,
        };
        let config = NetConfig { listen: vec![first.clone()], ..NetConfig::default() };
        let keypair = Keypair::generate_ed25519();
        let members = Members::new(keypair.public().to_peer_id());
        let supervised = Arc::new(Supervised::new(keypair, config, out, Entered::default(), members));
        let mut task = start::task(&supervised, vec![taken.clone()], Start::Again).await.unwrap();
        task.listeners.retry(&mut task.swarm, Instant::now());
        assert!(task.listeners.active.is_empty());
        (task, heard)
    }

    /// Returns the address on which the task listens, as soon as it does.
    async fn listens(task: &mut NetworkTask) -> Multiaddr {
        while task.listeners.active.is_empty() {
            let event = soon("an address", task.swarm.select_next_some()).await;
            task.on_swarm_event(event);
        }
        task.listeners.active[0].1.clone()
    }

    fn taken() -> (UdpSocket, Multiaddr) {
        let socket = UdpSocket::bind(("127.0.0.1", 0)).unwrap();
        let port = socket.local_addr().unwrap().port();
        (socket, format!("/ip4/127.0.0.1/udp/{port}/quic-v1").parse().unwrap())
    }

    #[tokio::test]
    async fn taken_port_is_reported_once_and_used_when_free() {
        let (socket, address) = taken();
        let (mut task, mut heard) = restarted(&address, &address).await;
        assert!(heard.try_recv().is_err(), "it may be a moment");
        for _ in 0..3 {
            task.listeners.retry(&mut task.swarm, Instant::now() + PORT_WAIT);
        }
        let Ok(NetEvent::Warning { code, message }) = heard.try_recv() else { panic!("nothing is told") };
        assert_eq!(code, Code::ListenFailed);
        assert!(message.starts_with(&format!("cannot listen on {address}: port already in use")), "{message}");
        assert!(heard.try_recv().is_err(), "it is told once");
        drop(socket);
        task.listeners.retry(&mut task.swarm, Instant::now());
        assert_eq!(listens(&mut task).await, address);
        assert!(task.listeners.slots.iter().all(|slot| slot.retry.is_none()));
    }

    #[tokio::test]
    async fn optional_port_falls_back_to_another() {
        let (_socket, address) = taken();
        let (mut task, mut heard) = restarted(&"/ip4/127.0.0.1/udp/0/quic-v1".parse().unwrap(), &address).await;
        task.listeners.retry(&mut task.swarm, Instant::now() + PORT_WAIT);
        let chosen = listens(&mut task).await;
        assert_ne!(chosen, address);
        assert_eq!(task.supervised.listened(), [chosen], "after the next crash it is to be found there");
        let warned = std::iter::from_fn(|| heard.try_recv().ok());
        assert!(!warned.into_iter().any(|event| matches!(event, NetEvent::Warning { .. })));
    }

    #[test]
    fn only_an_open_port_is_set() {
        let check = |address: &str, expect: &str| {
            assert_eq!(with_chosen_port(&address.parse().unwrap(), 4711).to_string(), expect);
        };
        check("/ip4/0.0.0.0/tcp/0", "/ip4/0.0.0.0/tcp/4711");
        check("/ip4/0.0.0.0/udp/0/quic-v1", "/ip4/0.0.0.0/udp/4711/quic-v1");
        check("/ip6/::1/tcp/9", "/ip6/::1/tcp/9");
    }
}
