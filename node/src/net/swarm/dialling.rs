//! Carries out the dialler's decisions: resolves names, dials, and keeps the address book up to date.

use std::{
    collections::VecDeque,
    io,
    net::IpAddr,
    time::{Duration, Instant},
};

use futures::{FutureExt, future::BoxFuture, stream::FuturesUnordered};
use libp2p::{
    Multiaddr, PeerId, TransportError,
    swarm::{
        ConnectionId, DialError, SwarmEvent,
        dial_opts::{DialOpts, PeerCondition},
    },
};
use tracing::debug;

use super::{NetworkTask, behaviour::BehaviourEvent, peers::Path};
use crate::{
    model::error::Code,
    net::{
        NetEvent,
        address::{dialable, dialable_or_named, ip, is_routable, name, tcp},
        discovery::{
            dial::{AnnouncedBy, Dial, Failure, Reason, Target},
            resolver::resolve,
            rundir::{Neighbours, RunDirEvent},
        },
        error::ConnectError,
    },
    util::{sorted_map::SortedMap, time::now_ms},
};

/// How long a host may take to answer a dial over TCP, before the fallback is dialled. The host's system gives that answer,
/// however busy its node is.
const FALLBACK_DELAY: Duration = Duration::from_millis(150);

/// A dial, and the addresses of its host's name.
pub(super) type Resolved = (Dial, io::Result<Vec<Multiaddr>>);

/// The dials in progress. The dialler limits their number.
#[derive(Default)]
pub(super) struct Dials {
    pub(super) resolving: FuturesUnordered<BoxFuture<'static, Resolved>>,
    /// Each with the addresses to try if this one fails.
    connecting: SortedMap<ConnectionId, (Dial, Vec<Multiaddr>)>,
    /// The dials over TCP, each with the time of its fallback. The earliest comes first.
    fallback_times: VecDeque<(Instant, ConnectionId)>,
    /// The fallbacks in progress, each with the dial that it completes if it succeeds first.
    fallbacks: SortedMap<ConnectionId, Option<ConnectionId>>,
    /// The hosts of the incoming handshakes over TCP. The transport limits their number.
    incoming: SortedMap<ConnectionId, IpAddr>,
    /// The bare addresses that a person has given, and that have not worked since.
    unreached: Vec<Multiaddr>,
}

impl Dials {
    pub(super) fn has(&self, connection: ConnectionId) -> bool {
        self.connecting.contains_key(&connection) || self.fallbacks.contains_key(&connection)
    }

    pub(super) fn fallback_deadline(&self) -> Option<Instant> {
        self.fallback_times.front().map(|(at, _)| *at)
    }

    /// Keeps track of the incoming handshakes. Those over QUIC do not count, because their sender may be forged.
    pub(super) fn note_incoming(&mut self, event: &SwarmEvent<BehaviourEvent>) {
        match event {
            SwarmEvent::IncomingConnection { connection_id, send_back_addr, .. } => {
                if let Some(remote) = tcp(send_back_addr) {
                    self.incoming.insert(*connection_id, remote.ip());
                }
            }
            SwarmEvent::ConnectionEstablished { connection_id, .. }
            | SwarmEvent::IncomingConnectionError { connection_id, .. } => {
                self.incoming.remove(connection_id);
            }
            _ => {}
        }
    }

    /// Removes the dial that a new connection completes. Returns `None` if there is none.
    fn complete(&mut self, connection: ConnectionId) -> Option<Dial> {
        let Some(fallback_of) = self.fallbacks.remove(&connection) else {
            return self.connecting.remove(&connection).map(|(dial, _)| dial);
        };
        let overtaken = fallback_of?;
        let (dial, _) = self.connecting.remove(&overtaken)?;
        // libp2p cannot call off a single dial, so the overtaken one goes on.
        self.fallbacks.insert(overtaken, None);
        Some(dial)
    }
}

