//! A replica of one room: its set of messages, what it knows about its peers, and its open work.

mod asking;
mod commits;
mod confirming;
mod crowd;
mod debt;
mod entering;
pub(super) mod importing;
mod leading;
mod ordering;
mod pausing;
mod requests;
mod rhythm;
mod schedule;
mod serving;
pub(super) mod state;
pub(super) mod transfer;

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use rand::{RngExt, SeedableRng, rngs::StdRng};

use self::commits::Commits;
use self::{
    asking::{Asking, PeerState},
    crowd::Crowd,
    rhythm::Rhythm,
    serving::Reading,
};
use super::receipts::Receipts;
use super::{Blob, Input, MAX_GOSSIP, Offer, Output, Peer, Request, Response, Ticket, Verdict};
use crate::{
    AuthorId, Commit, DecodeError, Key, Message, Room, RoomId, Signature,
    clock::{Clock, Clocks, Now},
    plant::Bug,
    sign::Signer,
    sync::proof::sign_peer,
};

/// How many bytes of accepted messages may wait for the store before nothing more is fetched.
pub(super) const MAX_UNCOMMITTED: usize = 8 * 1024 * 1024;

/// The configuration of a new replica.
pub struct ReplicaConfig {
    /// This node's transport identity.
    pub me: Peer,
    /// The number by which peers name this room in their requests to this node.
    pub handle: u32,
    /// Signs messages with this node's author key.
    pub signer: Arc<dyn Signer>,
    /// The seed of the random number generator, which chooses peers, jitter and nonces.
    pub seed: [u8; 32],
    /// The messages written here since the node started, by an earlier replica of this room. Receipts for them still
    /// count.
    pub said: Vec<Key>,
}

/// One room on one node, and its side of every exchange with peers. See [`crate::sync`].
///
/// Memory use: the room itself, a bounded amount per peer, and at most 6 MiB of fetched messages that wait for newer
/// ones. While 8 MiB of messages are on their way to the store, the replica stops requesting more.
pub struct Replica {
    room: Room,
    me: Peer,
    handle: u32,
    signer: Arc<dyn Signer>,
    /// The signature over `me` with this node's author key.
    peer_signature: Signature,
    clocks: Clocks,
    rng: StdRng,
    now: Now,
    /// What [`Self::handle`] is going to return.
    out: Vec<Output>,
    /// Boxed, because a map allocates space for eleven entries, and most rooms have one peer.
    peers: BTreeMap<Peer, Box<PeerState>>,
    asking: Asking,
    /// The reads that the store has yet to answer, by their ids.
    reading: BTreeMap<u64, (Peer, Reading)>,
    receipts: Receipts,
    crowd: Crowd,
    /// See [`Self::set_rhythm`].
    rhythm: Option<Rhythm>,
    /// Whether the replica currently accepts no messages. See [`Input::Pause`].
    paused: bool,
    /// The last number given to a request, a read or a commit. They share one sequence.
    last_number: u64,
    /// See [`Self::new_in_frame`].
    new_in_frame: usize,
    commits: Commits,
}

/// Where messages came from.
#[derive(Clone, Debug)]
pub(super) enum Origin {
    /// Written here, for this ticket. The error says why the rest of the input could not be written.
    Posted(Ticket, Option<DecodeError>),
    /// Published or forwarded by a peer.
    Gossip(Peer),
    /// Requested from a peer.
    Fetched(Peer),
    /// Offered by a peer, which waits for the answer.
    Offer(Peer, Ticket),
    /// Imported from a file.
    Import,
}

impl Replica {
    /// Creates a replica without peers.
    pub fn new(room: Room, config: ReplicaConfig, now: Now) -> Self {
        let mut rng = StdRng::from_seed(config.seed);
        Self {
            room,
            peer_signature: sign_peer(config.signer.as_ref(), &config.me),
            me: config.me,
            handle: config.handle,
            signer: config.signer,
            clocks: Clocks::default(),
            now,
            out: Vec::new(),
            peers: BTreeMap::new(),
            asking: Asking::new(now, &mut rng),
            paused: false,
            // Starting at a random number keeps late answers to an earlier replica's requests from matching this one's.
            // The shift leaves space for counting up.
            last_number: rng.random::<u64>() >> 1,
            new_in_frame: 0,
            rng,
            reading: BTreeMap::new(),
            receipts: Receipts::new(config.said),
            crowd: Crowd::default(),
            rhythm: None,
            commits: Commits::default(),
        }
    }

