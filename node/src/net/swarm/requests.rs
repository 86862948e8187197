//! Passes the requests and responses of the sync protocol between rooms and peers.
//!
//! A *hello* compares fingerprints, and those of several rooms to one peer are *merged* into one request. A *fetch* is
//! answered by a *page* of messages, which the [`Pacer`] may hold back on a slow link.

use std::time::Instant;

use distchat_crdt::sync::{Refusal, Request, Response};
use futures::{StreamExt, future::BoxFuture, stream::FuturesUnordered};
use libp2p::{
    PeerId,
    request_response::{
        Event as SyncEvent, InboundRequestId, Message, OutboundFailure, OutboundRequestId, ResponseChannel,
    },
};
use tracing::debug;

use super::NetworkTask;
use crate::net::{
    NetInput,
    error::RequestError,
    limits::{budget::Offence, origin::Origin},
    sync::{
        codec::{Incoming, Malformed},
        gathered::Gathered,
        inbound::{Grant, Inbound},
        outbound::{Outbound, Turn},
        pacer::{Pacer, PageId},
        routing::{ANSWER_TIMEOUT, Merged, OutgoingRequest, RequestPart, merge, split},
    },
};

/// The open requests in both directions.
pub(super) struct SyncRequests {
    /// The rooms' hellos that wait to be merged.
    gathered: Gathered,
    outbound: Outbound<OutboundRequestId>,
    inbound: Inbound,
    /// Peers' requests that rooms are answering.
    answers: FuturesUnordered<BoxFuture<'static, SyncAnswer>>,
    pacer: Pacer<ReadyResponse>,
}

impl SyncRequests {
    pub(super) fn new() -> Self {
        Self {
            gathered: Gathered::default(),
            outbound: Outbound::new(),
            inbound: Inbound::default(),
            answers: FuturesUnordered::new(),
            pacer: Pacer::new(Instant::now()),
        }
    }

    /// Gives a new peer its quota of answers.
    pub(super) fn connected(&mut self, now: Instant, peer: PeerId, origin: Option<Origin>) {
        self.inbound.connected(now, peer, origin);
    }

    /// Lets a hello wait for those of other rooms. Returns the hellos that must be sent now.
    pub(super) fn gather(&mut self, hello: OutgoingRequest) -> Vec<OutgoingRequest> {
        self.gathered.add(Instant::now(), hello)
    }

    /// When to call [`NetworkTask::send_gathered`].
    pub(super) fn hellos_deadline(&self) -> Option<Instant> {
        self.gathered.deadline()
    }

    /// When to call [`NetworkTask::send_paced`].
    pub(super) fn page_deadline(&self) -> Option<Instant> {
        self.pacer.deadline()
    }

    /// Waits for the rooms' next answer. Returns `None` at once if no peer waits for one. Cancel safe.
    pub(super) async fn next_answer(&mut self) -> Option<SyncAnswer> {
        self.answers.next().await
    }

    /// The peer that has yet to answer this request.
    pub(super) fn awaited_peer(&self, id: &OutboundRequestId) -> Option<PeerId> {
        self.outbound.awaited_peer(id)
    }

    /// Whether a request was answered, or has failed.
    pub(super) fn has_ended(&self, id: &OutboundRequestId) -> bool {
        self.awaited_peer(id).is_none()
    }
}

/// The response to a peer's request.
pub(super) struct SyncAnswer {
    id: InboundRequestId,
    channel: ResponseChannel<Response>,
    response: Response,
    grant: Grant,
    /// Set if the request was a fetch whose page may be paced.
    page: Option<PageId>,
}

/// A response that is accounted for, and ready to be sent.
struct ReadyResponse {
    id: InboundRequestId,
    channel: ResponseChannel<Response>,
    response: Response,
}

impl NetworkTask {
    /// Sends the rooms' requests to peers.
    pub(super) fn send_requests(&mut self, requests: Vec<OutgoingRequest>) {
        let is_held = |request: &OutgoingRequest| {
            let Some(topic) = self.rooms.topic_of(request.handle) else { return false };
            self.supervised.gate().is_some_and(|gate| gate.holds(&request.peer, &topic))
        };
        let (held, requests): (Vec<_>, Vec<_>) = requests.into_iter().partition(is_held);
        for OutgoingRequest { handle, peer, id, .. } in held {
            // To the room, a peer that the gate holds back looks like one that does not have the room open.
            let response = if self.peers.contains(&peer) {
                Ok(Response::Refused(Refusal::Unknown))
            } else {
                Err(RequestError::Gone)
            };
            self.rooms.deliver(handle, NetInput::Response { peer, id, response });
        }
        for merged in merge(requests) {
            if !self.peers.contains(&merged.peer) {
                self.give_up(merged.peer, merged.parts, RequestError::Gone);
                continue;
            }
            if !self.peers.is_ready(&merged.peer) {
                self.give_up(merged.peer, merged.parts, RequestError::Unsent);
                continue;
            }
            match self.sync.outbound.add(merged) {
                Turn::Send(merged) => self.send(merged),
                Turn::Waits => {}
                Turn::Refused(merged) => self.give_up(merged.peer, merged.parts, RequestError::Unsent),
            }
        }
    }

