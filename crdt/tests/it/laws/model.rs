//! The expected state of a room, computed directly from the definitions, and a very simple store.

use std::collections::{BTreeMap, BTreeSet};

use distchat_crdt::{
    AuthorId, AuthorLog, Claim, Commit, Fingerprint, Key, MAX_OWN_TIPS, Merge, Message, Room, Snapshot, Verifier,
    index::Index,
};

use super::history::CheapVerifier;

/// The visible state of a room, except for what its author would sign next.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VisibleState {
    /// In ascending order.
    pub keys: Vec<Key>,
    pub fingerprint: Fingerprint,
    pub heads: BTreeSet<Key>,
    pub holes: Vec<Claim>,
    pub missing: u64,
    pub authors: BTreeMap<AuthorId, AuthorLog>,
}

pub fn keys(room: &Room) -> Vec<Key> {
    let mut keys = room.index().newest(&Key::MIN, &Key::last_of(distchat_crdt::Timestamp(u64::MAX)), usize::MAX);
    keys.reverse();
    keys
}

pub fn visible_state(room: &Room) -> VisibleState {
    let keys = keys(room);
    assert_eq!(room.index().len(), keys.len() as u64);
    assert!(room.holes().all(|claim| room.is_missing(&claim.key)));
    let mut claimed: BTreeMap<AuthorId, BTreeSet<Key>> = BTreeMap::new();
    for claim in room.holes() {
        claimed.entry(claim.author).or_default().insert(claim.key);
    }
    for author in room.authors().keys() {
        assert_eq!(room.missing_by(author), claimed.get(author).map_or(0, BTreeSet::len) as u64);
    }
    VisibleState {
        keys,
        fingerprint: room.fingerprint(),
        heads: room.heads().clone(),
        holes: room.holes().collect(),
        missing: room.missing(),
        authors: room.authors().clone(),
    }
}

/// The state of a room that has accepted exactly these messages.
pub fn by_definition(accepted: &[Message]) -> VisibleState {
    let keys: BTreeSet<Key> = accepted.iter().map(Message::key).collect();
    let messages: BTreeMap<Key, &Message> = accepted.iter().map(|message| (message.key(), message)).collect();
    let referred: BTreeSet<Key> = accepted.iter().flat_map(|message| message.refs().collect::<Vec<_>>()).collect();
    let holes: BTreeSet<Claim> = accepted.iter().flat_map(claims).filter(|claim| !keys.contains(&claim.key)).collect();
    let mut numbers: BTreeMap<AuthorId, Vec<u64>> = BTreeMap::new();
    for message in messages.values() {
        numbers.entry(message.author()).or_default().push(message.seq());
    }
    VisibleState {
        fingerprint: keys.iter().copied().collect::<Index>().root(),
        heads: keys.difference(&referred).copied().collect(),
        missing: referred.difference(&keys).count() as u64,
        holes: holes.into_iter().collect(),
        authors: numbers.into_iter().map(|(author, numbers)| (author, log(&numbers))).collect(),
        keys: keys.into_iter().collect(),
    }
}

fn claims(message: &Message) -> Vec<Claim> {
    let author = message.author();
    let vouched = message.prev().map(|key| Claim { key, author, vouched_seq: Some(message.seq() - 1) });
    let seen = message.seen().iter().map(|key| Claim { key: *key, author, vouched_seq: None });
    vouched.into_iter().chain(seen).collect()
}

fn log(numbers: &[u64]) -> AuthorLog {
    let held: BTreeSet<u64> = numbers.iter().copied().collect();
    let mut ranges: Vec<(u64, u64)> = Vec::new();
    for number in &held {
        match ranges.last_mut() {
            Some((_, high)) if *high + 1 == *number => *high = *number,
            _ => ranges.push((*number, *number)),
        }
    }
    AuthorLog::from_parts(ranges, held.len() < numbers.len(), numbers.len() as u64).unwrap()
}

/// Whether `voucher` vouches for `named`.
pub fn vouches(voucher: &Message, named: &Message) -> bool {
    voucher.room() == named.room()
        && voucher.author() == named.author()
        && voucher.prev() == Some(named.key())
        && voucher.seq() == named.seq() + 1
}