    /// Handles an input, and returns what the driver must do, in this order.
    pub fn handle(&mut self, now: Now, input: Input) -> Vec<Output> {
        self.now = now;
        match input {
            Input::PeerUp(peer) => self.peer_up(peer),
            Input::PeerDown(peer) => self.peer_down(&peer),
            Input::Asked { peer, ticket, request } => self.on_request(peer, ticket, request),
            Input::Answered { peer, id, response } => self.on_response(&peer, id, response),
            Input::Frame { peer, ticket, bytes } => self.on_frame(peer, ticket, &bytes),
            Input::Say { ticket, said } => self.post(ticket, said),
            Input::Import { ticket, messages } => self.import(ticket, &messages),
            Input::Read { id, bodies } => self.on_read(id, bodies),
            Input::Committed { through } => self.on_committed(through),
            Input::WatchReceipts { of } => self.watch_receipts(&of),
            Input::Pause(paused) => self.pause(paused),
            Input::Tick => self.tick(),
        }
        std::mem::take(&mut self.out)
    }

    /// When to call [`Replica::handle`] with [`Input::Tick`] at the latest, on the clock of [`Now::mono`].
    ///
    /// `None` if nothing is due before another input. Every call of [`Replica::handle`] may change the deadline.
    pub fn next_deadline(&self) -> Option<Duration> {
        self.deadline()
    }

    /// The room, with its set of messages.
    pub fn room(&self) -> &Room {
        &self.room
    }

    /// The current time, judged by this node's clock and those of its peers.
    pub fn clock(&self, now: Now) -> Clock {
        self.clocks.read_in(now, &self.room)
    }

