//! When to leave a peer alone, for how long, and how much debt it keeps.
//!
//! A peer's *debt* is the bytes that it has sent without bringing anything new. Too much of it ends the session.

use std::time::Duration;

use super::{
    asking::PeerState,
    requests::InFlight,
    schedule::SHORT_WAIT,
    transfer::{ActiveTransfer, Piece},
};
use crate::sync::{
    Peer, Replica,
    session::{self, Abort, Session, SessionRequest},
};

/// How long a peer is left alone after it led nowhere or lied.
const PENALTY_TIME: Duration = Duration::from_secs(60);

/// How many bytes of a peer's debt are forgiven per millisecond. In a minute, this is about the debt at which a session
/// ends.
const FORGIVEN_BYTES_PER_MS: usize = 26;

impl PeerState {
    /// Returns what is not forgiven yet of the debt, and leaves none here: the caller continues the count.
    pub(super) fn take_debt(&mut self, now: Duration) -> usize {
        let forgiven = FORGIVEN_BYTES_PER_MS.saturating_mul(now.saturating_sub(self.debt_at).as_millis() as usize);
        std::mem::take(&mut self.debt).saturating_sub(forgiven)
    }

    pub(super) fn add_debt(&mut self, now: Duration, bytes: usize) {
        self.debt = self.take_debt(now).saturating_add(bytes);
        self.debt_at = now;
    }

    /// How much of the debt is excused: the bytes of unvouched messages, if the peer is within its limit without them.
    /// Even a correct peer can send messages before those that vouch for them, depending on the order of the requests.
    ///
    /// This is excused only once, or a liar would never owe anything. The next session is *careful*: it asks strictly newest
    /// first, and excuses nothing.
    fn excusable_debt(&self, abort: Abort) -> usize {
        let Some(session) = &self.session else { return 0 };
        if abort != Abort::Fruitless || session.careful {
            return 0;
        }
        let other_debt = session.debt.saturating_sub(session.unvouched_bytes);
        let is_due_to_unvouched = session::exceeds_debt_limit(session.debt) && !session::exceeds_debt_limit(other_debt);
        if is_due_to_unvouched { session.unvouched_bytes } else { 0 }
    }

    /// Ends the session, and keeps the peer's debt.
    fn take_session(&mut self, now: Duration) -> Option<Session> {
        let session = self.session.take()?;
        self.add_debt(now, session.debt);
        Some(session)
    }

    /// Avoids a peer for a while because it has cost too much. This settles its debt.
    pub(super) fn penalize(&mut self, now: Duration) {
        self.debt = 0;
        self.futile_sessions = self.futile_sessions.saturating_add(1);
        self.avoid_until = now + PENALTY_TIME;
    }
}

impl Replica {
    /// Puts off a peer that is busy or does not answer. It is greeted again after those that wait for their turn.
    pub(super) fn put_off(&mut self, peer: &Peer) {
        // Listed while this peer still has its session, so that it is not among them.
        let waiting = if self.is_leader(peer) { self.waiting_peers() } else { Vec::new() };
        self.end_refused_session(peer);
        if let Some(state) = self.peers.get_mut(peer) {
            state.no_help_until = state.no_help_until.max(self.now.mono + SHORT_WAIT);
            // Stop waiting for the peer to finish its fetching: it may be waiting for this side in the same way.
            state.fetching_until = Duration::ZERO;
        }
        self.greet_later(peer, SHORT_WAIT);
        if self.asking.transfer.is_none() && !waiting.is_empty() {
            self.pass_turn(std::slice::from_ref(peer), waiting);
        }
    }

