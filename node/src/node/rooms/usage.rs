//! What the rooms of a profile take on disk.

use std::{cmp::Reverse, collections::BTreeMap};

use distchat_crdt::{
    AuthorId, RoomId, RoomName,
    private::{self, Lifetime},
};
use serde::{Deserialize, Serialize};

use crate::{
    model::{error::RoomError, private::Person},
    node::Node,
};

const AUTHORS: usize = 5;

/// What a room takes on disk. Its earlier rooms count on their own.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct RoomUsage {
    /// The room.
    pub room: RoomName,
    /// How many messages of all kinds it has.
    pub messages: u64,
    /// Their bytes, as the [limit of a room](crate::Config::room_limit) counts them. Indexes come on top.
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
            let mut parts = vec![(store, number, RoomId::of(&name).topic())];
            parts.extend(periods.iter().filter(|it| it.room == room).map(|it| (&it.store, it.number, it.id.topic)));
            let (mut shares, mut files) = (BTreeMap::<AuthorId, (u64, u64)>::new(), Vec::new());
            for (store, number, topic) in parts {
                store.size(number).await?;
                for (author, messages, bytes) in store.shares(number).await? {
                    let share = shares.entry(author).or_default();
                    *share = (share.0 + messages, share.1 + bytes);
                }
                files.extend(self.inner.files.sizes(topic));
            }
            let (messages, bytes) = shares.values().fold((0, 0), |sum, share| (sum.0 + share.0, sum.1 + share.1));
            let mut shares = Vec::from_iter(shares);
            shares.sort_by_key(|(_, (_, bytes))| Reverse(*bytes));
            let author = |(author, (messages, bytes))| AuthorUsage { person: people.person(author), messages, bytes };
            let (authors, lifetime) =
                (shares.into_iter().take(AUTHORS).map(author).collect(), private::lifetime(&name));
            let (file_bytes, files) = (files.iter().sum(), files.len() as u64);
            all.push(RoomUsage { room, messages, bytes, files, file_bytes, lifetime, authors });
        }
        all.sort_by_key(|usage| Reverse(usage.bytes + usage.file_bytes));
        Ok(all)
    }
}
