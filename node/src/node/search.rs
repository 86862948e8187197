//! Searching the history.

use std::{cmp::Reverse, collections::BTreeSet};

use distchat_crdt::{AuthorId, Key, RoomName, Timestamp, Topic, clock::Clocks};

use super::{Node, rooms::stored::StoredPeriod};
use crate::{
    account::rooms::Rooms,
    model::{
        error::SearchError,
        search::{Found, Hit, Indexing, Query},
    },
    room::{self, HiddenLines, Lineage, RoomContext, RoomPart},
    store::{ParsedQuery, StoredHit},
    util::{sorted_map::SortedMap, time::now_ms},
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
    /// use distchat_node::{Node, Post};
    ///
    /// # let config = Node::builder().memory(true).mdns(false).same_machine(false);
    /// let node = config.start().await?;
    /// node.open_room(&"general".parse()?).await?.post(&Post::text("Meet me at the café")).await?;
    ///
    /// let found = node.search("cafe MEE", 50).await?;
    /// for hit in &found.hits {
    ///     println!("{} <{}> {}", hit.room, hit.message.nick, hit.message.body);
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
        let account_rooms = &self.inner.account.read().rooms;
        let shared = &self.inner.shared;
        let named: Vec<RoomName> = query.rooms.iter().map(|room| account_rooms.alias(room)).collect();
        let earlier = earlier_parts(shared, account_rooms, &named).await?;
        let mut search =
            Search { query, limit, shared, account_rooms, named, earlier, hits: Vec::new(), indexing: None };

        // The index also has the lines that a team's admins have hidden. If too few hits remain without those, the search
        // is repeated with a greater limit.
        loop {
            search.search_history().await?;
            let periods = self.inner.stored.periods(|room| search.covers(room)).await;
            for period in periods {
                search.search_period(period).await?;
            }
            search.keep_newest(search.limit);
            let has_found_all = search.hits.len() < search.limit;
            Box::pin(search.drop_hidden()).await?;
            if has_found_all || search.hits.len() >= limit {
                break;
            }
            search.limit = search.limit.saturating_mul(2);
        }
        search.keep_newest(limit);
        Ok(search.finish(self.inner.author))
    }
}

/// One search, through the common history and then through the periods of rooms that forget.
struct Search<'a> {
    query: &'a Query,
    limit: usize,
    shared: &'a RoomContext,
    account_rooms: &'a Rooms,
    /// The aliases of the rooms that the query names. If there are none, all rooms are searched.
    named: Vec<RoomName>,
    /// The parts of the rooms that came before the named ones.
    earlier: Vec<RoomPart>,
    hits: Vec<StoredHit>,
    indexing: Option<Indexing>,
}

