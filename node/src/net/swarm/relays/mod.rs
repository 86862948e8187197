//! The network task's use of relays: a [`link`] to each, [`circuits`] to the peers that they list, and which peers are [`far`].
//!
//! A *link* is this node's connection to a relay. A *circuit* is a connection to a peer through the relay. Over a circuit,
//! the two nodes try to *punch* a hole through their routers, which gives them a direct connection.

mod circuits;
pub(super) mod far;
mod file_queue;
mod link;

use std::{collections::HashMap, time::Instant};

use futures::{StreamExt, future::BoxFuture, stream::FuturesUnordered};
use libp2p::{
    Multiaddr, PeerId, Swarm,
    core::upgrade::NegotiationError,
    relay::outbound::hop::ConnectError,
    request_response::{Event, Message, OutboundFailure, OutboundRequestId},
    swarm::{
        ConnectionId, DialError, SwarmEvent,
        dial_opts::{DialOpts, PeerCondition},
    },
};
use tokio::sync::{oneshot, watch};
use tracing::debug;

use self::{
    circuits::Circuits,
    file_queue::QueuedRequest,
    link::{LinkIo, LinkNews, NO_PAUSE, RelayLink, Resolved},
};
use super::{
    NetworkTask,
    behaviour::{Behaviour, BehaviourEvent},
    dialling::dial_cause,
    peers::Path,
};
use crate::net::{
    address::{is_circuit, is_routable},
    deadline::sleep_until_some,
    relay::{
        Links, RelayIds, WantedLink,
        wire::{Request, Response},
    },
};
use crate::util::sorted_map::SortedMap;

pub(super) struct Relays {
    ids: RelayIds,
    wanted: watch::Receiver<SortedMap<PeerId, WantedLink>>,
    links: SortedMap<PeerId, RelayLink>,
    resolving: FuturesUnordered<BoxFuture<'static, Resolved>>,
    circuits: Circuits,
    /// When each peer last had a circuit or a punched connection.
    was_far: SortedMap<PeerId, Instant>,
    /// The node's requests to mailboxes. The callers in the node limit how many are open.
    mail: HashMap<OutboundRequestId, oneshot::Sender<Response>>,
    deadline: Option<Instant>,
}

pub(super) enum RelayWork {
    Wanted,
    Resolved(Resolved),
    Deadline,
}

impl Relays {
    pub(super) fn new(ids: RelayIds, shared: &Links) -> Self {
        let mut wanted = shared.wanted.subscribe();
        // After a crash, the new task must restore the links that are wanted already.
        wanted.mark_changed();
        Self {
            ids,
            wanted,
            links: SortedMap::new(),
            resolving: FuturesUnordered::new(),
            circuits: Circuits::default(),
            was_far: SortedMap::new(),
            mail: HashMap::new(),
            deadline: None,
        }
    }

    /// Waits until there is something to do. Cancel safe.
    pub(super) async fn due(&mut self) -> RelayWork {
        tokio::select! {
            _ = self.wanted.changed() => RelayWork::Wanted,
            Some(resolved) = self.resolving.next() => RelayWork::Resolved(resolved),
            () = sleep_until_some(self.deadline) => RelayWork::Deadline,
        }
    }

    /// Wakes the network task at once, which then computes the real deadline.
    fn reschedule(&mut self) {
        self.deadline = Some(Instant::now());
    }
}

/// Dials from the port on which this node listens, whatever other connections there are.
fn dial(swarm: &mut Swarm<Behaviour>, peer: PeerId, address: Multiaddr) -> Result<ConnectionId, DialError> {
    let opts = DialOpts::peer_id(peer).addresses(vec![address]).condition(PeerCondition::Always).build();
    let id = opts.connection_id();
    swarm.dial(opts).map(|()| id)
}

