//! The link to one relay: finding a host and a token that work, and hearing its news.
//!
//! A link is a TCP connection, which most networks allow. Beside it, a QUIC connection carries nothing: it shows the relay
//! which UDP port the router has chosen, and keeps that mapping alive. Both come from the ports on which the node listens.
//!
//! The node sends a *hello* with the *token*, the secret in the relay's address. The relay answers with a *welcome*. The
//! node then makes a *reservation*, so that others can open circuits to it, and keeps one *wait* open: a request that the
//! relay answers when it has *news*.

use std::{
    collections::BTreeSet,
    io,
    net::IpAddr,
    time::{Duration, Instant},
};

use distchat_crdt::{
    relay::{RelayAddress, Token},
    sync::List,
};
use futures::{
    FutureExt,
    future::{BoxFuture, join_all},
};
use libp2p::{
    Multiaddr, PeerId, Swarm,
    core::transport::ListenerId,
    multiaddr::Protocol,
    request_response::OutboundRequestId,
    swarm::{ConnectionId, DialError},
};

use super::{dial, file_queue::FileQueue};
use crate::{
    model::error::Code,
    model::private::relay::{CLOCK_TOLERANCE_MS, Nat, RelayState, clock_warning},
    net::{
        address::{dialable, ip, tcp},
        discovery::resolver::resolve,
        relay::{
            LONGEST_WAIT, LinkStatus, WantedLink, multiaddr,
            wire::{News, Refusal, Request, Response},
        },
        swarm::{TaskOutputs, behaviour::Behaviour, dialling::dial_cause},
        transport::teardown::Teardown,
    },
    util::time::now_ms,
};

/// The first and the longest pause between attempts, and that after a refusal.
const FIRST_PAUSE: Duration = Duration::from_millis(250);
const MAX_PAUSE: Duration = Duration::from_secs(4);
const REFUSED_PAUSE: Duration = Duration::from_secs(30);
pub(super) const NO_PAUSE: Duration = Duration::ZERO;
/// After this many failed attempts in a row, a relay [is down](LinkStatus::is_down).
const FAILURES_UNTIL_DOWN: u32 = 3;
/// The first and the longest pause between attempts by QUIC.
const FIRST_QUIC_PAUSE: Duration = Duration::from_secs(1);
const MAX_QUIC_PAUSE: Duration = Duration::from_secs(300);
/// The pause before a lost reservation is made again.
const RESERVE_PAUSE: Duration = Duration::from_secs(1);

/// The result of looking up a relay's hosts.
pub(in crate::net::swarm) struct Resolved {
    pub(super) relay: PeerId,
    hosts: BTreeSet<Multiaddr>,
    found: io::Result<Vec<Multiaddr>>,
}

/// What a link needs of the network task.
pub(super) struct LinkIo<'a> {
    pub(super) swarm: &'a mut Swarm<Behaviour>,
    pub(super) teardown: &'a Teardown,
    pub(super) out: &'a TaskOutputs,
    pub(super) quic_port: Option<u16>,
}

pub(super) struct LinkNews {
    pub(super) news: News,
    /// Whether this host is on another network than at the previous news.
    pub(super) has_moved: bool,
}

pub(super) struct RelayLink {
    relay: PeerId,
    wanted: WantedLink,
    pub(super) status: LinkStatus,
    pub(super) files: FileQueue,
    stage: LinkStage,
    pause: Duration,
    /// How many attempts in a row have failed.
    failures: u32,
    /// The failure that the user was told of last.
    warned: Option<RelayState>,
    warned_of_clock: bool,
    /// Where this host was at the last news.
    location: Option<Location>,
}

/// If either address changes, this host is on another network.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Location {
    /// This host's end of the connection.
    local_ip: Option<IpAddr>,
    /// The address that the relay sees.
    public_ip: Option<IpAddr>,
}

/// A connection or reservation that is made again whenever it ends.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Attempt<Id> {
    /// It is being made, or it works.
    Begun(Id),
    DueAt(Instant),
}

impl<Id> Attempt<Id> {
    fn due_at(self) -> Option<Instant> {
        match self {
            Self::Begun(_) => None,
            Self::DueAt(at) => Some(at),
        }
    }

    fn is_due(&self, now: Instant) -> bool {
        matches!(self, Self::DueAt(at) if *at <= now)
    }
}