    pub(super) fn send_gathered(&mut self) {
        let hellos = self.sync.gathered.take();
        self.send_requests(hellos);
    }

    fn send(&mut self, Merged { peer, request, parts }: Merged) {
        // The swarm may know of a disconnection before `self.peers` does, and would then dial the peer on its own.
        if !self.swarm.is_connected(&peer) {
            return self.give_up(peer, parts, RequestError::Gone);
        }
        self.send_now(peer, request, parts);
    }

    /// Sends a request, however many are open. `parts` names the rooms that get the response.
    pub(super) fn send_now(&mut self, peer: PeerId, request: Request, parts: Vec<RequestPart>) -> OutboundRequestId {
        // libp2p has one type for sent and received requests. It is a `Result`, because a received one may be malformed.
        let well_formed = Ok(request);
        let id = self.swarm.behaviour_mut().chat.sync.send_request(&peer, well_formed);
        self.sync.outbound.sent(id, peer, parts);
        id
    }

    /// Removes a request that has ended, and sends the next one that waits for the same peer. Returns the peer and the rooms
    /// that asked.
    fn finish_request(&mut self, id: OutboundRequestId) -> Option<(PeerId, Vec<RequestPart>)> {
        let finished = self.sync.outbound.finish(&id)?;
        if let Some(next) = finished.next {
            self.send(next);
        }
        Some((finished.peer, finished.parts))
    }

    /// Tells the rooms that there is no response.
    fn give_up(&mut self, peer: PeerId, parts: Vec<RequestPart>, error: RequestError) {
        for RequestPart { handle, id, .. } in parts {
            self.rooms.deliver(handle, NetInput::Response { peer, id, response: Err(error) });
        }
    }

    /// Fails the requests that still waited to be sent to a peer that has disconnected.
    pub(super) fn give_up_unsent(&mut self, peer: PeerId) {
        for merged in self.sync.outbound.remove_peer(&peer) {
            self.give_up(peer, merged.parts, RequestError::Gone);
        }
    }

    /// Drops the quota and the waiting pages of a peer that has disconnected.
    pub(super) fn stop_answering(&mut self, peer: &PeerId) {
        self.sync.inbound.disconnected(peer);
        for reply in self.sync.pacer.remove_peer(peer) {
            // The peer does not get this, but the failure frees the page's share of the send buffer.
            self.send_reply(reply);
        }
    }

    /// Passes a peer's request to the rooms, or answers "busy" if there are too many.
    fn ask_rooms(&mut self, peer: PeerId, id: InboundRequestId, request: Request, channel: ResponseChannel<Response>) {
        let page = self.sync.pacer.on_request(Instant::now(), peer, &request);
        // The request may have acknowledged a page, so that the next one can leave.
        self.send_paced();
        let Some((grant, max_bytes)) = self.sync.inbound.admit(Instant::now(), peer, &request) else {
            self.out.counting.busy.add();
            self.respond(channel, Response::Refused(Refusal::Busy));
            return;
        };
        let max_bytes = max_bytes.min(self.sync.pacer.space(&peer, &request));
        // Gossip would otherwise read a new member at a stranger's rate until the next upkeep.
        if self.rooms.entered.is_member(&peer) {
            self.swarm.behaviour_mut().chat.gossip.entered(peer);
        }

        let is_held = match (&request, self.supervised.gate()) {
            (Request::Enter(enter), Some(gate)) => gate.on_enter(&peer, enter),
            _ => false,
        };
        // The reception answers as if the room were not open, so a held peer learns nothing.
        let asked = if is_held {
            self.rooms.ask_reception(peer, request, max_bytes)
        } else {
            self.rooms.ask(peer, request, max_bytes)
        };
        self.sync.answers.push(Box::pin(async move {
            let response = asked.answer(ANSWER_TIMEOUT).await;
            SyncAnswer { id, channel, response, grant, page }
        }));
    }

