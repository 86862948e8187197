//! Exchanges member records with peers, and dials the members that they name.

use std::{sync::Arc, time::Instant};

use libp2p::{
    PeerId,
    request_response::{Event, Message},
};
use tracing::debug;

use super::Task;
use crate::{
    net::{
        address::is_routable,
        discovery::{
            dial::Source,
            members::wire::{Accepted, Record, Update, Updates},
        },
    },
    util::time::now_ms,
};

impl Task {
    pub(super) fn send_member_updates(&mut self) {
        let due = self.supervised.members().due(Instant::now(), now_ms());
        for (peer, updates) in due {
            self.swarm.behaviour_mut().chat.members.send_request(&peer, updates);
        }
    }

    pub(super) fn on_members(&mut self, event: Event<Updates, Accepted>) {
        match event {
            Event::Message { peer, message: Message::Request { request, channel, .. }, .. } => {
                let accepted = request.into_inner().into_iter().map(|update| self.apply_update(peer, update)).collect();
                // This fails if the peer has gone.
                let _ = self.swarm.behaviour_mut().chat.members.send_response(channel, Accepted::cut(accepted));
            }
            Event::Message { peer, message: Message::Response { response, .. }, .. } => {
                self.supervised.members().acknowledged(Instant::now(), &peer, &response);
            }
            Event::OutboundFailure { peer, error, .. } => {
                debug!(%peer, %error, "member records were not sent");
                self.supervised.members().acknowledged(Instant::now(), &peer, &[]);
            }
            Event::InboundFailure { peer, error, .. } => debug!(%peer, %error, "member records were not received"),
            Event::ResponseSent { .. } => {}
        }
    }

    /// Returns whether the update was accepted.
    fn apply_update(&mut self, peer: PeerId, update: Update) -> bool {
        let topic = update.topic;
        let handle = self.rooms.of_topic(&topic).filter(|handle| self.rooms.entered.has(&peer, *handle));
        let Some(applied) = handle.and_then(|handle| self.supervised.members().apply(handle, peer, update)) else {
            return false;
        };
        self.out.counting.records_dropped.add_all(applied.dropped);
        if let Some(gate) = self.supervised.gate().filter(|gate| gate.has_homes()) {
            applied.relayed.iter().for_each(|record| gate.vouch(topic, record.author));
        }
        if let Some((record, peer)) = applied.changed.zip(self.peers.get(&peer)) {
            peer.claimed.clone_from(&record.addresses);
        }
        self.dial_members(&applied.relayed);
        true
    }

    /// Renews this node's records, and reminds the dialler of the members that it has not reached.
    pub(super) fn refresh_members(&mut self) {
        let mut roster = self.supervised.members();
        roster.renew(now_ms(), false);
        let unreached: Vec<_> = roster.relayed().filter(|record| !self.peers.contains(&record.peer)).cloned().collect();
        drop(roster);
        self.dial_members(&unreached);
    }

    fn dial_members(&mut self, records: &[Arc<Record>]) {
        let (now, now_ms) = (Instant::now(), now_ms());
        for record in records.iter().filter(|record| record.expires_ms > now_ms && !self.peers.contains(&record.peer)) {
            for address in record.addresses.iter().filter(|address| is_routable(address)) {
                self.dialer.seen(now, Source::Member, record.peer, address);
            }
        }
    }
}
