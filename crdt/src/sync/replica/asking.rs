//! What a replica knows about its peers, and how it handles their answers.
//!
//! To *greet* a peer is to send it a hello, which begins a *session*. If the sets differ, a [transfer](super::transfer) moves
//! the messages, and that peer *leads* it. [`crate::sync`] has the steps and the other terms.

use std::{
    collections::{BTreeMap, VecDeque},
    time::Duration,
};

use super::requests::{InFlight, Requests};
use super::{
    Foreign, Gain, Origin,
    schedule::{CATCHING_UP_TIME, SHORT_WAIT},
    transfer::ActiveTransfer,
};
use crate::{
    AuthorId, Fingerprint, Key, Message, Timestamp,
    sync::{
        Blob, Filter, Greeting, Offer, Output, Page, Peer, Refusal, Replica, Request, Response, RoomGreeting,
        pages::FetchedPage,
        session::{self, Abort, AfterGreeting, Session, SessionRequest, last_key},
        want::Want,
        window::Window,
    },
};

/// How long an answer may take, unless the link is known to be slow.
const ANSWER_TIME: Duration = Duration::from_secs(15);
/// By how many messages a peer must be behind to be left to catch up by itself.
const FAR_BEHIND: u64 = 256;
/// How many times over a peer can credibly take all messages of the room. It may need them again if its disk was
/// damaged.
const MAX_TIMES_TAKEN: u64 = 2;

/// Who starts a transfer when this replica and a peer hold different sets.
#[derive(Clone, Copy)]
enum Precedence {
    Own,
    PeerGoesFirst,
    PeerIsCatchingUp,
    AnotherPeerLeads,
}

/// What is known about a connected peer.
#[derive(Debug, Default)]
pub(super) struct PeerState {
    /// Set once the peer has proven that it belongs to the room.
    pub(super) entered: Option<EnteredPeer>,
    /// Whether the peer has answered as if this node had not entered. Either its room was restarted, or it has left. The
    /// answer to another enter shows which.
    pub(super) has_forgotten_this_node: bool,
    /// How often the peer forgot this node, or an enter was refused or not answered, since the peer last answered a hello.
    pub(super) failed_enters: u32,
    pub(super) session: Option<Session>,
    /// When to say hello next, apart from the [rounds](super::schedule).
    pub(super) greet_at: Option<Duration>,
    /// Whether the next hello is the first since the peer entered, or since this replica resumed.
    pub(super) has_just_met: bool,
    /// Rounds skip the peer until then, because a session led nowhere or because it has just led a transfer.
    pub(super) avoid_until: Duration,
    /// How many sessions in a row led nowhere.
    pub(super) futile_sessions: u32,
    /// Until then, the peer is asked for one thing at a time, strictly newest first.
    ///
    /// This is set after much of what it sent was neither validly signed nor vouched for. A correct peer can send
    /// such messages too, before those that vouch for them. Asked newest first, it never does.
    pub(super) careful_until: Duration,
    /// How many offered messages the peer says were new to it.
    offers_taken: u64,
    /// Until then, the peer is not asked to help with transfers, because it was of no help.
    pub(super) no_help_until: Duration,
    /// How many messages the peer says it holds.
    pub(super) claimed_count: u64,
    /// The fingerprint of the room when both sides were last found to hold the same.
    pub(super) agreed: Option<Fingerprint>,
    /// That agreement covers all commits up to this number. `None` once another session has begun.
    pub(super) agreed_through: Option<u64>,
    /// When the peer last requested nodes or ranges for a session of its own.
    pub(super) asking_at: Option<Duration>,
    /// Until then, the peer is taken to be fetching what it lacks.
    pub(super) fetching_until: Duration,
    /// How many fewer messages than this replica the peer held when it was last greeted.
    behind_by: u64,
    pub(super) window: Window,
    /// How many messages written here the peer confirmed in its last answer.
    pub(super) last_confirmed: usize,
    /// When the peer entered the room.
    pub(super) entered_at: Duration,
    /// When it was last greeted.
    pub(super) greeted_at: Duration,
    /// When it was last chosen to lead a transfer.
    pub(super) turn_at: Duration,
    /// The longest answer to send to the peer, in bytes, if the driver has set a limit.
    pub(super) answer_limit: Option<usize>,
    /// The peer's debt in bytes at the time `debt_at`. A session in progress keeps its own count.
    pub(super) debt: usize,
    pub(super) debt_at: Duration,
}

