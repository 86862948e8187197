//! Searching the history.

use std::cmp::Reverse;

use distchat_crdt::{RoomName, Timestamp, Topic, clock::Clocks};

use super::{Node, rooms::stored::StoredPeriod};
use crate::{
    model::{
        error::SearchError,
        search::{Found, Hit, Indexing, Query},
    },
    room::{self, Lineage, Part},
    store::{Question, StoredHit},
    util::time::now_ms,
};

impl Node {
    /// Searches the texts, actions and replies of all rooms in the history, open or not. Returns the newest `limit`
    /// messages that contain all words, newest first.
    ///
    /// Words are separated by whitespace, and the last one may be incomplete. Words in double quotes must be adjacent and
    /// complete. Case, width and accents are ignored. Punctuation splits a word: `don't` finds `don` followed directly by
    /// `t`. Symbols and emoji count as words. In scripts without spaces, any part of a text finds it.
    ///
    /// The search covers everything that was on disk when it was called, unless the index is still incomplete. The
    /// index is built while the node runs, from the newest message to the oldest. [`Found::indexing`] reports the
    /// progress.
    ///
    /// ```
    /// # #[tokio::main]
    /// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// use distchat_node::{Config, Node};
    ///
    /// # let config = Config { memory: true, mdns: false, same_machine: false, ..Config::default() };
    /// let node = Node::start(config).await?;
    /// node.open_room(&"general".parse()?).await?.broadcast("Meet me at the café").await?;
    ///
    /// let found = node.search("cafe MEE", 50).await?;
    /// for hit in &found.hits {
    ///     println!("{} <{}> {}", hit.room, hit.message.nick, hit.message.text);
    /// }
    /// if let Some(indexing) = found.indexing {
    ///     println!("still being indexed: {} of {}", indexing.done, indexing.of);
    /// }
    /// # assert_eq!(found.hits.len(), 1);
    /// # node.shutdown().await;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// If there is no word or more than 32, the index cannot be used, or the node has shut down.
    pub async fn search(&self, words: &str, limit: usize) -> Result<Found, SearchError> {
        self.find(&Query::new(words), limit).await
    }

    /// Searches like [`Node::search`], with filters. A successor includes its earlier rooms, whose hits have their own names.
    ///
    /// # Errors
    /// As for [`Node::search`].
    pub async fn find(&self, query: &Query, limit: usize) -> Result<Found, SearchError> {
        let known = &self.inner.account.read().rooms;
        let shared = &self.inner.shared;
        let named: Vec<RoomName> = query.rooms.iter().map(|room| known.alias(room)).collect();
        let mut parts = Vec::new();
        for entry in named.iter().filter_map(|room| known.find(room)) {
            let lineage = Lineage::new(entry.name.secret(), known.earlier(entry));
            parts
                .extend(lineage.parts(shared, now_ms()).await.map_err(|error| SearchError::Failed(error.to_string()))?);
        }
        let mut earlier = Vec::from_iter(parts.iter().filter_map(|part| Some((&part.earlier.as_ref()?.name, part))));
        earlier.retain(|(name, _)| !named.contains(name));
        let in_rooms = |rooms: &[RoomName], until_ms: Option<u64>| {
            let (rooms, until_ms) = (
                rooms.iter().map(|room| known.full_name(room)).collect(),
                until_ms.into_iter().chain(query.until_ms).min(),
            );
            Question::new(&Query { rooms, until_ms, ..query.clone() })
        };
        let mut found = shared.store.find(in_rooms(&named, None)?, limit).await?;
        let counts = |part: &Part, hit: &StoredHit| part.counts(hit.message.author, hit.message.key, hit.message.seq);
        for (name, part) in earlier.iter().filter(|(_, part)| part.period.is_none()) {
            let question = in_rooms(std::slice::from_ref(name), Some(part.horizon(Timestamp::MAX).millis() + 1))?;
            found
                .hits
                .extend(shared.store.find(question, limit).await?.hits.into_iter().filter(|hit| counts(part, hit)));
        }
        let is_wanted =
            |room: &RoomName| named.is_empty() || named.contains(room) || earlier.iter().any(|(name, _)| *name == room);
        // An anchor shows no lines, whoever writes there.
        found.hits.retain(|hit| hit.room.lifetime().is_none());
        // A hit cannot be marked as written after its author's removal.
        let is_vouched = |room: &RoomName, period: Option<Topic>, StoredHit { message, .. }: &StoredHit| {
            let Some(entry) = known.find(room).filter(|it| it.departure().is_none()) else { return true };
            let topic = period.unwrap_or(entry.topic());
            shared
                .account()
                .teams
                .state(entry.team)
                .is_none_or(|it| it.vouches_for(topic, message.author, message.key.time, message.seq))
        };
        found.hits.retain(|hit| is_vouched(&hit.room, None, hit));
        for StoredPeriod { room, id, period, store, .. } in self.inner.stored.periods(is_wanted).await {
            // A query may consist of its room alone, and needs some filter then.
            let more = match store.find(in_rooms(&[], Some(Timestamp::MAX.millis()))?, limit).await {
                Err(_) if period.expiry_ms() <= now_ms() => continue,
                more => more?,
            };
            let expired = period.expired_through(now_ms());
            let part = earlier.iter().map(|(_, part)| part).find(|part| part.topic == id.topic);
            let kept = more.hits.into_iter().filter(|hit| {
                hit.message.key > expired
                    && is_vouched(&room, Some(id.topic), hit)
                    && part.is_none_or(|it| counts(it, hit))
            });
            found.hits.extend(kept.map(|hit| StoredHit { room: room.clone(), ..hit }));
            let all = found.indexing.into_iter().chain(more.indexing);
            found.indexing = all.reduce(|sum, it| Indexing { done: sum.done + it.done, of: sum.of + it.of });
        }
        found.hits.sort_by_key(|hit| Reverse(hit.message.key));
        found.hits.truncate(limit);
        let horizon = Clocks::default().read(shared.now()).horizon;
        let is_shown = |room, author| {
            author == self.inner.author
                || known.find(room).and_then(|entry| entry.partner.as_ref()).is_none_or(|with| with.author == author)
        };
        let hits = found.hits.iter().filter(|hit| is_shown(&hit.room, hit.message.author)).map(|hit| {
            let message = room::shown(self.inner.author, &hit.message, hit.nick.clone(), horizon);
            Hit { room: known.shown(&hit.room), message: (&message).into() }
        });
        Ok(Found { hits: hits.collect(), indexing: found.indexing })
    }
}
