//! A host's disk: what a store keeps of a room, what is on its way there, and copies of it.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    time::Duration,
};

use distchat_crdt::{AuthorId, AuthorLog, Claim, Commit, Key, MAX_OWN_TIPS, Snapshot};

/// What survives everything but the loss of the disk itself.
#[derive(Clone, Debug, Default)]
pub struct Durable {
    /// Messages' bytes.
    pub bodies: BTreeMap<Key, Vec<u8>>,
    /// The heads, claims and authors are derived from the messages by the room, which needs them for its restart.
    heads: BTreeSet<Key>,
    claims: BTreeSet<Claim>,
    authors: BTreeMap<AuthorId, AuthorLog>,
    /// The sequence numbers of the messages that this host's author wrote.
    own: BTreeMap<Key, u64>,
}

impl Durable {
    /// Writes a commit completely.
    pub fn write(&mut self, own: AuthorId, commit: &Commit) {
        for message in &commit.messages {
            self.bodies.insert(message.key(), message.bytes().to_vec());
            if let Some(stand_in) = message.stand_in() {
                self.bodies.insert(stand_in.key(), stand_in.bytes().to_vec());
            }
            if message.author() == own {
                self.own.insert(message.key(), message.seq());
            }
        }
        for key in &commit.heads_removed {
            self.heads.remove(key);
        }
        self.heads.extend(&commit.heads_added);
        self.claims.retain(|claim| !commit.holes_filled.contains(&claim.key));
        self.claims.extend(&commit.claims_added);
        self.authors.extend(commit.authors.iter().cloned());
    }

    /// Returns what a room is restored from.
    pub(crate) fn snapshot(&self) -> Snapshot {
        Snapshot {
            keys: self.bodies.keys().copied().collect(),
            heads: self.heads.iter().copied().collect(),
            claims: self.claims.iter().copied().collect(),
            authors: self.authors.iter().map(|(author, log)| (*author, log.clone())).collect(),
            own: self.own.iter().rev().take(MAX_OWN_TIPS).map(|(key, seq)| (*key, *seq)).collect(),
        }
    }
}

/// A commit that the disk has not finished.
#[derive(Debug)]
pub struct Writing {
    /// The replica's number for it.
    pub number: u64,
    /// Which task waits for it: the host's count of started tasks when it was submitted.
    pub task: u32,
    /// Whether it contains what the host's own author said, who waits for the acknowledgement.
    pub said: bool,
    /// The commit itself.
    pub commit: Commit,
}

/// A disk that writes commits in order, each of them completely, some time after it got them.
#[derive(Debug, Default)]
pub struct SimDisk {
    /// What is on the disk.
    pub durable: Durable,
    writing: VecDeque<Writing>,
    /// When the last submitted commit will be on the disk.
    busy_until: Duration,
}

impl SimDisk {
    /// Takes a commit. Returns when it will be on the disk.
    pub fn submit(&mut self, now: Duration, takes: Duration, writing: Writing) -> Duration {
        self.busy_until = self.busy_until.max(now) + takes;
        self.writing.push_back(writing);
        self.busy_until
    }

    /// Returns when everything that was submitted will be on the disk.
    pub(crate) fn idle_at(&self) -> Duration {
        self.busy_until
    }

    /// Completes the oldest submitted commit, and returns it.
    pub fn finish(&mut self, own: AuthorId) -> Option<Writing> {
        let writing = self.writing.pop_front()?;
        self.durable.write(own, &writing.commit);
        Some(writing)
    }

    /// Cuts the power. The first `kept` submitted commits are on the disk, though nobody will be told. Returns the
    /// others, which are lost.
    pub(crate) fn cut_power(&mut self, now: Duration, own: AuthorId, kept: usize) -> Vec<Writing> {
        let lost = self.writing.split_off(kept.min(self.writing.len()));
        for writing in std::mem::take(&mut self.writing) {
            self.durable.write(own, &writing.commit);
        }
        self.busy_until = now;
        lost.into()
    }

    /// Returns how many commits are submitted and not yet on the disk.
    pub fn backlog(&self) -> usize {
        self.writing.len()
    }
}
