//! Receipts: which other nodes have the messages written here on disk.
//!
//! Only the answer to a *have* request counts as a receipt, because it is given from committed data only. It counts for
//! the author whose key signed the peer's id when the peer entered the room, so several processes of one author count
//! as one.
//!
//! Peers are asked about messages written here since the start in the order of writing. So a single position per author
//! is all that needs to be remembered. Other messages, such as older ones, are *looked up*: peers are asked about
//! each by its key. Peers are asked only while somebody *watches*, that is, has recently wanted to know.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use super::{MAX_HAVE_KEYS, Output, Peer, short::bit};
use crate::{AuthorId, Key};

/// How many of the messages written here receipts are kept for. If more are written in one run, delivery cannot be
/// confirmed, so a program that waits for delivery before it ends waits until its time is up.
pub const MAX_RECEIPTS: usize = 1 << 18;
/// How many other messages peers are asked about at a time: a few screenfuls. Beyond that, the message that was
/// requested longest ago is dropped.
pub const MAX_LOOKED_UP: usize = 256;
/// How many authors receipts are kept for. The limit is needed because anybody can invent authors.
const MAX_HOLDERS: usize = 1 << 14;
/// How many authors' receipts are kept for each message that is looked up by key.
const MAX_LOOKED_UP_HOLDERS: usize = 1 << 8;
/// For how long peers are asked after somebody last wanted to know.
const WATCH_TIME: Duration = Duration::from_secs(10);
/// How long to wait before asking again those peers that lacked something: at first, and at most. The wait doubles each
/// time that nobody has confirmed anything new.
const RETRY_DELAY: Duration = Duration::from_millis(25);
const MAX_RETRY_DELAY: Duration = Duration::from_secs(2);
/// How many messages written here a peer is asked about at first, and while it lacks them. Long lists, repeated while it catches
/// up, would fill a slow link.
const MIN_ASKED_KEYS: usize = 16;

#[derive(Debug, Default)]
pub(super) struct Receipts {
    /// The messages written here since the start, in the order of writing. This can differ from the order of their
    /// keys, because the clock may have been corrected.
    said: Vec<Key>,
    /// The position of each message in `said`.
    places: BTreeMap<Key, usize>,
    /// How many of them are on this node's disk. Nobody else has seen the others yet.
    stored: usize,
    /// Whether more messages were written than are remembered.
    overflowed: bool,
    /// How many messages of `said`, counted from the first, each author's node has confirmed.
    confirmed: BTreeMap<AuthorId, usize>,
    /// The other messages that somebody wants to know about.
    looked_up: BTreeMap<Key, LookedUp>,
    /// How many of these each author's node has confirmed.
    confirmed_lookups: BTreeMap<AuthorId, usize>,
    /// Counts the calls of [`Self::watch`].
    last_watch: u64,
    /// Until then, somebody wants to know.
    watched_until: Duration,
    /// No peer is asked before this time.
    next_round: Duration,
    /// How many times in a row peers were asked without confirming anything new.
    fruitless_rounds: u32,
    /// Peers that have been asked and have not answered yet.
    asked: BTreeSet<Peer>,
}

/// A message that peers are asked about by key.
#[derive(Debug, Default)]
struct LookedUp {
    /// The number of the last call of [`Receipts::watch`] that named it.
    last_watch: u64,
    /// The authors whose nodes have it on disk.
    holders: BTreeSet<AuthorId>,
}

impl LookedUp {
    /// Whether the author's receipt is still missing, and would be kept.
    fn awaits(&self, author: &AuthorId) -> bool {
        self.holders.len() < MAX_LOOKED_UP_HOLDERS && !self.holders.contains(author)
    }
}

impl Receipts {
    /// Starts with the messages written by an earlier replica of this room.
    pub(super) fn new(said: Vec<Key>) -> Self {
        let overflowed = said.len() > MAX_RECEIPTS;
        let places = said.iter().enumerate().map(|(place, key)| (*key, place)).collect();
        Self { stored: said.len(), said, places, overflowed, ..Self::default() }
    }

    /// Takes over what each author's node has confirmed to an earlier replica: everything up to this message.
    pub(super) fn remember(&mut self, receipts: impl IntoIterator<Item = (AuthorId, Key)>) {
        let counted = receipts.into_iter().filter_map(|(author, key)| Some((author, self.places.get(&key)? + 1)));
        self.confirmed = counted.collect();
    }

