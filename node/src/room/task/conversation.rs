//! How a conversation differs from other rooms: it has two authors, and no gossip.

use std::sync::atomic::Ordering;

use distchat_crdt::{
    AuthorId, Message,
    sync::{Input, Refusal, Request, Response},
};
use libp2p::PeerId;

use super::{RoomTask, peer_of, peers::peer_id};
use crate::{
    model::{private::Standing, team::added::is_silent},
    room::{GreetPartner, RoomFailure},
};

/// A conversation has no gossip, and offers each new message in a request with this id. The replica numbers its own
/// requests from 1, so it ignores the answer.
const UNTRACKED_REQUEST_ID: u64 = 0;

impl RoomTask {
    /// Enters this conversation at the user's other devices, and at the other author's peers.
    pub(super) async fn greet(&mut self, when: GreetPartner) -> Result<(), RoomFailure> {
        let access = &self.slot.access;
        let Some(partner) = access.partner() else { return Ok(()) };
        if access.standing() == Standing::Blocked {
            return Ok(());
        }

        let mut peers = self.shared.own_peers.devices();
        let may_greet_partner = !access.is_own_room() && !self.is_retired_partner(&partner);
        let has_messages = !self.replica.room().index().is_empty();
        if may_greet_partner && (when == GreetPartner::Always || has_messages) {
            peers.extend(self.shared.pins.peers_of(partner));
        }
        for peer in peers {
            self.give_to_replica(Input::PeerUp(peer_of(&peer))).await?;
        }
        Ok(())
    }

    /// Whether this is the other author of a conversation, and has retired their key.
    fn is_retired_partner(&self, author: &AuthorId) -> bool {
        let access = &self.slot.access;
        access.partner() == Some(*author) && !access.is_own_room() && self.shared.retirements.has(author)
    }

    /// Ends the exchange with the peers of a key that was retired after they had entered.
    pub(super) async fn drop_retired(&mut self) -> Result<(), RoomFailure> {
        if self.slot.access.partner().is_some_and(|partner| self.is_retired_partner(&partner)) {
            let retired = self.replica.peers().filter(|(_, author)| self.is_retired_partner(author));
            for peer in retired.filter_map(|(peer, _)| peer_id(peer)).collect::<Vec<_>>() {
                let gone = self.forget_peer(&peer);
                self.give_to_replica(gone).await?;
            }
        }
        Ok(())
    }

    /// Returns why a request to enter is refused. In a conversation, knowing the full name is not enough, because an
    /// export reveals that name.
    pub(super) fn refusal(&self, peer: &PeerId, request: &Request) -> Option<Response> {
        let Request::Enter(enter) = request else { return None };
        let access = &self.slot.access;
        if !access.admits(&enter.author) {
            return Some(Response::Refused(Refusal::Denied));
        }

        let has_own_key = access.partner().is_some() && enter.author == self.shared.signer.author();
        // Refusing a real device does no harm: once this node has recognised it, `greet` contacts it.
        let may_be_clone = has_own_key && !self.shared.own_peers.is_device(peer);
        if may_be_clone || self.is_retired_partner(&enter.author) {
            return Some(Response::Refused(Refusal::Unknown));
        }
        if access.standing() == Standing::Blocked {
            return Some(Response::Refused(Refusal::Busy));
        }
        None
    }

    /// Keeps a conversation between colleagues off the user's list if its new messages show nothing there. This comes before
    /// the room's status counts them.
    pub(super) fn stay_hidden_if_silent(&self, new: &[Message]) {
        let Some(partner) = self.slot.access.partner() else { return };
        if self.slot.access.is_own_room() || new.is_empty() || !new.iter().all(is_silent) {
            return;
        }
        let account = self.shared.account();
        let is_colleague = account.teams.shared_with(account.me, partner).next().is_some();
        let held = self.replica.room().index().len();
        let held_before = held.saturating_sub(new.len() as u64);
        let was_hidden = held_before <= self.shared.state.read().state.messages_when_left(&self.slot.name);
        if is_colleague
            && was_hidden
            && let Some(overlay) = self.shared.overlay()
        {
            overlay.keep_hidden(&self.slot, held);
        }
    }

    /// See [`crate::Room::delivered`].
    pub(super) fn is_delivered(&self) -> bool {
        if !self.slot.access.is_own_room() {
            return self.replica.delivered_to_others();
        }
        // Only the user's other devices can confirm anything in the own room.
        let is_awaited = self.slot.access.has_notes.load(Ordering::Relaxed) && self.shared.own_peers.are_several();
        !is_awaited || self.replica.delivered()
    }

    /// Tells the network, and the services that depend on it, that a peer has entered the room.
    pub(super) fn note_entered(&self, peer: PeerId, author: AuthorId) {
        let network = &self.shared.network;
        let handle = self.slot.handle();
        if self.slot.access.partner().is_some() {
            let is_accepted = self.slot.access.standing() == Standing::Accepted;
            network.entered_directly(handle, peer, is_accepted.then_some(author));
            // Waiting direct messages may be deliverable now.
            self.shared.mail.notify_one();
            return;
        }

        if let Some(gate) = network.home_gate() {
            gate.entered(&peer, self.slot.id.topic(), author);
        }
        if self.slot.name.is_private() && self.slot.access.team().is_none() {
            // The peer may be a new member, so the account's plan is made again.
            self.shared.observed.notify_one();
        }
        network.entered(handle, peer, author);
    }

    /// Sends own messages that are on disk to the others.
    pub(super) fn publish(&self, frame: &[u8]) {
        if self.slot.access.partner().is_none() {
            return self.shared.network.publish(&self.slot.id, frame);
        }
        for (peer, offer) in self.replica.offers_of(frame) {
            if let Some(peer) = peer_id(peer) {
                self.shared.network.request(self.slot.handle(), peer, UNTRACKED_REQUEST_ID, offer);
            }
        }
    }
}
