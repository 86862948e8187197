//! What the dialler knows for a [hall](crate::net::discovery::hall): who shares which interest, and who is on trial.
//!
//! Peers are noted outside of a hall, too, because some announce their marks before this node has counted enough hosts.

use std::{
    collections::BTreeSet,
    time::{Duration, Instant},
};

use libp2p::{Multiaddr, PeerId};
use rand::rngs::StdRng;

use super::{
    AnnouncedBy,
    choice::{Choice, Connections, Sharers},
    directory::Directory,
    found::BRIEF_CONNECTION,
};
use crate::{
    net::discovery::{
        hall::{Interest, Role},
        mdns::Announcement,
    },
    util::sorted_map::SortedMap,
};

/// How long a chosen peer has to connect and enter. If it has not, another one is chosen beside it.
const TRIAL: Duration = Duration::from_secs(15);
/// The shortest time between two reviews, and the longest: while a peer is on trial, and otherwise.
const MIN_REVIEW_PAUSE: Duration = Duration::from_millis(200);
const BUSY_REVIEW_PAUSE: Duration = Duration::from_secs(1);
const QUIET_REVIEW_PAUSE: Duration = Duration::from_secs(5);
/// For how long a node is new in a hall.
const NEWCOMER_TIME: Duration = Duration::from_secs(3);
/// A peer that fails this soon after it was first heard is probably there, behind a firewall.
const JUST_ARRIVED: Duration = Duration::from_secs(30);

#[derive(Debug)]
pub(super) struct Hall {
    me: PeerId,
    dials_per_room: usize,
    pub(super) directory: Directory,
    /// Empty outside of a hall.
    interests: SortedMap<Interest, Sharers>,
    /// When each peer on trial was chosen.
    on_trial: SortedMap<PeerId, Instant>,
    /// Since when each peer is connected.
    connected_at: SortedMap<PeerId, Instant>,
    /// When the next review is due. `None` outside of a hall.
    review_at: Option<Instant>,
    reviewed_at: Option<Instant>,
    entered_at: Option<Instant>,
    /// Whether this node should announce itself, so that a peer that it cannot dial can dial it.
    wants_announcement: bool,
}

impl Hall {
    pub(super) fn new(me: PeerId, dials_per_room: usize) -> Self {
        Self {
            me,
            dials_per_room,
            directory: Directory::default(),
            interests: SortedMap::new(),
            on_trial: SortedMap::new(),
            connected_at: SortedMap::new(),
            review_at: None,
            reviewed_at: None,
            entered_at: None,
            wants_announcement: false,
        }
    }

    pub(super) fn is_entered(&self) -> bool {
        self.review_at.is_some()
    }

    pub(super) fn enter(&mut self, now: Instant) {
        self.review_at = Some(now);
        self.entered_at = Some(now);
    }

    pub(super) fn leave(&mut self) {
        self.review_at = None;
        self.interests.clear();
        self.on_trial.clear();
    }

    pub(super) fn review_at(&self) -> Option<Instant> {
        self.review_at
    }

    pub(super) fn take_wants_announcement(&mut self) -> bool {
        std::mem::take(&mut self.wants_announcement)
    }

    pub(super) fn set_interests(&mut self, now: Instant, roles: &SortedMap<Interest, Role>) {
        self.interests.retain(|interest, _| roles.contains_key(interest));
        for (interest, role) in roles {
            let sharers = self.interests.entry(*interest).or_insert_with(|| {
                let marked = self.directory.iter().filter(|(peer, listing)| listing.has_mark(peer, interest));
                Sharers { role: *role, peers: marked.map(|(peer, _)| *peer).collect(), has_failed: false }
            });
            sharers.role = *role;
        }
        self.review_soon(now);
    }

    pub(super) fn note_announced(&mut self, now: Instant, announcement: &Announcement, connected: &BTreeSet<PeerId>) {
        let Announcement { peer, address, marks } = announcement;
        let is_in_use = |peer: &PeerId| connected.contains(peer) || self.on_trial.contains_key(peer);
        let Some(listing) = self.directory.note(now, AnnouncedBy::Network, *peer, address, &is_in_use) else { return };
        let Some(marks) = marks else { return };
        let new_marks = listing.add_marks(marks);
        if !new_marks.is_empty() {
            for (interest, sharers) in &mut self.interests {
                if new_marks.contains(&interest.mark(peer)) {
                    sharers.peers.insert(*peer);
                }
            }
        }
        self.review_soon(now);
    }

    /// Notes a member record.
    pub(super) fn note_member(
        &mut self,
        now: Instant,
        room: &Interest,
        (peer, address): (PeerId, &Multiaddr),
        connected: &BTreeSet<PeerId>,
    ) {
        let Some(sharers) = self.interests.get_mut(room) else { return };
        let is_in_use = |peer: &PeerId| connected.contains(peer) || self.on_trial.contains_key(peer);
        let is_listed = self.directory.note(now, AnnouncedBy::Member, peer, address, &is_in_use).is_some();
        if is_listed && sharers.peers.insert(peer) {
            self.review_soon(now);
        }
    }

