//! Passes the requests of the protocol for devices between peers and the node.

use std::collections::HashMap;

use futures::{FutureExt, future::BoxFuture, stream::FuturesUnordered};
use libp2p::{
    PeerId,
    request_response::{Event, Message, OutboundRequestId, ResponseChannel},
};
use tokio::sync::oneshot;
use tracing::debug;

use super::NetworkTask;
use crate::net::devices::{DeviceRequest, Request, Response};

pub(super) type DeviceAnswer = (ResponseChannel<Response>, Response);

/// The open requests in both directions. The node's queue and its callers bound their number.
#[derive(Default)]
pub(super) struct DeviceRequests {
    outbound: HashMap<OutboundRequestId, oneshot::Sender<Response>>,
    pub(super) serving: FuturesUnordered<BoxFuture<'static, DeviceAnswer>>,
}

impl NetworkTask {
    pub(in crate::net::swarm) fn ask_device(
        &mut self,
        peer: PeerId,
        request: Request,
        reply: oneshot::Sender<Response>,
    ) {
        // libp2p would dial a peer that is not connected.
        if self.peers.is_ready(&peer) {
            let id = self.swarm.behaviour_mut().chat.devices.send_request(&peer, request);
            self.services.devices.outbound.insert(id, reply);
        }
    }

    pub(in crate::net::swarm) fn on_devices(&mut self, event: Event<Request, Response>) {
        match event {
            Event::Message { peer, message: Message::Request { request, channel, .. }, .. } => {
                let (reply, answer) = oneshot::channel();
                if let Some(node) = &self.supervised.config.devices {
                    let queued = node.try_send(DeviceRequest { peer, request, reply });
                    if queued.is_err() {
                        self.out.counting.busy.add();
                    }
                }
                // If the node did not get the request, `reply` is dropped by now, and the answer is "unknown".
                let serving = answer.map(|answer| (channel, answer.unwrap_or(Response::Unknown)));
                self.services.devices.serving.push(serving.boxed());
            }
            Event::Message { message: Message::Response { request_id, response }, .. } => {
                if let Some(reply) = self.services.devices.outbound.remove(&request_id) {
                    // This fails if the caller no longer waits.
                    let _ = reply.send(response);
                }
            }
            Event::OutboundFailure { peer, request_id, error, .. } => {
                debug!(%peer, %error, "a device does not answer");
                self.services.devices.outbound.remove(&request_id);
            }
            Event::InboundFailure { peer, error, .. } => debug!(%peer, %error, "a device was not answered"),
            Event::ResponseSent { .. } => {}
        }
    }

    pub(super) fn answer_device(&mut self, (channel, response): DeviceAnswer) {
        if self.swarm.behaviour_mut().chat.devices.send_response(channel, response).is_err() {
            debug!("a device that has asked is gone");
        }
    }
}
