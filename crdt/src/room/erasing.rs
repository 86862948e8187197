//! Adds the stand-ins of erasures to a room.
//!
//! The invariant: a room that holds a valid erasure holds its target's key, too. So what is erased follows from the keys, and
//! replicas with equal fingerprints have equal texts.

use std::collections::{BTreeMap, BTreeSet};

use super::Room;
use crate::{Commit, Key, Message};

impl Room {
    /// Completes a commit whose messages were just inserted. `rejected` has the ascending messages of the same merge that were
    /// not authentic, and keeps those that still are not. Returns how many messages of the merge turn out to be erased.
    pub(super) fn add_stand_ins(&mut self, commit: &mut Commit, rejected: &mut Vec<Message>) -> usize {
        let first: Vec<Message> = commit.messages.iter().filter_map(Message::stand_in).collect();
        if first.is_empty() {
            return 0;
        }
        let mut stand_ins = BTreeMap::new();
        for stand_in in first {
            self.add_unless_held(&stand_in, commit);
            stand_ins.insert(stand_in.key(), stand_in);
        }

        // A stand-in vouches as its original does. Vouching and erasing both lead to older messages, so one pass is enough.
        let mut erased = 0;
        for message in std::mem::take(rejected).into_iter().rev() {
            if self.index.contains(&message.key()) {
                erased += 1;
            } else if self.holes.is_vouched_for(&message) {
                self.add_unless_held(&message, commit);
                if let Some(stand_in) = message.stand_in() {
                    self.add_unless_held(&stand_in, commit);
                    stand_ins.insert(stand_in.key(), stand_in);
                }
            } else {
                rejected.push(message);
            }
        }

        // An original that comes together with its erasure is neither stored nor shown.
        for message in commit.messages.iter_mut().filter(|message| !message.is_stand_in()) {
            if let Some(stand_in) = stand_ins.get(&message.key()) {
                *message = stand_in.clone();
                erased += 1;
            }
        }
        // A store need not hear of a claim that is made and filled by one commit.
        let filled: BTreeSet<Key> = commit.holes_filled.iter().copied().collect();
        commit.claims_added.retain(|claim| !filled.contains(&claim.key));
        erased
    }

    fn add_unless_held(&mut self, message: &Message, commit: &mut Commit) {
        if self.index.contains(&message.key()) {
            return;
        }
        let derived_changes = self.insert_one(message);
        commit.append_derived(derived_changes);
        commit.messages.push(message.clone());
    }
}
