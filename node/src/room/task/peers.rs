//! Translates between the network and the replica, in both directions.

use distchat_crdt::{
    Key,
    sync::{Input, Output, Peer, Request, Response, Ticket, Verdict},
};
use libp2p::PeerId;

use super::{RoomTask, early_frames::Frame, tickets::Waiter};
use crate::{
    net::{NetInput, Offence, RequestError},
    room::{GreetPartner, RoomFailure},
    util::time::now_ms,
};

impl RoomTask {
    /// Passes an input from the network to the replica, unless the room must refuse it.
    pub(super) async fn handle_peer_input(&mut self, input: NetInput) -> Result<(), RoomFailure> {
        self.activity.note_input();
        self.update_pause().await?;
        self.drop_retired().await?;
        let brings_messages = input.message_bytes() > 0;
        let input = match input {
            NetInput::PeerUp { peer } => return self.peer_up(&peer).await,
            NetInput::PeerAdmitted { peer } => {
                // The replica sends `enter` only to a peer that is new to it, so it must forget this peer first.
                self.give_to_replica(Input::PeerDown(peer_of(&peer))).await?;
                return self.peer_up(&peer).await;
            }
            NetInput::PeerDown { peer } => self.forget_peer(&peer),
            NetInput::Gossip { from, ticket, frame } => {
                return self.take_frame(Frame { from, ticket, bytes: frame }).await;
            }
            NetInput::Request { peer, request, max_bytes, reply } => {
                if let Some(refusal) = self.refusal(&peer, &request) {
                    // The peer may be gone.
                    reply.send(refusal).ok();
                    return Ok(());
                }
                self.replica.limit_answers(&peer_of(&peer), max_bytes);
                if self.begins_catch_up(&peer, &request) {
                    self.frontier.is_catching_up = true;
                }
                let ticket = self.tickets.issue(Waiter::Request(reply));
                Input::Asked { peer: peer_of(&peer), ticket, request }
            }
            // If a peer enters and disconnects at once, it may be gone before this room has heard that it connected.
            // Then the network reports neither, and only this response shows that the peer is gone.
            NetInput::Response { peer, response: Err(RequestError::Gone), .. } => self.forget_peer(&peer),
            // A third author has no place in a conversation.
            NetInput::Response { peer, response: Ok(Response::Entered(entered)), .. }
                if !self.slot.access.admits(&entered.author) =>
            {
                self.forget_peer(&peer)
            }
            NetInput::Response { peer, id, response } => {
                // Messages in a response were missed by gossip, so this room is catching up.
                if brings_messages && !self.pause.is_paused() {
                    self.frontier.is_catching_up = true;
                }
                Input::Answered { peer: peer_of(&peer), id, response: response.ok() }
            }
        };
        self.give_to_replica(input).await
    }

    async fn take_frame(&mut self, frame: Frame) -> Result<(), RoomFailure> {
        // Waiting frames go first, so that an author's frames keep their order.
        self.merge_early_frames().await?;
        match self.early_frames.hold(frame, self.replica.room()) {
            Some(frame) => self.merge_frame(frame).await,
            None => Ok(()),
        }
    }

    /// Merges the gossip frames that need not wait for their author's name any longer.
    pub(super) async fn merge_early_frames(&mut self) -> Result<(), RoomFailure> {
        while let Some(frame) = self.early_frames.release(self.replica.room()) {
            self.merge_frame(frame).await?;
        }
        Ok(())
    }

    async fn merge_frame(&mut self, Frame { from, ticket, bytes }: Frame) -> Result<(), RoomFailure> {
        if self.pause.is_paused() {
            self.shared.network.drop_unread(ticket);
            return Ok(());
        }
        let ticket = self.tickets.issue(Waiter::Frame(ticket));
        self.give_to_replica(Input::Frame { peer: peer_of(&from), ticket, bytes }).await
    }

    /// Whether a request offers messages that the room will take. It refuses those of a peer that has not entered.
    fn begins_catch_up(&self, peer: &PeerId, request: &Request) -> bool {
        matches!(request, Request::Offer(_))
            && !self.pause.is_paused()
            && self.replica.peers().any(|(entered, _)| *entered == peer_of(peer))
    }

