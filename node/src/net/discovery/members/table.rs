//! The member records of all rooms, and when each peer gets its next update. It does no I/O.
//!
//! Rooms are named by their handles. A *relayed* record is one that a peer has passed on for another member.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::IpAddr,
    sync::Arc,
    time::{Duration, Instant},
};

use distchat_crdt::{RoomId, Signer, Zip215, sync::List};
use libp2p::{Multiaddr, PeerId};

use super::{
    room::{Applied, Audience, LocalNode, Present, RoomRecords},
    wire::{MAX_ADDRESSES, MAX_ITEMS, Record, Update, Updates},
};
use crate::net::address::is_routable;
use crate::util::sorted_map::SortedMap;

/// How long a peer waits for its next update, for each connected peer. With many peers, changes then travel in batches.
const PAUSE_PER_PEER: Duration = Duration::from_millis(25);
/// How long it waits after an update has failed.
const RETRY_PAUSE: Duration = Duration::from_secs(1);
/// How many records of a peer have their signatures checked between two calls of [`MemberTable::tick`]. A correct node
/// sends fewer than half as many.
const MAX_CHECKS_PER_TICK: usize = 512;
/// How many relayed records are kept in all rooms together.
const MAX_RELAYED: usize = 32 * 1024;

pub(crate) struct MemberTable {
    me: PeerId,
    verifier: Zip215,
    addresses: Vec<Multiaddr>,
    /// The peers that the user has connected to by address. Their records are relayed to everybody.
    introduced: BTreeSet<PeerId>,
    rooms: BTreeMap<u32, RoomRecords>,
    /// The connected peers that speak this protocol.
    channels: SortedMap<PeerId, Channel>,
    /// Whether any channel may have an update to send.
    busy: bool,
    /// An upper bound on the number of relayed records. [`MemberTable::tick`] recounts them when it gets high.
    relayed: usize,
}

/// The flow of updates to and from one peer.
#[derive(Debug)]
struct Channel {
    network: IpAddr,
    /// The rooms in which something may have changed for the peer, and those of the request in flight.
    pending: BTreeSet<u32>,
    in_flight: Vec<u32>,
    not_before: Instant,
    /// How many of the peer's records were checked since the last tick.
    checks: usize,
}

/// Guesses the network of an address: its /24 for IPv4, and its /64 for IPv6.
fn network_of(address: IpAddr) -> IpAddr {
    const IPV4_MASK: u32 = u32::MAX << 8;
    const IPV6_MASK: u128 = u128::MAX << 64;
    match address {
        IpAddr::V4(ip) => IpAddr::V4((ip.to_bits() & IPV4_MASK).into()),
        IpAddr::V6(ip) => IpAddr::V6((ip.to_bits() & IPV6_MASK).into()),
    }
}

impl std::fmt::Debug for MemberTable {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("MemberTable").field("rooms", &self.rooms.len()).finish_non_exhaustive()
    }
}

impl MemberTable {
    pub(super) fn new(me: PeerId) -> Self {
        Self {
            me,
            verifier: Zip215::new(rand::random()),
            addresses: Vec::new(),
            introduced: BTreeSet::new(),
            rooms: BTreeMap::new(),
            channels: SortedMap::new(),
            busy: false,
            relayed: 0,
        }
    }

    /// Sets who this node is in a room.
    pub(crate) fn set_identity(&mut self, handle: u32, id: RoomId, signer: Arc<dyn Signer>, nick: &str) {
        let room = self.rooms.entry(handle).or_insert_with(|| RoomRecords::new(id, signer));
        let has_changed = room.set_nick(nick);
        if has_changed {
            self.queue_updates(handle, Audience::Everybody);
        }
    }

    pub(crate) fn close(&mut self, handle: u32) {
        self.rooms.remove(&handle);
    }

