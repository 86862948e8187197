//! What the node, the network task and a relay share: the [`wire`], and the state of the *links* to relays.
//!
//! The invariant: a relay is no peer. Its connections have none of the chat's protocols ([`scoped`]), so it learns neither a
//! topic nor an author.

pub(crate) mod gaps;
pub(super) mod punch;
pub(crate) mod scoped;
pub(crate) mod wire;
#[cfg(test)]
mod wire_tests;

use std::{
    collections::BTreeSet,
    net::IpAddr,
    time::{Duration, Instant},
};

use distchat_crdt::{
    RoomName,
    relay::{RelayAddress, Tag, Token},
};
use libp2p::{
    Multiaddr, PeerId, StreamProtocol,
    identity::{PublicKey, ed25519},
    multiaddr::Protocol,
    request_response::{self, ProtocolSupport},
};
use tokio::sync::{mpsc, watch};

use super::sync::short_frames::ShortFrames;
use crate::model::private::{
    PrivateError,
    relay::{FarPeer, MAX_RELAYS, Nat, PunchFailure, RelayState},
};
use crate::util::sorted_map::SortedMap;

/// How long a relay holds back the answer to [`wire::Request::Wait`] at most.
pub(crate) const LONGEST_WAIT: Duration = Duration::from_secs(40);
/// The least and the greatest step of [`LinkStatus::current_ms`].
const MIN_STEP_MS: u64 = 1000;
const MAX_STEP_MS: u64 = 60 * 60 * 1000;
/// How long the first attempt takes at most to *punch* a direct connection through two routers.
const FIRST_PUNCH_TIME: Duration = Duration::from_secs(5);
/// How many requests for files may be open on a link. The network task lets further ones wait for their turn.
pub(crate) const MAX_FILE_REQUESTS: usize = 32;
/// How many requests may be open on a link. Files leave room for all others.
const MAX_REQUESTS: usize = MAX_FILE_REQUESTS + 32;

pub(crate) type Requests =
    request_response::Behaviour<ShortFrames<wire::Request, wire::Response, { wire::MAX_FRAME }, { wire::MAX_REQUEST }>>;

pub(crate) fn requests(support: ProtocolSupport) -> Requests {
    let config = request_response::Config::default().with_request_timeout(2 * LONGEST_WAIT);
    Requests::new([(StreamProtocol::new(wire::PROTOCOL), support)], config.with_max_concurrent_streams(MAX_REQUESTS))
}

/// Returns `None` if the address has no valid key.
pub(crate) fn peer_id(address: &RelayAddress) -> Option<PeerId> {
    let key = ed25519::PublicKey::try_from_bytes(&address.key()).ok()?;
    Some(PublicKey::from(key).to_peer_id())
}

pub(crate) fn multiaddr(address: &RelayAddress) -> Multiaddr {
    let host = match address.host().parse::<IpAddr>() {
        Ok(ip) => Protocol::from(ip),
        Err(_) => Protocol::Dns(address.host().into()),
    };
    Multiaddr::from(host).with(Protocol::Tcp(address.port()))
}

/// What the node wants of one relay. The node's rooms may know that relay by several hosts or tokens, of which one must work.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct WantedLink {
    pub(crate) addresses: BTreeSet<RelayAddress>,
    pub(crate) tags: BTreeSet<Tag>,
    /// The aliases of the rooms that use the relay, for warnings. Without any, the user is not warned if the link fails.
    pub(crate) rooms: BTreeSet<RoomName>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct LinkStatus {
    /// The relay's addresses, as in [`WantedLink`].
    pub(crate) addresses: BTreeSet<RelayAddress>,
    pub(crate) state: RelayState,
    pub(crate) problem: Option<String>,
    /// Whether the relay has refused, or several attempts in a row have failed. One may fail by chance.
    pub(crate) is_down: bool,
    /// Whether the present attempt has looked up the relay's host name, and has begun to dial.
    pub(crate) is_resolved: bool,
    /// Set while the relay serves this node: the token that it has accepted, and the id of its mailbox.
    pub(crate) welcome: Option<(Token, u64)>,
    /// For how long the relay keeps an item or a file. Zero without a welcome.
    pub(crate) keep: Duration,
    /// The size of the largest file that the relay takes. `None` without a welcome, or if the relay takes no files.
    pub(crate) max_file: Option<u64>,
    /// For each tag, a number that changes whenever there may be new items.
    pub(crate) mail: SortedMap<Tag, u64>,
    /// The time up to which `mail` is current, in milliseconds since 1970. It advances in long steps, so that an idle link
    /// rarely wakes anybody.
    pub(crate) current_ms: u64,
    /// How many other nodes the relay lists for this node's tags.
    pub(crate) peers: usize,
    pub(crate) nat: Option<Nat>,
    pub(crate) round_trip: Option<Duration>,
    /// How far the relay's clock is ahead of this node's, if the two differ much.
    pub(crate) clock_offset_ms: Option<i64>,
}

