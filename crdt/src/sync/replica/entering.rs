//! Connecting, disconnecting, and proving to each other that both peers belong to the room.

use super::{asking::EnteredPeer, requests::InFlight, schedule::SHORT_WAIT};
use crate::{
    AuthorId,
    sync::{Enter, Output, Peer, Refusal, Replica, Request, Response, proof, verify_peer},
};

/// The longest wait before a peer that does not answer an enter is asked again, in units of [`SHORT_WAIT`].
const MAX_ENTER_WAIT: u32 = 30;

/// How many times in a row a peer that has forgotten this node is sent another enter without a wait.
const PROMPT_ENTERS: u32 = 2;

impl Replica {
    pub(super) fn peer_up(&mut self, peer: Peer) {
        if !self.peers.contains_key(&peer) {
            self.peers.insert(peer.clone(), Box::default());
            self.enter(&peer);
        }
    }

    pub(super) fn peer_down(&mut self, peer: &Peer) {
        self.end_session(peer);
        self.peers.remove(peer);
        self.advance_transfer();
        self.clocks.forget(peer);
        self.asking.hole_asks.retain(|ask| ask.peer != *peer);
        for what in self.asking.in_flight.cancel(|asked, _| asked == peer) {
            if let InFlight::Have(asked) = what {
                self.on_have_response(peer, asked, None);
            }
        }
    }

    pub(super) fn enter(&mut self, peer: &Peer) {
        let room = self.room_id();
        let enter = Enter {
            topic: room.topic(),
            handle: self.handle,
            proof: proof(&room, &self.me, peer),
            author: self.signer.author(),
            signature: self.peer_signature,
        };
        self.ask(peer, InFlight::Enter, Request::Enter(enter));
    }

    /// Notes that the peer has proven that it belongs to the room. It makes no difference whether it did so as asker or
    /// answerer.
    pub(super) fn note_entered(&mut self, peer: &Peer, handle: u32, author: AuthorId) {
        // One enter is enough for both directions. So ignore the answer to this side's enter: it may be a refusal from
        // before the peer opened the room.
        self.asking.in_flight.cancel(|asked, what| asked == peer && matches!(what, InFlight::Enter));
        let state = self.peers.entry(peer.clone()).or_default();
        let is_new = state.entered.as_ref().is_none_or(|entered| (entered.handle, entered.author) != (handle, author));
        if state.entered.is_none() {
            state.entered_at = self.now.mono;
            state.greeted_at = self.now.mono;
            state.turn_at = self.now.mono;
        }
        state.entered = Some(EnteredPeer { handle, author });
        let had_forgotten = std::mem::take(&mut state.has_forgotten_this_node);
        if is_new {
            self.out.push(Output::Entered { peer: peer.clone(), author });
        }
        if is_new || had_forgotten {
            self.greet_anew(peer);
        }
    }

    pub(super) fn on_enter_response(&mut self, peer: &Peer, response: Option<Response>) {
        match response {
            Some(Response::Entered(answer)) => {
                let proven = answer.proof == proof(&self.room_id(), peer, &self.me)
                    && verify_peer(self.room.verifier(), &answer.author, peer, &answer.signature);
                if proven {
                    self.note_entered(peer, answer.handle, answer.author);
                } else {
                    self.report_offence(peer, "an answer to an enter without proof");
                }
            }
            Some(Response::Refused(Refusal::Unknown)) => self.note_absent(peer),
            None | Some(Response::Refused(_)) => {
                let Some(state) = self.peers.get_mut(peer) else { return };
                state.failed_enters = state.failed_enters.saturating_add(1);
                // For a peer that has not entered, `greet_later` schedules another enter.
                let wait = SHORT_WAIT * state.failed_enters.min(MAX_ENTER_WAIT);
                self.greet_later(peer, wait);
            }
            Some(_) => self.report_offence(peer, "an answer of another kind than the question"),
        }
    }

    /// Notes that the peer is not in the room, or has left it. If it opens the room later, it enters by itself.
    fn note_absent(&mut self, peer: &Peer) {
        self.clocks.forget(peer);
        if let Some(state) = self.peers.get_mut(peer) {
            state.entered = None;
            state.has_forgotten_this_node = false;
            state.agreed = None;
            state.claimed_count = 0;
        }
    }

    /// Enters the room again, because the peer no longer knows that this node has entered: its room was restarted, or
    /// it has left the room.
    ///
    /// Until the answer shows that it has left, what the peer has proven remains valid. If this side forgot that in
    /// return, two peers that were both restarted would keep on forgetting each other.
    pub(super) fn enter_again(&mut self, peer: &Peer) {
        self.end_refused_session(peer);
        let Some(state) = self.peers.get_mut(peer) else { return };
        state.has_forgotten_this_node = true;
        state.failed_enters = state.failed_enters.saturating_add(1);
        match state.failed_enters {
            0..=PROMPT_ENTERS => self.enter(peer),
            failures => self.greet_later(peer, SHORT_WAIT * failures.min(MAX_ENTER_WAIT)),
        }
    }
}
