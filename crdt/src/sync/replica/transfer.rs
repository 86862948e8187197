//! Transfers: fetching missing messages from several peers at once.
//!
//! One peer *leads* a transfer: the session with it determines what differs, and offers the messages that the leader
//! lacks. What remains to be fetched in pages is divided into pieces, which any peer can deliver. Other peers in the
//! room that are known to hold about as many messages *help*, each fetching one page after another. A helper that
//! disconnects, or lacks the messages, gives its piece back. If the leader disconnects, and only pieces remain,
//! a helper takes over. When no
//! piece is left, the leader is asked whether anything still differs, so nothing depends on what the helpers say.
//!
//! Memory use is bounded: the pages in flight over all peers are limited, nothing more is requested while too many
//! bytes wait for the store, and ranges are not divided any further while many pieces wait.
//!
//! *New messages go first.* A message that arrives by gossip is stored after everything that arrived before it. So
//! while gossip brings new messages, only one full page is requested at a time, besides what is under way on a long
//! link, and not before the previous one is on disk. New messages then wait for one page at most, and the replica still
//! catches up with a room that fills faster than anybody can read.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use super::{MAX_UNCOMMITTED, requests::InFlight, schedule::PEERS_PER_HELLO};
use crate::{
    Key, Room, Timestamp,
    sync::{
        Fetch, Filter, MAX_PAGE, Page, Peer, Range, Replica, Request, Wanted,
        pages::FetchedPage,
        session::{Abort, Session, SessionRequest, last_key},
        want::Want,
        window::MAX_WINDOW,
    },
};

/// How many pieces must wait for another peer to be asked to help.
const PIECES_FOR_HELPER: usize = 2;
/// How many peers can help with a transfer.
const MAX_HELPERS: usize = 2;
/// With more waiting peers than this, turns get shorter, and the next leader is no longer chosen at random.
const FEW_WAITING: usize = PEERS_PER_HELLO;
/// A *turn*: how long a transfer continues while other peers wait that may hold something else. Without a limit, a peer
/// that delivers little at a time could keep the others away.
const TURN: Duration = Duration::from_secs(20);
/// How long the peers of a transfer are left alone after their turn.
const REST_AFTER_TURN: Duration = Duration::from_secs(4);
/// How long all turns take together while more than [`FEW_WAITING`] peers wait. But no turn is shorter than
/// [`SHORT_TURN`].
const ALL_TURNS_TIME: Duration = Duration::from_secs(80);
const SHORT_TURN: Duration = Duration::from_secs(2);
/// For how long after gossip brought something new the room counts as talking. Meanwhile, new messages take precedence
/// over fetching history.
const TALKING_TIME: Duration = Duration::from_secs(1);
/// How many bytes may wait for the store in a talking room before nothing more is fetched, and before offers are
/// refused. The next new message is stored after them.
const UNCOMMITTED_WHILE_TALKING: usize = 128 * 1024;
const OFFERED_WHILE_TALKING: usize = 2 * 1024 * 1024;

/// While this many pieces wait, what remains of a range is not divided, but stays in one piece.
///
/// All peers together fetch far fewer at a time. Without the limit, a peer could name ever more pieces within pieces.
const MAX_PIECES: usize = 64;
/// A range is no longer fetched as a whole once others have delivered this many of its messages since it was found.
pub(crate) const OVERTAKEN_MESSAGES: u64 = 64;

/// A range of about one page, of which all messages are to be fetched.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Piece {
    pub(crate) from: Key,
    pub(crate) below: Key,
}

impl Piece {
    /// How many messages of the piece this replica holds.
    pub(crate) fn held(&self, room: &Room) -> u64 {
        room.index().rank(&self.below).saturating_sub(room.index().rank(&self.from))
    }
}