impl LinkStatus {
    /// For how long the relay keeps mail.
    pub(crate) fn keep_ms(&self) -> u64 {
        self.keep.as_secs().saturating_mul(1000)
    }

    /// Notes that the relay has told of all items up to this time.
    pub(super) fn note_current(&mut self, time_ms: u64) {
        let step_ms = (self.keep_ms() / 4).clamp(MIN_STEP_MS, MAX_STEP_MS);
        self.current_ms = time_ms - time_ms % step_ms;
    }
}

/// A connected peer that was met through a relay.
#[derive(Clone, Debug)]
pub(super) struct Far {
    pub(super) peer: PeerId,
    /// `None` once the connection is direct.
    pub(super) relayed_since: Option<Instant>,
    /// The likely cause, should the attempts at a direct connection fail.
    pub(super) obstacle: Option<PunchFailure>,
}

impl Far {
    fn describe(&self) -> FarPeer {
        let has_tried_punch = self.relayed_since.is_some_and(|since| since.elapsed() >= FIRST_PUNCH_TIME);
        let punch_failure = if has_tried_punch { self.obstacle } else { None };
        FarPeer { peer_id: self.peer, is_relayed: self.relayed_since.is_some(), punch_failure }
    }
}

/// The links, by the peer ids of their relays. This outlives a crash of the network task.
#[derive(Clone, Debug, Default)]
pub(crate) struct Links {
    pub(super) wanted: watch::Sender<SortedMap<PeerId, WantedLink>>,
    pub(super) status: watch::Sender<SortedMap<PeerId, LinkStatus>>,
    pub(super) far: watch::Sender<Vec<Far>>,
    /// Where peers' requests for gaps go.
    gaps_queue: watch::Sender<Option<mpsc::Sender<gaps::GapsRequest>>>,
}

impl Links {
    pub(crate) fn want(&self, wanted: SortedMap<PeerId, WantedLink>) {
        self.wanted.send_if_modified(|old| {
            let has_changed = *old != wanted;
            *old = wanted;
            has_changed
        });
    }

    /// Notes that no relay is connected any more.
    pub(super) fn close_all(&self) {
        self.status.send_replace(SortedMap::new());
        self.far.send_replace(Vec::new());
    }

    /// Returns the status of an address. One that has not been tried yet counts as connecting, even if others have failed.
    pub(crate) fn status(&self, address: &RelayAddress) -> LinkStatus {
        let wanted = self.wanted.borrow();
        if wanted.len() >= MAX_RELAYS && !wanted.values().any(|wanted| wanted.addresses.contains(address)) {
            // This relay is one too many, so it gets no link.
            let problem = Some(PrivateError::TooManyRelays.to_string());
            return LinkStatus { state: RelayState::Full, problem, is_down: true, ..LinkStatus::default() };
        }
        self.status.borrow().values().find(|status| status.addresses.contains(address)).cloned().unwrap_or_default()
    }

    pub(crate) fn changes(&self) -> watch::Receiver<SortedMap<PeerId, LinkStatus>> {
        self.status.subscribe()
    }

    /// Returns peers' requests for gaps from now on. An earlier receiver gets no more.
    pub(crate) fn gaps_requests(&self) -> mpsc::Receiver<gaps::GapsRequest> {
        let (queue, requests) = mpsc::channel(gaps::QUEUE_CAPACITY);
        self.gaps_queue.send_replace(Some(queue));
        requests
    }

    /// Returns whether the node has taken the request.
    pub(super) fn pass_gaps_request(&self, request: gaps::GapsRequest) -> bool {
        self.gaps_queue.borrow().as_ref().is_some_and(|queue| queue.try_send(request).is_ok())
    }

    pub(crate) fn far_peers(&self) -> Vec<FarPeer> {
        self.far.borrow().iter().map(Far::describe).collect()
    }
}

/// The peer ids of all relays that the network task has dialled. None is ever removed: a connection that opens after its
/// link was given up must not pass for that of a peer.
#[derive(Clone, Debug, Default)]
pub(super) struct RelayIds(watch::Sender<BTreeSet<PeerId>>);

impl RelayIds {
    pub(super) fn add(&self, relay: PeerId) {
        self.0.send_if_modified(|all| all.insert(relay));
    }

    pub(super) fn has(&self, peer: &PeerId) -> bool {
        self.0.borrow().contains(peer)
    }
}
