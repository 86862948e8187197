//! How a replica answers the requests of its peers.

use std::time::Duration;

use super::{Gain, Origin};
use crate::{
    Key, Message,
    plant::Bug,
    sync::{
        Blob, Difference, Enter, Entered, Fetch, Greeting, Hello, List, MAX_PAGE, Output, Peer, Refusal, Replica,
        Request, Response, RoomGreeting, Ticket, Wanted,
        answer::{self, PagePlan, TailPlan},
        offers::MAX_OFFER_KEYS,
        proof,
        short::pack_bits,
        verify_peer,
    },
};

/// How many bytes may be reserved for reads at once, in total and for one peer. Further requests are refused as busy.
const MAX_READING: usize = 32 * MAX_PAGE;
const MAX_READING_FOR_ONE: usize = 6 * MAX_PAGE;
/// How many bytes a read reserves at least, however short the asker wants its page.
const LEAST_READING: usize = MAX_PAGE / 4;

/// What messages are being read from the store for.
pub(super) enum Reading {
    Tail(Ticket, TailPlan),
    Page(Ticket, PagePlan),
    /// An offer in the session with this nonce.
    Offer(u64, Vec<Key>),
}

impl Reading {
    /// How many bytes the read counts towards [`MAX_READING`].
    fn reserved(&self) -> usize {
        match self {
            Self::Page(_, plan) => plan.limit.max(LEAST_READING),
            Self::Tail(..) | Self::Offer(..) => MAX_PAGE,
        }
    }
}

impl Replica {
    pub(super) fn on_request(&mut self, peer: Peer, ticket: Ticket, request: Request) {
        let has_entered = self.peers.get(&peer).is_some_and(|state| state.entered.is_some());
        match request {
            Request::Enter(enter) => self.serve_enter(peer, ticket, &enter),
            _ if !has_entered => self.refuse_as_unknown(ticket, &request),
            Request::Hello(hello) => self.serve_hello(&peer, ticket, &hello),
            Request::Nodes(nodes) => {
                self.note_asking(&peer);
                match answer::summarize(self.room.index(), &nodes, self.answer_limit(&peer)) {
                    Ok(summaries) => self.answer(ticket, Response::Nodes(summaries)),
                    Err(answer::Malformed) => self.refuse_as_malformed(&peer, ticket, "a malformed question for nodes"),
                }
            }
            Request::Fetch(fetch) => self.serve_fetch(&peer, ticket, &fetch),
            Request::Offer(offer) => match Message::decode_all(&offer.messages) {
                Ok(messages) => self.serve_offer(&peer, ticket, messages),
                Err(_) => self.refuse_as_malformed(&peer, ticket, "an offer of malformed messages"),
            },
            Request::Have(have) => {
                // A message that is not on disk yet could still be lost, so it does not count.
                let held = |key: &Key| {
                    self.room.index().contains(key)
                        && (!self.commits.contains(key) || Bug::ReceiptForUnsynced.is_planted())
                };
                let bits = pack_bits(have.keys.iter().map(held));
                self.answer(ticket, Response::Have(Blob::cut(bits)));
            }
        }
    }

    fn answer(&mut self, ticket: Ticket, response: Response) {
        self.out.push(Output::Answer { ticket, response });
    }

    fn refuse_as_unknown(&mut self, ticket: Ticket, request: &Request) {
        let response = match request {
            // A hello can name several rooms, so it is refused room by room.
            Request::Hello(hello) => {
                let rooms = hello.rooms.iter().map(|_| RoomGreeting::Refused(Refusal::Unknown)).collect();
                Response::Hello(Greeting { clock: self.now.wall_ms, rooms: List::cut(rooms) })
            }
            _ => Response::Refused(Refusal::Unknown),
        };
        self.answer(ticket, response);
    }

    fn refuse_as_malformed(&mut self, peer: &Peer, ticket: Ticket, why: &'static str) {
        self.answer(ticket, Response::Refused(Refusal::Malformed));
        self.report_offence(peer, why);
    }

