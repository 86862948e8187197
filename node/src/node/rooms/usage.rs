//! What the rooms of a profile take on disk.

use std::{cmp::Reverse, collections::BTreeMap};

use distchat_crdt::{
    AuthorId, RoomId, RoomName,
    private::{self, Lifetime},
};
use serde::{Deserialize, Serialize};

use crate::{
    account::observed::People,
    model::{error::RoomError, private::Person},
    node::Node,
    store::{RoomNo, Store},
};

/// How many authors are listed for a room.
const MAX_LISTED_AUTHORS: usize = 5;

/// What a room takes on disk. Its earlier rooms count on their own.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct RoomUsage {
    /// The room.
    pub room: RoomName,
    /// How many messages of all kinds it has.
    pub messages: u64,
    /// Their bytes, as the [limit of a room](crate::Builder::room_limit) counts them. Indexes come on top.
    pub bytes: u64,
    /// How many copies of shared files are here.
    pub files: u64,
    /// Their bytes.
    pub file_bytes: u64,
    /// For how long it keeps a line, if it forgets.
    pub lifetime: Option<Lifetime>,
    /// The five authors with the most bytes, the largest first.
    pub authors: Vec<AuthorUsage>,
}

/// What an author's messages take in a room.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct AuthorUsage {
    /// The author.
    #[serde(flatten)]
    pub person: Person,
    /// How many messages of all kinds they have.
    pub messages: u64,
    /// Their bytes.
    pub bytes: u64,
}

impl Node {
    /// Returns what each room in the history takes on disk, open or not, the largest first.
    ///
    /// # Errors
    /// If the history cannot be read or the node has shut down.
    pub async fn usage(&self) -> Result<Vec<RoomUsage>, RoomError> {
        let store = &self.inner.shared.store;
        let people = self.inner.observer.people(None).await?;
        let periods = self.inner.stored.periods(|_: &RoomName| true).await;
        let mut all = Vec::new();
        for (name, _) in store.rooms().await? {
            let Some(number) = store.find_room(&name).await? else { continue };
            let room = self.inner.account.read().rooms.shown(&name);
            let mut shares = AuthorShares::default();
            shares.add(store, number).await?;
            let mut file_sizes = self.inner.files.sizes(RoomId::of(&name).topic());
            for period in &periods {
                if period.room == room {
                    shares.add(&period.store, period.number).await?;
                    file_sizes.extend(self.inner.files.sizes(period.id.topic));
                }
            }
            all.push(RoomUsage {
                room,
                messages: shares.total.messages,
                bytes: shares.total.bytes,
                files: file_sizes.len() as u64,
                file_bytes: file_sizes.iter().sum(),
                lifetime: private::lifetime(&name),
                authors: shares.largest(&people),
            });
        }
        all.sort_by_key(|usage| Reverse(usage.bytes + usage.file_bytes));
        Ok(all)
    }
}

/// Adds up what each author has stored in a room and its periods.
#[derive(Default)]
struct AuthorShares {
    by_author: BTreeMap<AuthorId, MessageVolume>,
    total: MessageVolume,
}

#[derive(Default)]
struct MessageVolume {
    messages: u64,
    bytes: u64,
}

impl AuthorShares {
    async fn add(&mut self, store: &Store, room: RoomNo) -> Result<(), RoomError> {
        // This makes the store count the bytes that it does not know yet.
        store.size(room).await?;
        for stored in store.shares(room).await? {
            let share = self.by_author.entry(stored.author).or_default();
            share.messages += stored.messages;
            share.bytes += stored.bytes;
            self.total.messages += stored.messages;
            self.total.bytes += stored.bytes;
        }
        Ok(())
    }

    fn largest(&self, people: &People) -> Vec<AuthorUsage> {
        let mut shares: Vec<_> = self.by_author.iter().collect();
        shares.sort_by_key(|(_, share)| Reverse(share.bytes));
        let mut largest = Vec::new();
        for (author, share) in shares.into_iter().take(MAX_LISTED_AUTHORS) {
            largest.push(AuthorUsage { person: people.person(*author), messages: share.messages, bytes: share.bytes });
        }
        largest
    }
}
