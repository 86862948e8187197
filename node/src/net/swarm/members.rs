//! Exchanges member records with peers, and dials the members that they name. A record says who is in a room, and at which
//! addresses. A *relayed* one was passed on by a peer for another member.

use std::time::Instant;

use distchat_crdt::RoomId;
use libp2p::{
    PeerId,
    request_response::{Event, Message},
};
use tracing::debug;

use super::NetworkTask;
use crate::{
    net::{
        address::{ip, is_routable},
        discovery::{
            dial::AnnouncedBy,
            hall::Interest,
            members::wire::{Accepted, Record, Update, Updates},
        },
    },
    util::time::now_ms,
};

impl NetworkTask {
    pub(super) fn send_member_updates(&mut self) {
        let due = self.supervised.members().take_due(Instant::now(), now_ms());
        for (peer, updates) in due {
            self.swarm.behaviour_mut().chat.members.send_request(&peer, updates);
        }
    }

    pub(super) fn on_members(&mut self, event: Event<Updates, Accepted>) {
        match event {
            Event::Message { peer, message: Message::Request { request, channel, .. }, .. } => {
                let mut accepted = Vec::with_capacity(request.len());
                for update in request.into_inner() {
                    accepted.push(self.apply_update(peer, update));
                }
                // This fails if the peer has gone.
                let _ = self.swarm.behaviour_mut().chat.members.send_response(channel, Accepted::cut(accepted));
            }
            Event::Message { peer, message: Message::Response { response, .. }, .. } => {
                self.supervised.members().on_response(Instant::now(), &peer, &response);
            }
            Event::OutboundFailure { peer, error, .. } => {
                debug!(%peer, %error, "member records were not sent");
                let none_accepted: &[bool] = &[];
                self.supervised.members().on_response(Instant::now(), &peer, none_accepted);
            }
            Event::InboundFailure { peer, error, .. } => debug!(%peer, %error, "member records were not received"),
            Event::ResponseSent { .. } => {}
        }
    }

    /// Returns whether the update was accepted.
    fn apply_update(&mut self, peer: PeerId, update: Update) -> bool {
        let topic = update.topic;
        let Some(handle) = self.rooms.handle_of(&topic) else { return false };
        if !self.rooms.entered.has(&peer, handle) {
            return false;
        }
        let Some(applied) = self.supervised.members().apply(handle, peer, update) else { return false };

        self.out.counting.records_dropped.add_all(applied.dropped);
        if let Some(gate) = self.supervised.gate().filter(|gate| gate.has_homes()) {
            for record in &applied.relayed {
                gate.endorse(topic, record.author);
            }
        }
        if let Some(record) = applied.changed
            && let Some(connected) = self.peers.get_mut(&peer)
        {
            connected.record_addresses.clone_from(&record.addresses);
        }
        let room = self.supervised.members().room_id(handle);
        if let Some(room) = room {
            for record in &applied.relayed {
                self.dial_member(room, record);
            }
        }
        true
    }

    /// Renews this node's records, and reminds the dialler of the members that it has not reached.
    pub(super) fn refresh_members(&mut self) {
        let mut table = self.supervised.members();
        table.renew_expiring(now_ms());
        let relayed: Vec<_> = table.relayed().map(|(room, record)| (room, record.clone())).collect();
        drop(table);
        for (room, record) in relayed {
            self.dial_member(room, &record);
        }
    }

    /// In a hall, a member on the same LAN only becomes one of those among whom the dialler chooses.
    fn dial_member(&mut self, room: RoomId, record: &Record) {
        if record.expires_ms <= now_ms() || self.peers.contains(&record.peer) {
            return;
        }
        let now = Instant::now();
        let routable = record.addresses.iter().filter(|address| is_routable(address));
        let is_in_same_hall =
            self.dialer.is_in_hall() && routable.clone().any(|address| self.is_nearby(&record.peer, address));
        for address in routable {
            if !is_in_same_hall {
                self.dialer.note_announced(now, AnnouncedBy::Member, record.peer, address);
            } else if ip(address).is_some_and(|ip| self.supervised.subnets.borrow().hold(ip)) {
                self.dialer.note_hall_member(now, &Interest(room.0), record.peer, address);
            }
        }
    }
}