/// The transfer in progress.
#[derive(Debug)]
pub(super) struct ActiveTransfer {
    pub(super) leader: Peer,
    helpers: BTreeSet<Peer>,
    since: Duration,
    /// The upper end of the leader's session.
    upper: Timestamp,
    /// Pieces that no peer has been asked for yet. Maps the start of each to its end.
    pieces: BTreeMap<Key, Key>,
    /// How many messages came from helpers that have finished.
    pub(super) from_helpers: u64,
    /// The value of `from_helpers` at the last hello.
    from_helpers_at_hello: u64,
}

impl ActiveTransfer {
    fn new(leader: Peer, upper: Timestamp, since: Duration) -> Self {
        Self {
            leader,
            helpers: BTreeSet::new(),
            since,
            upper,
            pieces: BTreeMap::new(),
            from_helpers: 0,
            from_helpers_at_hello: 0,
        }
    }

    pub(super) fn includes(&self, peer: &Peer) -> bool {
        self.leader == *peer || self.helpers.contains(peer)
    }

    pub(super) fn peers(&self) -> Vec<Peer> {
        std::iter::once(&self.leader).chain(&self.helpers).cloned().collect()
    }

    /// Adds a piece for which a peer has yet to be asked.
    pub(super) fn add(&mut self, piece: Piece) {
        let below = self.pieces.entry(piece.from).or_insert(piece.below);
        *below = piece.below.max(*below);
    }

    /// Whether finished helpers have delivered anything since the last call.
    pub(super) fn take_was_helped(&mut self) -> bool {
        let was_helped = self.from_helpers > self.from_helpers_at_hello;
        self.from_helpers_at_hello = self.from_helpers;
        was_helped
    }

    /// The start of each piece for which a peer has yet to be asked.
    pub(super) fn piece_starts(&self) -> impl Iterator<Item = Key> {
        self.pieces.keys().copied()
    }

    fn take_newest_piece(&mut self) -> Option<Piece> {
        self.pieces.pop_last().map(|(from, below)| Piece { from, below })
    }
}

impl Replica {
    /// Whether the peer leads the transfer in progress.
    pub(super) fn is_leader(&self, peer: &Peer) -> bool {
        self.asking.transfer.as_ref().is_some_and(|transfer| transfer.leader == *peer)
    }

    /// Makes a peer the leader of a transfer, or continues the transfer that it leads.
    pub(super) fn start_transfer(&mut self, leader: &Peer) {
        let session = self.session(leader);
        let upper = session.map_or(Timestamp::MAX, |session| session.upper);
        match &mut self.asking.transfer {
            // The transfer continues after another hello.
            Some(transfer) if transfer.leader == *leader => transfer.upper = upper,
            transfer => {
                *transfer = Some(ActiveTransfer::new(leader.clone(), upper, self.now.mono));
                if let Some(state) = self.peers.get_mut(leader) {
                    state.turn_at = self.now.mono;
                }
            }
        }
        self.collect_pieces(leader);
    }

    /// Moves the pieces found by the leader's session into the transfer, so that any peer can deliver them.
    pub(super) fn collect_pieces(&mut self, peer: &Peer) {
        let Some(session) = self.peers.get_mut(peer).and_then(|state| state.session.as_mut()) else { return };
        if let Some(transfer) = self.asking.transfer.as_mut().filter(|transfer| transfer.leader == *peer) {
            for piece in session.pieces.drain(..) {
                transfer.add(piece);
            }
        }
    }