impl Search<'_> {
    async fn search_history(&mut self) -> Result<(), SearchError> {
        let store_query = self.store_query(&self.named, self.query.until_ms)?;
        let found = self.shared.store.find(store_query, self.limit).await?;
        self.indexing = found.indexing;
        let mut hits = found.hits;

        for part in &self.earlier {
            let Some(name) = earlier_name(part) else { continue };
            // A period has a store of its own, which `search_period` searches.
            if part.period.is_some() {
                continue;
            }
            // Nothing after the cut is shown, so later hits must not use up the limit.
            let end_ms = part.horizon(Timestamp::MAX).millis() + 1;
            let store_query = self.store_query_until(std::slice::from_ref(name), end_ms)?;
            let found = self.shared.store.find(store_query, self.limit).await?;
            hits.extend(found.hits.into_iter().filter(|hit| is_within_cut(part, hit)));
        }

        // The anchor of a room that forgets shows no lines, even if somebody has posted one there.
        hits.retain(|hit| hit.room.lifetime().is_none());
        hits.retain(|hit| self.was_written_as_member(&hit.room, None, hit));
        self.hits = hits;
        Ok(())
    }

    async fn search_period(&mut self, stored: StoredPeriod) -> Result<(), SearchError> {
        let StoredPeriod { room, id, period, store, .. } = stored;
        // A period's store has one room, so the filter by room is dropped. A query without words and filters is refused,
        // so it gets an end that excludes nothing.
        let store_query = self.store_query_until(&[], Timestamp::MAX.millis())?;
        let found = match store.find(store_query, self.limit).await {
            Ok(found) => found,
            // The period has expired during the search, and may be erased.
            Err(_) if period.expiry_ms() <= now_ms() => return Ok(()),
            Err(error) => return Err(error),
        };

        let expired = period.expired_through(now_ms());
        let part = self.earlier.iter().find(|part| part.topic == id.topic);
        for hit in found.hits {
            let is_shown = hit.message.key > expired
                && self.was_written_as_member(&room, Some(id.topic), &hit)
                && part.is_none_or(|part| is_within_cut(part, &hit));
            if is_shown {
                self.hits.push(StoredHit { room: room.clone(), ..hit });
            }
        }
        if let Some(indexing) = found.indexing {
            let total = self.indexing.get_or_insert(Indexing { done: 0, of: 0 });
            total.done += indexing.done;
            total.of += indexing.of;
        }
        Ok(())
    }

    fn keep_newest(&mut self, count: usize) {
        self.hits.sort_by_key(|hit| Reverse(hit.message.key));
        self.hits.truncate(count);
    }

    async fn drop_hidden(&mut self) -> Result<(), SearchError> {
        let mut keys_by_room = SortedMap::<Topic, BTreeSet<Key>>::new();
        for hit in &self.hits {
            if let Some(room) = self.private_room_of(hit) {
                keys_by_room.entry(room).or_default().insert(hit.message.key);
            }
        }
        for (room, keys) in keys_by_room {
            let read = HiddenLines::in_room(room, self.shared, &keys).await;
            let hidden = read.map_err(|error| SearchError::Failed(error.to_string()))?;
            self.hits.retain(|hit| !hidden.contains(hit.message.key));
        }
        Ok(())
    }

    /// Returns the room of a hit, unless that is public. If a public room was searched as an earlier room, returns its successor.
    fn private_room_of(&self, hit: &StoredHit) -> Option<Topic> {
        if let Some(entry) = self.account_rooms.find(&hit.room) {
            return Some(entry.topic());
        }
        let mut earlier_rooms = self.earlier.iter().filter_map(|part| part.earlier.as_ref());
        let earlier = earlier_rooms.find(|earlier| earlier.name == hit.room)?;
        Some(earlier.successor.topic)
    }

    /// Returns the hits as the user sees them.
    fn finish(self, me: AuthorId) -> Found {
        let horizon = Clocks::default().read(self.shared.now()).horizon;
        let mut hits = Vec::new();
        for hit in &self.hits {
            if !self.is_by_third_party(hit, me) {
                let message = room::shown(me, &hit.message, hit.nick.clone(), horizon);
                hits.push(Hit { room: self.account_rooms.shown(&hit.room), message });
            }
        }
        Found { hits, indexing: self.indexing }
    }

    fn covers(&self, room: &RoomName) -> bool {
        let is_earlier = self.earlier.iter().any(|part| earlier_name(part) == Some(room));
        self.named.is_empty() || self.named.contains(room) || is_earlier
    }

    /// Returns the query with other rooms and another end, in the form that a store takes.
    fn store_query(&self, rooms: &[RoomName], until_ms: Option<u64>) -> Result<ParsedQuery, SearchError> {
        let rooms = rooms.iter().map(|room| self.account_rooms.full_name(room)).collect();
        ParsedQuery::new(&Query { rooms, until_ms, ..self.query.clone() })
    }

    /// Like [`Self::store_query`], but keeps the query's own end if that is earlier.
    fn store_query_until(&self, rooms: &[RoomName], end_ms: u64) -> Result<ParsedQuery, SearchError> {
        let until_ms = self.query.until_ms.unwrap_or(u64::MAX).min(end_ms);
        self.store_query(rooms, Some(until_ms))
    }

    /// False for a message that was written after its author's removal from the team. The transcript marks such a line,
    /// but a hit has no field for the mark.
    fn was_written_as_member(&self, room: &RoomName, period: Option<Topic>, hit: &StoredHit) -> bool {
        let Some(entry) = self.account_rooms.find(room) else { return true };
        // In an earlier room, the cut decides instead of the roster.
        if entry.departure().is_some() {
            return true;
        }
        let account = self.shared.account();
        let Some(team) = account.teams.state(entry.team) else { return true };
        let tenure = account.tenure(entry.topic(), period.unwrap_or(entry.topic()));
        tenure.covers(team, hit.message.author, hit.message.key.time, hit.message.seq)
    }

    /// Whether a hit is in a conversation, and by neither of its two authors.
    fn is_by_third_party(&self, hit: &StoredHit, me: AuthorId) -> bool {
        if hit.message.author == me {
            return false;
        }
        let partner = self.account_rooms.find(&hit.room).and_then(|entry| entry.partner.as_ref());
        partner.is_some_and(|partner| partner.author != hit.message.author)
    }
}

/// Returns the parts of the rooms that came before the named ones, unless those rooms are named themselves.
async fn earlier_parts(
    shared: &RoomContext,
    account_rooms: &Rooms,
    named: &[RoomName],
) -> Result<Vec<RoomPart>, SearchError> {
    let mut all: Vec<RoomPart> = Vec::new();
    for room in named {
        let Some(entry) = account_rooms.find(room) else { continue };
        let lineage = Lineage::new(entry.name.secret(), account_rooms.earlier(entry));
        let parts = lineage.parts(shared, now_ms()).await.map_err(|error| SearchError::Failed(error.to_string()))?;
        all.extend(parts);
    }
    all.retain(|part| earlier_name(part).is_some_and(|name| !named.contains(name)));
    Ok(all)
}

fn earlier_name(part: &RoomPart) -> Option<&RoomName> {
    part.earlier.as_ref().map(|earlier| &earlier.name)
}

fn is_within_cut(part: &RoomPart, hit: &StoredHit) -> bool {
    part.counts(hit.message.author, hit.message.key, hit.message.seq)
}