    /// Ends a session before the sets are equal, and decides for how long the peer is left alone.
    pub(super) fn abort(&mut self, peer: &Peer, abort: Abort) {
        if abort == Abort::SearchExhausted {
            // The search may have led to new messages after all.
            self.merge_pages_of(peer);
            if self.session(peer).is_some() {
                self.give_up_search(peer);
            }
            return self.advance_transfer();
        }
        let now = self.now.mono;
        let is_helper = self.asking.transfer.as_ref().is_some_and(|transfer| transfer.leader != *peer);
        let excused = self.peers.get(peer).map_or(0, |state| state.excusable_debt(abort));
        self.end_turn(peer);
        if let Some(state) = self.peers.get_mut(peer) {
            state.no_help_until = now + PENALTY_TIME;
            // A peer that only helped with another's transfer, and merely lacks the messages, is not avoided.
            let is_to_blame =
                !is_helper || matches!(abort, Abort::Offence(_)) || session::exceeds_debt_limit(state.debt);
            if excused > 0 {
                state.debt = state.debt.saturating_sub(excused);
                state.careful_until = now + PENALTY_TIME;
                self.greet_later(peer, SHORT_WAIT);
            } else if is_to_blame {
                state.penalize(now);
            }
        }
        if let Abort::Offence(why) = abort {
            self.report_offence(peer, why);
        }
        self.advance_transfer();
    }

    /// Ends a session that the peer has broken off. It pays for its waiting pages, or these could be junk for free.
    pub(super) fn end_refused_session(&mut self, peer: &Peer) {
        if let Some(session) = self.peers.get_mut(peer).and_then(|state| state.session.as_mut()) {
            session.debt = session.whole_debt();
        }
        self.end_session(peer);
    }

    pub(super) fn end_session(&mut self, peer: &Peer) {
        if self.is_leader(peer) && self.has_ranges_of_its_own(peer) {
            self.dismiss_helpers();
        }
        let session = self.peers.get_mut(peer).and_then(|state| state.take_session(self.now.mono));
        let cancelled =
            self.asking.in_flight.cancel(|asked, what| asked == peer && matches!(what, InFlight::Session(_)));
        let piece = |what| if let InFlight::Session(SessionRequest::Piece(piece)) = what { Some(piece) } else { None };
        let mut unfinished: Vec<Piece> = cancelled.into_iter().filter_map(piece).collect();
        if let Some(session) = &session {
            unfinished.extend(session.pages.pieces(session.upper));
        }
        self.leave_transfer(peer, session.map_or(0, |session| session.received), unfinished);
    }

    /// Says hello again once all known differences are settled, or backs off from the peer if nothing has come of them.
    pub(super) fn greet_again_or_back_off(&mut self, peer: &Peer) {
        let horizon = self.clock(self.now).horizon;
        let helped = self.asking.transfer.as_mut().is_some_and(ActiveTransfer::take_was_helped);
        let Some(state) = self.peers.get_mut(peer) else { return };
        let Some(session) = &mut state.session else { return };
        let exchanged = helped || session.has_exchanged();
        let upper = session.upper.max(horizon);
        if exchanged && !session.offers.is_stopped {
            state.futile_sessions = 0;
            return self.send_hello(peer, upper);
        }
        self.back_off(peer, exchanged);
    }

    /// Backs off from a peer that has sent too many tree nodes without leading to a new message.
    fn give_up_search(&mut self, peer: &Peer) {
        let helped = self.asking.transfer.as_mut().is_some_and(ActiveTransfer::take_was_helped);
        let session = self.session(peer);
        let exchanged = helped || session.is_some_and(Session::has_exchanged);
        self.back_off(peer, exchanged);
    }

    /// Backs off from a peer that claimed a difference but showed none, or that takes little of what it is offered. Unless
    /// any messages were `exchanged`, the wait doubles each time.
    fn back_off(&mut self, peer: &Peer, exchanged: bool) {
        let Some(state) = self.peers.get_mut(peer) else { return };
        let futile_sessions = if exchanged { 0 } else { state.futile_sessions.saturating_add(1) };
        let wait = (SHORT_WAIT * (1 << futile_sessions.min(6))).min(PENALTY_TIME);
        // After a futile session, the next one includes future-dated messages. That is needed even if messages were
        // exchanged: a peer that refuses some offers may lack a future-dated message that vouches for them.
        state.futile_sessions = futile_sessions.max(1);
        state.avoid_until = self.now.mono + wait;
        self.end_session(peer);
        self.greet_later(peer, wait);
    }
}
