//! Inserts accepted messages into a room, and updates the state that is derived from them.

use super::{Room, SortedBatch, authenticity::Authentic};
use crate::{AuthorId, Claim, Commit, Key, Message};

impl Room {
    /// Adds messages that are not held yet. Returns what changed.
    pub(super) fn insert_all(&mut self, authentic: Authentic) -> Commit {
        match authentic {
            Authentic::Single(messages) => {
                let Some(message) = messages.first() else { return Commit::default() };
                let derived_changes = self.insert_one(message);
                Commit { messages, ..derived_changes }
            }
            Authentic::InBatch { batch, accepted } => {
                let derived_changes = self.insert_batch(&batch, &accepted);
                Commit { messages: batch.into_order(&accepted), ..derived_changes }
            }
        }
    }

    /// Like [`Room::insert_one`] for each accepted message of a batch, but faster. `accepted` has their positions.
    fn insert_batch(&mut self, batch: &SortedBatch, accepted: &[usize]) -> Commit {
        let mut ascending = accepted.to_vec();
        ascending.sort_unstable();
        let all_accepted = ascending.len() == batch.messages().len();
        let mut is_accepted = vec![all_accepted; batch.messages().len()];
        if all_accepted {
            self.index.insert_ascending(batch.keys());
        } else {
            for at in &ascending {
                is_accepted[*at] = true;
            }
            let keys: Vec<Key> = ascending.iter().map(|at| batch.keys()[*at]).collect();
            self.index.insert_ascending(&keys);
        }

        let mut commit = Commit::default();
        let mut authors: Vec<AuthorId> = Vec::new();
        // For each message of the batch, whether it is a new head: accepted, and no held message refers to it.
        let mut is_head = is_accepted.clone();
        for at in ascending {
            let message = &batch.messages()[at];
            let key = message.key();
            let author = message.author();
            let was_referred_to = self.holes.fill(&key);
            if was_referred_to {
                commit.holes_filled.push(key);
                is_head[at] = false;
            }
            for (position, referred) in message.refs().enumerate() {
                let is_prev = position == 0 && message.prev().is_some();
                let position_in_batch = if is_prev { batch.prev_of(at) } else { batch.find(at, &referred) };
                match position_in_batch.filter(|at| is_accepted[*at]) {
                    Some(referred_at) => is_head[referred_at] = false,
                    None => self.record_reference(message, referred, is_prev, &mut commit),
                }
            }
            self.authors.entry(author).or_default().insert(message.seq());
            if author == self.own.author() {
                self.own.insert(key, message.seq());
            }
            // If this message continues an accepted one of the same author in the batch, the author is in the list already.
            let is_author_listed = batch.vouched_prev_of(at).is_some_and(|before| is_accepted[before]);
            if !is_author_listed {
                authors.push(author);
            }
        }
        let new_heads = batch.keys().iter().zip(is_head).filter(|(_, is_head)| *is_head);
        commit.heads_added = new_heads.map(|(key, _)| *key).collect();
        self.heads.extend(&commit.heads_added);
        authors.sort_unstable();
        authors.dedup();
        let log = |author: AuthorId| Some((author, self.authors.get(&author)?.clone()));
        commit.authors = authors.into_iter().filter_map(log).collect();
        commit
    }

    /// Adds one accepted message to all derived state. Returns what changed, except the message itself.
    pub(super) fn insert_one(&mut self, message: &Message) -> Commit {
        let mut commit = Commit::default();
        let key = message.key();
        let author = message.author();
        self.index.insert(key);
        let was_referred_to = self.holes.fill(&key);
        if was_referred_to {
            commit.holes_filled.push(key);
        } else {
            self.heads.insert(key);
            commit.heads_added.push(key);
        }
        for (position, referred) in message.refs().enumerate() {
            let is_prev = position == 0 && message.prev().is_some();
            self.record_reference(message, referred, is_prev, &mut commit);
        }
        let log = self.authors.entry(author).or_default();
        log.insert(message.seq());
        commit.authors.push((author, log.clone()));
        if author == self.own.author() {
            self.own.insert(key, message.seq());
        }
        commit
    }

    /// Records a reference to a message that was not accepted in the same batch. If that message is a head, it stops
    /// being one. If it is not held, it becomes a hole.
    fn record_reference(&mut self, message: &Message, referred: Key, is_prev: bool, commit: &mut Commit) {
        if self.heads.remove(&referred) {
            commit.heads_removed.push(referred);
        } else if !self.index.contains(&referred) {
            let vouched_seq = is_prev.then(|| message.seq() - 1);
            let claim = Claim { key: referred, author: message.author(), vouched_seq };
            if self.holes.add(claim) {
                commit.claims_added.push(claim);
            }
        }
    }
}

impl Commit {
    /// Adds the changes of heads, holes and authors' logs that came right after these.
    pub(super) fn append_derived(&mut self, next: Commit) {
        for removed in next.heads_removed {
            // A head that was added and removed within this commit never was one for the store.
            if let Some(at) = self.heads_added.iter().position(|added| *added == removed) {
                self.heads_added.swap_remove(at);
            } else {
                self.heads_removed.push(removed);
            }
        }
        self.heads_added.extend(next.heads_added);
        self.claims_added.extend(next.claims_added);
        self.holes_filled.extend(next.holes_filled);
        for (author, log) in next.authors {
            self.authors.retain(|(known, _)| *known != author);
            self.authors.push((author, log));
        }
    }
}
