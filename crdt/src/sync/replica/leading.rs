//! Choosing what to ask the leader of a [transfer](super::transfer) next.

use super::requests::InFlight;
use crate::sync::{Peer, Replica, session::Session};

impl Replica {
    /// Sends the leader as many requests as its window allows: fetches first, then offers, then questions about the tree.
    pub(super) fn ask_leader(&mut self, peer: &Peer) {
        while self.may_ask(peer) {
            let Some(session) = self.session(peer) else { return };
            let is_any_page_waiting = self.is_any_page_waiting();
            // A careful session goes strictly newest first, even if that means asking about the tree before fetching. So
            // does one whose pages wait for the newer ones.
            let is_newest_first = session.careful || is_any_page_waiting;
            let must_search_first = is_newest_first && session.is_newest_a_region(self.newest_piece_start());
            // While pages wait, only offers earn the budget for that search.
            if is_any_page_waiting && self.try_offer(peer) {
                continue;
            }
            if must_search_first && self.try_search(peer) {
                continue;
            }

            // Fetch a piece of the transfer or the session's own ranges, whichever is newer.
            if self.is_piece_next(peer) {
                if !self.is_piece_wanted_from(peer) {
                    return;
                }
                self.ask_piece(peer);
                continue;
            }
            if self.try_fetch(peer) || self.try_offer(peer) || self.try_search(peer) {
                continue;
            }

            // Without a request, the search may still have turned regions into ranges, which the next iteration fetches.
            if !self.session(peer).is_some_and(Session::has_wants) {
                return;
            }
        }
    }

    fn is_piece_next(&self, leader: &Peer) -> bool {
        let Some(session) = self.session(leader) else { return false };
        self.newest_piece_start().is_some_and(|start| session.is_newer_than_wants(start))
    }

    /// Asks the leader for the newest of its session's own ranges. Returns false if there are none.
    fn try_fetch(&mut self, peer: &Peer) -> bool {
        let unmerged_starts = self.unmerged_starts();
        let Some(state) = self.peers.get_mut(peer) else { return false };
        let page_limit = state.window.page_limit();
        let Some(session) = &mut state.session else { return false };
        let Some((asked, request)) = session.next_fetch(&self.room, page_limit, &unmerged_starts) else { return false };
        session.in_flight += 1;
        self.ask(peer, InFlight::Session(asked), request);
        true
    }

    /// Takes up the next offer to the leader. Returns false if none may start now.
    fn try_offer(&mut self, peer: &Peer) -> bool {
        let is_early = self.is_next_offer_early(peer);
        let Some(state) = self.peers.get_mut(peer) else { return false };
        let page_limit = state.window.page_limit();
        let needs_no_offers = state.needs_no_offers(self.now.mono);
        let Some(session) = &mut state.session else { return false };
        // A peer whose requests were late may begin to fetch during this session. Offers would bring it the same messages.
        if needs_no_offers {
            session.offers.skip_all_but_first();
        }
        if is_early || !session.offers.may_start_next() {
            return false;
        }
        let keys = session.offers.start_next(&self.room, page_limit);
        if !keys.is_empty() {
            session.in_flight += 1;
            let nonce = session.nonce();
            self.read_for_offer(peer, nonce, keys, page_limit);
        }
        true
    }

    /// Asks the leader about the newest regions that differ. Returns false if no question is needed or affordable.
    fn try_search(&mut self, peer: &Peer) -> bool {
        let Some(state) = self.peers.get_mut(peer) else { return false };
        let page_limit = state.window.page_limit();
        let Some(session) = &mut state.session else { return false };
        let Some((asked, request)) = session.next_nodes(&self.room, page_limit) else { return false };
        session.in_flight += 1;
        self.ask(peer, InFlight::Session(asked), request);
        true
    }
}