impl PeerState {
    /// The peer's handle for the room, if both sides know that the other one has entered.
    pub(super) fn handle(&self) -> Option<u32> {
        if self.has_forgotten_this_node {
            return None;
        }
        self.entered.as_ref().map(|entered| entered.handle)
    }

    /// Whether a session with the peer may begin now.
    pub(super) fn is_available(&self, now: Duration) -> bool {
        self.handle().is_some() && self.session.is_none() && self.avoid_until <= now
    }

    /// Whether the peer has just requested nodes or ranges, so that a session of its own is under way.
    fn has_begun(&self, now: Duration) -> bool {
        self.asking_at.is_some_and(|at| now < at + SHORT_WAIT)
    }

    /// Whether the peer is far behind, and seems to get what it lacks by itself.
    pub(super) fn needs_no_offers(&self, now: Duration) -> bool {
        let is_fetching = now < self.fetching_until || self.has_begun(now);
        self.behind_by > FAR_BEHIND && is_fetching
    }

    /// When to greet the peer next, apart from the rounds. While the peer is avoided, nothing it does brings this
    /// forward.
    pub(super) fn next_hello_at(&self) -> Option<Duration> {
        if self.session.is_some() {
            return None;
        }
        let at = self.greet_at?;
        if self.entered.is_none() {
            // What is due then is another enter, which need not wait.
            return Some(at);
        }
        Some(at.max(self.avoid_until).max(self.fetching_until))
    }
}

#[derive(Debug)]
pub(super) struct EnteredPeer {
    /// The peer's handle for the room.
    pub(super) handle: u32,
    pub(super) author: AuthorId,
}

/// The state of the asking side, apart from that of each peer.
pub(super) struct Asking {
    pub(super) in_flight: Requests,
    /// The only transfer in progress. Two at once would deliver the same messages twice.
    pub(super) transfer: Option<ActiveTransfer>,
    /// Whether some peer may hold something else.
    pub(super) may_differ: bool,
    pub(super) next_round: Duration,
    /// Whether the last leader that was chosen among many peers was one of those that have been here longest.
    pub(super) last_turn_was_by_seniority: bool,
    /// When gossip last brought something new.
    pub(super) last_gossip_at: Option<Duration>,
    pub(super) hole_asks: VecDeque<HoleAsk>,
}

/// A planned request for missing messages that a peer's messages refer to.
pub(super) struct HoleAsk {
    pub(super) due: Duration,
    pub(super) peer: Peer,
    pub(super) keys: Vec<Key>,
}

impl Replica {
    pub(super) fn ask(&mut self, peer: &Peer, what: InFlight, mut request: Request) {
        let id = self.next_number();
        let mut until = self.now.mono + ANSWER_TIME;
        if let Some(state) = self.peers.get_mut(peer) {
            state.window.on_request(self.now.mono, id, &mut request);
            until += state.window.slack();
        }
        self.asking.in_flight.add(id, peer.clone(), until, what);
        self.out.push(Output::Ask { peer: peer.clone(), id, request });
    }

    pub(super) fn on_response(&mut self, peer: &Peer, id: u64, response: Option<Response>) {
        if let Some(state) = self.peers.get_mut(peer) {
            match &response {
                Some(response) => state.window.on_answer(self.now.mono, id, response),
                None => state.window.on_no_answer(),
            }
        }
        let Some(what) = self.asking.in_flight.take_answered(id, peer) else { return };
        match what {
            InFlight::Enter => self.on_enter_response(peer, response),
            InFlight::Holes(asked) => {
                if let Some(Response::Page(page)) = response {
                    self.on_holes_page(peer, &asked, &page);
                }
            }
            InFlight::Have(asked) => {
                let bits = if let Some(Response::Have(bits)) = &response { Some(&**bits) } else { None };
                self.on_have_response(peer, asked, bits);
            }
            InFlight::Session(asked) => self.on_session_response(peer, asked, response),
        }
    }

