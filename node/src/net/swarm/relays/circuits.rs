//! Decides when to open a circuit to a peer that a relay has listed. It does no I/O.
//!
//! On a new circuit, libp2p (DCUtR) tries three times to *punch* a direct connection through the routers, and never again. So
//! while a peer is relayed, a further circuit is opened now and then. The sides take turns at that, because a punch by TCP
//! may work in only one direction.

use std::time::{Duration, Instant};

use libp2p::{PeerId, swarm::ConnectionId};

use crate::{
    model::private::relay::{Nat, PunchFailure},
    net::relay::wire::Listed,
    util::sorted_map::SortedMap,
};

/// libp2p's relay drops what is beyond ten requests on a connection.
const MAX_DIALLING: usize = 8;
/// That limit also holds on the connection of a peer whom everybody dials. So each dial waits for a random time: up to this
/// long for each other listed peer.
const SPREAD_PER_PEER: Duration = Duration::from_millis(60);
/// How long a node waits for a connection to come about otherwise: by the peer's own dial, or over the LAN.
const YIELD_DELAY: Duration = Duration::from_secs(2);
/// The first and the longest pause after a failed or lost circuit.
const FIRST_PAUSE: Duration = Duration::from_millis(250);
const MAX_PAUSE: Duration = Duration::from_secs(30);
/// The first and the longest time until the next punch.
const FIRST_PUNCH_PAUSE: Duration = Duration::from_secs(20);
const MAX_PUNCH_PAUSE: Duration = Duration::from_secs(3600);

#[derive(Default)]
pub(super) struct Circuits {
    peers: SortedMap<PeerId, Schedule>,
    /// The peer and the relay of each dial under way.
    dialling: SortedMap<ConnectionId, (PeerId, PeerId)>,
}

struct Schedule {
    /// What each relay says of the peer.
    listed: SortedMap<PeerId, Listed>,
    /// `None` while the peer is dialled, or connected directly.
    due: Option<Instant>,
    pause: Duration,
    punch_pause: Duration,
}

impl Schedule {
    fn dial_after(&mut self, now: Instant, pause: Duration) {
        self.due = Some(now + pause.mul_f64(rand::random_range(1.0..1.25)));
    }

    fn back_off(&mut self, now: Instant, extra_delay: Duration) {
        self.dial_after(now, self.pause + extra_delay);
        self.pause = (2 * self.pause).min(MAX_PAUSE);
    }
}

/// `is_nearby` says that discovery has found the peer, too. `peers` is how many peers are listed.
fn dial_delay(listed: &Listed, is_nearby: bool, peers: usize) -> Duration {
    let spread = SPREAD_PER_PEER * u32::try_from(peers.saturating_sub(1)).unwrap_or(u32::MAX);
    let mut delay = spread.mul_f64(rand::random());
    if !listed.earlier {
        // The peer came to the relay after this node, so it dials first, after its own random wait.
        delay += YIELD_DELAY + 2 * spread;
    }
    if is_nearby {
        delay += YIELD_DELAY;
    }
    delay
}

impl Circuits {
    /// Replaces what a relay has listed.
    pub(super) fn set_peers_of(
        &mut self,
        now: Instant,
        relay: PeerId,
        all: &[Listed],
        is_nearby: impl Fn(&PeerId) -> bool,
    ) {
        for schedule in self.peers.values_mut() {
            schedule.listed.remove(&relay);
        }
        for listed in all {
            let Ok(peer) = PeerId::from_bytes(&listed.peer) else { continue };
            let due = Some(now + dial_delay(listed, is_nearby(&peer), all.len()));
            let new = Schedule { listed: SortedMap::new(), due, pause: FIRST_PAUSE, punch_pause: FIRST_PUNCH_PAUSE };
            self.peers.entry(peer).or_insert(new).listed.insert(relay, listed.clone());
        }
        self.peers.retain(|_, schedule| !schedule.listed.is_empty());
    }

    /// Forgets what a relay has listed.
    pub(super) fn clear_peers_of(&mut self, relay: &PeerId) {
        for schedule in self.peers.values_mut() {
            schedule.listed.remove(relay);
        }
        self.peers.retain(|_, schedule| !schedule.listed.is_empty());
    }

    pub(super) fn is_listed(&self, peer: &PeerId) -> bool {
        self.peers.contains_key(peer)
    }

    pub(super) fn deadline(&self) -> Option<Instant> {
        if self.dialling.len() >= MAX_DIALLING {
            return None;
        }
        self.peers.values().filter_map(|schedule| schedule.due).min()
    }

    /// Returns a peer that is due, and one of its relays. The peer is due again only after a circuit has opened, failed
    /// or was lost.
    pub(super) fn next(&mut self, now: Instant) -> Option<(PeerId, PeerId)> {
        let first = self.deadline().filter(|due| *due <= now)?;
        let (peer, schedule) = self.peers.iter_mut().find(|(_, schedule)| schedule.due == Some(first))?;
        schedule.due = None;
        let choice = rand::random_range(0..schedule.listed.len());
        let relay = schedule.listed.keys().nth(choice)?;
        Some((*peer, *relay))
    }