    pub(super) fn note_said(&mut self, key: Key) {
        if self.said.len() < MAX_RECEIPTS {
            self.places.insert(key, self.said.len());
            self.said.push(key);
        } else {
            self.overflowed = true;
        }
    }

    /// Notes that `messages` more of the messages written here are on disk, and on their way to the peers.
    pub(super) fn note_stored(&mut self, now: Duration, messages: usize) {
        self.stored = (self.stored + messages).min(self.said.len());
        self.fruitless_rounds = 0;
        self.next_round = self.next_round.min(now + RETRY_DELAY);
    }

    /// Whether nothing was written here, or an author who `counts` has confirmed all of it.
    pub(super) fn is_delivered(&self, counts: impl Fn(&AuthorId) -> bool) -> bool {
        let all = self.said.len();
        let has_all = |(author, confirmed): (&AuthorId, &usize)| *confirmed == all && counts(author);
        all == 0 || (!self.overflowed && self.confirmed.iter().any(has_all))
    }

    /// Whether this author's node has confirmed all messages written here.
    pub(super) fn has_all(&self, author: &AuthorId) -> bool {
        !self.overflowed && self.confirmed.get(author) == Some(&self.said.len())
    }

    /// Notes that somebody wants to know about the messages written here since the start, and about these others.
    pub(super) fn watch(&mut self, now: Duration, keys: Vec<Key>) {
        self.watched_until = now + WATCH_TIME;
        self.last_watch += 1;
        for key in keys {
            let new = !self.looked_up.contains_key(&key);
            self.looked_up.entry(key).or_default().last_watch = self.last_watch;
            if new && self.looked_up.len() > MAX_LOOKED_UP {
                self.drop_oldest_lookup();
            }
            if new {
                // Peers have not been asked about this message yet, so there is no reason to wait.
                self.fruitless_rounds = 0;
                self.next_round = Duration::ZERO;
            }
        }
    }

    /// Drops the message that was requested longest ago.
    fn drop_oldest_lookup(&mut self) {
        let oldest = self.looked_up.iter().min_by_key(|(_, looked_up)| looked_up.last_watch).map(|(key, _)| *key);
        let Some(oldest) = oldest else { return };
        let forgotten = self.looked_up.remove(&oldest).unwrap_or_default();
        for author in forgotten.holders {
            if let Some(count) = self.confirmed_lookups.get_mut(&author) {
                *count -= 1;
            }
        }
        self.confirmed_lookups.retain(|_, count| *count > 0);
    }

    /// Notes that an author's node has these messages on disk, and returns those for which this is new.
    fn record_holder(&mut self, author: AuthorId, confirmed: impl Iterator<Item = Key>) -> Vec<Key> {
        let mut keys = Vec::new();
        for key in confirmed {
            let Some(looked_up) = self.looked_up.get_mut(&key) else { continue };
            let is_new = looked_up.holders.insert(author);
            if is_new {
                keys.push(key);
            }
        }
        if !keys.is_empty() {
            *self.confirmed_lookups.entry(author).or_default() += keys.len();
        }
        keys
    }

    /// Whether the message was written here since the start and is remembered.
    pub(super) fn is_said(&self, key: Key) -> bool {
        self.places.contains_key(&key)
    }