enum LinkStage {
    Waiting(Instant),
    Resolving,
    Dialled(Box<RelaySession>),
}

/// The connections to one address of the relay, from the dial until the end of the TCP connection.
struct RelaySession {
    address: Multiaddr,
    /// The addresses to try if this one fails.
    untried: Vec<Multiaddr>,
    /// Why the addresses before this one have failed.
    failure: Option<DialFailure>,
    tcp: ConnectionId,
    quic: Attempt<ConnectionId>,
    quic_pause: Duration,
    /// The tokens that the relay has not refused. The first is in use.
    tokens: BTreeSet<Token>,
    hello: Option<PendingHello>,
    /// The open wait, and when it was sent.
    wait: Option<(OutboundRequestId, Instant)>,
    /// The same time by the calendar, which goes on while this computer sleeps.
    wait_sent_ms: u64,
    /// `None` until the welcome.
    reservation: Option<Attempt<ListenerId>>,
    observed: Vec<Multiaddr>,
}

/// A hello that the relay has not answered yet.
struct PendingHello {
    id: OutboundRequestId,
    sent: Instant,
    /// What was wanted when the hello was sent.
    wanted: WantedLink,
}

enum DialFailure {
    WrongKey,
    Other(String),
}

impl DialFailure {
    /// Chooses what to report after another `error`. A wrong key counts most. Of other causes the first is kept, because
    /// the last address of a name is often one of IPv6, to which there is no route.
    fn after(earlier: Option<Self>, error: &DialError) -> Self {
        match error {
            DialError::WrongPeerId { .. } => Self::WrongKey,
            _ => earlier.unwrap_or_else(|| Self::Other(dial_cause(error))),
        }
    }
}

impl RelaySession {
    fn circuit_address(&self, relay: PeerId) -> Multiaddr {
        self.address.clone().with(Protocol::P2p(relay)).with(Protocol::P2pCircuit)
    }

    fn send_wait(&mut self, swarm: &mut Swarm<Behaviour>, relay: PeerId) {
        let id = swarm.behaviour_mut().link.requests.send_request(&relay, Request::Wait);
        self.wait = Some((id, Instant::now()));
        self.wait_sent_ms = now_ms();
    }

    fn dial_quic(&mut self, swarm: &mut Swarm<Behaviour>, relay: PeerId) {
        let Some(at) = tcp(&self.address) else { return };
        let address = Multiaddr::from(at.ip()).with(Protocol::Udp(at.port())).with(Protocol::QuicV1);
        self.quic = match dial(swarm, relay, address) {
            Ok(id) => Attempt::Begun(id),
            Err(_) => Attempt::DueAt(Instant::now() + MAX_QUIC_PAUSE),
        };
    }
}

impl RelayLink {
    pub(super) fn new(relay: PeerId) -> Self {
        Self {
            relay,
            wanted: WantedLink::default(),
            status: LinkStatus::default(),
            files: FileQueue::default(),
            stage: LinkStage::Waiting(Instant::now()),
            pause: FIRST_PAUSE,
            failures: 0,
            warned: None,
            warned_of_clock: false,
            location: None,
        }
    }

    fn session(&self) -> Option<&RelaySession> {
        if let LinkStage::Dialled(session) = &self.stage { Some(session) } else { None }
    }

    /// Whether the relay has welcomed this node on the present connection.
    pub(super) fn is_served(&self) -> bool {
        self.status.welcome.is_some()
    }

    /// Host and port, by which the relay is named to users.
    pub(super) fn place(&self) -> String {
        self.wanted.addresses.first().map(RelayAddress::place).unwrap_or_default()
    }

    /// This node's addresses, as the relay sees them.
    pub(super) fn observed(&self) -> &[Multiaddr] {
        match self.session() {
            Some(session) => &session.observed,
            None => &[],
        }
    }

    /// The address at which the relay opens circuits, if it serves this node.
    pub(super) fn circuit_address(&self) -> Option<Multiaddr> {
        let session = self.session()?;
        self.is_served().then(|| session.circuit_address(self.relay))
    }

    pub(super) fn want(&mut self, io: &mut LinkIo<'_>, wanted: WantedLink) {
        let old = std::mem::replace(&mut self.wanted, wanted);
        self.status.addresses.clone_from(&self.wanted.addresses);
        if self.must_reconnect(&old) {
            self.close(io, NO_PAUSE);
            self.status.state = RelayState::Connecting;
            self.forget_failures();
            self.warned = None;
        } else if old.tags != self.wanted.tags && self.is_served() {
            self.send_hello(io);
        }
    }

