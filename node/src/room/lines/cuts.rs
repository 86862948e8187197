//! Reads the [cuts](crate::account::cut) of a room's earlier rooms from the store.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex, PoisonError},
};

use distchat_crdt::{
    AuthorId, Key, Message, Timestamp, Topic,
    private::{Invitation, Period},
};

use crate::{
    account::{
        cut::{Cut, MAX_MESSAGES},
        names::Mark,
        rooms::Earlier,
    },
    store::{RoomNo, Store, StoreError},
    util::sorted_map::SortedMap,
};

/// How many messages of cuts are read in a successor. It may have the cuts of more than one earlier room.
const MAX_CUT_MESSAGES: usize = 2 * MAX_MESSAGES;

/// A cache of what precedes an author's *tips*, their last messages in a cut, by part and author. Only authors who have
/// forked need this, and finding it reads all their messages.
#[derive(Debug, Default)]
pub(in crate::room) struct Ancestries(Mutex<BTreeMap<(Mark, AuthorId), Ancestry>>);

#[derive(Clone, Debug)]
struct Ancestry {
    tips: Vec<Key>,
    /// How many messages of the author were here when `keys` was computed.
    count: u64,
    keys: Arc<BTreeSet<Key>>,
}

/// The cuts and names that were posted in the successors of a lineage, by each successor's topic.
#[derive(Default)]
pub(in crate::room) struct Cuts {
    messages: SortedMap<Topic, Vec<Message>>,
    /// When each author *followed* the move: first wrote their name in the successor, or else in a later room.
    followed: SortedMap<Topic, BTreeMap<AuthorId, Timestamp>>,
}

impl Cuts {
    /// In `earlier`, each room must come after its successor.
    pub(in crate::room) async fn read(store: &Store, earlier: &[Earlier]) -> Result<Self, StoreError> {
        let mut cuts = Self::default();
        for Earlier { successor, .. } in earlier {
            // Whoever has followed a later move has followed this one, too. Later moves come first in `earlier`.
            let successor_as_earlier = earlier.iter().find(|room| room.full_name == *successor);
            let followed_later = successor_as_earlier.and_then(|room| cuts.followed.get(&room.successor.topic));
            let mut followed = followed_later.cloned().unwrap_or_default();
            let named = store.named(Some(successor.expose().clone())).await?;
            followed.extend(named.into_iter().map(|row| (row.author, *row.times.start())));
            cuts.followed.insert(successor.topic, followed);
            cuts.messages.insert(successor.topic, store.cuts(successor.expose(), MAX_CUT_MESSAGES).await?);
        }
        Ok(cuts)
    }

    /// Returns the cut of an earlier room, or of one of its periods, if the mover has posted one.
    pub(in crate::room) async fn of(
        &self,
        Earlier { name, full_name, successor, .. }: &Earlier,
        period: Option<Period>,
        (store, number): (&Store, RoomNo),
        Ancestries(cache): &Ancestries,
    ) -> Result<Option<Cut>, StoreError> {
        // A cut names its part by a *mark*, which does not reveal the part's secret.
        let part = match period {
            Some(period) => Invitation::mark(&period.name(full_name.expose())),
            None => full_name.mark,
        };
        let messages = self.messages.get(&successor.topic).into_iter().flatten();
        let messages: Vec<_> = messages.map(|message| (message.key(), message.author(), message.body())).collect();
        let Some(mut cut) = Cut::read(&messages, &full_name.mark, &part) else { return Ok(None) };
        // A public room goes on after the move, so there only the mover's list counts.
        cut.followed = match self.followed.get(&successor.topic) {
            Some(followed) if name.is_private() => followed.clone(),
            _ => BTreeMap::new(),
        };

        let lock_cache = || cache.lock().unwrap_or_else(PoisonError::into_inner);
        for (author, count) in store.forked(number).await? {
            // All that a follower wrote before the move counts, on any branch.
            if cut.followed.contains_key(&author) {
                continue;
            }
            let Some(tips) = cut.tips.get(&author) else { continue };
            let tips: Vec<Key> = tips.iter().map(|tip| tip.key).collect();
            let cached = match lock_cache().get(&(part, author)) {
                Some(ancestry) if ancestry.tips == tips && ancestry.count == count => Some(ancestry.keys.clone()),
                _ => None,
            };
            let keys = match cached {
                Some(keys) => keys,
                None => store.ancestry(number, author, tips.clone(), Arc::default()).await?.into(),
            };
            lock_cache().insert((part, author), Ancestry { tips, count, keys: keys.clone() });
            cut.ancestors.insert(author, keys);
        }
        Ok(Some(cut))
    }
}