    /// A page's *cuts* are keys that divide the rest of its range into pieces. Returns those to use: see [`MAX_PIECES`].
    pub(super) fn usable_cuts<'a>(&self, page: &'a Page) -> &'a [Key] {
        let many = self.asking.transfer.as_ref().is_some_and(|transfer| transfer.pieces.len() >= MAX_PIECES);
        if many { undivided(&page.cuts) } else { &page.cuts }
    }

    /// Handles a page of a piece. What remains of the piece goes back into the transfer.
    pub(super) fn on_piece_page(&mut self, peer: &Peer, piece: Piece, page: Page) -> Result<(), Abort> {
        let leads = self.is_leader(peer);
        let (rest, result) = match remaining(piece, &page, self.usable_cuts(&page), leads) {
            Ok(rest) => {
                // The page has answered the part of the piece above the rest.
                let from = rest.first().map_or(piece.from, |newest| newest.below);
                let answered = vec![Want::all(Piece { from, ..piece })];
                let has_cuts = !rest.is_empty();
                let fetched = FetchedPage { messages: page.messages.into_inner(), answered, has_cuts };
                (rest, self.queue_page(peer, fetched))
            }
            Err(abort) => (vec![piece], Err(abort)),
        };
        if let Some(transfer) = &mut self.asking.transfer {
            for piece in rest {
                transfer.add(piece);
            }
        }
        result
    }

    /// Merges what the transfer has fetched, and sends its next requests, as far as the store keeps up.
    pub(super) fn advance_transfer(&mut self) {
        loop {
            self.merge_due_pages();
            self.ask_peers();
            // Asking drops the ranges that others have delivered, and pages may have waited only for these.
            if !self.has_due_page() {
                break;
            }
        }
        self.greet_leader_if_done();
    }

    fn ask_peers(&mut self) {
        let Some(transfer) = &self.asking.transfer else { return };
        let leader = transfer.leader.clone();
        self.ask_leader(&leader);
        self.recruit();
        let Some(transfer) = &self.asking.transfer else { return };
        for helper in transfer.helpers.clone() {
            self.ask_helper(&helper);
        }
    }

    /// How many session requests are in flight to a peer.
    fn in_flight_to(&self, peer: &Peer) -> usize {
        self.session(peer).map_or(0, |session| session.in_flight)
    }

    /// Whether one more request may be sent to the peer.
    pub(super) fn may_ask(&self, peer: &Peer) -> bool {
        let Some(transfer) = &self.asking.transfer else { return false };
        let Some(state) = self.peers.get(peer) else { return false };
        let bytes_in_flight =
            |peer: &Peer| self.peers.get(peer).map_or(0, |state| state.window.page_limit()) * self.in_flight_to(peer);
        let peers = transfer.peers();
        let window = &state.window;
        let bytes_of_peer = bytes_in_flight(peer);
        let bytes_of_all: usize = peers.iter().map(bytes_in_flight).sum();
        let max_requests = if self.is_careful(peer) { 1 } else { window.max_requests() };
        let max_bytes = if self.is_talking() { MAX_PAGE.max(window.travelling_bytes()) } else { MAX_WINDOW };
        self.in_flight_to(peer) < max_requests
            && bytes_of_peer + window.page_limit() <= MAX_WINDOW / peers.len()
            && bytes_of_all + window.page_limit() <= max_bytes
            && !self.is_behind()
    }

    /// Whether gossip has brought something new within the last [`TALKING_TIME`].
    fn is_talking(&self) -> bool {
        self.asking.last_gossip_at.is_some_and(|at| self.now.mono < at + TALKING_TIME)
    }

    /// How many bytes may wait for the store before offers are refused.
    pub(super) fn backlog_limit_for_offers(&self) -> usize {
        if self.is_talking() { OFFERED_WHILE_TALKING } else { MAX_UNCOMMITTED }
    }

    /// Whether so many received messages wait for the store that the driver should not pass on further input from
    /// peers.
    ///
    /// While that input waits in the driver's queue, new messages from other peers can overtake it. In the store's queue
    /// they cannot. Input from this node's user is always accepted.
    pub fn is_behind(&self) -> bool {
        self.commits.bytes() >= self.backlog_limit_for_fetches()
    }

    /// How many bytes may wait for the store before nothing more is requested.
    fn backlog_limit_for_fetches(&self) -> usize {
        if self.is_talking() { UNCOMMITTED_WHILE_TALKING } else { MAX_UNCOMMITTED }
    }

    /// Whether the peer must be sent one request at a time, without helpers.
    fn is_careful(&self, peer: &Peer) -> bool {
        let session = self.session(peer);
        session.is_some_and(|session| session.careful)
    }

    /// Where the newest piece begins for which a peer has yet to be asked.
    pub(super) fn newest_piece_start(&self) -> Option<Key> {
        self.asking.transfer.as_ref()?.piece_starts().max()
    }

    fn ask_helper(&mut self, peer: &Peer) {
        while self.may_ask(peer) && self.is_piece_wanted_from(peer) {
            self.ask_piece(peer);
        }
        // Release an idle helper, unless it is idle only because the store's queue is full. The lower limit of a talking
        // room is no reason to keep it, because such a room takes no helpers.
        let is_idle = self.session(peer).is_none_or(Session::is_done);
        if is_idle && self.commits.bytes() < MAX_UNCOMMITTED {
            self.end_session(peer);
        }
    }

    pub(super) fn ask_piece(&mut self, peer: &Peer) {
        let Some(transfer) = &mut self.asking.transfer else { return };
        let Some(piece) = transfer.take_newest_piece() else { return };
        // None of the piece was held when it was found, so whatever is held now has come from others. If that is much, the
        // piece is dropped, and the next hello finds what is still missing.
        if piece.held(&self.room) >= OVERTAKEN_MESSAGES {
            return self.note_overtaken();
        }
        let Some(state) = self.peers.get_mut(peer) else { return };
        let Some(session) = &mut state.session else { return };
        session.in_flight += 1;
        let items = vec![Wanted::Range(Want::all(piece).range)];
        let fetch = Fetch::limited(session.handle, transfer.upper, session.nonce(), items, state.window.page_limit());
        self.ask(peer, InFlight::Session(SessionRequest::Piece(piece)), Request::Fetch(fetch));
    }

    /// Notes that others have delivered some of the transfer's messages, so that the leader is not blamed for bringing
    /// less.
    pub(super) fn note_overtaken(&mut self) {
        let leader = self.asking.transfer.as_ref().map(|transfer| &transfer.leader);
        let leader = leader.and_then(|leader| self.peers.get_mut(leader));
        if let Some(session) = leader.and_then(|state| state.session.as_mut()) {
            session.overtaken = true;
        }
    }

    /// Asks other peers to help, as long as there are enough pieces for them.
    fn recruit(&mut self) {
        loop {
            let Some(transfer) = &self.asking.transfer else { return };
            let helper_count = transfer.helpers.len();
            let one_by_one = self.is_talking() || self.is_careful(&transfer.leader);
            if helper_count >= MAX_HELPERS || transfer.pieces.len() < PIECES_FOR_HELPER || one_by_one {
                return;
            }
            let upper = transfer.upper;
            let candidates = self.possible_helpers(&transfer.leader);
            let chosen = self.random() as usize % candidates.len().max(1);
            let Some(helper) = candidates.get(chosen).cloned() else { return };
            let nonce = self.random();
            let now = self.now.mono;
            if let Some(state) = self.peers.get_mut(&helper)
                && let Some(handle) = state.handle()
                && let Some(transfer) = &mut self.asking.transfer
            {
                let debt = state.take_debt(now);
                state.session = Some(Session::new(handle, nonce, upper, debt, now));
                transfer.helpers.insert(helper);
            }
        }
    }

    /// The available peers that hold nearly as many messages as the leader, and have not recently failed to help.
    fn possible_helpers(&self, leader: &Peer) -> Vec<Peer> {
        let now = self.now.mono;
        let min_messages = self.peers.get(leader).map_or(0, |state| state.claimed_count / 16 * 15);
        let mut helpers = Vec::new();
        for (peer, state) in &self.peers {
            if state.is_available(now) && state.claimed_count >= min_messages && state.no_help_until <= now {
                helpers.push(peer.clone());
            }
        }
        helpers
    }

    /// Once all known differences are settled, asks the leader whether there are others.
    fn greet_leader_if_done(&mut self) {
        let Some(transfer) = &self.asking.transfer else { return };
        if !transfer.pieces.is_empty() || !transfer.helpers.is_empty() {
            return;
        }
        let leader = transfer.leader.clone();
        let session = self.session(&leader);
        if session.is_some_and(Session::is_done) {
            self.greet_again_or_back_off(&leader);
        }
    }

    /// Ends the helpers' sessions, because the leader leaves with ranges that none of them could take over. The older
    /// pieces would overtake these.
    pub(super) fn dismiss_helpers(&mut self) {
        let Some(transfer) = &self.asking.transfer else { return };
        for helper in transfer.helpers.clone() {
            self.end_session(&helper);
        }
    }

    /// Takes a peer out of the transfer because its session is over. Its unfinished pieces go back, so that other peers
    /// are asked for them. If it was the leader, a helper takes over. `received` counts the new messages of its session.
    pub(super) fn leave_transfer(&mut self, peer: &Peer, received: u64, unfinished: Vec<Piece>) {
        let Some(transfer) = &mut self.asking.transfer else { return };
        if !transfer.includes(peer) {
            return;
        }
        for piece in unfinished {
            transfer.add(piece);
        }
        if transfer.helpers.remove(peer) {
            transfer.from_helpers += received;
            return;
        }
        match transfer.helpers.pop_first() {
            Some(helper) => transfer.leader = helper,
            None => self.asking.transfer = None,
        }
    }

    /// Ends a transfer that has had its turn, if other peers are waiting. Nothing is lost, because all progress is in
    /// the set.
    pub(super) fn pass_turn_if_due(&mut self) {
        let now = self.now.mono;
        let Some(transfer) = &self.asking.transfer else { return };
        let since = transfer.since;
        if now < since + SHORT_TURN {
            return;
        }
        let peers = transfer.peers();
        let waiting = self.waiting_peers();
        let many = waiting.len() > FEW_WAITING;
        let turn = if many { (ALL_TURNS_TIME / waiting.len() as u32).max(SHORT_TURN) } else { TURN };
        if waiting.is_empty() || now < since + turn {
            return;
        }
        for peer in &peers {
            self.end_session(peer);
        }
        self.pass_turn(&peers, waiting);
    }

    /// The peers without a session that may hold something else.
    pub(super) fn waiting_peers(&self) -> Vec<Peer> {
        let now = self.now.mono;
        let root = self.room.fingerprint();
        let candidates = self.peers.iter().filter(|(_, state)| state.is_available(now));
        candidates.filter(|(_, state)| state.agreed != Some(root)).map(|(peer, _)| peer.clone()).collect()
    }

    /// Gives the next turn to one of the waiting peers, and leaves those alone that have just had theirs.
    pub(super) fn pass_turn(&mut self, previous_peers: &[Peer], mut waiting: Vec<Peer>) {
        let until = self.now.mono + REST_AFTER_TURN;
        for peer in previous_peers {
            if let Some(state) = self.peers.get_mut(peer) {
                state.avoid_until = state.avoid_until.max(until);
            }
        }
        let next = if waiting.len() > FEW_WAITING {
            // Every other turn goes to one of the peers that have been here longest, because the many may all belong to
            // one attacker.
            self.asking.last_turn_was_by_seniority = !self.asking.last_turn_was_by_seniority;
            let seniors_only = self.asking.last_turn_was_by_seniority;
            self.longest_waiting(&waiting, seniors_only, |state| state.turn_at)
        } else {
            self.random() as usize % waiting.len()
        };
        let next = waiting.swap_remove(next);
        if let Some(state) = self.peers.get_mut(&next) {
            state.turn_at = self.now.mono;
        }
        self.start_session(&next);
    }

    /// Ends a session. If its peer led the transfer and many others wait, also chooses which of them is next. Otherwise
    /// the turn would go to whichever peer answers first.
    pub(super) fn end_turn(&mut self, peer: &Peer) {
        let was_leader = self.is_leader(peer);
        self.end_session(peer);
        if was_leader && self.asking.transfer.is_none() {
            let mut waiting = self.waiting_peers();
            waiting.retain(|other| other != peer);
            if waiting.len() > FEW_WAITING {
                self.pass_turn(&[], waiting);
            }
        }
    }

    /// Ends the sessions of a transfer that makes no progress, so that other peers get their turn.
    pub(super) fn abort_stuck_sessions(&mut self) {
        let peers = self.asking.transfer.as_ref().map(ActiveTransfer::peers).unwrap_or_default();
        // While this node waits for its own store, the lack of progress is not the peers' fault.
        if self.is_behind() {
            for peer in peers {
                if let Some(session) = self.peers.get_mut(&peer).and_then(|state| state.session.as_mut()) {
                    session.excuse_delay(self.now.mono);
                }
            }
            return;
        }
        for peer in peers {
            if self.is_stuck(&peer) {
                self.handle_stuck(&peer);
            }
        }
    }

    /// A peer whose pages wait may not be to blame: none of them has been merged yet.
    fn handle_stuck(&mut self, peer: &Peer) {
        let is_waiting_helper = !self.is_leader(peer) && self.has_waiting_pages(peer);
        if is_waiting_helper {
            self.end_session(peer);
            return self.advance_transfer();
        }
        // If the leader's pages bring anything new, it is not stuck.
        self.merge_pages_of(peer);
        if self.is_stuck(peer) {
            self.abort(peer, Abort::Fruitless);
        } else {
            self.advance_transfer();
        }
    }

    fn is_stuck(&self, peer: &Peer) -> bool {
        let Some(state) = self.peers.get(peer) else { return false };
        let slack = state.window.slack();
        state.session.as_ref().is_some_and(|session| session.is_stuck(self.now.mono, slack))
    }
}