impl NetworkTask {
    /// Runs `work` on the link to a relay, and updates what depends on the link. Returns `None` if there is no such link.
    fn with_link<T>(&mut self, relay: &PeerId, work: impl FnOnce(&mut RelayLink, &mut LinkIo<'_>) -> T) -> Option<T> {
        let quic_port = self.listeners.quic_port();
        let mut io = LinkIo { swarm: &mut self.swarm, teardown: &self.teardown, out: &self.out, quic_port };
        let link = self.relays.links.get_mut(relay)?;
        let result = work(link, &mut io);
        if !link.is_served() {
            self.relays.circuits.clear_peers_of(relay);
        }
        self.swarm.behaviour_mut().punch.observed =
            self.relays.links.values().flat_map(RelayLink::observed).cloned().collect();
        self.relays.reschedule();
        Some(result)
    }

    fn with_links(&mut self, mut work: impl FnMut(&mut RelayLink, &mut LinkIo<'_>)) {
        for relay in self.relays.links.keys().copied().collect::<Vec<_>>() {
            self.with_link(&relay, &mut work);
        }
    }

    pub(super) fn on_relays_due(&mut self, due: RelayWork) {
        match due {
            RelayWork::Wanted => self.follow_wanted(),
            RelayWork::Resolved(resolved) => {
                let relay = resolved.relay;
                self.with_link(&relay, |link, io| link.on_resolved(io, resolved));
            }
            RelayWork::Deadline => {}
        }
        let now = Instant::now();
        let mut resolving = Vec::new();
        self.with_links(|link, io| {
            if link.deadline().is_some_and(|due| due <= now) {
                resolving.extend(link.wake(io));
            }
        });
        self.relays.resolving.extend(resolving);
        self.dial_circuits(now);
        let Relays { links, circuits, deadline, .. } = &mut self.relays;
        *deadline = links.values().filter_map(RelayLink::deadline).chain(circuits.deadline()).min();
        let status: SortedMap<_, _> = links.iter().map(|(relay, link)| (*relay, link.status.clone())).collect();
        self.supervised.links.status.send_if_modified(|current| {
            let has_changed = *current != status;
            *current = status;
            has_changed
        });
        self.report_far();
    }

    fn follow_wanted(&mut self) {
        let wanted = self.relays.wanted.borrow_and_update().clone();
        let unwanted: Vec<PeerId> =
            self.relays.links.keys().filter(|relay| !wanted.contains_key(relay)).copied().collect();
        for relay in unwanted {
            self.with_link(&relay, |link, io| link.close(io, NO_PAUSE));
            self.relays.links.remove(&relay);
        }
        for (relay, wanted_link) in wanted {
            self.relays.ids.add(relay);
            self.relays.links.entry(relay).or_insert_with(|| RelayLink::new(relay));
            self.with_link(&relay, |link, io| link.want(io, wanted_link));
        }
    }

    fn dial_circuits(&mut self, now: Instant) {
        while let Some((peer, relay)) = self.relays.circuits.next(now) {
            let is_direct = matches!(self.peers.path(&peer), Some(Path::Ordinary | Path::Punched));
            if is_direct {
                continue;
            }
            let Some(address) = self.relays.links.get(&relay).and_then(RelayLink::circuit_address) else {
                self.relays.circuits.failed(now, &peer);
                continue;
            };
            match dial(&mut self.swarm, peer, address) {
                Ok(id) => self.relays.circuits.dialled(id, peer, relay),
                Err(_) => self.relays.circuits.failed(now, &peer),
            }
        }
    }

    /// If the relay does not serve this node or such a request, `reply` is dropped, which tells the caller.
    pub(super) fn ask_relay(&mut self, relay: PeerId, request: Request, reply: oneshot::Sender<Response>) {
        let Some(link) = self.relays.links.get_mut(&relay).filter(|link| link.is_served()) else { return };
        let is_for_file = matches!(request, Request::File { .. });
        if !is_for_file {
            let id = self.swarm.behaviour_mut().link.requests.send_request(&relay, request);
            self.relays.mail.insert(id, reply);
        } else if link.status.max_file.is_some() {
            link.files.push(QueuedRequest { request, reply });
            self.send_file_requests(relay);
        }
    }

    fn send_file_requests(&mut self, relay: PeerId) {
        let Some(link) = self.relays.links.get_mut(&relay) else { return };
        while let Some(QueuedRequest { request, reply }) = link.files.pop() {
            let id = self.swarm.behaviour_mut().link.requests.send_request(&relay, request);
            link.files.note_sent(id);
            self.relays.mail.insert(id, reply);
        }
    }

    /// Handles what an event means for relays. Returns true if the rest of the task must not see the event.
    pub(super) fn intercept_for_relays(&mut self, event: &SwarmEvent<BehaviourEvent>) -> bool {
        match event {
            SwarmEvent::ConnectionEstablished { peer_id, connection_id, .. } if self.relays.ids.has(peer_id) => {
                let is_wanted =
                    self.with_link(peer_id, |link, io| link.on_connected(io, *connection_id)).unwrap_or(false);
                if !is_wanted {
                    self.swarm.close_connection(*connection_id);
                    // If the user has given the relay's address to `--connect`, the dialler waits for this connection's
                    // outcome.
                    self.on_dial_error(*connection_id, DialError::Aborted);
                }
                return true;
            }
            // No need to tell relays from peers here: a peer has no link, and the rest of the task ignores the end of a
            // connection that it has not seen open.
            SwarmEvent::ConnectionClosed { peer_id, connection_id, .. } => {
                self.with_link(peer_id, |link, io| link.on_ended(io, *connection_id, None));
            }
            SwarmEvent::OutgoingConnectionError { peer_id: Some(peer_id), connection_id, error } => {
                self.with_link(peer_id, |link, io| link.on_ended(io, *connection_id, Some(error)));
                if let Some((peer, relay)) = self.relays.circuits.take_dial(*connection_id) {
                    debug!(%peer, %error, "no circuit");
                    self.relays.circuits.failed(Instant::now(), &peer);
                    self.relays.reschedule();
                    // The texts are compared, because the transports wrap the error in types that cannot be named.
                    if dial_cause(error) == ConnectError::ResourceLimitExceeded.to_string() {
                        self.with_link(&relay, |link, io| link.note_circuit_refused(io));
                    }
                }
            }
            // libp2p reports a reservation at a relay as a listener. It must not count among this node's addresses.
            SwarmEvent::NewListenAddr { listener_id, address } => {
                let is_new_network = is_routable(address) && !is_circuit(address);
                if is_new_network {
                    self.with_links(RelayLink::hurry);
                }
                return self.listeners.is_reservation(*listener_id);
            }
            SwarmEvent::ListenerClosed { listener_id, .. } => {
                self.with_links(|link, _| link.listener_closed(*listener_id));
                return self.listeners.is_reservation(*listener_id);
            }
            _ => {}
        }
        false
    }

    pub(super) fn on_link(&mut self, event: Event<Request, Response>) {
        match event {
            Event::Message { peer, message: Message::Response { request_id, response }, .. } => {
                self.on_relay_response(peer, request_id, Some(response));
            }
            Event::OutboundFailure { peer, request_id, error, .. } => {
                if is_protocol_refused(&error) {
                    self.with_link(&peer, |link, io| link.on_other_version(io));
                }
                debug!(relay = %peer, %error, "a relay does not answer");
                self.on_relay_response(peer, request_id, None);
            }
            _ => {}
        }
    }

    /// Handles the end of a request to a relay. `response` is `None` if the request has failed.
    fn on_relay_response(&mut self, relay: PeerId, id: OutboundRequestId, response: Option<Response>) {
        if let Some(reply) = self.relays.mail.remove(&id) {
            if let Some(response) = response {
                // This fails if the caller no longer waits.
                let _ = reply.send(response);
            }
            if let Some(link) = self.relays.links.get_mut(&relay) {
                link.files.note_ended(id);
            }
            self.send_file_requests(relay);
            return;
        }
        let heard = self.with_link(&relay, |link, io| link.on_response(io, id, response));
        let Some(LinkNews { news, has_moved }) = heard.flatten() else { return };
        if has_moved {
            // Punched connections lead through the router of the previous network. QUIC would take 9 s to notice.
            let punched = self.peers.all().filter(|peer| self.peers.path(peer) == Some(Path::Punched));
            let punched: Vec<PeerId> = punched.copied().collect();
            for peer in punched {
                self.cut_off(peer);
            }
        }
        if let Some(listed) = news.peers {
            self.relays.circuits.set_peers_of(Instant::now(), relay, &listed, |peer| self.dialer.has_found(peer));
        }
    }
}

/// A request is sent before its protocol is confirmed, so a refusal shows when the response is read.
fn is_protocol_refused(failure: &OutboundFailure) -> bool {
    let OutboundFailure::Io(error) = failure else { return false };
    matches!(error.get_ref().and_then(|cause| cause.downcast_ref()), Some(NegotiationError::Failed))
}