    pub(super) fn send_answer(&mut self, SyncAnswer { id, channel, response, grant, page }: SyncAnswer) {
        let response = self.sync.inbound.settle(Instant::now(), grant, id, response);
        if response == Response::Refused(Refusal::Busy) {
            self.out.counting.busy.add();
        }
        match page.and_then(|page_id| self.sync.pacer.page(page_id, &response)) {
            Some(paced) => {
                self.sync.pacer.add(Instant::now(), paced, ReadyResponse { id, channel, response });
                self.send_paced();
            }
            None => self.send_reply(ReadyResponse { id, channel, response }),
        }
    }

    /// Sends the pages that need not wait any longer.
    pub(super) fn send_paced(&mut self) {
        while let Some(reply) = self.sync.pacer.next(Instant::now()) {
            self.send_reply(reply);
        }
    }

    fn send_reply(&mut self, ReadyResponse { id, channel, response }: ReadyResponse) {
        let is_sent = self.respond(channel, response);
        if !is_sent {
            self.sync.inbound.failed(&id);
        }
    }

    /// Sends a response. Returns false if the asker has gone, which callers may ignore.
    fn respond(&mut self, channel: ResponseChannel<Response>, response: Response) -> bool {
        self.swarm.behaviour_mut().chat.sync.send_response(channel, response).is_ok()
    }

    pub(super) fn on_sync(&mut self, event: SyncEvent<Incoming, Response>) {
        match event {
            SyncEvent::Message { peer, message: Message::Request { request_id, request, channel }, .. } => {
                self.on_request(peer, request_id, request, channel);
            }
            SyncEvent::Message { message: Message::Response { request_id, response }, .. } => {
                let Some((peer, parts)) = self.finish_request(request_id) else { return };
                match split(parts, response) {
                    Ok(shares) => {
                        for (part, response) in shares {
                            let input = NetInput::Response { peer, id: part.id, response: Ok(response) };
                            self.rooms.deliver(part.handle, input);
                        }
                    }
                    Err(parts) => {
                        self.charge_malformed(peer, "an answer that does not fit the request");
                        self.give_up(peer, parts, RequestError::Malformed);
                    }
                }
            }
            SyncEvent::OutboundFailure { request_id, error, .. } => {
                let Some((peer, parts)) = self.finish_request(request_id) else { return };
                debug!(%peer, %error, "a request failed");
                let reason = request_error(&error);
                if reason == RequestError::Malformed {
                    self.charge_malformed(peer, "an answer that does not decode");
                }
                self.give_up(peer, parts, reason);
            }
            SyncEvent::InboundFailure { peer, request_id, error, .. } => {
                debug!(%peer, %error, "an answer was not sent");
                self.sync.inbound.failed(&request_id);
            }
            SyncEvent::ResponseSent { request_id, .. } => self.sync.inbound.taken(&request_id),
        }
    }

    fn on_request(
        &mut self,
        peer: PeerId,
        id: InboundRequestId,
        request: Incoming,
        channel: ResponseChannel<Response>,
    ) {
        match request {
            Ok(request) => self.ask_rooms(peer, id, request, channel),
            // This is not charged: the network, or either computer, may merely be overloaded.
            Err(Malformed::TooSlow) => {
                debug!(%peer, "a request that does not come");
                self.out.counting.too_slow.add();
                self.respond(channel, Response::Refused(Refusal::Busy));
            }
            Err(Malformed::Crowded) => {
                debug!(%peer, "one long request too many");
                self.out.counting.crowded.add();
                self.respond(channel, Response::Refused(Refusal::Busy));
            }
            Err(malformed) => {
                debug!(%peer, %malformed, "a request that does not decode");
                self.respond(channel, Response::Refused(Refusal::Malformed));
                self.charge_malformed(peer, "a request that does not decode");
            }
        }
    }

    fn charge_malformed(&mut self, peer: PeerId, what: &'static str) {
        debug!(%peer, what, "malformed");
        self.out.counting.malformed.add();
        self.charge(peer, Offence::Frame);
    }
}

fn request_error(error: &OutboundFailure) -> RequestError {
    match error {
        OutboundFailure::DialFailure | OutboundFailure::UnsupportedProtocols => RequestError::Unsent,
        OutboundFailure::Timeout => RequestError::Timeout,
        OutboundFailure::ConnectionClosed => RequestError::Disconnected,
        OutboundFailure::Io(error) if error.get_ref().is_some_and(|inner| inner.is::<Malformed>()) => {
            RequestError::Malformed
        }
        OutboundFailure::Io(_) => RequestError::Disconnected,
    }
}
