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

use super::Task;
use crate::net::teams::{Asked, Frame, Reply};

type Answer = Option<Box<Frame>>;
type Served = Option<(ResponseChannel<Answer>, Answer)>;

/// The open requests in both directions. The node's queue, and its one request for each peer and team, bound their number.
#[derive(Default)]
pub(super) struct TeamRequests {
    outbound: HashMap<OutboundRequestId, Reply>,
    pub(super) serving: FuturesUnordered<BoxFuture<'static, Served>>,
    /// These are blocked until their last connection has closed. A new one before that would keep them inside.
    pub(super) expelled: BTreeSet<PeerId>,
}

impl Task {
    pub(super) fn greet(&mut self, peer: PeerId, frame: Box<Frame>, reply: Reply) {
        // Otherwise libp2p would dial the peer.
        if self.peers.is_ready(&peer) && !self.teams.expelled.contains(&peer) {
            self.teams.outbound.insert(self.swarm.behaviour_mut().chat.teams.send_request(&peer, frame), reply);
        }
    }

    pub(super) fn on_teams(&mut self, event: Event<Box<Frame>, Answer>) {
        let (id, answer) = match event {
            Event::Message { peer, message: Message::Request { request: frame, channel, .. }, .. } => {
                let (reply, answer) = oneshot::channel();
                if self
                    .supervised
                    .config
                    .teams
                    .as_ref()
                    .is_some_and(|node| node.try_send(Asked { peer, frame, reply }).is_err())
                {
                    self.out.counting.busy.add();
                }
                return self.teams.serving.push(answer.map(|answer| Some((channel, answer.ok()?))).boxed());
            }
            Event::Message { message: Message::Response { request_id, response }, .. } => (request_id, Some(response)),
            // An earlier release has no team.
            Event::OutboundFailure { request_id, error: OutboundFailure::UnsupportedProtocols, .. } => {
                (request_id, Some(None))
            }
            Event::OutboundFailure { peer, request_id, error, .. } => {
                debug!(%peer, %error, "a greeting failed");
                (request_id, None)
            }
            Event::InboundFailure { .. } | Event::ResponseSent { .. } => return,
        };
        // This fails if the caller no longer waits.
        self.teams.outbound.remove(&id).zip(answer).and_then(|(reply, answer)| reply.send(answer).ok());
    }

    pub(super) fn answer_greeting(&mut self, served: Served) {
        if served.is_none_or(|(channel, answer)| {
            self.swarm.behaviour_mut().chat.teams.send_response(channel, answer).is_err()
        }) {
            debug!("a greeting is not answered");
        }
    }

    /// The rooms enter also where the peer does not wait yet: its subscriptions may be on their way.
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
        if self.peers.contains(&peer) && self.swarm.behaviour_mut().refused.block_peer(peer) {
            self.teams.expelled.insert(peer);
        }
        self.cut_off(peer);
    }
}
