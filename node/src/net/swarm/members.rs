//! Exchanges member records with peers, and dials the members that they name. A record says who is in a room, and at which
//! addresses. A *relayed* one was passed on by a peer for another member.

use std::{sync::Arc, time::Instant};

use libp2p::{
    PeerId,
    request_response::{Event, Message},
};
use tracing::debug;

use super::NetworkTask;
use crate::{
    net::{
        address::is_routable,
        discovery::{
            dial::AnnouncedBy,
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
        self.dial_members(&applied.relayed);
        true
    }

    /// Renews this node's records, and reminds the dialler of the members that it has not reached.
    pub(super) fn refresh_members(&mut self) {
        let mut table = self.supervised.members();
        table.renew_expiring(now_ms());
        let unreached: Vec<_> = table.relayed().filter(|record| !self.peers.contains(&record.peer)).cloned().collect();
        drop(table);
        self.dial_members(&unreached);
    }

    fn dial_members(&mut self, records: &[Arc<Record>]) {
        let now = Instant::now();
        let now_ms = now_ms();
        for record in records.iter().filter(|record| record.expires_ms > now_ms && !self.peers.contains(&record.peer)) {
            for address in record.addresses.iter().filter(|address| is_routable(address)) {
                self.dialer.note_announced(now, AnnouncedBy::Member, record.peer, address);
            }
        }
    }
}
