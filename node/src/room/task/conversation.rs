//! How a conversation differs from other rooms: it has two authors, and no gossip.

use distchat_crdt::{
    AuthorId,
    sync::{Input, Refusal, Request, Response},
};
use libp2p::PeerId;

use super::{Task, peer_of, perform::peer_id};
use crate::{model::private::Standing, room::RoomFailure};

/// The id of an offer that replaces gossip. The replica numbers its own requests from 1, so it ignores the answer.
const UNANSWERED: u64 = 0;

impl Task {
    /// Enters this conversation at the other author's peers. An empty one does that only if they have `asked`, so that
    /// merely opening it makes no request.
    pub(super) async fn greet(&mut self, asked: bool) -> Result<(), RoomFailure> {
        let Some(partner) = self.slot.access.partner() else { return Ok(()) };
        if self.slot.access.standing() != Standing::Blocked && (asked || !self.replica.room().index().is_empty()) {
            for peer in self.shared.pins.peers_of(partner) {
                self.handle(Input::PeerUp(peer_of(&peer))).await?;
            }
        }
        Ok(())
    }

    /// Returns why a request to enter is refused. Knowing the room is not enough, because an export reveals that.
    pub(super) fn refusal(&self, request: &Request) -> Option<Response> {
        let Request::Enter(enter) = request else { return None };
        if !self.slot.access.admits(&enter.author) {
            return Some(Response::Refused(Refusal::Denied));
        }
        (self.slot.access.standing() == Standing::Blocked).then_some(Response::Refused(Refusal::Busy))
    }

    pub(super) fn note_entered(&self, peer: PeerId, author: AuthorId) {
        let (network, handle) = (&self.shared.network, self.slot.handle());
        if self.slot.access.partner().is_none() {
            network.gate().inspect(|gate| gate.entered(&peer, self.slot.id.topic(), author));
            return network.entered(handle, peer, author);
        }
        network.entered_directly(handle, peer, (self.slot.access.standing() == Standing::Accepted).then_some(author));
        self.shared.mail.notify_one();
    }

    /// Sends own messages that are on disk to the others.
    pub(super) fn publish(&self, frame: &[u8]) {
        if self.slot.access.partner().is_none() {
            return self.shared.network.publish(&self.slot.id, frame);
        }
        for (peer, offer) in self.replica.offers_of(frame) {
            if let Some(peer) = peer_id(peer) {
                self.shared.network.request(self.slot.handle(), peer, UNANSWERED, offer);
            }
        }
    }
}