    pub(super) async fn peer_up(&mut self, peer: &PeerId) -> Result<(), RoomFailure> {
        if self.slot.access.is_thinned {
            return Ok(());
        }
        self.feed.met_ms = now_ms();
        match self.slot.access.partner() {
            Some(_) => self.greet(GreetPartner::IfNotEmpty).await,
            None => self.give_to_replica(Input::PeerUp(peer_of(peer))).await,
        }
    }

    /// Forgets a peer. Returns the input that makes the replica forget it, too.
    pub(super) fn forget_peer(&mut self, peer: &PeerId) -> Input {
        // The room may have noted the peer as entered after it had disconnected.
        self.shared.network.left(self.slot.handle(), peer);
        self.synced.remove(&peer_of(peer));
        // A catch-up that was cut short must not use up the time of the next one.
        if self.name_wait.is_empty() {
            self.name_wait.renew();
        }
        Input::PeerDown(peer_of(peer))
    }

    /// Runs the replica's timers.
    pub(super) async fn tick(&mut self) -> Result<(), RoomFailure> {
        let crowd = self.shared.network.crowd(self.slot.handle());
        self.replica.set_crowd(crowd.iter().flat_map(|crowd| crowd.iter()).map(peer_of));
        self.replica.set_rhythm(self.shared.wakes.rhythm());
        self.drop_retired().await?;
        if !self.replica.is_settled() {
            return self.give_to_replica(Input::Tick).await;
        }

        // The room is in sync, so its hellos can wait, and travel together with those of other rooms.
        self.shared.await_clearance(&self.slot).await;
        let mut others = Vec::new();
        for output in self.replica.handle(self.shared.now(), Input::Tick) {
            match output {
                Output::Ask { peer, id, request } => {
                    if let Some(peer) = peer_id(&peer) {
                        self.shared.network.request_with_others(self.slot.handle(), peer, id, request);
                    }
                }
                other => others.push(other),
            }
        }
        self.perform(others, None).await
    }

    /// Tells the network which peers have entered the room. This must happen before they get their answers. Otherwise
    /// a peer's next request might be taken for a stranger's.
    pub(super) fn note_entered_peers(&self, outputs: &[Output]) {
        for output in outputs {
            if let Output::Entered { peer, author } = output
                && let Some(peer) = peer_id(peer)
            {
                self.note_entered(peer, *author);
            }
        }
    }

    pub(super) fn ask(&self, peer: &Peer, id: u64, request: Request) {
        if let Some(peer) = peer_id(peer) {
            self.shared.network.request(self.slot.handle(), peer, id, request);
        }
    }

    pub(super) fn answer(&mut self, ticket: Ticket, response: Response) {
        // The peer that asked may be gone.
        if let Some(Waiter::Request(reply)) = self.tickets.redeem(ticket) {
            reply.send(response).ok();
        }
    }

    pub(super) fn pass_verdict(&mut self, ticket: Ticket, verdict: Verdict) {
        if let Some(Waiter::Frame(ticket)) = self.tickets.redeem(ticket) {
            self.shared.network.verdict(ticket, verdict, self.replica.new_in_frame());
        }
    }

    pub(super) fn penalize(&self, peer: &Peer) {
        if let Some(peer) = peer_id(peer) {
            self.shared.network.charge(peer, Offence::Message);
        }
    }

    /// Queues a read of messages from the store. Its result comes back to the replica as an input.
    pub(super) fn read_for_peer(&mut self, id: u64, keys: Vec<Key>, max_bytes: usize) {
        let store = self.slot.store.clone();
        let room = self.slot.number;
        let name = self.slot.name.clone();
        self.reads.push(Box::pin(async move {
            let bodies = store.read(room, keys, max_bytes).await.unwrap_or_else(|error| {
                tracing::warn!(room = %name, %error, "messages for a peer could not be read");
                Vec::new()
            });
            Input::Read { id, bodies }
        }));
    }
}

/// A peer as the replica knows it.
pub(in crate::room) fn peer_of(peer: &PeerId) -> Peer {
    Peer::new(&peer.to_bytes())
}

/// A peer as the network knows it.
pub(super) fn peer_id(peer: &Peer) -> Option<PeerId> {
    PeerId::from_bytes(peer.as_bytes()).ok()
}
