//! The network task's use of relays: a [`link`] to each, [`circuits`] to the peers that they list, and which peers are [`far`].

mod circuits;
pub(super) mod far;
mod link;

use std::{
    collections::{BTreeMap, HashMap},
    time::{Duration, Instant},
};

use futures::{StreamExt, future::BoxFuture, stream::FuturesUnordered};
use libp2p::{
    Multiaddr, PeerId, Swarm,
    multiaddr::Protocol,
    relay::outbound::hop::ConnectError,
    request_response::{Event, Message, OutboundRequestId},
    swarm::{
        ConnectionId, DialError, SwarmEvent,
        dial_opts::{DialOpts, PeerCondition},
    },
};
use tokio::{
    sync::{oneshot, watch},
    time::sleep_until,
};
use tracing::debug;

use self::{
    circuits::Circuits,
    link::{Io, Link, Resolved},
};
use super::{
    Task,
    behaviour::{Behaviour, BehaviourEvent},
    dialling::dial_cause,
    peers::Path,
};
use crate::net::{
    address::{is_circuit, is_routable},
    relay::{
        Links, RelayIds, Wanted,
        wire::{Request, Response},
    },
};

pub(super) struct Relays {
    ids: RelayIds,
    wanted: watch::Receiver<BTreeMap<PeerId, Wanted>>,
    links: BTreeMap<PeerId, Link>,
    resolving: FuturesUnordered<BoxFuture<'static, Resolved>>,
    circuits: Circuits,
    /// When each peer last had a circuit or a punched connection.
    was_far: BTreeMap<PeerId, Instant>,
    /// The node's requests to mailboxes. It bounds their number.
    mail: HashMap<OutboundRequestId, oneshot::Sender<Response>>,
    deadline: Option<Instant>,
}

pub(super) enum Due {
    Wanted,
    Resolved(Resolved),
    Deadline,
}

impl Relays {
    pub(super) fn new(ids: RelayIds, shared: &Links) -> Self {
        let mut wanted = shared.wanted.subscribe();
        wanted.mark_changed();
        let (links, resolving, circuits, was_far, mail, deadline) = Default::default();
        Self { ids, wanted, links, resolving, circuits, was_far, mail, deadline }
    }

    /// Waits until there is something to do. Cancel safe.
    pub(super) async fn due(&mut self) -> Due {
        tokio::select! {
            _ = self.wanted.changed() => Due::Wanted,
            Some(resolved) = self.resolving.next() => Due::Resolved(resolved),
            () = sleep_until(self.deadline.unwrap_or_else(Instant::now).into()), if self.deadline.is_some() => Due::Deadline,
        }
    }

    /// Has the deadline worked out anew.
    fn changed(&mut self) {
        self.deadline = Some(Instant::now());
    }
}

/// Dials from the port on which this node listens, whatever other connections there are.
fn dial(swarm: &mut Swarm<Behaviour>, peer: PeerId, address: Multiaddr) -> Result<ConnectionId, DialError> {
    let opts = DialOpts::peer_id(peer).addresses(vec![address]).condition(PeerCondition::Always).build();
    let id = opts.connection_id();
    swarm.dial(opts).map(|()| id)
}