    fn on_session_response(&mut self, peer: &Peer, asked: SessionRequest, response: Option<Response>) {
        let Some(session) = self.peers.get_mut(peer).and_then(|state| state.session.as_mut()) else { return };
        session.in_flight -= 1;

        let now = self.now.mono;
        // A piece that was not delivered goes back into the transfer.
        if let SessionRequest::Piece(piece) = &asked
            && !matches!(response, Some(Response::Page(_)))
            && let Some(transfer) = &mut self.asking.transfer
        {
            transfer.add(*piece);
        }
        let result = match (asked, response) {
            (SessionRequest::Hello, Some(Response::Hello(greeting))) => self.on_greeting(peer, greeting),
            (SessionRequest::Nodes(regions), Some(Response::Nodes(answer))) => {
                self.with_session(peer, |session, room| session.on_summaries(room, regions, &answer))
            }
            (SessionRequest::Fetch(wants), Some(Response::Page(page))) => self.on_page(peer, wants, page),
            (SessionRequest::Piece(piece), Some(Response::Page(page))) => self.on_piece_page(peer, piece, page),
            (SessionRequest::Offer(offered), Some(Response::Offered(taken))) => {
                let credible = self.count_taken(peer, taken);
                self.with_session(peer, |session, _| session.on_offer_answer(now, offered, taken, credible))
            }
            // The peer takes no offers now, but may still deliver what it has.
            (SessionRequest::Offer(_), Some(Response::Refused(Refusal::Busy))) => {
                self.with_session(peer, |session, _| {
                    session.offers.on_refusal();
                    Ok(())
                })
            }
            (asked, None | Some(Response::Refused(Refusal::Busy))) => {
                if matches!(asked, SessionRequest::Fetch(_) | SessionRequest::Nodes(_)) {
                    self.dismiss_helpers();
                }
                self.put_off(peer);
                Ok(())
            }
            (_, Some(Response::Refused(Refusal::Unknown))) => {
                self.enter_again(peer);
                Ok(())
            }
            (_, Some(_)) => Err(Abort::Offence("an answer of another kind than the question")),
        };
        match result {
            Ok(()) => self.advance_transfer(),
            Err(abort) => self.abort(peer, abort),
        }
    }

    pub(super) fn session(&self, peer: &Peer) -> Option<&Session> {
        self.peers.get(peer)?.session.as_ref()
    }

    /// Calls `f` with the peer's session. Does nothing if the session is over.
    pub(super) fn with_session(
        &mut self,
        peer: &Peer,
        f: impl FnOnce(&mut Session, &crate::Room) -> Result<(), Abort>,
    ) -> Result<(), Abort> {
        match self.peers.get_mut(peer).and_then(|state| state.session.as_mut()) {
            Some(session) => f(session, &self.room),
            None => Ok(()),
        }
    }

    /// Counts the messages that the peer says were new to it, and returns whether the total is credible.
    fn count_taken(&mut self, peer: &Peer, taken: u32) -> bool {
        let Some(state) = self.peers.get_mut(peer) else { return false };
        state.offers_taken = state.offers_taken.saturating_add(taken.into());
        state.offers_taken <= MAX_TIMES_TAKEN * self.room.index().len()
    }

    /// Handles a peer's answer to a hello.
    fn on_greeting(&mut self, peer: &Peer, greeting: Greeting) -> Result<(), Abort> {
        self.clocks.heard(self.now, peer, greeting.clock);
        let [greeting] = &*greeting.rooms else { return Err(Abort::Offence("a greeting for other rooms")) };
        let (peer_count, tail) = match greeting {
            RoomGreeting::Refused(Refusal::Unknown) => {
                self.enter_again(peer);
                return Ok(());
            }
            RoomGreeting::Refused(_) => {
                self.put_off(peer);
                return Ok(());
            }
            RoomGreeting::Equal(_) => (self.room.index().len(), None),
            RoomGreeting::Differs(difference) => (difference.count, difference.tail.as_ref()),
        };
        let Some(state) = self.peers.get_mut(peer) else { return Ok(()) };
        state.failed_enters = 0;
        state.claimed_count = peer_count;

        // Precedence is decided first, because the greeting changes the session, and its tail changes the room.
        let is_merely_behind = tail.is_some();
        let Some(precedence) = self.decide_precedence(peer, is_merely_behind) else { return Ok(()) };

        let Some(session) = self.peers.get_mut(peer).and_then(|state| state.session.as_mut()) else { return Ok(()) };
        let next_step = session.on_greeting(&self.room, greeting)?;
        if let Some(tail) = tail {
            let answered = Want::all(session.tail_range());
            self.take_page(peer, &tail.messages, &[answered])?;
        }

        match next_step {
            AfterGreeting::Equal => self.end_session_as_equal(peer),
            AfterGreeting::Again => self.send_hello(peer, Timestamp::MAX),
            AfterGreeting::LeaveToPeer => {
                self.end_session(peer);
                self.greet_later(peer, SHORT_WAIT);
            }
            AfterGreeting::Differs => self.start_or_defer_transfer(peer, precedence),
        }
        Ok(())
    }

