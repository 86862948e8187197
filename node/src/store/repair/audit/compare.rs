//! Comparing the data derived from a room's messages with the stored data.
//!
//! If a message is bad or missing, everything derived from it differs as well. Then only the message is reported.
//!
//! A *claim* records that an author refers to a message that is not held. `self.room` has what follows from the messages.

use std::collections::{BTreeMap, BTreeSet};

use distchat_crdt::{AuthorId, AuthorLog, Claim, KEY_LEN, Key, index::Index};
use rusqlite::Connection;

use super::walk::Walk;
use crate::{
    model::verify::Fault,
    store::{authors, checksums::Checksums, error::StoreError, keys, query},
};

/// How many keys [`all_keys`] takes from an index at once.
const KEYS_PER_BATCH: usize = 4096;

impl Walk {
    pub(super) fn compare(&mut self, conn: &Connection) -> Result<(), StoreError> {
        let no = self.no;
        // The *list* is the room's key pages. Without it there is nothing to compare: it is built when the room is next opened.
        let listed = keys::load(conn, no)?.map(|(index, _)| index).filter(|index| !index.is_empty());
        let differs = listed.as_ref().is_some_and(|index| index.root() != self.room.fingerprint());
        if let Some(index) = &listed
            && differs
        {
            self.report(None, Fault::Fingerprint { listed: index.root(), messages: self.room.fingerprint() });
        }

        // The list of keys shows whether a missing message was ever held. Without a list, references to it are the only
        // evidence.
        let is_listed = |key: &Key| listed.as_ref().is_none_or(|index| index.contains(key));
        let is_lost =
            |walk: &Self, key: &Key| !walk.room.index().contains(key) && !walk.bad.contains_key(key) && is_listed(key);
        let mut missing = BTreeSet::new();
        let heads = query::heads(conn, no)?;
        missing.extend(heads.iter().copied().filter(|key| is_lost(self, key)));
        let claims: BTreeSet<Claim> = query::claims(conn, no)?.into_iter().collect();
        // A reference without a stored claim means that its target was held when the claims were written.
        let gone = self.room.holes().filter(|claim| !claims.contains(claim)).map(|claim| claim.key);
        let gone: Vec<Key> = gone.filter(|key| is_lost(self, key)).collect();
        missing.extend(gone);
        for key in &missing {
            self.report(Some(*key), Fault::Missing);
        }
        if let Some(index) = listed
            && differs
        {
            self.compare_keys(&index, &missing);
        }
        if self.bad.is_empty() && missing.is_empty() {
            self.compare_heads(&heads);
            self.compare_claims(&claims);
            self.compare_authors(conn)?;
        }
        let frontier = "SELECT frontier FROM room WHERE no = ?";
        let read = conn.query_row(frontier, [no.0], |row| row.get::<_, Option<[u8; KEY_LEN]>>(0));
        if read.is_err() {
            self.report(None, Fault::Frontier);
        }
        Ok(())
    }

    /// Reports the keys that are only in the list, or only among the messages.
    fn compare_keys(&mut self, listed: &Index, missing: &BTreeSet<Key>) {
        for key in all_keys(listed) {
            if !self.room.index().contains(&key) && !self.bad.contains_key(&key) && !missing.contains(&key) {
                self.report(Some(key), Fault::Listed);
            }
        }
        let unlisted: Vec<Key> = all_keys(self.room.index()).filter(|key| !listed.contains(key)).collect();
        for key in unlisted {
            self.report(Some(key), Fault::Unlisted);
        }
    }

    fn compare_heads(&mut self, stored: &[Key]) {
        // A room forgets claims if there are too many. Some of its heads may then differ without any damage.
        if self.room.claims_forgotten() > 0 {
            return;
        }
        let stored: BTreeSet<Key> = stored.iter().copied().collect();
        let wrong: Vec<Key> = self.room.heads().symmetric_difference(&stored).copied().collect();
        for key in wrong {
            self.report(Some(key), Fault::Head);
        }
    }

    fn compare_claims(&mut self, stored: &BTreeSet<Claim>) {
        let forgotten = self.room.claims_forgotten() > 0;
        let holes: BTreeSet<Claim> = self.room.holes().collect();
        for claim in holes.symmetric_difference(stored) {
            // A difference is no fault if the claim may have been forgotten. One that vouches for a message is never forgotten.
            if claim.vouched_seq.is_some() || !forgotten {
                self.report(Some(claim.key), Fault::Claim);
            }
        }
    }

    fn compare_authors(&mut self, conn: &Connection) -> Result<(), StoreError> {
        let mut stored: BTreeMap<AuthorId, Option<AuthorLog>> =
            authors::load(conn, self.no, &mut Checksums::default())?.into_iter().collect();
        let mut wrong = Vec::new();
        for (author, log) in self.room.authors() {
            if stored.remove(author).flatten().as_ref() != Some(log) {
                wrong.push(*author);
            }
        }
        wrong.extend(stored.into_keys());
        for author in wrong {
            self.report(None, Fault::Author(author));
        }
        Ok(())
    }
}

/// Iterates over all keys of an index, in descending order.
pub(in crate::store) fn all_keys(index: &Index) -> impl Iterator<Item = Key> + '_ {
    let mut below = Some(Key { time: distchat_crdt::Timestamp(u64::MAX), id: distchat_crdt::MessageId([0xff; 32]) });
    std::iter::from_fn(move || {
        let keys = index.newest(&Key::MIN, &below?, KEYS_PER_BATCH);
        below = keys.last().copied();
        (!keys.is_empty()).then_some(keys)
    })
    .flatten()
}