/// Returns the least set that contains `accepted`, and every message of `arriving` that is validly signed or vouched
/// for by a message of the set.
pub fn fixpoint(accepted: &[Message], arriving: &[Message]) -> Vec<Message> {
    let mut set = accepted.to_vec();
    loop {
        let found = arriving.iter().find(|message| {
            !set.contains(message)
                && (CheapVerifier.verify_one(message) || set.iter().any(|voucher| vouches(voucher, message)))
        });
        match found {
            Some(message) => set.push(message.clone()),
            None => return set,
        }
    }
}

/// A store that checks every commit: whatever a commit says has changed must have been different before.
#[derive(Clone, Debug, Default)]
pub struct Store {
    messages: BTreeMap<Key, Message>,
    heads: BTreeSet<Key>,
    claims: BTreeSet<Claim>,
    authors: BTreeMap<AuthorId, AuthorLog>,
}

impl Store {
    #[track_caller]
    pub fn write(&mut self, commit: &Commit) {
        for (at, message) in commit.messages.iter().enumerate() {
            let mut earlier = self.messages.values().chain(&commit.messages[..at]);
            let is_authentic = CheapVerifier.verify_one(message) || earlier.any(|voucher| vouches(voucher, message));
            assert!(is_authentic, "written before what vouches for it: {message:?}");
        }
        self.write_unordered(commit);
    }

    /// Like [`Self::write`], for a commit with stand-ins, which nothing needs to vouch for.
    #[track_caller]
    pub fn write_unordered(&mut self, commit: &Commit) {
        for message in &commit.messages {
            let previous = self.messages.insert(message.key(), message.clone());
            assert!(previous.is_none(), "written twice: {message:?}");
        }
        for key in &commit.heads_removed {
            assert!(self.heads.remove(key), "was no head: {key:?}");
        }
        for key in &commit.heads_added {
            assert!(self.heads.insert(*key), "was a head before: {key:?}");
        }
        for key in &commit.holes_filled {
            let before = self.claims.len();
            self.claims.retain(|claim| claim.key != *key);
            // An erasure may claim its target, which the same commit then adds.
            let has_erasure = commit.messages.iter().any(|message| message.stand_in().is_some());
            assert!(self.claims.len() < before || has_erasure, "was no hole: {key:?}");
        }
        for claim in &commit.claims_added {
            assert!(self.claims.insert(*claim), "was claimed before: {claim:?}");
        }
        let touched: BTreeSet<AuthorId> = commit.messages.iter().map(Message::author).collect();
        let mut logged: Vec<AuthorId> = commit.authors.iter().map(|(author, _)| *author).collect();
        logged.sort_unstable();
        assert!(logged.iter().eq(&touched), "other authors' logs");
        self.authors.extend(commit.authors.iter().cloned());
    }

    /// Returns the snapshot from which a room is restored.
    pub fn snapshot(&self, own: AuthorId) -> Snapshot {
        let mine = self.messages.values().rev().filter(|message| message.author() == own);
        Snapshot {
            keys: self.messages.keys().copied().collect(),
            heads: self.heads.iter().copied().collect(),
            claims: self.claims.iter().copied().collect(),
            authors: self.authors.clone().into_iter().collect(),
            own: mine.take(MAX_OWN_TIPS).map(|message| (message.key(), message.seq())).collect(),
        }
    }

    pub fn messages(&self) -> Vec<Message> {
        self.messages.values().cloned().collect()
    }
}

/// Checks that the numbers of a merge add up, and that a merge that accepted nothing changed nothing.
#[track_caller]
pub fn check_merge(merge: &Merge, given: usize) {
    let Merge { commit, duplicates, unauthentic, unauthentic_bytes, foreign } = merge;
    assert_eq!(*unauthentic == 0, *unauthentic_bytes == 0);
    assert_eq!(commit.messages.len() + duplicates + unauthentic + foreign, given);
    let Commit { messages, heads_added, heads_removed, claims_added, holes_filled, authors } = commit;
    if messages.is_empty() {
        let keys = heads_added.len() + heads_removed.len() + holes_filled.len();
        assert_eq!(keys + claims_added.len() + authors.len(), 0, "nothing came and something changed");
    }
}