    fn serve_enter(&mut self, peer: Peer, ticket: Ticket, enter: &Enter) {
        let room = self.room_id();
        let proven = enter.topic == room.topic()
            && enter.proof == proof(&room, &peer, &self.me)
            && verify_peer(self.room.verifier(), &enter.author, &peer, &enter.signature);
        if !proven {
            self.answer(ticket, Response::Refused(Refusal::Denied));
            return self.report_offence(&peer, "an enter without proof");
        }
        let entered = Entered {
            handle: self.handle,
            proof: proof(&room, &self.me, &peer),
            author: self.signer.author(),
            signature: self.peer_signature,
        };
        self.answer(ticket, Response::Entered(entered));
        self.note_entered(&peer, enter.handle, enter.author);
    }

    fn serve_hello(&mut self, peer: &Peer, ticket: Ticket, hello: &Hello) {
        self.clocks.heard(self.now, peer, hello.clock);
        let [room] = &*hello.rooms else {
            return self.refuse_as_malformed(peer, ticket, "a hello to several rooms at once");
        };
        let is_serving =
            !self.reading.is_empty() || self.peers.values().any(|state| state.fetching_until > self.now.mono);
        let (greeting, tail) = answer::greeting(self.room.index(), room, is_serving);
        let root = self.room.fingerprint();
        if let Some(state) = self.peers.get_mut(peer) {
            state.claimed_count = room.count;
            // A new hello shows that the peer has finished fetching.
            state.fetching_until = Duration::ZERO;
            if let RoomGreeting::Equal(later_messages) = greeting
                && later_messages == 0
            {
                state.agreed = Some(root);
                state.agreed_through = Some(self.last_number);
            }
        }
        match tail {
            Some(tail) if !tail.keys.is_empty() => {
                let keys = tail.keys.clone();
                let limit = tail.max_bytes;
                self.start_reading(peer, ticket, keys, limit, Reading::Tail(ticket, tail));
            }
            _ => self.answer_hello(ticket, greeting),
        }
    }

    fn answer_hello(&mut self, ticket: Ticket, greeting: RoomGreeting) {
        let greeting = Greeting { clock: self.now.wall_ms, rooms: List::cut(vec![greeting]) };
        self.answer(ticket, Response::Hello(greeting));
    }

    fn serve_fetch(&mut self, peer: &Peer, ticket: Ticket, fetch: &Fetch) {
        // Only a session fetches ranges. A fetch of single keys fills holes, outside of any session.
        if fetch.items.iter().any(|item| matches!(item, Wanted::Range(_))) {
            self.note_asking(peer);
        }
        let Ok(plan) = answer::plan(self.room.index(), fetch) else {
            return self.refuse_as_malformed(peer, ticket, "a malformed fetch");
        };
        if plan.keys.is_empty() {
            let page = plan.finish(self.room.index(), Vec::new());
            return self.answer(ticket, Response::Page(page));
        }
        let keys = plan.keys.clone();
        let limit = plan.limit;
        self.start_reading(peer, ticket, keys, limit, Reading::Page(ticket, plan));
    }

    fn serve_offer(&mut self, peer: &Peer, ticket: Ticket, messages: Vec<Message>) {
        if self.paused || self.commits.bytes() > self.backlog_limit_for_offers() {
            return self.answer(ticket, Response::Refused(Refusal::Busy));
        }
        if messages.iter().any(|message| message.room() != self.room_id()) {
            return self.refuse_as_malformed(peer, ticket, "an offer of another room's messages");
        }
        // If any message is new, `on_committed` answers once it is on disk.
        if let Ok(Gain { messages: 0, .. }) = self.merge_from_peer(messages, Origin::Offer(peer.clone(), ticket)) {
            self.answer(ticket, Response::Offered(0));
        }
    }

