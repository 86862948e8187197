//! Passes greetings between peers and the node, lets peers into a team's rooms, and expels them.

use std::collections::{BTreeSet, HashMap};

use distchat_crdt::team::TeamId;
use futures::{FutureExt, future::BoxFuture, stream::FuturesUnordered};
use libp2p::{
    PeerId,
    request_response::{Event, Message, OutboundFailure, OutboundRequestId, ResponseChannel},
};
use tokio::sync::oneshot;
use tracing::debug;

use super::NetworkTask;
use crate::net::teams::{Frame, GreetingReply, GreetingRequest};

type GreetingResponse = Option<Box<Frame>>;
type GreetingAnswer = Option<(ResponseChannel<GreetingResponse>, GreetingResponse)>;

/// The open requests in both directions. The node's queue, and its one request for each peer and team, bound their number.
#[derive(Default)]
pub(super) struct TeamRequests {
    outbound: HashMap<OutboundRequestId, GreetingReply>,
    pub(super) serving: FuturesUnordered<BoxFuture<'static, GreetingAnswer>>,
    /// Expelled peers are blocked until their last connection has closed. A new one before that would keep them inside.
    pub(super) expelled: BTreeSet<PeerId>,
}

impl NetworkTask {
    pub(super) fn greet(&mut self, peer: PeerId, frame: Box<Frame>, reply: GreetingReply) {
        // libp2p would dial a peer that is not connected.
        if self.peers.is_ready(&peer) && !self.teams.expelled.contains(&peer) {
            let id = self.swarm.behaviour_mut().chat.teams.send_request(&peer, frame);
            self.teams.outbound.insert(id, reply);
        }
    }

    pub(super) fn on_teams(&mut self, event: Event<Box<Frame>, GreetingResponse>) {
        match event {
            Event::Message { peer, message: Message::Request { request, channel, .. }, .. } => {
                self.on_greeting(peer, request, channel);
            }
            Event::Message { message: Message::Response { request_id, response }, .. } => {
                self.on_greeting_answered(request_id, response);
            }
            // An earlier release has no team.
            Event::OutboundFailure { request_id, error: OutboundFailure::UnsupportedProtocols, .. } => {
                self.on_greeting_answered(request_id, None);
            }
            Event::OutboundFailure { peer, request_id, error, .. } => {
                debug!(%peer, %error, "a greeting failed");
                self.teams.outbound.remove(&request_id);
            }
            Event::InboundFailure { .. } | Event::ResponseSent { .. } => {}
        }
    }

    fn on_greeting(&mut self, peer: PeerId, frame: Box<Frame>, channel: ResponseChannel<GreetingResponse>) {
        let (reply, answer) = oneshot::channel();
        if let Some(node) = &self.supervised.config.teams {
            let queued = node.try_send(GreetingRequest { peer, frame, reply });
            if queued.is_err() {
                self.out.counting.busy.add();
            }
        }
        self.teams.serving.push(answer.map(|answer| Some((channel, answer.ok()?))).boxed());
    }

    fn on_greeting_answered(&mut self, id: OutboundRequestId, answer: GreetingResponse) {
        if let Some(reply) = self.teams.outbound.remove(&id) {
            // This fails if the caller no longer waits.
            let _ = reply.send(answer);
        }
    }

    pub(super) fn answer_greeting(&mut self, served: GreetingAnswer) {
        let is_sent = match served {
            Some((channel, answer)) => self.swarm.behaviour_mut().chat.teams.send_response(channel, answer).is_ok(),
            None => false,
        };
        if !is_sent {
            debug!("a greeting is not answered");
        }
    }

    /// Admits a peer to a team's rooms. Every room is told, even one that the peer does not wait for yet, because the peer's
    /// subscriptions may still be on their way.
    pub(super) fn let_in(&mut self, peer: PeerId, team: TeamId) {
        let Some(gate) = self.supervised.gate().filter(|gate| gate.teams.is_inside(team, peer)).cloned() else {
            return;
        };
        for topic in gate.rooms_of(team) {
            if gate.admit(&peer, topic) {
                self.swarm.behaviour_mut().chat.gossip.replay_subscription(peer, &topic);
            }
            self.rooms.admitted(&topic, peer);
        }
    }

    pub(super) fn expel(&mut self, peer: PeerId) {
        if self.peers.contains(&peer) {
            let is_newly_blocked = self.swarm.behaviour_mut().refused.block_peer(peer);
            if is_newly_blocked {
                self.teams.expelled.insert(peer);
            }
        }
        self.cut_off(peer);
    }
}