    pub(super) fn dialled(&mut self, id: ConnectionId, peer: PeerId, relay: PeerId) {
        self.dialling.insert(id, (peer, relay));
    }

    /// Forgets a dial that has ended. Returns the peer and the relay, if it was that of a circuit.
    pub(super) fn take_dial(&mut self, id: ConnectionId) -> Option<(PeerId, PeerId)> {
        self.dialling.remove(&id)
    }

    pub(super) fn failed(&mut self, now: Instant, peer: &PeerId) {
        let Some(schedule) = self.peers.get_mut(peer) else { return };
        // A circuit that has opened or ended during this dial has set the next time already.
        let is_scheduled = schedule.due.is_some();
        if !is_scheduled {
            schedule.back_off(now, Duration::ZERO);
        }
    }

    pub(super) fn opened(&mut self, now: Instant, peer: &PeerId, is_inbound: bool) {
        if let Some(schedule) = self.peers.get_mut(peer) {
            // The side that has opened this circuit waits longer, so that the other side opens the next.
            let pause = if is_inbound { schedule.punch_pause } else { 2 * schedule.punch_pause };
            schedule.dial_after(now, pause);
            schedule.punch_pause = (3 * schedule.punch_pause).min(MAX_PUNCH_PAUSE);
        }
    }

    /// Notes that the last connection has ended. `was_ready` says that the peer had identified itself. If not, it may
    /// have too many connections, so its pauses keep growing.
    pub(super) fn lost(&mut self, now: Instant, peer: &PeerId, was_ready: bool, is_nearby: bool) {
        let peers = self.peers.len();
        if let Some(schedule) = self.peers.get_mut(peer) {
            if was_ready {
                schedule.pause = FIRST_PAUSE;
                schedule.punch_pause = FIRST_PUNCH_PAUSE;
            }
            let extra_delay = schedule.listed.values().map(|listed| dial_delay(listed, is_nearby, peers)).min();
            schedule.back_off(now, extra_delay.unwrap_or_default());
        }
    }

    /// Returns what would explain a failed punch. `own` is what a relay sees of this node.
    pub(super) fn obstacle(&self, peer: &PeerId, own: impl Fn(&PeerId) -> Option<Nat>) -> Option<PunchFailure> {
        let (relay, listed) = self.peers.get(peer)?.listed.iter().next()?;
        let own_nat = own(relay)?;
        if listed.same_address {
            return Some(PunchFailure::SameRouter);
        }
        Some(match (own_nat, Nat::of(listed.keeps_port)) {
            (Nat::NoUdp, _) => PunchFailure::OwnUdp,
            (_, Nat::NoUdp) => PunchFailure::PeerUdp,
            (Nat::ChangesPort, Nat::ChangesPort) => PunchFailure::BothNats,
            (Nat::ChangesPort, Nat::KeepsPort) => PunchFailure::OwnNat,
            (Nat::KeepsPort, Nat::ChangesPort) => PunchFailure::PeerNat,
            (Nat::KeepsPort, Nat::KeepsPort) => PunchFailure::Firewall,
        })
    }
}

#[cfg(test)]
mod tests {
    use distchat_crdt::sync::Blob;

    use super::*;

    fn listed(peer: PeerId, earlier: bool) -> Listed {
        Listed { peer: Blob::cut(peer.to_bytes()), earlier, keeps_port: None, same_address: false }
    }

    #[test]
    fn newcomer_dials_first_and_a_few_at_a_time() {
        let mut circuits = Circuits::default();
        let now = Instant::now();
        let relay = PeerId::random();
        circuits.set_peers_of(now, relay, &[listed(PeerId::random(), false)], |_| false);
        assert_eq!((circuits.next(now), circuits.deadline()), (None, Some(now + YIELD_DELAY)));
        circuits.set_peers_of(now, relay, &[(); 20].map(|()| listed(PeerId::random(), true)), |_| false);
        assert!(circuits.peers.values().any(|schedule| schedule.due > Some(now + SPREAD_PER_PEER)));
        let now = now + 20 * SPREAD_PER_PEER;
        for id in 0..MAX_DIALLING {
            let (peer, relay) = circuits.next(now).unwrap();
            circuits.dialled(ConnectionId::new_unchecked(id), peer, relay);
        }
        assert_eq!(circuits.deadline(), None);
        circuits.take_dial(ConnectionId::new_unchecked(0));
        assert!(circuits.next(now).is_some());
    }

    #[test]
    fn punches_get_rarer_and_never_end() {
        let mut circuits = Circuits::default();
        let now = Instant::now();
        let peer = PeerId::random();
        circuits.set_peers_of(now, PeerId::random(), &[listed(peer, true)], |_| false);
        for seconds in [20, 60, 180, 540, 1620, 3600, 3600] {
            circuits.opened(now, &peer, true);
            assert!((seconds..=seconds * 5 / 4).contains(&(circuits.deadline().unwrap() - now).as_secs()));
        }
    }
}
