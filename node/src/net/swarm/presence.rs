//! Passes signs of presence between peers and rooms. Only peers that have entered a room get its signs, or give any.

use std::time::Instant;

use libp2p::{
    PeerId,
    request_response::{Event, Message},
};
use tracing::debug;

use super::NetworkTask;
use crate::{
    net::presence::{
        ReceivedSigns,
        wire::{Frame, Signs},
    },
    util::token_bucket::{Rate, TokenBucket},
};

/// How many signs a peer may send. This is enough for 200 guests who all type.
const SIGN_RATE: Rate = Rate { per_second: 128, burst: 1024 };

impl NetworkTask {
    pub(super) fn send_signs(&mut self, handle: u32, peers: &[PeerId], signs: &Signs) {
        let Some(topic) = self.rooms.topic_of(handle) else { return };
        for peer in peers.iter().filter(|peer| self.rooms.entered.has(peer, handle)) {
            // A stale peer may have been removed from the team.
            let is_stale = self.supervised.gate().is_some_and(|gate| gate.is_stale(*peer, &topic));
            if !is_stale && self.peers.is_ready(peer) {
                self.swarm.behaviour_mut().chat.presence.send_request(peer, (topic, signs.clone()));
            }
        }
    }

    pub(super) fn on_presence(&mut self, event: Event<Frame, ()>) {
        match event {
            Event::Message { peer, message: Message::Request { request, channel, .. }, .. } => {
                let is_passed_on = self.pass_on(peer, request);
                if !is_passed_on {
                    self.out.counting.presence_dropped.add();
                }
                // The answer is always the same, so it does not tell which rooms are open. This fails if the peer has gone.
                let _ = self.swarm.behaviour_mut().chat.presence.send_response(channel, ());
            }
            Event::OutboundFailure { peer, error, .. } => debug!(%peer, %error, "signs of presence were not sent"),
            Event::InboundFailure { peer, error, .. } => debug!(%peer, %error, "signs of presence were not received"),
            Event::Message { .. } | Event::ResponseSent { .. } => {}
        }
    }

    /// Passes a peer's signs to the presence task. Returns false if they are dropped.
    fn pass_on(&mut self, peer: PeerId, (topic, signs): Frame) -> bool {
        let Some(handle) = self.rooms.handle_of(&topic) else { return false };
        if !self.rooms.entered.has(&peer, handle) {
            return false;
        }
        let Some(connected) = self.peers.get_mut(&peer) else { return false };
        let now = Instant::now();
        let bucket = connected.signs.get_or_insert_with(|| TokenBucket::full(SIGN_RATE, now));
        if bucket.left(now) <= 0 {
            return false;
        }
        // An empty frame is not free.
        bucket.spend(now, signs.len().max(1) as u64);
        let Some(presence) = &self.supervised.config.presence else { return false };
        presence.try_send(ReceivedSigns { handle, peer, signs }).is_ok()
    }
}