    fn forget_failures(&mut self) {
        self.status.problem = None;
        self.status.is_down = false;
        self.failures = 0;
        self.pause = FIRST_PAUSE;
    }

    fn hosts(&self) -> BTreeSet<Multiaddr> {
        self.wanted.addresses.iter().map(multiaddr).collect()
    }

    /// Whether what is wanted now calls for a new connection, compared with what was wanted before.
    fn must_reconnect(&self, old: &WantedLink) -> bool {
        let may_fit_now = self.status.state == RelayState::Full && self.wanted.tags.len() < old.tags.len();
        if may_fit_now {
            return true;
        }
        if old.addresses == self.wanted.addresses {
            return false;
        }
        // A link that does not work yet starts over with the new addresses.
        let Some((token_in_use, _)) = self.status.welcome else { return true };
        let keeps_token = self.wanted.addresses.iter().any(|address| address.token() == token_in_use);
        let hosts = |wanted: &WantedLink| wanted.addresses.iter().map(RelayAddress::place).collect::<BTreeSet<_>>();
        let keeps_hosts = hosts(old).is_subset(&hosts(&self.wanted));
        !keeps_token || !keeps_hosts
    }

    /// Begins anew after the shortest pause, because this host has a new address. A link that works is left alone.
    pub(super) fn hurry(&mut self, io: &mut LinkIo<'_>) {
        if !self.is_served() {
            self.pause = FIRST_PAUSE;
            self.close(io, FIRST_PAUSE);
        }
    }

    pub(super) fn deadline(&self) -> Option<Instant> {
        match &self.stage {
            LinkStage::Waiting(until) => Some(*until),
            LinkStage::Resolving => None,
            LinkStage::Dialled(session) => {
                let dial_quic_at = session.quic.due_at();
                let reserve_at = session.reservation.and_then(Attempt::due_at);
                [dial_quic_at, reserve_at].into_iter().flatten().min()
            }
        }
    }