    /// Decides who starts a transfer if the sets differ, and records how far the peer is behind. Returns `None` if there
    /// is no session with the peer. This replica `is_merely_behind` if its set is a prefix of the peer's.
    fn decide_precedence(&mut self, peer: &Peer, is_merely_behind: bool) -> Option<Precedence> {
        let state = self.peers.get_mut(peer)?;
        let session = state.session.as_ref()?;

        // The peer's count ends at the session's upper end, too.
        let own_count = self.room.index().rank(&last_key(session.upper).next());
        let behind_by = own_count.saturating_sub(state.claimed_count);
        let has_come_closer = behind_by < state.behind_by;
        state.behind_by = behind_by;

        let now = self.now.mono;
        let is_fetching = has_come_closer || now < state.fetching_until;
        let is_catching_up = session.is_at_first_hello() && behind_by > FAR_BEHIND && is_fetching;
        if is_catching_up {
            return Some(Precedence::PeerIsCatchingUp);
        }

        let has_other_leader = self.asking.transfer.as_ref().is_some_and(|transfer| transfer.leader != *peer);
        if has_other_leader {
            return Some(Precedence::AnotherPeerLeads);
        }

        // If both sides discover the difference at once, they would do the same work twice.
        let peer_goes_first = if state.has_begun(now) {
            // The peer goes on. But if this side is past its first hello, both have begun, and the lower id goes on.
            session.is_at_first_hello() || *peer < self.me
        } else {
            // When they have just met, the one that holds less goes first, or else the lower id. A side that is merely
            // behind does not wait, because only it has work to do.
            let peer_holds_less = (state.claimed_count, peer) < (own_count, &self.me);
            session.has_just_met && !is_merely_behind && peer_holds_less
        };
        if peer_goes_first { Some(Precedence::PeerGoesFirst) } else { Some(Precedence::Own) }
    }

    fn start_or_defer_transfer(&mut self, peer: &Peer, precedence: Precedence) {
        match precedence {
            Precedence::Own => self.start_transfer(peer),
            Precedence::PeerGoesFirst => {
                self.end_session(peer);
                self.greet_later(peer, SHORT_WAIT);
            }
            // Offers would bring the peer what it is already getting, and it alone knows how fast its link is.
            Precedence::PeerIsCatchingUp => {
                self.end_session(peer);
                if let Some(state) = self.peers.get_mut(peer) {
                    state.fetching_until = state.fetching_until.max(self.now.mono + CATCHING_UP_TIME);
                }
                self.greet_later(peer, SHORT_WAIT);
            }
            // The rounds come back to this peer when the other transfer is over.
            Precedence::AnotherPeerLeads => self.end_session(peer),
        }
    }

    fn on_page(&mut self, peer: &Peer, wants: Vec<Want>, page: Page) -> Result<(), Abort> {
        let cuts = self.usable_cuts(&page);
        let has_cuts = !cuts.is_empty();
        let Some(session) = self.peers.get_mut(peer).and_then(|state| state.session.as_mut()) else { return Ok(()) };
        let answered = session.on_page(wants, &page, cuts)?;
        self.collect_pieces(peer);
        self.queue_page(peer, FetchedPage { messages: page.messages.into_inner(), answered, has_cuts })
    }

    /// Merges the messages of a page or a tail, and charges the peer for what was not new.
    ///
    /// `answered` are the ranges that were answered, without the parts that remain to be fetched. Others may have
    /// delivered some of their messages since the ranges were found. The peer is not charged for delivering these as
    /// well. That happens only once, because an answered range is not asked for again.
    pub(super) fn take_page(&mut self, peer: &Peer, bytes: &[u8], answered: &[Want]) -> Result<(), Abort> {
        let messages = decode(bytes)?;
        let excused_bytes =
            self.session(peer).map_or(0, |session| session.overtaken_bytes(&self.room, answered, &messages));
        let gain = self
            .merge_from_peer(messages, Origin::Fetched(peer.clone()))
            .map_err(|Foreign| Abort::Offence("a page of another room's messages"))?;
        // Being overtaken counts as progress, and keeps the session going. But an `Only` list may name messages that were
        // held all along, so it does not show that others have delivered anything.
        let was_all_missing = |want: &Want| matches!(want.range.filter, Filter::Except(_));
        let overtaken = excused_bytes > 0 && answered.iter().any(was_all_missing);
        if overtaken {
            self.note_overtaken();
        }
        let now = self.now.mono;
        self.with_session(peer, |session, _| {
            if overtaken {
                // `note_overtaken` marks only the leader. If this page is the tail of a greeting, the peer does not lead yet.
                session.overtaken = true;
                session.excuse_delay(now);
            }
            session.charge_for_page(now, bytes.len().saturating_sub(excused_bytes), gain)
        })
    }

