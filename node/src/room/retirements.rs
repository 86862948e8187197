//! The keys that are retired, in any room or roster of this profile, and which of their messages are from before that.
//!
//! A *claim* is a message that retires its author's key, and offers a new one. A thief of the key can write one, too.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, PoisonError, RwLock, RwLockReadGuard},
};

use distchat_crdt::{AuthorId, Key, Message, Timestamp, Verifier, device::Retired, kind};

use super::{RoomContext, Slot};
use crate::{
    model::error::Code,
    model::{devices::Retirement, update::Update},
    store::{RoomNo, Store, StoreError},
};

/// How many retired keys are known, and how many claims of each count. Anybody can make up any number.
const MAX_RETIRED: usize = 4096;
const MAX_CLAIMS: usize = 8;

fn read_claim(message: &Message, verifier: &dyn Verifier) -> Option<Retired> {
    if message.kind() != kind::RETIRED {
        return None;
    }
    Retired::read(&message.room(), message.author(), message.body(), verifier)
}

/// The retired keys of all rooms and rosters.
#[derive(Debug, Default)]
pub(crate) struct Retirements(RwLock<BTreeMap<AuthorId, Retirement>>);

impl Retirements {
    /// Records the claims among these messages, without a warning.
    pub(crate) fn take_in(&self, messages: &[Message], verifier: &dyn Verifier) {
        for message in messages {
            if let Some(claim) = read_claim(message, verifier) {
                self.add(message, claim.successor);
            }
        }
    }

    /// Records a claim. Returns the author's retirement if `successor` was added to its offered keys.
    fn add(&self, message: &Message, successor: AuthorId) -> Option<Retirement> {
        let mut all = self.0.write().unwrap_or_else(PoisonError::into_inner);
        let author = message.author();
        if all.len() >= MAX_RETIRED && !all.contains_key(&author) {
            tracing::warn!(%author, "too many keys are retired: this one is marked only in its room");
            return None;
        }
        let known = all.entry(author).or_insert(Retirement { author, time: message.time(), offered: Vec::new() });
        known.time = known.time.min(message.time());
        if known.offered.contains(&successor) || known.offered.len() >= MAX_CLAIMS {
            return None;
        }
        known.offered.push(successor);
        Some(known.clone())
    }

    pub(crate) fn all(&self) -> Vec<Retirement> {
        self.read().values().cloned().collect()
    }

    pub(crate) fn since(&self, author: &AuthorId) -> Option<Timestamp> {
        self.read().get(author).map(|retirement| retirement.time)
    }

    pub(crate) fn has(&self, author: &AuthorId) -> bool {
        self.since(author).is_some()
    }

    // The map is consistent at any time, so a poisoned lock can be used.
    fn read(&self) -> RwLockReadGuard<'_, BTreeMap<AuthorId, Retirement>> {
        self.0.read().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The messages that retired authors vouch for in one room, by author and claim. A claim names its author's last
/// messages, and so vouches for them and their ancestors.
#[derive(Debug, Default)]
pub(super) struct Vouched(BTreeMap<AuthorId, BTreeMap<Key, Arc<BTreeSet<Key>>>>);

impl Vouched {
    pub(super) async fn load(slot: &Slot, shared: &RoomContext) -> Result<Self, StoreError> {
        let claims = slot.store.retirements(Some(slot.number)).await?;
        let mut vouched = Self::default();
        vouched.take_in(slot, shared, &claims.iter().collect::<Vec<_>>()).await?;
        Ok(vouched)
    }

    /// Like [`Self::load`], for a room that has no task. It neither records retirements nor warns of them.
    pub(super) async fn read(store: &Store, room: RoomNo, shared: &RoomContext) -> Result<Self, StoreError> {
        let mut vouched = Self::default();
        for message in store.retirements(Some(room)).await? {
            if let Some(Retired { tips, .. }) = read_claim(&message, &*shared.verifier) {
                vouched.add(store, room, &message, tips).await?;
            }
        }
        Ok(vouched)
    }

    /// Records what a claim vouches for. Returns `false` if its author has too many claims already.
    async fn add(&mut self, store: &Store, room: RoomNo, claim: &Message, tips: Vec<Key>) -> Result<bool, StoreError> {
        let claims = self.0.entry(claim.author()).or_default();
        if claims.len() >= MAX_CLAIMS {
            return Ok(false);
        }
        let ancestors = store.ancestry(room, claim.author(), tips, Arc::default()).await?;
        claims.insert(claim.key(), ancestors.into());
        Ok(true)
    }

    /// Takes in messages that are on disk. Returns whether one of them retires a key.
    pub(super) async fn take_in(
        &mut self,
        slot: &Slot,
        shared: &RoomContext,
        messages: &[&Message],
    ) -> Result<bool, StoreError> {
        let mut has_claim = false;
        for message in messages.iter().filter(|message| slot.access.admits(&message.author())) {
            let Some(Retired { successor, tips }) = read_claim(message, &*shared.verifier) else { continue };
            if let Some(retirement) = shared.retirements.add(message, successor) {
                warn(slot, shared, &retirement);
            }
            has_claim |= self.add(&slot.store, slot.number, message, tips).await?;
        }
        // A history arrives newest first. So when a message that is vouched for arrives, its own ancestors are added.
        for (author, claims) in &mut self.0 {
            for vouched_keys in claims.values_mut() {
                let arrived = messages
                    .iter()
                    .filter(|message| message.author() == *author && vouched_keys.contains(&message.key()));
                let arrived: Vec<Key> = arrived.map(|message| message.key()).collect();
                if !arrived.is_empty() {
                    let found = slot.store.ancestry(slot.number, *author, arrived, vouched_keys.clone()).await?;
                    Arc::make_mut(vouched_keys).extend(found);
                }
            }
        }
        Ok(has_claim)
    }

    /// Whether a thief may have written this message. It is trusted only if every claim vouches for it, because any claim
    /// may be the thief's. In a room without a claim, only the message's time can tell.
    pub(super) fn doubts(&self, all: &Retirements, author: &AuthorId, key: Key) -> bool {
        match self.0.get(author) {
            Some(claims) => !claims.values().all(|vouched_keys| vouched_keys.contains(&key)),
            None => all.since(author).is_some_and(|since| key.time > since),
        }
    }
}

/// Warns of a retired key. Outside a conversation, another person's first claim needs no warning: they also
/// post a line that says so.
fn warn(slot: &Slot, shared: &RoomContext, Retirement { author, offered, .. }: &Retirement) {
    let keys = offered.iter().map(AuthorId::short).collect::<Vec<_>>().join(" and ");
    let key = author.short();
    let message = if *author == shared.signer.author() {
        format!("your key was replaced by {keys}: you can read in this profile, but no longer write")
    } else if offered.len() > 1 {
        format!("{keys} each claim to replace the key {key}, and one may be a thief's: ask its owner")
    } else if slot.access.partner().is_some() {
        format!(
            "{} has replaced the key {key} with {keys}: ask them in person whether the new key is theirs",
            slot.name
        )
    } else {
        return;
    };
    shared.events.emit(Update::Warning { code: Code::KeyRetired, message });
}