impl Task {
    fn with_link<T>(&mut self, relay: &PeerId, work: impl FnOnce(&mut Link, &mut Io<'_>) -> T) -> Option<T> {
        let mut parts = self.listeners.addresses().flatten();
        let quic_port = parts.find_map(|part| if let Protocol::Udp(port) = part { Some(port) } else { None });
        let mut io = Io { swarm: &mut self.swarm, ends: &self.ends, out: &self.out, quic_port };
        let link = self.relays.links.get_mut(relay)?;
        let result = work(link, &mut io);
        if link.status.welcome.is_none() {
            self.relays.circuits.list(Instant::now(), *relay, &[], |_| false);
        }
        self.swarm.behaviour_mut().punch.observed =
            self.relays.links.values().flat_map(Link::observed).cloned().collect();
        self.relays.changed();
        Some(result)
    }

    fn with_links(&mut self, mut work: impl FnMut(&mut Link, &mut Io<'_>)) {
        for relay in self.relays.links.keys().copied().collect::<Vec<_>>() {
            self.with_link(&relay, &mut work);
        }
    }

    pub(super) fn on_relays_due(&mut self, due: Due) {
        match due {
            Due::Wanted => self.follow_wanted(),
            Due::Resolved((relay, found)) => _ = self.with_link(&relay, |link, io| link.resolved(io, found)),
            Due::Deadline => {}
        }
        let (now, mut resolving) = (Instant::now(), Vec::new());
        self.with_links(|link, io| {
            if link.deadline().is_some_and(|due| due <= now) {
                resolving.extend(link.wake(io));
            }
        });
        self.relays.resolving.extend(resolving);
        self.dial_circuits(now);
        let Relays { links, circuits, deadline, .. } = &mut self.relays;
        *deadline = links.values().filter_map(Link::deadline).chain(circuits.deadline()).min();
        let status = links.iter().map(|(relay, link)| (*relay, link.status.clone())).collect();
        self.supervised.links.status.send_if_modified(|old| std::mem::replace(old, status) != *old);
        self.report_far();
    }

    fn follow_wanted(&mut self) {
        let wanted = self.relays.wanted.borrow_and_update().clone();
        let unwanted: Vec<PeerId> = self.relays.links.keys().filter(|it| !wanted.contains_key(it)).copied().collect();
        for relay in unwanted {
            self.with_link(&relay, |link, io| link.close(io, Duration::ZERO));
            self.relays.links.remove(&relay);
        }
        for (relay, wanted) in wanted {
            self.relays.ids.add(relay);
            self.relays.links.entry(relay).or_insert_with(|| Link::new(relay));
            self.with_link(&relay, |link, io| link.want(io, wanted));
        }
    }

    fn dial_circuits(&mut self, now: Instant) {
        while let Some((peer, relay)) = self.relays.circuits.next(now) {
            if self.peers.path(&peer).is_some_and(|path| path != Path::Circuit) {
                continue;
            }
            let address = self.relays.links.get(&relay).and_then(Link::circuit_address);
            match address.map(|address| dial(&mut self.swarm, peer, address)) {
                Some(Ok(id)) => self.relays.circuits.dialled(id, peer, relay),
                _ => self.relays.circuits.failed(now, &peer),
            }
        }
    }

    pub(super) fn ask_relay(&mut self, relay: PeerId, request: Request, reply: oneshot::Sender<Response>) {
        if self.relays.links.get(&relay).is_some_and(|link| link.status.welcome.is_some()) {
            self.relays.mail.insert(self.swarm.behaviour_mut().link.requests.send_request(&relay, request), reply);
        }
    }

    /// Handles what an event means for relays. Returns whether it concerns nothing else.
    pub(super) fn is_for_relays(&mut self, event: &SwarmEvent<BehaviourEvent>) -> bool {
        match event {
            SwarmEvent::ConnectionEstablished { peer_id, connection_id, .. } if self.relays.ids.has(peer_id) => {
                if self.with_link(peer_id, |link, io| link.opened(io, *connection_id)) != Some(true) {
                    self.swarm.close_connection(*connection_id);
                    // The user may have given it to `--connect`, too.
                    self.on_dial_error(*connection_id, DialError::Aborted);
                }
                return true;
            }
            SwarmEvent::ConnectionClosed { peer_id, connection_id, .. } => {
                self.with_link(peer_id, |link, io| link.ended(io, *connection_id, None));
            }
            SwarmEvent::OutgoingConnectionError { peer_id: Some(peer), connection_id, error } => {
                self.with_link(peer, |link, io| link.ended(io, *connection_id, Some(error)));
                if let Some((peer, relay)) = self.relays.circuits.dial_ended(*connection_id) {
                    debug!(%peer, %error, "no circuit");
                    self.relays.circuits.failed(Instant::now(), &peer);
                    self.relays.changed();
                    // The transports wrap the error in types that cannot be named.
                    if dial_cause(error) == ConnectError::ResourceLimitExceeded.to_string() {
                        self.with_link(&relay, |link, io| link.note_circuit(io, true));
                    }
                }
            }
            SwarmEvent::NewListenAddr { listener_id, address } => {
                if is_routable(address) && !is_circuit(address) {
                    self.with_links(Link::hurry);
                }
                return !self.listeners.has(*listener_id);
            }
            SwarmEvent::ListenerClosed { listener_id, .. } => {
                self.with_links(|link, _| link.listener_closed(*listener_id));
                return !self.listeners.has(*listener_id);
            }
            _ => {}
        }
        false
    }

    pub(super) fn on_link(&mut self, event: Event<Request, Response>) {
        let (relay, id, response) = match event {
            Event::Message { peer, message: Message::Response { request_id, response }, .. } => {
                (peer, request_id, Some(response))
            }
            Event::OutboundFailure { peer, request_id, error, .. } => {
                debug!(relay = %peer, %error, "a relay does not answer");
                (peer, request_id, None)
            }
            _ => return,
        };
        if let Some(reply) = self.relays.mail.remove(&id) {
            // This fails if the caller no longer waits.
            return drop(response.map(|response| reply.send(response)));
        }
        let Some(Some((news, has_moved))) = self.with_link(&relay, |link, io| link.answered(io, id, response)) else {
            return;
        };
        if has_moved {
            // Their holes are in another router. QUIC would take 9 s to notice.
            let punched = self.peers.all().filter(|peer| self.peers.path(peer) == Some(Path::Punched));
            punched.copied().collect::<Vec<_>>().into_iter().for_each(|peer| self.cut_off(peer));
        }
        if let Some(listed) = news.peers {
            self.relays.circuits.list(Instant::now(), relay, &listed, |peer| self.dialer.has_found(peer));
        }
    }
}