    /// Merges messages that others refer to. This is not part of a session, so bytes that were not requested are
    /// charged at once.
    fn on_holes_page(&mut self, peer: &Peer, asked: &[Key], page: &Page) {
        let Ok(mut messages) = Message::decode_all(&page.messages) else {
            return self.report_offence(peer, "a page of malformed messages");
        };
        // `asked` descends, so the comparison is reversed.
        let is_asked = |wanted: &Key| asked.binary_search_by(|key| wanted.cmp(key)).is_ok();
        messages.retain(|message| message.answered_keys().any(|key| is_asked(&key)));
        // A message that the page repeats counts once.
        let mut received_sizes = BTreeMap::new();
        for message in &messages {
            for key in message.answered_keys().filter(is_asked) {
                received_sizes.insert(key, message.bytes().len());
            }
        }
        if self.merge_from_peer(messages, Origin::Fetched(peer.clone())).is_err() {
            return self.report_offence(peer, "a page of another room's messages");
        }
        // The peer is not to blame if it has none of the messages, if others have delivered them by now, or if the
        // messages that vouch for them have not arrived yet.
        let wasted = page.messages.len().saturating_sub(received_sizes.values().sum());
        let now = self.now.mono;
        if wasted > 0
            && let Some(state) = self.peers.get_mut(peer)
        {
            state.add_debt(now, wasted + session::ANSWER_COST);
            if session::exceeds_debt_limit(state.debt) {
                state.penalize(now);
            }
        }
    }

    /// Ends a session that found both sides to hold the same messages.
    fn end_session_as_equal(&mut self, peer: &Peer) {
        let root = self.room.fingerprint();
        let from_helpers = match &self.asking.transfer {
            Some(transfer) if transfer.leader == *peer => transfer.from_helpers,
            _ => 0,
        };
        if let Some(state) = self.peers.get_mut(peer) {
            state.futile_sessions = 0;
            if let Some(session) = &state.session {
                // Messages that have come since the comparison may be new to the peer.
                if session.is_comparison_current(&self.room) {
                    state.agreed = Some(root);
                    state.agreed_through = Some(self.last_number);
                }
                let received = session.received + from_helpers;
                let sent = session.offers.taken;
                let fingerprint = session.compared_fingerprint();
                self.out.push(Output::Synced { peer: peer.clone(), received, sent, fingerprint });
            }
        }
        self.end_turn(peer);
    }

    /// Offers messages that have been read from the store: as many as fit into a page.
    pub(super) fn send_offer(&mut self, peer: &Peer, nonce: u64, keys: &[Key], encoded: Vec<Vec<u8>>) {
        let session = self.peers.get_mut(peer).and_then(|state| state.session.as_mut());
        // The session that wanted to offer them may be over, and another one may have begun.
        let Some(session) = session.filter(|session| session.nonce() == nonce) else { return };
        let handle = session.handle;
        let (fit, rest) = keys.split_at(encoded.len().min(keys.len()));
        if fit.is_empty() {
            // The store could not read them.
            self.end_session(peer);
            self.greet_later(peer, SHORT_WAIT);
            return self.advance_transfer();
        }
        session.offers.on_read(rest);
        let offered = Gain { messages: fit.len(), bytes: encoded.iter().map(Vec::len).sum(), unvouched_bytes: 0 };
        let oldest_first: Vec<Vec<u8>> = encoded.into_iter().rev().collect();
        let messages = Blob::cut(oldest_first.concat());
        let request = Request::Offer(Offer { handle, messages });
        self.ask(peer, InFlight::Session(SessionRequest::Offer(offered)), request);
        self.advance_transfer();
    }
}

fn decode(page: &[u8]) -> Result<Vec<Message>, Abort> {
    Message::decode_all(page).map_err(|_| Abort::Offence("a page of malformed messages"))
}