impl NetworkTask {
    pub(super) fn want(&mut self, address: Multiaddr, reason: Reason) -> Result<(), ConnectError> {
        self.dialer.want(Instant::now(), &address, reason)?;
        if reason == Reason::GivenToRemember
            && let Some(dialable) = dialable_or_named(&address)
            && !self.dials.unreached.contains(&dialable.address)
        {
            self.dials.unreached.push(dialable.address);
        }
        self.supervised.add_wanted(address, reason);
        self.note_given();
        Ok(())
    }

    /// Reports the given addresses at which a peer has answered.
    pub(super) fn report_reached(&mut self) {
        let works = |given: &mut Multiaddr| {
            self.dialer.working().any(|(address, peer, _)| address == given && self.peers.is_ready(&peer))
        };
        for address in self.dials.unreached.extract_if(.., works) {
            self.out.event(NetEvent::Reached { address });
        }
    }

    /// Stops dialling an address. Returns whether it was dialled or remembered.
    pub(super) fn forget(&mut self, address: &Multiaddr) -> bool {
        let Some(bare) = dialable_or_named(address).map(|dialable| dialable.address) else { return false };
        self.supervised.remove_wanted(&bare);
        self.dials.unreached.retain(|given| *given != bare);
        let was_dialled = self.dialer.unwant(&bare);
        let was_remembered = self.supervised.book().forget(&bare);
        was_dialled || was_remembered
    }

    pub(super) fn on_run_dir(&mut self, event: RunDirEvent) {
        match event {
            RunDirEvent::Unusable(why) => self.out.warn(Code::RunDirUnusable, why),
            RunDirEvent::Neighbours(neighbours) => self.on_neighbours(neighbours),
        }
    }

    fn on_neighbours(&mut self, neighbours: Neighbours) {
        let now = Instant::now();
        // The nodes in the first listing have started before this one.
        let are_older = self.dialer.begin_listing();

        let own: Vec<_> = self.listeners.addresses().filter_map(ip).collect();
        for (peer, addresses) in neighbours {
            // Use only addresses that lead back to this machine. Loopback is preferred, because it works without any
            // network.
            let has_loopback = addresses.iter().any(is_loopback);
            for address in &addresses {
                let is_own = ip(address).is_some_and(|ip| own.contains(&ip));
                if is_loopback(address) || (!has_loopback && is_own) {
                    self.dialer.note_announced(now, AnnouncedBy::Machine, peer, address);
                }
            }
            self.dialer.note_start_order(now, &peer, are_older);
        }
    }

    pub(super) fn dial_due(&mut self) {
        while let Some(dial) = self.dialer.next(Instant::now()) {
            let address = dial.address.clone();
            if name(&address).is_some() {
                self.dials.resolving.push(async move { (dial, resolve(&address).await) }.boxed());
            } else if self.yields_to_incoming(&dial) {
                self.dialer.on_failure(Instant::now(), &dial.target, &address, Failure::Unneeded);
            } else {
                self.dial(dial, vec![address]);
            }
        }
        let now = Instant::now();
        while let Some((_, connection)) = self.dials.fallback_times.pop_front_if(|(at, _)| *at <= now) {
            self.dial_fallback(connection);
        }
    }

    /// Whether the peer is the one to dial, and seems to be doing so. A slow handshake must not cause a second connection.
    fn yields_to_incoming(&self, dial: &Dial) -> bool {
        let Target::Found(peer) = &dial.target else { return false };
        let is_peers_turn = peer < self.swarm.local_peer_id() && !is_loopback(&dial.address);
        is_peers_turn && self.dials.incoming.values().any(|host| ip(&dial.address) == Some(*host))
    }

    /// Dials the fallback of a dial over TCP, unless its host has answered.
    fn dial_fallback(&mut self, connection: ConnectionId) {
        let Some((dial, _)) = self.dials.connecting.get(&connection) else { return };
        let has_answered = tcp(&dial.address).is_some_and(|remote| self.teardown.local_end(remote).is_some());
        if has_answered {
            return;
        }
        let Some(address) = self.dialer.fall_back(dial) else { return };
        let opts = options(dial.peer, address, PeerCondition::Always);
        let fallback = opts.connection_id();
        match self.swarm.dial(opts) {
            Ok(()) => {
                self.dials.fallbacks.insert(fallback, Some(connection));
            }
            Err(error) => debug!(%error, "a dial has no fallback"),
        }
    }

