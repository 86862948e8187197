//! Merging fetched pages newest first, although they arrive in any order.
//!
//! An edit or a deletion is newer than the message that it is about. If that message were merged first, users would read
//! a text that its author has taken back. So a page is *early*, and waits, while anything newer is still to be fetched.
//!
//! This order gives way to the limits on memory and time. The pages that still wait when their session ends are fetched
//! again, like those that were on their way.

use crate::{
    Key,
    sync::{
        Peer, Replica,
        pages::FetchedPage,
        session::{Abort, Session, SessionRequest, exceeds_debt_limit},
        window::MAX_WINDOW,
    },
};

/// How many bytes of pages may wait, over all peers: as many as may be in flight.
const MAX_WAITING: usize = MAX_WINDOW;

impl Replica {
    /// Keeps a page until [`Self::merge_due_pages`] merges it.
    pub(super) fn queue_page(&mut self, peer: &Peer, page: FetchedPage) -> Result<(), Abort> {
        if page.messages.is_empty() {
            return self.merge_page(peer, &page);
        }
        self.with_session(peer, |session, _| {
            session.pages.add(page);
            Ok(())
        })
    }

    /// Merges the pages that are not early, as far as the store keeps up, and those that may wait no longer.
    pub(super) fn merge_due_pages(&mut self) {
        while let Some(peer) = self.peer_with_due_page() {
            self.merge_newest_page(&peer);
        }
    }

    /// Merges all waiting pages of a peer, however early they are.
    pub(super) fn merge_pages_of(&mut self, peer: &Peer) {
        while self.has_waiting_pages(peer) {
            self.merge_newest_page(peer);
        }
    }

    pub(super) fn has_waiting_pages(&self, peer: &Peer) -> bool {
        self.session(peer).is_some_and(|session| !session.pages.is_empty())
    }

    pub(super) fn is_any_page_waiting(&self) -> bool {
        let Some(transfer) = &self.asking.transfer else { return false };
        transfer.peers().iter().any(|peer| self.has_waiting_pages(peer))
    }

    pub(super) fn has_due_page(&self) -> bool {
        self.peer_with_due_page().is_some()
    }

    fn peer_with_due_page(&self) -> Option<Peer> {
        let peers = self.asking.transfer.as_ref()?.peers();
        let sessions = || peers.iter().filter_map(|peer| Some((peer, self.session(peer)?)));

        let owes_too_much = |session: &Session| !session.pages.is_empty() && exceeds_debt_limit(session.whole_debt());
        if let Some((debtor, _)) = sessions().find(|(_, session)| owes_too_much(session)) {
            return Some(debtor.clone());
        }

        let (end, peer) = sessions().filter_map(|(peer, session)| Some((session.pages.newest_end()?, peer))).max()?;
        let waiting_bytes: usize = sessions().map(|(_, session)| session.pages.bytes()).sum();
        let is_memory_full = waiting_bytes > MAX_WAITING;
        let is_early = self.newest_open_start().is_some_and(|start| start >= end);
        let is_ready = !is_early && !self.is_behind();
        (is_ready || is_memory_full).then(|| peer.clone())
    }

    /// Where the newest range begins that the transfer has yet to fetch or to search.
    fn newest_open_start(&self) -> Option<Key> {
        let transfer = self.asking.transfer.as_ref()?;
        let requested = self.asking.in_flight.of_sessions().flat_map(SessionRequest::starts);
        let newest_unrequested = self.session(&transfer.leader)?.newest_unrequested_start();
        requested.chain(transfer.piece_starts()).chain(newest_unrequested).max()
    }

    /// Where the newest open range or region begins that is no piece, so that only the leader is asked about it.
    fn newest_leader_only_start(&self) -> Option<Key> {
        let leader = self.session(&self.asking.transfer.as_ref()?.leader)?;
        let requests = self.asking.in_flight.of_sessions().filter(|asked| !asked.is_piece());
        requests.flat_map(SessionRequest::starts).chain(leader.newest_unrequested_start()).max()
    }

    /// Where the transfer's pieces, open requests and waiting pages begin.
    pub(super) fn unmerged_starts(&self) -> Vec<Key> {
        let Some(transfer) = &self.asking.transfer else { return Vec::new() };
        let mut starts: Vec<Key> = transfer.piece_starts().collect();
        starts.extend(self.asking.in_flight.of_sessions().flat_map(SessionRequest::starts));
        for session in transfer.peers().iter().filter_map(|peer| self.session(peer)) {
            starts.extend(session.pages.starts());
        }
        starts
    }

    /// Whether to ask the peer for the next piece. If its pages already wait for ranges that only the leader fetches,
    /// further ones would only compete with those for bandwidth.
    pub(super) fn is_piece_wanted_from(&self, peer: &Peer) -> bool {
        let Some(piece_start) = self.newest_piece_start() else { return false };
        let would_run_ahead = self.has_waiting_pages(peer) && self.has_leader_only_range_above(piece_start);
        !would_run_ahead
    }

    /// Whether an open range or region may still reveal something to offer that is newer than the next offer.
    pub(super) fn is_next_offer_early(&self, leader: &Peer) -> bool {
        let next_offer_start = self.session(leader).and_then(|session| session.offers.newest_start());
        next_offer_start.is_some_and(|start| self.has_leader_only_range_above(start))
    }

    fn has_leader_only_range_above(&self, key: Key) -> bool {
        self.newest_leader_only_start().is_some_and(|start| start > key)
    }

    /// Whether the leader has unmerged ranges that no helper could take over.
    pub(super) fn has_ranges_of_its_own(&self, leader: &Peer) -> bool {
        let are_pages_pieces = self.session(leader).is_none_or(|session| session.pages.are_all_pieces(session.upper));
        self.newest_leader_only_start().is_some() || !are_pages_pieces
    }

    fn merge_newest_page(&mut self, peer: &Peer) {
        let session = self.peers.get_mut(peer).and_then(|state| state.session.as_mut());
        let Some(page) = session.and_then(|session| session.pages.take_newest()) else { return };
        if let Err(abort) = self.merge_page(peer, &page) {
            self.abort(peer, abort);
        }
    }

    fn merge_page(&mut self, peer: &Peer, page: &FetchedPage) -> Result<(), Abort> {
        self.take_page(peer, &page.messages, &page.answered)?;
        self.with_session(peer, |session, room| {
            if let Some(partial) = page.partly_answered() {
                session.ask_what_peer_lacks(room, partial);
            }
            Ok(())
        })
    }
}
