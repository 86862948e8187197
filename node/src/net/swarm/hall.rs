//! Connects the dialler with mDNS and the node's interests, while the node is in a [hall](crate::net::discovery::hall).

use std::{collections::BTreeSet, time::Instant};

use libp2p::PeerId;

use super::NetworkTask;
use crate::net::discovery::{
    hall::Interest,
    interests::{Entrance, InterestList},
    mdns::Announcement,
};

impl NetworkTask {
    pub(super) fn on_heard(&mut self, announcements: &[Announcement]) {
        self.follow_hall();
        let now = Instant::now();
        for announcement in announcements {
            self.dialer.note_heard(now, announcement);
        }
    }

    /// Enters or leaves the hall if mDNS has, and does what is due in it.
    pub(super) fn follow_hall(&mut self) {
        let now = Instant::now();
        let is_in_hall = *self.supervised.is_in_hall.borrow();
        if is_in_hall != self.dialer.is_in_hall() {
            self.switch_hall(now, is_in_hall);
        }
        if self.dialer.hall_deadline().is_some_and(|due| due <= now) {
            self.follow_interests();
            self.review_hall(now);
        }
    }

    fn switch_hall(&mut self, now: Instant, is_in_hall: bool) {
        tracing::info!(is_in_hall, "the number of hosts on this network has changed whom this node dials");
        if is_in_hall {
            self.dialer.enter_hall(now);
            self.take_interests(now);
            self.announce_marks();
        } else {
            self.dialer.leave_hall();
            self.supervised.marks.send_replace(BTreeSet::new());
            self.interests = InterestList::default();
            self.refresh_members();
        }
        self.swarm.behaviour_mut().chat.gossip.set_in_hall(is_in_hall);
        // The node must find out which rooms are closed on this network.
        self.review_gate();
    }

    pub(super) fn follow_interests(&mut self) {
        let now = Instant::now();
        let has_changed = self.supervised.config.interests.take_changed(now);
        if has_changed {
            self.take_interests(now);
        }
    }

    fn take_interests(&mut self, now: Instant) {
        self.interests = self.supervised.config.interests.list();
        self.dialer.set_interests(now, &self.interests.roles);
        self.refresh_members();

        let me = self.swarm.local_peer_id();
        let announced = self.interests.roles.iter().filter(|(_, role)| role.is_announced());
        let marks: BTreeSet<_> = announced.map(|(interest, _)| interest.mark(me)).collect();
        if *self.supervised.marks.borrow() != marks {
            self.supervised.marks.send_replace(marks);
        }
    }

    /// Makes mDNS announce the marks, although they are the same as before.
    fn announce_marks(&self) {
        self.supervised.marks.send_modify(|_| {});
    }

    fn review_hall(&mut self, now: Instant) {
        let has_entered = |interest: &Interest, peer: &PeerId| match self.interests.entrances.get(interest) {
            Some(Entrance::Room(topic)) => {
                self.rooms.handle_of(topic).is_some_and(|handle| self.rooms.entered.has(peer, handle))
            }
            Some(Entrance::Team(team)) => self.supervised.gate().is_some_and(|gate| gate.teams.is_inside(*team, *peer)),
            Some(Entrance::Nothing) | None => false,
        };
        let wants_announcement = self.dialer.review_hall(now, &has_entered);
        if wants_announcement {
            self.announce_marks();
        }
    }
}