    pub(super) fn on_resolved(&mut self, (dial, addresses): Resolved) {
        match addresses {
            Ok(addresses) => self.dial(dial, addresses),
            Err(error) => {
                let error = DialError::Transport(vec![(dial.address.clone(), TransportError::Other(error))]);
                self.dial_failed(dial, &error);
            }
        }
    }

    fn dial(&mut self, dial: Dial, addresses: Vec<Multiaddr>) {
        self.dial_or_fail(dial, addresses, DialError::NoAddresses);
    }

    /// Dials the first of these addresses that the swarm accepts. If there is none, the dial has failed with the latest
    /// `error`.
    fn dial_or_fail(&mut self, dial: Dial, mut addresses: Vec<Multiaddr>, mut error: DialError) {
        while !addresses.is_empty() {
            // libp2p skips a peer that is connected or being dialled. If that is only through a relay, this dial is needed.
            let may_be_only_far = |peer| self.may_be_far(&peer) && self.peers.path(&peer) != Some(Path::Ordinary);
            let condition = if dial.peer.is_some_and(may_be_only_far) {
                PeerCondition::Always
            } else {
                PeerCondition::DisconnectedAndNotDialing
            };
            let opts = options(dial.peer, addresses.remove(0), condition);
            let connection = opts.connection_id();
            match self.swarm.dial(opts) {
                Ok(()) => {
                    if tcp(&dial.address).is_some() {
                        self.dials.fallback_times.push_back((Instant::now() + FALLBACK_DELAY, connection));
                    }
                    self.dials.connecting.insert(connection, (dial, addresses));
                    return;
                }
                Err(refused) => error = refused,
            }
        }
        self.dial_failed(dial, &error);
    }

    pub(super) fn on_dial_error(&mut self, connection: ConnectionId, error: DialError) {
        // The dialler hears of a failure only from the dial itself.
        self.dials.fallbacks.remove(&connection);
        let Some((dial, untried)) = self.dials.connecting.remove(&connection) else { return };
        // Another address of the same host helps only if this one was unreachable.
        if matches!(error, DialError::Transport(_)) {
            self.dial_or_fail(dial, untried, error);
        } else {
            self.dial_failed(dial, &error);
        }
    }

    /// Notes a new connection, which may be the result of a dial.
    pub(super) fn on_dial_success(&mut self, connection: ConnectionId, peer: PeerId, address: &Multiaddr) {
        let Some(dial) = self.dials.complete(connection) else { return };
        self.dialer.reached(&dial.target, peer, address);
        // A peer that is known only from a member record is remembered. After a restart, nobody may be there to pass on
        // its record.
        let is_only_from_record = matches!(dial.target, Target::Found(_)) && !self.is_nearby(&peer, address);
        if !is_only_from_record || !is_routable(address) {
            return;
        }
        let Ok(known) = dial.address.with_p2p(peer) else { return };
        if !self.supervised.book().can_learn() {
            return;
        }
        if let Err(error) = self.dialer.want(Instant::now(), &known, Reason::Remembered) {
            debug!(%error, "a member's address is not remembered");
        }
    }

    /// Whether discovery finds this peer without help.
    pub(super) fn is_nearby(&self, peer: &PeerId, address: &Multiaddr) -> bool {
        self.dialer.has_found(peer) || ip(address).is_some_and(|ip| self.supervised.subnets.borrow().hold(ip))
    }

    /// Remembers the members' addresses in this machine's VPNs. Most VPNs carry no multicast, so nothing else would find
    /// a colleague who has gone home. These addresses are not dialled while their peers are connected.
    pub(super) fn learn_vpn_addresses(&mut self) {
        let subnets = self.supervised.subnets.borrow();
        let is_in_vpn = |address: &Multiaddr| matches!(ip(address), Some(IpAddr::V4(ip)) if subnets.is_in_vpn(ip));
        for (peer, address) in self.peers.take_record_addresses(is_in_vpn) {
            let Some(bare) = dialable(&address).map(|dialable| dialable.address) else { continue };
            if self.supervised.is_given(&bare) {
                continue;
            }
            let is_in_book = self.supervised.book().learn_vpn(now_ms(), &bare);
            if !is_in_book {
                continue;
            }
            let Ok(address) = bare.with_p2p(peer) else { continue };
            if let Err(error) = self.dialer.want(Instant::now(), &address, Reason::Remembered) {
                debug!(%error, "a member's VPN address is not dialled");
            }
        }
    }