    /// Does what is due at the deadline. If that is a new attempt to connect, returns the lookup of the relay's hosts, whose
    /// result goes to [`Self::on_resolved`].
    pub(super) fn wake(&mut self, io: &mut LinkIo<'_>) -> Option<BoxFuture<'static, Resolved>> {
        if let LinkStage::Dialled(session) = &mut self.stage {
            let now = Instant::now();
            if session.quic.is_due(now) {
                session.dial_quic(io.swarm, self.relay);
            }
            if session.reservation.is_some_and(|reservation| reservation.is_due(now)) {
                // In libp2p, listening on a circuit address makes the reservation.
                let reservation = match io.swarm.listen_on(session.circuit_address(self.relay)) {
                    Ok(id) => Attempt::Begun(id),
                    Err(_) => Attempt::DueAt(now + RESERVE_PAUSE),
                };
                session.reservation = Some(reservation);
            }
            return None;
        }
        self.stage = LinkStage::Resolving;
        let relay = self.relay;
        let hosts = self.hosts();
        Some(resolve_all(hosts.clone()).map(move |found| Resolved { relay, hosts, found }).boxed())
    }

    pub(super) fn on_resolved(&mut self, io: &mut LinkIo<'_>, resolved: Resolved) {
        // If the hosts have changed during the lookup, another one is under way.
        let is_awaited = matches!(self.stage, LinkStage::Resolving) && resolved.hosts == self.hosts();
        if !is_awaited {
            return;
        }
        match resolved.found {
            Ok(addresses) => self.dial_next(io, addresses, None),
            Err(error) => self.on_unreachable(io, &error.to_string()),
        }
    }

    /// Dials the first of these addresses. If none is left, the attempt has failed.
    fn dial_next(&mut self, io: &mut LinkIo<'_>, mut untried: Vec<Multiaddr>, failure: Option<DialFailure>) {
        if untried.is_empty() {
            let why =
                "has another key, so it was set up anew: get its new address, and give that to `via` or `team via`";
            return match failure {
                Some(DialFailure::WrongKey) => self.fail(io, RelayState::WrongKey, why),
                Some(DialFailure::Other(cause)) => self.on_unreachable(io, &cause),
                None => self.on_unreachable(io, &dial_cause(&DialError::NoAddresses)),
            };
        }
        // The attempt at the previous address may have left a QUIC connection.
        self.close(io, NO_PAUSE);
        let address = untried.remove(0);
        let tcp = match dial(io.swarm, self.relay, address.clone()) {
            Ok(tcp) => tcp,
            Err(error) => return self.dial_next(io, untried, Some(DialFailure::after(failure, &error))),
        };
        let tokens = self.wanted.addresses.iter().map(RelayAddress::token).collect();
        let session = RelaySession {
            address,
            untried,
            failure,
            tcp,
            quic: Attempt::DueAt(Instant::now()),
            quic_pause: FIRST_QUIC_PAUSE,
            tokens,
            hello: None,
            wait: None,
            wait_sent_ms: 0,
            reservation: None,
            observed: Vec::new(),
        };
        self.stage = LinkStage::Dialled(session.into());
        self.status.is_resolved = true;
    }

    /// Returns whether the link wants this connection.
    pub(super) fn on_connected(&mut self, io: &mut LinkIo<'_>, id: ConnectionId) -> bool {
        let LinkStage::Dialled(session) = &mut self.stage else { return false };
        if session.quic == Attempt::Begun(id) {
            session.quic_pause = FIRST_QUIC_PAUSE;
        } else if session.tcp == id {
            self.send_first_hello(io);
        } else {
            return false;
        }
        true
    }

    /// Handles the end of a connection, or with an `error`, that of the attempt to make it.
    pub(super) fn on_ended(&mut self, io: &mut LinkIo<'_>, id: ConnectionId, error: Option<&DialError>) {
        let LinkStage::Dialled(session) = &mut self.stage else { return };
        if session.quic == Attempt::Begun(id) {
            session.quic = Attempt::DueAt(Instant::now() + session.quic_pause);
            session.quic_pause = (2 * session.quic_pause).min(MAX_QUIC_PAUSE);
        } else if session.tcp == id {
            let untried = std::mem::take(&mut session.untried);
            let failure = session.failure.take();
            match error {
                Some(error) => self.dial_next(io, untried, Some(DialFailure::after(failure, error))),
                None => self.on_unreachable(io, "the connection has ended"),
            }
        } else {
            self.send_first_hello(io);
        }
    }

    /// Schedules a new reservation.
    ///
    /// libp2p gives up the reservation whenever a circuit is not answered. The link and its other circuits still work.
    pub(super) fn listener_closed(&mut self, id: ListenerId) {
        if let LinkStage::Dialled(session) = &mut self.stage
            && session.reservation == Some(Attempt::Begun(id))
        {
            session.reservation = Some(Attempt::DueAt(Instant::now() + RESERVE_PAUSE));
        }
    }

    /// Does nothing until the session's TCP connection is the only one. libp2p gives a request to any of a peer's
    /// connections, even to one that is closing.
    fn send_first_hello(&mut self, io: &mut LinkIo<'_>) {
        let Some(session) = self.session() else { return };
        let is_only_connection = io.swarm.behaviour().link.others(&self.relay, session.tcp) == Some(0);
        if is_only_connection && !self.is_served() {
            self.send_hello(io);
        }
    }

    /// Only one hello is under way, so that an older one cannot overtake a newer one.
    fn send_hello(&mut self, io: &mut LinkIo<'_>) {
        let LinkStage::Dialled(session) = &mut self.stage else { return };
        if session.hello.is_some() {
            return;
        }
        let Some(&token) = session.tokens.first() else { return };
        let tags = List::cut(self.wanted.tags.iter().copied().collect());
        let has_too_many_tags = tags.len() < self.wanted.tags.len();
        if has_too_many_tags {
            return self.on_refusal(io, Refusal::Tags);
        }
        let hello = Request::Hello { token, tags, port: io.quic_port };
        let id = io.swarm.behaviour_mut().link.requests.send_request(&self.relay, hello);
        session.hello = Some(PendingHello { id, sent: Instant::now(), wanted: self.wanted.clone() });
    }

    /// Handles a response, or the lack of one. Returns the relay's news, if the response has any.
    pub(super) fn on_response(
        &mut self,
        io: &mut LinkIo<'_>,
        id: OutboundRequestId,
        response: Option<Response>,
    ) -> Option<LinkNews> {
        let LinkStage::Dialled(session) = &mut self.stage else { return None };
        let hello = session.hello.take_if(|hello| hello.id == id);
        let answers_wait = session.wait.is_some_and(|(wait, _)| wait == id);
        if hello.is_none() && !answers_wait {
            return None;
        }
        match (hello, response) {
            (None, Some(Response::News(news))) => return self.on_news(io, news),
            (Some(hello), Some(Response::Welcome { mailbox, keep, max_file })) => {
                self.status.round_trip = Some(hello.sent.elapsed());
                self.status.welcome = session.tokens.first().map(|token| (*token, mailbox));
                self.status.keep = Duration::from_secs(keep.into());
                self.status.max_file = max_file;
                self.on_welcome(io, &hello.wanted);
            }
            // Another room may know the relay by a token that is still valid.
            (Some(_), Some(Response::Refused(Refusal::Token))) if session.tokens.len() > 1 => {
                session.tokens.pop_first();
                self.send_hello(io);
            }
            (Some(_), Some(Response::Refused(refusal))) => self.on_refusal(io, refusal),
            _ => self.on_unreachable(io, "it does not answer"),
        }
        None
    }

    fn on_welcome(&mut self, io: &mut LinkIo<'_>, sent_in_hello: &WantedLink) {
        // The node fetches a tag's items whenever its number in `mail` changes. A new tag gets a random number, which differs
        // from that on any earlier connection.
        let old = std::mem::take(&mut self.status.mail);
        self.status.mail =
            sent_in_hello.tags.iter().map(|tag| (*tag, old.get(tag).copied().unwrap_or_else(rand::random))).collect();
        // Only the first welcome of a connection finds no wait open.
        if let LinkStage::Dialled(session) = &mut self.stage
            && session.wait.is_none()
        {
            session.send_wait(io.swarm, self.relay);
            self.status.note_current(session.wait_sent_ms);
            session.reservation = Some(Attempt::DueAt(Instant::now()));
        }
        // The tags may have changed while the hello was under way.
        if sent_in_hello.tags != self.wanted.tags {
            self.send_hello(io);
        }
    }

    fn on_news(&mut self, io: &mut LinkIo<'_>, news: News) -> Option<LinkNews> {
        let LinkStage::Dialled(session) = &mut self.stage else { return None };
        // A wait takes this long only if the process was suspended. The news is then too old to compare clocks by.
        let is_fresh = session.wait.is_some_and(|(_, sent)| sent.elapsed() < 2 * LONGEST_WAIT);
        self.status.note_current(session.wait_sent_ms);
        session.send_wait(io.swarm, self.relay);
        let observed = news.observed.iter().filter_map(|bytes| Multiaddr::try_from(bytes.to_vec()).ok());
        session.observed = observed.filter_map(|address| Some(dialable(&address)?.address)).collect();
        let local_ip = tcp(&session.address).and_then(|at| io.teardown.local_end(at));
        let public_ip = session.observed.first().and_then(ip);
        let location = Location { local_ip, public_ip };

        for tag in news.mail.iter() {
            if let Some(number) = self.status.mail.get_mut(tag) {
                *number = number.wrapping_add(1);
            }
        }
        if let Some(peers) = &news.peers {
            self.status.peers = peers.len();
        }
        self.status.nat = Some(Nat::of(news.keeps_port));
        if self.status.state != RelayState::Connected {
            self.status.state = RelayState::Connected;
            self.forget_failures();
        }
        let was_reported_down = self.warned.take().is_some();
        if was_reported_down {
            io.out.warn(Code::RelayBack, format!("the relay {} is back", self.place()));
        }
        if is_fresh && let Some(time) = news.time {
            self.compare_clocks(io, time);
        }

        let has_moved = self.location.is_some_and(|before| before != location);
        self.location = Some(location);
        Some(LinkNews { news, has_moved })
    }

    fn compare_clocks(&mut self, io: &LinkIo<'_>, relay_ms: u64) {
        let offset_ms = relay_ms.wrapping_sub(now_ms()).cast_signed();
        let is_off = offset_ms.unsigned_abs() > CLOCK_TOLERANCE_MS;
        if is_off && !self.warned_of_clock {
            io.out.warn(Code::RelayClock, clock_warning(&self.place(), offset_ms));
        }
        self.warned_of_clock = is_off;
        self.status.clock_offset_ms = is_off.then_some(offset_ms);
    }

    /// Warns the user, once until a circuit is accepted again.
    pub(super) fn note_circuit_refused(&mut self, io: &LinkIo<'_>) {
        if self.status.state != RelayState::Connected {
            return;
        }
        let problem = format!("the relay {} refuses: {}", self.place(), Refusal::Circuits);
        if self.status.problem.is_none() {
            io.out.warn(Code::RelayRefused, problem.clone());
        }
        self.status.problem = Some(problem);
    }

    pub(super) fn note_circuit_accepted(&mut self) {
        if self.status.state == RelayState::Connected {
            self.status.problem = None;
        }
    }

    pub(super) fn on_other_version(&mut self, io: &mut LinkIo<'_>) {
        let why =
            "runs another release of distchat: upgrade it, or this computer if that is older; messages wait until then";
        self.fail(io, RelayState::OtherVersion, why);
    }

    fn on_refusal(&mut self, io: &mut LinkIo<'_>, refusal: Refusal) {
        let state = if refusal == Refusal::Token { RelayState::WrongToken } else { RelayState::Full };
        self.fail(io, state, &format!("refuses: {refusal}"));
    }

    fn on_unreachable(&mut self, io: &mut LinkIo<'_>, cause: &str) {
        // The user is not told of a lost connection until the next attempt has failed, too.
        if self.status.state == RelayState::Connected {
            self.status.state = RelayState::Connecting;
            self.status.problem = None;
            return self.close(io, FIRST_PAUSE);
        }
        self.fail(io, RelayState::Unreachable, &format!("cannot be reached ({cause})"));
    }

    fn fail(&mut self, io: &mut LinkIo<'_>, state: RelayState, why: &str) {
        let problem = format!("the relay {} {why}", self.place());
        let (code, pause) = match state {
            RelayState::Unreachable => (Code::RelayUnreachable, self.pause),
            RelayState::OtherVersion => (Code::OtherVersion, self.pause),
            _ => (Code::RelayRefused, REFUSED_PAUSE),
        };
        if self.warned != Some(state) {
            self.warned = Some(state);
            let rooms: Vec<&str> = self.wanted.rooms.iter().map(|room| room.as_str()).collect();
            if !rooms.is_empty() {
                io.out.warn(code, format!("{}: {problem}", rooms.join(", ")));
            }
        }
        self.status.state = state;
        self.status.problem = Some(problem);
        self.failures = self.failures.saturating_add(1);
        self.status.is_down = state != RelayState::Unreachable || self.failures >= FAILURES_UNTIL_DOWN;
        self.pause = (2 * self.pause).min(MAX_PAUSE);
        self.close(io, pause.mul_f64(rand::random_range(0.75..1.25)));
    }

    /// Ends the connections, and dials again after a pause. The reservation ends with them.
    pub(super) fn close(&mut self, io: &mut LinkIo<'_>, pause: Duration) {
        // The other fields describe the connection, and are cleared.
        let LinkStatus { addresses, state, problem, is_down, .. } = std::mem::take(&mut self.status);
        self.status = LinkStatus { addresses, state, problem, is_down, ..LinkStatus::default() };
        // Their callers learn that the waiting requests have failed.
        self.files = FileQueue::default();
        let previous = std::mem::replace(&mut self.stage, LinkStage::Waiting(Instant::now() + pause));
        if let LinkStage::Dialled(session) = previous {
            // The next hello waits for this connection's end, which unsent data must not delay. Without a connection,
            // the address may be that of another link's relay.
            let is_connected = io.swarm.behaviour().link.is_in_scope(&self.relay, session.tcp);
            if is_connected && let Some(remote) = tcp(&session.address) {
                io.teardown.cut_to(remote);
            }
            // This also gives up dials. It fails if there was no connection.
            let _ = io.swarm.disconnect_peer_id(self.relay);
        }
    }
}

/// Fails only if no host has an address.
///
/// There is no timeout here, because the system's resolver may need long to try all its servers. If this host changes
/// networks meanwhile, [`RelayLink::hurry`] asks again.
async fn resolve_all(hosts: BTreeSet<Multiaddr>) -> io::Result<Vec<Multiaddr>> {
    let mut all = Vec::new();
    let mut failure = None;
    for found in join_all(hosts.iter().map(resolve)).await {
        match found {
            Ok(found) => all.extend(found),
            Err(error) => failure = Some(error),
        }
    }
    match failure {
        Some(error) if all.is_empty() => Err(error),
        _ => Ok(all),
    }
}
