//! Passes requests for files between peers and the file service. Only peers that have entered a room get through.

use std::collections::HashMap;

use distchat_crdt::file::wire::{Request, Response};
use futures::{FutureExt, future::BoxFuture, stream::FuturesUnordered};
use libp2p::{
    PeerId,
    request_response::{Event, Message, OutboundRequestId, ResponseChannel},
};
use tokio::sync::oneshot;
use tracing::debug;

use super::NetworkTask;
use crate::net::{FileReply, FileRequest};

/// How many requests of peers may wait for the file service.
const MAX_SERVING: usize = 1024;

pub(super) type FileAnswer = (ResponseChannel<FileReply>, FileReply);

/// The open requests in both directions.
#[derive(Default)]
pub(super) struct FileRequests {
    /// The file service bounds their number.
    outbound: HashMap<OutboundRequestId, oneshot::Sender<Response>>,
    pub(super) serving: FuturesUnordered<BoxFuture<'static, FileAnswer>>,
}

impl NetworkTask {
    pub(in crate::net::swarm) fn request_file(
        &mut self,
        peer: PeerId,
        request: Request,
        reply: oneshot::Sender<Response>,
    ) {
        // libp2p would dial a peer that is not connected.
        if self.peers.is_ready(&peer) {
            let id = self.swarm.behaviour_mut().chat.files.send_request(&peer, request);
            self.services.files.outbound.insert(id, reply);
        }
    }

    pub(in crate::net::swarm) fn on_files(&mut self, event: Event<Request, FileReply>) {
        match event {
            Event::Message { peer, message: Message::Request { request, channel, .. }, .. } => {
                self.serve_file(peer, request, channel);
            }
            Event::Message { message: Message::Response { request_id, response: received }, .. } => {
                if let Some(reply) = self.services.files.outbound.remove(&request_id) {
                    // This fails if the fetch has ended.
                    let _ = reply.send(received.response);
                }
            }
            Event::OutboundFailure { peer, request_id, error, .. } => {
                debug!(%peer, %error, "a request for a file failed");
                self.services.files.outbound.remove(&request_id);
            }
            Event::InboundFailure { peer, error, .. } => debug!(%peer, %error, "a file was not served"),
            Event::ResponseSent { .. } => {}
        }
    }

    fn serve_file(&mut self, peer: PeerId, request: Request, channel: ResponseChannel<FileReply>) {
        let is_member = self.rooms.handle_of(&request.topic).is_some_and(|room| self.rooms.entered.has(&peer, room));
        let service = match &self.supervised.config.files {
            Some(service) if is_member => service,
            // A stranger gets the same answer as for a missing file, so it learns nothing about the room.
            _ => return self.answer_file((channel, Response::Absent.into())),
        };
        // A stale peer may have been removed from the team. If it was not, it can ask again in a moment.
        let is_stale = self.supervised.gate().is_some_and(|gate| gate.is_stale(peer, &request.topic));
        if is_stale || self.services.files.serving.len() >= MAX_SERVING {
            return self.answer_file((channel, Response::Busy.into()));
        }

        let (reply, answer) = oneshot::channel();
        if service.try_send(FileRequest { request, reply }).is_err() {
            return self.answer_file((channel, Response::Busy.into()));
        }
        self.services.files.serving.push(answer.map(|reply| (channel, reply.unwrap_or(Response::Busy.into()))).boxed());
    }

    pub(super) fn answer_file(&mut self, (channel, reply): FileAnswer) {
        if self.swarm.behaviour_mut().chat.files.send_response(channel, reply).is_err() {
            debug!("a peer that asked for a file has gone");
        }
    }
}
