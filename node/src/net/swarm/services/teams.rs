//! Passes greetings about teams between peers and the node. In a *greeting* and its answer, two nodes compare their
//! rosters of one team.

use std::collections::HashMap;

use futures::{FutureExt, future::BoxFuture, stream::FuturesUnordered};
use libp2p::{
    PeerId,
    request_response::{Event, Message, OutboundRequestId, ResponseChannel},
};
use tokio::sync::oneshot;
use tracing::debug;

use super::NetworkTask;
use crate::net::teams::{Frame, GreetingReply, GreetingRequest, GreetingResponse};

/// `None` if the node has dropped the request. It then fails, and the peer repeats it.
pub(super) type GreetingAnswer = Option<(ResponseChannel<GreetingResponse>, GreetingResponse)>;

/// The open requests in both directions. The node's queue, and its one request for each peer and team, bound their number.
#[derive(Default)]
pub(super) struct TeamRequests {
    outbound: HashMap<OutboundRequestId, GreetingReply>,
    pub(super) serving: FuturesUnordered<BoxFuture<'static, GreetingAnswer>>,
}

impl NetworkTask {
    pub(in crate::net::swarm) fn greet(&mut self, peer: PeerId, frame: Box<Frame>, reply: GreetingReply) {
        // libp2p would dial a peer that is not connected. The connections of an expelled one are closing.
        if self.peers.is_ready(&peer) && !self.bans.is_expelled(&peer) {
            let id = self.swarm.behaviour_mut().chat.teams.send_request(&peer, frame);
            self.services.teams.outbound.insert(id, reply);
        }
    }

    pub(in crate::net::swarm) fn on_teams(&mut self, event: Event<Box<Frame>, GreetingResponse>) {
        match event {
            Event::Message { peer, message: Message::Request { request, channel, .. }, .. } => {
                self.on_greeting(peer, request, channel);
            }
            Event::Message { message: Message::Response { request_id, response }, .. } => {
                self.on_greeting_answered(request_id, response);
            }
            // Dropping the reply tells the caller of the failure.
            Event::OutboundFailure { peer, request_id, error, .. } => {
                debug!(%peer, %error, "a greeting failed");
                self.services.teams.outbound.remove(&request_id);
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
        // If the node did not get the request, `reply` is dropped by now, and there is no answer.
        let serving = answer.map(|answer| answer.ok().map(|response| (channel, response)));
        self.services.teams.serving.push(serving.boxed());
    }

    fn on_greeting_answered(&mut self, id: OutboundRequestId, answer: GreetingResponse) {
        if let Some(reply) = self.services.teams.outbound.remove(&id) {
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
}
