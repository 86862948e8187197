//! Member records: who is in a room now, under which nick, and at which addresses.
//!
//! A node sends its own signed record to each peer that has entered a room with it. It also *watches* a few of these
//! peers, which relay the records of the members that they are connected to, and report when one leaves. A record is
//! relayed only by a node that is connected to its author's node. So it cannot circle, and a member is present exactly as
//! long as this node or one of its peers is connected to it.
//!
//! [`wire`] has the formats, [`room`] the state of one room, and [`roster`] that of all rooms and peers. This file
//! connects them with the network task.

mod room;
mod roster;
#[cfg(test)]
mod tests;
mod wire;

use std::{
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Instant,
};

use libp2p::{
    PeerId,
    request_response::{Event, Message},
};
use tracing::debug;

pub(crate) use self::room::Present;
use self::wire::{Accepted, MAX_FRAME, Record, Update, Updates};
pub(super) use self::{roster::Roster, wire::PROTOCOL};
use super::{address::is_routable, book::now_ms, dial::Source, short_frames::ShortFrames, swarm::Task};

pub(super) type MembersCodec = ShortFrames<Updates, Accepted, MAX_FRAME>;

/// The roster, shared by the network task and the rooms.
#[derive(Clone, Debug)]
pub(super) struct Members(Arc<Mutex<Roster>>);

impl Members {
    pub(super) fn new(me: PeerId) -> Self {
        Self(Arc::new(Mutex::new(Roster::new(me))))
    }

    /// After a panic, a peer may at worst miss an update, so a poisoned lock is used all the same.
    pub(super) fn roster(&self) -> MutexGuard<'_, Roster> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Task {
    pub(super) fn send_member_updates(&mut self) {
        let due = self.kept.members().due(Instant::now(), now_ms());
        for (peer, updates) in due {
            self.swarm.behaviour_mut().members.send_request(&peer, updates);
        }
    }

    pub(super) fn on_members(&mut self, event: Event<Updates, Accepted>) {
        match event {
            Event::Message { peer, message: Message::Request { request, channel, .. }, .. } => {
                let accepted = request.into_inner().into_iter().map(|update| self.apply_update(peer, update)).collect();
                // This fails if the peer has gone.
                let _ = self.swarm.behaviour_mut().members.send_response(channel, Accepted::cut(accepted));
            }
            Event::Message { peer, message: Message::Response { response, .. }, .. } => {
                self.kept.members().acknowledged(Instant::now(), &peer, &response);
            }
            Event::OutboundFailure { peer, error, .. } => {
                debug!(%peer, %error, "member records were not sent");
                self.kept.members().acknowledged(Instant::now(), &peer, &[]);
            }
            Event::InboundFailure { peer, error, .. } => debug!(%peer, %error, "member records were not received"),
            Event::ResponseSent { .. } => {}
        }
    }

    /// Returns whether the update was accepted.
    fn apply_update(&mut self, peer: PeerId, update: Update) -> bool {
        let handle = self.rooms.of_topic(&update.topic).filter(|handle| self.rooms.entered.has(&peer, *handle));
        let Some(applied) = handle.and_then(|handle| self.kept.members().apply(handle, peer, update)) else {
            return false;
        };
        self.out.counting.records_dropped.add_all(applied.dropped);
        self.dial_members(&applied.relayed);
        true
    }

    /// Renews this node's records, and reminds the dialler of the members that it has not reached.
    pub(super) fn refresh_members(&mut self) {
        let mut roster = self.kept.members();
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
