//! Passes the requests for a room's gaps between peers and the node.

use std::collections::HashMap;

use distchat_crdt::Topic;
use futures::{FutureExt, future::BoxFuture, stream::FuturesUnordered};
use libp2p::{
    PeerId,
    request_response::{Event, Message, OutboundRequestId, ResponseChannel},
};
use tokio::sync::oneshot;
use tracing::debug;

use super::NetworkTask;
use crate::{model::private::gap::Lacked, net::relay::gaps::GapsRequest};

/// `None` if the node has dropped the request.
pub(super) type GapsAnswer = Option<(ResponseChannel<Lacked>, Lacked)>;

/// The open requests in both directions. The node's queue and its callers bound their number.
#[derive(Default)]
pub(super) struct GapsRequests {
    outbound: HashMap<OutboundRequestId, oneshot::Sender<Lacked>>,
    pub(super) serving: FuturesUnordered<BoxFuture<'static, GapsAnswer>>,
}

impl NetworkTask {
    pub(in crate::net::swarm) fn ask_gaps(&mut self, peer: PeerId, topic: Topic, reply: oneshot::Sender<Lacked>) {
        // libp2p would dial a peer that is not connected.
        if self.peers.is_ready(&peer) {
            let id = self.swarm.behaviour_mut().chat.gaps.send_request(&peer, topic);
            self.services.gaps.outbound.insert(id, reply);
        }
    }

    pub(in crate::net::swarm) fn on_gaps(&mut self, event: Event<Topic, Lacked>) {
        match event {
            Event::Message { peer, message: Message::Request { request, channel, .. }, .. } => {
                let (reply, answer) = oneshot::channel();
                let is_queued = self.supervised.links.pass_gaps_request(GapsRequest { peer, topic: request, reply });
                if is_queued {
                    let serving = answer.map(|answer| answer.ok().map(|lacked| (channel, lacked)));
                    self.services.gaps.serving.push(serving.boxed());
                } else {
                    self.out.counting.busy.add();
                }
            }
            Event::Message { message: Message::Response { request_id, response }, .. } => {
                if let Some(reply) = self.services.gaps.outbound.remove(&request_id) {
                    // This fails if the caller no longer waits.
                    let _ = reply.send(response);
                }
            }
            // Dropping the reply tells the caller of the failure.
            Event::OutboundFailure { peer, request_id, error, .. } => {
                debug!(%peer, %error, "a peer does not tell its gaps");
                self.services.gaps.outbound.remove(&request_id);
            }
            Event::InboundFailure { .. } | Event::ResponseSent { .. } => {}
        }
    }

    pub(super) fn answer_gaps(&mut self, served: GapsAnswer) {
        let is_sent = match served {
            Some((channel, lacked)) => self.swarm.behaviour_mut().chat.gaps.send_response(channel, lacked).is_ok(),
            None => false,
        };
        if !is_sent {
            debug!("a request for gaps is not answered");
        }
    }
}