    fn start_reading(&mut self, peer: &Peer, ticket: Ticket, keys: Vec<Key>, max_bytes: usize, reading: Reading) {
        // Reads for offers do not count against the peer's share, because the peer did not request them.
        let asked = |(reader, reading): &&(Peer, Reading)| reader == peer && !matches!(reading, Reading::Offer(..));
        let for_peer: usize = self.reading.values().filter(asked).map(|(_, reading)| reading.reserved()).sum();
        let for_all: usize = self.reading.values().map(|(_, reading)| reading.reserved()).sum();
        if for_all >= MAX_READING || for_peer >= MAX_READING_FOR_ONE {
            return self.answer(ticket, Response::Refused(Refusal::Busy));
        }
        let max_bytes = max_bytes.min(self.answer_limit(peer));
        self.read_keys(peer, keys, max_bytes, reading);
    }

    fn answer_limit(&self, peer: &Peer) -> usize {
        self.peers.get(peer).and_then(|state| state.answer_limit).unwrap_or(MAX_PAGE)
    }

    /// Reads messages from the store to offer them to a peer. The peer's window limits these reads, so none is refused.
    pub(super) fn read_for_offer(&mut self, peer: &Peer, nonce: u64, keys: Vec<Key>, max_bytes: usize) {
        debug_assert!(keys.len() <= MAX_OFFER_KEYS, "an offer is one page");
        self.read_keys(peer, keys.clone(), max_bytes, Reading::Offer(nonce, keys));
    }

    /// Reads messages from the store once all of them are on disk: a message that could still be lost must not be sent.
    fn read_keys(&mut self, peer: &Peer, mut keys: Vec<Key>, max_bytes: usize, reading: Reading) {
        keys.sort_unstable_by(|a, b| b.cmp(a));
        let id = self.next_number();
        self.reading.insert(id, (peer.clone(), reading));
        let could_be_lost = keys.iter().any(|key| self.commits.contains(key));
        if could_be_lost && !Bug::ServesUnsynced.is_planted() {
            self.commits.hold(Output::Read { id, keys, max_bytes });
        } else {
            self.out.push(Output::Read { id, keys, max_bytes });
        }
    }

    pub(super) fn on_read(&mut self, id: u64, encoded: Vec<(Key, Vec<u8>)>) {
        let Some((peer, reading)) = self.reading.remove(&id) else { return };
        match reading {
            Reading::Offer(nonce, keys) => {
                let encoded = in_order(&keys, encoded);
                self.send_offer(&peer, nonce, &keys, encoded);
            }
            Reading::Tail(ticket, tail) => {
                let encoded = in_order(&tail.keys, encoded);
                let greeting = tail.finish(self.room.index(), encoded);
                if let RoomGreeting::Differs(Difference { tail: Some(tail), .. }) = &greeting
                    && !tail.cuts.is_empty()
                {
                    self.note_fetching(&peer);
                }
                self.answer_hello(ticket, greeting);
            }
            Reading::Page(ticket, plan) => {
                let encoded = in_order(&plan.keys, encoded);
                // If the store could read nothing, refuse: the asker would take an empty page for a fault of this node.
                let response = if encoded.is_empty() {
                    Response::Refused(Refusal::Busy)
                } else {
                    Response::Page(plan.finish(self.room.index(), encoded))
                };
                // Cuts mean that more remains to be fetched.
                if matches!(&response, Response::Page(page) if !page.cuts.is_empty()) {
                    self.note_fetching(&peer);
                }
                self.answer(ticket, response);
            }
        }
    }
}

/// Brings encoded messages into the order of `keys`, and ends before the first one that was not read.
fn in_order(keys: &[Key], mut encoded: Vec<(Key, Vec<u8>)>) -> Vec<Vec<u8>> {
    // The store returns them in the requested order, so they are usually sorted already.
    encoded.sort_unstable_by(|(a, _), (b, _)| b.cmp(a));
    let mut ordered = Vec::new();
    for key in keys {
        let Ok(at) = encoded.binary_search_by(|(held, _)| key.cmp(held)) else { break };
        let (_, message) = &mut encoded[at];
        // The message was taken already if its key occurs twice.
        if message.is_empty() {
            break;
        }
        ordered.push(std::mem::take(message));
    }
    ordered
}