    /// The peers that have entered the room, and their authors.
    pub fn peers(&self) -> impl Iterator<Item = (&Peer, AuthorId)> + '_ {
        self.peers.iter().filter_map(|(peer, state)| Some((peer, state.entered.as_ref()?.author)))
    }

    /// Returns an offer of a published frame for each peer in the room. A room without gossip sends these instead of the
    /// frame, and need not pass on the answers: anti-entropy makes up for what is lost.
    pub fn offers_of<'a>(&'a self, frame: &'a [u8]) -> impl Iterator<Item = (&'a Peer, Request)> {
        self.peers.iter().filter_map(|(peer, state)| {
            let offer = Offer { handle: state.handle()?, messages: Blob::cut(frame.to_vec()) };
            Some((peer, Request::Offer(offer)))
        })
    }

    /// How far a peer's clock is ahead of this node's clock, in milliseconds.
    pub fn clock_offset_ms(&self, now: Now, peer: &Peer) -> Option<i64> {
        self.clocks.offset_ms(now, peer)
    }

    /// Whether some author's node has confirmed that it has on disk every message written here since the start.
    pub fn delivered(&self) -> bool {
        self.receipts.is_delivered(|_any_author| true)
    }

    /// Like [`Replica::delivered`], but the other devices of this node's author do not count.
    pub fn delivered_to_others(&self) -> bool {
        self.receipts.is_delivered(|author| *author != self.room.own_author())
    }

    /// The authors whose nodes have confirmed that they have a message on disk, or `None` if this room does not hold
    /// it.
    ///
    /// This node's own author is included if it confirmed the message from another machine. Peers are asked about
    /// messages written here before the start, or by others, only on request: see [`Input::WatchReceipts`].
    pub fn holders(&self, key: Key) -> Option<impl Iterator<Item = AuthorId> + '_> {
        self.room.index().contains(&key).then(|| self.receipts.holders(key))
    }

    /// Whether the message was written here since the start and is covered by receipts: see [`super::MAX_RECEIPTS`].
    pub fn is_said(&self, key: Key) -> bool {
        self.receipts.is_said(key)
    }

    /// Limits the length of each further answer to a peer, in bytes of messages or tree nodes.
    ///
    /// An answer always contains at least the first item. The peer asks again for what did not fit. So a driver that
    /// limits the cost of a peer can shrink answers instead of refusing requests. Does nothing if the peer is not
    /// connected.
    pub fn limit_answers(&mut self, peer: &Peer, bytes: usize) {
        if let Some(state) = self.peers.get_mut(peer) {
            state.answer_limit = Some(bytes);
        }
    }

    /// Sets the peers that are known to be connected to all others of a large room, so that each author's gossip reaches them.
    ///
    /// The replica then greets only two of them after a message that came by gossip, instead of all. Call it before each
    /// [`Input::Tick`]. Without it, there are no such peers.
    pub fn set_crowd(&mut self, peers: impl IntoIterator<Item = Peer>) {
        let is_here = |peer: &Peer| self.peers.get(peer).is_some_and(|state| state.handle().is_some());
        self.crowd.set(&self.me, peers.into_iter().filter(is_here).collect());
    }

    /// Lets all replicas with this random seed hold their quiet rounds at the same moments, and with the same peer if they can.
    ///
    /// A *quiet round* is the occasional hello of a replica that agrees with all its peers.
    /// A driver of many rooms with one seed wakes once for all of them, and can merge their hellos. With `None`, as at
    /// first, the replica chooses for itself.
    pub fn set_rhythm(&mut self, seed: Option<u64>) {
        self.rhythm = seed.map(|seed| Rhythm { seed });
    }

    /// How many bytes of the last judged gossip frame were new and authentic, whatever the verdict was.
    pub fn new_in_frame(&self) -> usize {
        self.new_in_frame
    }

    pub(super) fn room_id(&self) -> RoomId {
        self.room.id()
    }

    pub(super) fn next_number(&mut self) -> u64 {
        self.last_number += 1;
        self.last_number
    }

    pub(super) fn report_offence(&mut self, peer: &Peer, why: &'static str) {
        self.out.push(Output::Offence { peer: peer.clone(), why });
    }

    fn post(&mut self, ticket: Ticket, said: Vec<(u32, Vec<u8>)>) {
        let clock = self.clock(self.now);
        let (commit, result) = self.room.say(self.signer.as_ref(), &clock, said);
        if commit.messages.is_empty() {
            self.out.push(Output::Said { ticket, messages: Vec::new(), error: result.err() });
            return;
        }
        for message in &commit.messages {
            self.receipts.note_said(message.key());
        }
        self.commit(commit, Origin::Posted(ticket, result.err()));
    }

    fn on_frame(&mut self, peer: Peer, ticket: Ticket, bytes: &[u8]) {
        self.new_in_frame = 0;
        let verdict = if self.paused { Verdict::Ignore } else { self.merge_frame(&peer, bytes) };
        self.out.push(Output::Verdict { ticket, verdict });
        if verdict == Verdict::Reject {
            self.report_offence(&peer, "a malformed frame of gossip");
        }
    }

    /// Merges the messages of a gossip frame, and decides whether the frame is forwarded.
    fn merge_frame(&mut self, peer: &Peer, bytes: &[u8]) -> Verdict {
        if bytes.len() > MAX_GOSSIP {
            return Verdict::Reject;
        }
        let Ok(messages) = Message::decode_all(bytes) else { return Verdict::Reject };
        self.crowd.note_gossip(&messages);

        // A correct node publishes only one author's messages in a frame. Nodes charge a frame to the author of its first
        // message, so a forwarded mixed frame would use up that author's share of gossip.
        let mixes_authors = messages.windows(2).any(|pair| pair[0].author() != pair[1].author());
        if mixes_authors {
            let is_foreign = messages.iter().any(|message| message.room() != self.room_id());
            return if is_foreign { Verdict::Reject } else { Verdict::Ignore };
        }

        let Ok(gain) = self.merge_from_peer(messages, Origin::Gossip(peer.clone())) else { return Verdict::Reject };
        if gain.messages == 0 {
            return Verdict::Ignore;
        }
        self.asking.last_gossip_at = Some(self.now.mono);
        self.new_in_frame = gain.bytes;

        // One new message must not carry a frame full of old ones to every peer.
        let is_mostly_new = 2 * gain.bytes >= bytes.len();
        if is_mostly_new { Verdict::Accept } else { Verdict::Ignore }
    }

    /// Merges messages from a peer, and returns how much was new. If some are of another room, the others are still merged.
    pub(super) fn merge_from_peer(&mut self, messages: Vec<Message>, origin: Origin) -> Result<Gain, Foreign> {
        let merged = self.merge(messages, origin);
        if merged.foreign > 0 { Err(Foreign) } else { Ok(merged.gain) }
    }

    /// Merges messages. All messages that were not written here enter the room through this function.
    pub(super) fn merge(&mut self, messages: Vec<Message>, origin: Origin) -> Merged {
        let merge = self.room.merge(messages);
        let bytes = transferred(&merge.commit.messages).map(|message| message.bytes().len()).sum();
        let messages = transferred(&merge.commit.messages).count();
        let gain = Gain { messages, bytes, unvouched_bytes: merge.unauthentic_bytes };
        // An offer is part of a session of the peer, which brings the older messages next. An import has no peer to ask.
        if let Origin::Gossip(peer) | Origin::Fetched(peer) = &origin
            && !merge.commit.claims_added.is_empty()
        {
            let claims = merge.commit.claims_added.iter().map(|claim| claim.key).collect();
            self.plan_hole_ask(peer.clone(), claims);
        }
        if gain.messages > 0 {
            self.commit(merge.commit, origin);
        }
        Merged { gain, duplicates: merge.duplicates, unauthentic: merge.unauthentic, foreign: merge.foreign }
    }

    /// Hands a commit to the store.
    fn commit(&mut self, commit: Commit, origin: Origin) {
        let number = self.next_number();
        self.crowd.note_commit(self.now.mono, number, &commit.messages, &origin);
        self.note_room_changed();
        self.commits.push(number, commit.messages.clone(), origin);
        self.out.push(Output::Commit { number, commit });
        if Bug::AcknowledgesUnsynced.is_planted() {
            self.on_committed(number);
        }
    }

    /// Handles commits that are now on disk: answers those who wait for them, and publishes own messages, which must
    /// not leave the node any earlier.
    fn on_committed(&mut self, through: u64) {
        let mut own = Vec::new();
        while let Some((messages, origin)) = self.commits.pop(through) {
            let from = match origin {
                Origin::Posted(ticket, error) => {
                    own.extend_from_slice(&messages);
                    self.receipts.note_stored(self.now.mono, messages.len());
                    self.crowd.note_published(self.now.mono);
                    self.out.push(Output::Said { ticket, messages: messages.clone(), error });
                    None
                }
                Origin::Import => None,
                Origin::Gossip(peer) | Origin::Fetched(peer) => Some(peer),
                Origin::Offer(peer, ticket) => {
                    let taken = transferred(&messages).count();
                    let response = Response::Offered(u32::try_from(taken).unwrap_or(u32::MAX));
                    self.out.push(Output::Answer { ticket, response });
                    Some(peer)
                }
            };
            self.out.push(Output::Stored { messages, from });
        }
        self.publish(&own);
        self.out.extend(self.commits.release(through));
        self.advance_transfer();
    }

    /// Publishes own messages in as few frames as possible. The signature of a frame's last message vouches for the
    /// rest.
    fn publish(&mut self, own: &[Message]) {
        let mut frame = Vec::new();
        for message in own {
            if !frame.is_empty() && frame.len() + message.bytes().len() > MAX_GOSSIP {
                self.out.push(Output::Publish { frame: std::mem::take(&mut frame) });
            }
            frame.extend_from_slice(message.bytes());
        }
        if !frame.is_empty() {
            self.out.push(Output::Publish { frame });
        }
    }

    pub(super) fn random(&mut self) -> u64 {
        self.rng.random()
    }
}

/// Leaves out the stand-ins of a commit. Nobody has sent those: they follow from erasures.
fn transferred(messages: &[Message]) -> impl Iterator<Item = &Message> {
    messages.iter().filter(|message| !message.is_stand_in())
}

/// How many messages were new, and how many bytes they have.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Gain {
    pub(super) messages: usize,
    pub(super) bytes: usize,
    /// How many bytes were not accepted, because the messages were neither validly signed nor vouched for.
    pub(super) unvouched_bytes: usize,
}

/// The outcome of merging messages.
#[derive(Clone, Copy, Debug)]
pub(super) struct Merged {
    pub(super) gain: Gain,
    pub(super) duplicates: usize,
    pub(super) unauthentic: usize,
    pub(super) foreign: usize,
}

/// Some of the merged messages belong to another room.
#[derive(Debug)]
pub(super) struct Foreign;