    /// Enters the addresses that work into the address book, and drops those that have expired.
    pub(super) fn update_book(&mut self) {
        let now_ms = now_ms();
        for (address, peer, reason) in self.dialer.working() {
            if reason.belongs_in_book() && self.peers.is_ready(&peer) {
                self.supervised.book().worked(now_ms, address);
            }
        }
        for expired in self.supervised.book().expire(now_ms) {
            if !self.supervised.is_given(&expired) {
                self.dialer.unwant(&expired);
            }
        }
    }

    fn dial_failed(&mut self, dial: Dial, error: &DialError) {
        debug!(target = ?dial.target, address = %dial.address, %error, "a dial failed");
        let failure = dial_failure(&dial, error);
        let should_warn = self.dialer.on_failure(Instant::now(), &dial.target, &dial.address, failure);
        if !should_warn {
            return;
        }
        let address = &dial.address;
        if failure == Failure::Myself {
            let message = format!("{address} is your own address; trying again in case that changes");
            self.out.warn(Code::AddressOwn, message);
        } else {
            let why = dial_cause(error);
            self.out
                .warn(Code::Unreachable, format!("cannot connect to {address} ({why}); trying again until it works"));
        }
    }
}

fn is_loopback(address: &Multiaddr) -> bool {
    ip(address).is_some_and(|ip| ip.is_loopback())
}

fn options(peer: Option<PeerId>, address: Multiaddr, condition: PeerCondition) -> DialOpts {
    // TCP uses a new local port. A dial from the listening port fails if the other host still has an old connection
    // between the same two ports, or dials back at the same moment.
    let is_tcp = tcp(&address).is_some();
    match peer {
        Some(peer) => {
            let opts = DialOpts::peer_id(peer).addresses(vec![address]).condition(condition);
            if is_tcp { opts.allocate_new_port().build() } else { opts.build() }
        }
        None => {
            let opts = DialOpts::unknown_peer_id().address(address);
            if is_tcp { opts.allocate_new_port().build() } else { opts.build() }
        }
    }
}

fn dial_failure(dial: &Dial, error: &DialError) -> Failure {
    match error {
        DialError::LocalPeerId { .. } => Failure::Myself,
        DialError::WrongPeerId { .. } => Failure::OtherPeer,
        DialError::DialPeerConditionFalse(_) => Failure::Unneeded,
        // This node itself denied the connection, because it has too many. For an address that the user wants, that counts
        // as a failure below, so that the user is told.
        DialError::Denied { .. } if matches!(dial.target, Target::Found(_)) => Failure::Unneeded,
        // The swarm leaves out addresses on which it listens itself. So this node is at that address: the user has given
        // their own, or a found peer is not where it was announced.
        DialError::NoAddresses => match dial.target {
            Target::Wanted(_) => Failure::Myself,
            Target::Found(_) => Failure::OtherPeer,
        },
        DialError::Aborted | DialError::Denied { .. } | DialError::Transport(_) => Failure::Unreachable,
    }
}

/// Says briefly why a dial failed.
pub(super) fn dial_cause(error: &DialError) -> String {
    let DialError::Transport(errors) = error else { return error.to_string() };
    match errors.last() {
        Some((_, TransportError::Other(error))) => innermost(error),
        Some((_, TransportError::MultiaddrNotSupported(_))) => "not an address to dial".to_owned(),
        None => error.to_string(),
    }
}

fn innermost(error: &io::Error) -> String {
    let mut source: &dyn std::error::Error = error.get_ref().map_or(error, |inner| inner);
    while let Some(inner) = source.source() {
        source = inner;
    }
    source.to_string()
}