    /// The authors whose nodes have confirmed that they have the message, as far as they were asked.
    pub(super) fn holders(&self, key: Key) -> impl Iterator<Item = AuthorId> + '_ {
        // An author who has confirmed n messages of `said` has those at the positions below n.
        let place = self.places.get(&key).copied();
        let of_said = place.into_iter().flat_map(|at| {
            self.confirmed.iter().filter(move |(_, confirmed)| **confirmed > at).map(|(author, _)| *author)
        });
        of_said.chain(self.looked_up.get(&key).into_iter().flat_map(|looked_up| looked_up.holders.iter().copied()))
    }

    /// Whether the author's node could still confirm anything.
    fn can_confirm_more(&self, author: &AuthorId) -> bool {
        let confirmed_lookups = self.confirmed_lookups.get(author).copied().unwrap_or_default();
        self.first_to_ask(author) < self.stored || confirmed_lookups < self.looked_up.len()
    }

    /// The position in `said` from which on the author's node is asked: after what it has confirmed. If there is no space
    /// for another author's receipts, a new author starts at the end, and so is asked about nothing.
    fn first_to_ask(&self, author: &AuthorId) -> usize {
        let of_new_author = if self.confirmed.len() < MAX_HOLDERS { 0 } else { self.stored };
        self.confirmed.get(author).copied().unwrap_or(of_new_author)
    }

    /// When to ask again. `None` if nobody wants to know, or none of these peers could confirm anything more. No peer is
    /// asked before the time that `earliest` returns for it.
    pub(super) fn deadline<'a>(
        &self,
        now: Duration,
        peers: impl Iterator<Item = (&'a Peer, AuthorId)>,
        earliest: impl Fn(&Peer) -> Duration,
    ) -> Option<Duration> {
        if now >= self.watched_until {
            return None;
        }
        let open = peers.filter(|(peer, author)| !self.asked.contains(peer) && self.can_confirm_more(author));
        open.map(|(peer, _)| earliest(peer).max(self.next_round)).min()
    }

    /// Notes that the peers are asked now.
    pub(super) fn start_round(&mut self, now: Duration) {
        self.next_round = now + (RETRY_DELAY * (1 << self.fruitless_rounds.min(8))).min(MAX_RETRY_DELAY);
        self.fruitless_rounds += 1;
    }

    /// Returns the keys to ask a peer about, if there are any, and notes that it is asked.
    /// Its last answer confirmed `last_confirmed` messages.
    pub(super) fn start_request(
        &mut self,
        peer: &Peer,
        author: AuthorId,
        last_confirmed: usize,
    ) -> Option<(AskedReceipts, Vec<Key>)> {
        let from = self.first_to_ask(&author);
        let waiting = self.said.iter().take(self.stored).skip(from);
        // The list grows fourfold with each answer that confirms all of it.
        let limit = (4 * last_confirmed).clamp(MIN_ASKED_KEYS, MAX_HAVE_KEYS);
        let mut keys: Vec<Key> = waiting.take(limit).copied().collect();
        let count = keys.len();
        let looked_up = self.looked_up.iter().filter(|(_, looked_up)| looked_up.awaits(&author));
        let others: Vec<Key> = looked_up.map(|(key, _)| *key).take(MAX_HAVE_KEYS - count).collect();
        keys.extend_from_slice(&others);
        if keys.is_empty() || self.asked.contains(peer) {
            return None;
        }
        self.asked.insert(peer.clone());
        Some((AskedReceipts { author, from, count, others }, keys))
    }

    /// Takes a peer's answer, one bit for each key, and reports what is new in it. If the peer will not answer, `bits` and
    /// the result are `None`.
    pub(super) fn on_answer(
        &mut self,
        now: Duration,
        peer: &Peer,
        asked: AskedReceipts,
        bits: Option<&[u8]>,
        out: &mut Vec<Output>,
    ) -> Option<Confirmation> {
        self.asked.remove(peer);
        let bits = bits?;
        let AskedReceipts { author, from, count, others } = asked;
        let held = (0..count).take_while(|at| bit(bits, *at)).count();
        let through = from + held;
        // Another process of the same author may already have confirmed as much.
        if through > self.first_to_ask(&author)
            && let Some(key) = self.said.get(through - 1).copied()
        {
            self.confirmed.insert(author, through);
            self.fruitless_rounds = 0;
            out.push(Output::Receipt { author, through: key });
        }
        // The bits of the messages that were looked up by key come after those of `said`.
        let others = others.iter().enumerate().filter(|(at, _)| bit(bits, count + at)).map(|(_, key)| *key);
        // Answers about messages that have been dropped in the meantime do not count.
        let keys = self.record_holder(author, others);
        if !keys.is_empty() {
            self.fruitless_rounds = 0;
            out.push(Output::Holds { author, keys });
        }
        if held == count && count > 0 {
            // The next messages are asked about at once.
            self.next_round = now;
        }
        Some(Confirmation { held, lacking: count - held })
    }
}

/// A peer's answer about the messages written here.
pub(super) struct Confirmation {
    /// How many of those in question it holds, from the first one up to a gap.
    pub(super) held: usize,
    /// How many remain.
    pub(super) lacking: usize,
}

/// What a peer was asked to confirm.
#[derive(Clone, Debug)]
pub(super) struct AskedReceipts {
    author: AuthorId,
    /// The position of the first message in `Receipts::said`.
    from: usize,
    /// How many messages from that position on.
    count: usize,
    /// The messages looked up by key.
    others: Vec<Key>,
}