    /// Notes that none of a peer's addresses works. Returns whether the peer was on trial.
    pub(super) fn note_failure(&mut self, now: Instant, peer: &PeerId) -> bool {
        if self.on_trial.remove(peer).is_none() {
            return false;
        }
        if let Some(listing) = self.directory.get_mut(peer) {
            let has_just_arrived = listing.source == AnnouncedBy::Network && now < listing.first_heard + JUST_ARRIVED;
            self.wants_announcement |= has_just_arrived && listing.failures == 0;
            listing.note_failure(now);
        }
        self.note_outcome(peer, true);
        self.review_soon(now);
        true
    }

    pub(super) fn note_reached(&mut self, peer: &PeerId) {
        self.note_outcome(peer, false);
    }

    fn note_outcome(&mut self, peer: &PeerId, has_failed: bool) {
        for sharers in self.interests.values_mut().filter(|sharers| sharers.peers.contains(peer)) {
            sharers.has_failed = has_failed;
        }
    }

    pub(super) fn note_connected(&mut self, now: Instant, peer: PeerId) {
        self.connected_at.entry(peer).or_insert_with(|| now);
    }

    /// `was_dialled` tells whether this node had chosen and dialled the peer.
    pub(super) fn note_disconnected(&mut self, now: Instant, peer: &PeerId, was_dialled: bool) {
        let connected_at = self.connected_at.remove(peer);
        let was_brief = connected_at.is_some_and(|connected_at| now < connected_at + BRIEF_CONNECTION);
        if was_brief && !was_dialled {
            // The peer has probably expected an earlier node at this address. It can be chosen as if it had never dialled.
            self.on_trial.remove(peer);
        } else if self.on_trial.contains_key(peer) {
            // The peer may have no space for this node.
            self.note_failure(now, peer);
        } else if let Some(listing) = self.directory.get_mut(peer) {
            listing.note_parting(now);
        }
        self.review_soon(now);
    }

    /// Ends the trials that are over. Returns the peers that were not reached in that time.
    pub(super) fn end_trials(&mut self, now: Instant, connections: &Connections<'_>) -> Vec<PeerId> {
        self.on_trial.retain(|peer, chosen_at| {
            let has_dialled_first = connections.all.contains(peer) && !connections.dialled.contains(peer);
            let has_lasted = connections.all.contains(peer) && *chosen_at + TRIAL <= now;
            !has_dialled_first && !has_lasted
        });
        let overdue = self.on_trial.iter().filter(|(_, chosen_at)| **chosen_at + TRIAL <= now);
        let unreached: Vec<PeerId> = overdue.map(|(peer, _)| *peer).collect();
        for peer in &unreached {
            self.note_failure(now, peer);
        }
        unreached
    }

    /// Returns the peers to dial now.
    pub(super) fn choose(&mut self, now: Instant, connections: &Connections<'_>, random: &mut StdRng) -> Vec<PeerId> {
        let is_newcomer = self.entered_at.is_some_and(|entered_at| now < entered_at + NEWCOMER_TIME);
        let choice = Choice {
            is_newcomer,
            me: self.me,
            now,
            dials_per_room: self.dials_per_room,
            directory: &self.directory,
            connections,
            on_trial: &mut self.on_trial,
            random,
            chosen: Vec::new(),
        };
        let chosen = choice.make(&self.interests);
        let pause = if is_newcomer {
            MIN_REVIEW_PAUSE
        } else if self.on_trial.is_empty() {
            QUIET_REVIEW_PAUSE
        } else {
            BUSY_REVIEW_PAUSE
        };
        self.review_at = Some(now + pause);
        self.reviewed_at = Some(now);
        chosen
    }

    fn review_soon(&mut self, now: Instant) {
        let earliest = self.reviewed_at.map_or(now, |reviewed_at| now.max(reviewed_at + MIN_REVIEW_PAUSE));
        if let Some(review_at) = &mut self.review_at {
            *review_at = earliest.min(*review_at);
        }
    }

    pub(super) fn forget_expired(&mut self, now: Instant, connected: &BTreeSet<PeerId>) {
        let is_in_use = |peer: &PeerId| connected.contains(peer) || self.on_trial.contains_key(peer);
        self.directory.forget_expired(now, &is_in_use);
        let has_lost_peers = self.directory.take_has_lost_peers();
        if has_lost_peers {
            for sharers in self.interests.values_mut() {
                sharers.peers.retain(|peer| self.directory.get(peer).is_some());
            }
        }
    }
}