    /// Sets the addresses on which this node listens.
    pub(crate) fn listening<'a>(&mut self, addresses: impl Iterator<Item = &'a Multiaddr>) {
        let mut addresses: Vec<Multiaddr> = addresses.filter(|address| is_routable(address)).cloned().collect();
        // TCP, whose addresses have fewer parts, comes before QUIC. Within each, IPv4 comes before IPv6.
        addresses.sort_by_key(|address| (address.iter().count(), address.clone()));
        addresses.truncate(MAX_ADDRESSES);
        if self.addresses != addresses {
            self.addresses = addresses;
            self.renew(RoomRecords::drop_own);
        }
    }

    /// Renews those of this node's records that expire soon.
    pub(crate) fn renew_expiring(&mut self, now_ms: u64) {
        self.renew(|room| room.drop_own_if_expiring(now_ms));
    }

    /// Queues updates in each room where `drop_record` drops this node's record. The first update signs a new one.
    fn renew(&mut self, drop_record: impl Fn(&mut RoomRecords) -> bool) {
        let mut outdated = Vec::new();
        for (handle, room) in &mut self.rooms {
            let was_dropped = drop_record(room);
            if was_dropped {
                outdated.push(*handle);
            }
        }
        for handle in outdated {
            self.queue_updates(handle, Audience::Everybody);
        }
    }

    /// Does the periodic work, at most once a second. `introduced` are the peers that the user has connected to by address.
    pub(crate) fn tick(&mut self, introduced: BTreeSet<PeerId>) {
        for channel in self.channels.values_mut() {
            channel.checks = 0;
        }
        if self.relayed > MAX_RELAYED / 2 {
            self.relayed = self.rooms.values().map(RoomRecords::count_relayed).sum();
        }
        if self.introduced != introduced {
            self.introduced = introduced;
            for handle in self.handles() {
                self.queue_updates(handle, Audience::Everybody);
            }
        }
    }

    /// Notes that a peer at this address speaks the protocol.
    pub(crate) fn connected(&mut self, now: Instant, peer: PeerId, address: IpAddr) {
        let network = network_of(address);
        let entered = self.rooms.iter().filter(|(_, room)| room.peers().any(|other| other == peer));
        let pending = entered.map(|(handle, _)| *handle).collect();
        self.channels.insert(peer, Channel { network, pending, in_flight: Vec::new(), not_before: now, checks: 0 });
        self.busy = true;
    }

    pub(crate) fn disconnected(&mut self, peer: &PeerId) {
        self.channels.remove(peer);
        for handle in self.handles() {
            self.left(handle, peer);
        }
    }

    pub(crate) fn entered(&mut self, handle: u32, peer: PeerId) {
        if let Some(room) = self.rooms.get_mut(&handle) {
            room.enter(peer);
            self.queue_update(handle, peer);
        }
    }

    pub(crate) fn left(&mut self, handle: u32, peer: &PeerId) {
        let Some(room) = self.rooms.get_mut(&handle) else { return };
        let was_here = room.leave(peer);
        if was_here {
            self.queue_updates(handle, Audience::Watchers);
        }
    }

    pub(crate) fn present(&self, handle: u32, now_ms: u64) -> Vec<Present> {
        self.rooms.get(&handle).map(|room| room.present(now_ms)).unwrap_or_default()
    }

    /// The peers of a large room that are connected to everybody.
    pub(crate) fn crowd(&mut self, handle: u32) -> Option<Arc<BTreeSet<PeerId>>> {
        self.rooms.get_mut(&handle)?.crowd()
    }

    /// All peers of a large room.
    pub(crate) fn crowd_in_hall(&self, handle: u32) -> Option<Arc<BTreeSet<PeerId>>> {
        let room = self.rooms.get(&handle).filter(|room| room.is_large())?;
        Some(Arc::new(room.peers().collect()))
    }

    /// All relayed records, each with its room.
    pub(crate) fn relayed(&self) -> impl Iterator<Item = (RoomId, &Arc<Record>)> {
        self.rooms.values().flat_map(|room| room.relayed().map(|record| (room.id(), record)))
    }

    pub(crate) fn room_id(&self, handle: u32) -> Option<RoomId> {
        self.rooms.get(&handle).map(RoomRecords::id)
    }

    /// Whether [`MemberTable::take_due`] has to be called.
    pub(crate) fn is_busy(&self) -> bool {
        self.busy
    }

    /// Returns the requests to send now. The outcome of each must be reported to [`MemberTable::on_response`].
    pub(crate) fn take_due(&mut self, now: Instant, now_ms: u64) -> Vec<(PeerId, Updates)> {
        let own = LocalNode { peer: self.me, addresses: &self.addresses, introduced: &self.introduced, now_ms };
        let pause = PAUSE_PER_PEER * self.channels.len() as u32;
        let mut due = Vec::new();
        for (peer, channel) in &mut self.channels {
            if !channel.in_flight.is_empty() || now < channel.not_before {
                continue;
            }
            let mut updates = Vec::new();
            let mut space = MAX_ITEMS;
            while space > 0
                && let Some(handle) = channel.pending.pop_first()
            {
                let Some(room) = self.rooms.get_mut(&handle) else { continue };
                if let Some(update) = room.update_for(peer, own, space) {
                    // An update without records still takes one of the frame's places.
                    space -= (update.records.len() + update.gone.len()).max(1);
                    channel.in_flight.push(handle);
                    updates.push(update);
                }
            }
            if !updates.is_empty() {
                // What did not fit follows without a pause.
                let is_full = space == 0;
                channel.not_before = if is_full { now } else { now + pause };
                due.push((*peer, List::cut(updates)));
            }
        }
        self.busy = self.channels.values().any(|channel| !channel.pending.is_empty());
        due
    }

    /// Notes which updates of the request in flight a peer has accepted. Those without an answer count as refused.
    pub(crate) fn on_response(&mut self, now: Instant, peer: &PeerId, accepted: &[bool]) {
        let Some(channel) = self.channels.get_mut(peer) else { return };
        for (n, handle) in std::mem::take(&mut channel.in_flight).into_iter().enumerate() {
            let is_accepted = accepted.get(n) == Some(&true);
            if !is_accepted {
                channel.not_before = now + RETRY_PAUSE;
            }
            let Some(room) = self.rooms.get_mut(&handle) else { continue };
            // Even an accepted update may need another one, for the records that did not fit.
            let may_send_more = room.on_response(peer, is_accepted);
            if may_send_more {
                channel.pending.insert(handle);
                self.busy = true;
            }
        }
    }

    /// Applies the update of a peer that has entered this room. Returns `None` if it is refused.
    pub(crate) fn apply(&mut self, handle: u32, peer: PeerId, update: Update) -> Option<Applied> {
        let channel = self.channels.get_mut(&peer)?;
        if channel.checks >= MAX_CHECKS_PER_TICK {
            return None;
        }
        channel.checks += update.records.len().max(1);
        let space = MAX_RELAYED.saturating_sub(self.relayed);
        let room = self.rooms.get_mut(&handle)?;
        let applied = room.apply(peer, channel.network, update, &self.verifier, space);
        // The update may have changed whose relayed records this node wants, and which records the sender wants.
        for untold in room.untold() {
            self.queue_update(handle, untold);
        }
        self.queue_update(handle, peer);
        self.relayed += applied.relayed.len();
        if applied.changed.is_some() {
            let audience = if self.introduced.contains(&peer) { Audience::Everybody } else { Audience::Watchers };
            self.queue_updates(handle, audience);
        }
        Some(applied)
    }

    /// Queues an update for each peer that a change in a room concerns.
    fn queue_updates(&mut self, handle: u32, audience: Audience) {
        let Some(room) = self.rooms.get(&handle) else { return };
        let concerned: Vec<PeerId> = room.concerned(audience).collect();
        for peer in concerned {
            self.queue_update(handle, peer);
        }
    }

    fn queue_update(&mut self, handle: u32, peer: PeerId) {
        if let Some(channel) = self.channels.get_mut(&peer) {
            channel.pending.insert(handle);
            self.busy = true;
        }
    }

    fn handles(&self) -> Vec<u32> {
        self.rooms.keys().copied().collect()
    }
}