/// What remains of a piece after a page, divided by these cuts. `leads` tells whether the page came from the leader.
fn remaining(piece: Piece, page: &Page, cuts: &[Key], leads: bool) -> Result<Vec<Piece>, Abort> {
    if page.messages.is_empty() {
        // Some peer claimed that there are messages, but this one has none of them. As a helper it is useless. A leader
        // may have taken over from the peer that made the claim, so it is not to blame, and the closing hello asks it
        // anyway.
        return if leads { Ok(Vec::new()) } else { Err(Abort::Fruitless) };
    }
    let finished_items = page.done;
    match finished_items {
        0 if cuts.is_empty() => Ok(vec![piece]),
        0 => pieces(piece, cuts),
        // The piece is done. A fetch carries its page limit, if it has one, as a second item.
        1 | 2 => Ok(Vec::new()),
        _ => Err(Abort::Offence("a page of more than was asked")),
    }
}

/// Only the first cut, which leaves what remains of a range in one piece.
pub(crate) fn undivided(cuts: &[Key]) -> &[Key] {
    cuts.get(..1).unwrap_or(cuts)
}

/// Divides what remains of a range below its cuts into pieces.
pub(crate) fn pieces(whole: Piece, cuts: &[Key]) -> Result<Vec<Piece>, Abort> {
    let mut above = whole.below;
    let mut pieces = Vec::new();
    for (n, cut) in cuts.iter().enumerate() {
        // Only the first cut may equal the end, as it does after an answer without messages.
        if *cut > above || (n > 0 && *cut == above) {
            return Err(Abort::Offence("cuts that do not descend"));
        }
        above = *cut;
        let from = cuts.get(n + 1).copied().unwrap_or(whole.from).max(whole.from);
        if from < *cut {
            pieces.push(Piece { from, below: *cut });
        }
    }
    Ok(pieces)
}

/// Returns the range as a piece, cut off at the session's upper end, if all of its messages are wanted.
pub(crate) fn as_piece(range: &Range, upper: Timestamp) -> Option<Piece> {
    let (from, below) = range.bounds(last_key(upper));
    let wants_all = matches!(&range.filter, Filter::Except(list) if list.is_empty());
    wants_all.then_some(Piece { from, below })
}
