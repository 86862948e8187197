//! The rooms of the CRDT that front ends show as one: a successor with its earlier rooms, and the periods of each.

use distchat_crdt::{
    Key, RoomId, RoomName, Timestamp, Topic,
    clock::FUTURE_LIMIT_MS,
    private::{self, Lifetime, Period},
};

use super::Shared;
use crate::{
    model::secret::Secret,
    store::{PeriodId, RoomNo, Store, StoreError},
};

/// A room that the user has moved on from.
#[derive(Clone, Debug)]
pub(crate) struct Earlier {
    /// Its name for users.
    pub(crate) name: RoomName,
    pub(crate) full_name: Secret<RoomName>,
    /// When the user moved, in milliseconds since 1970.
    pub(crate) moved_ms: u64,
    /// What has arrived by then counts as held at the move. That is later if the user has moved on another device.
    pub(crate) held_ms: u64,
}

impl Earlier {
    /// No line behind this place belongs to the successor. One that was held at the move may be dated a little ahead.
    pub(crate) fn last_place(&self) -> Key {
        Key::last_of(Timestamp::end_of_millis(self.moved_ms.saturating_add(FUTURE_LIMIT_MS)))
    }
}

#[derive(Debug)]
pub(crate) struct Lineage {
    pub(crate) full_name: Secret<RoomName>,
    pub(crate) lifetime: Option<Lifetime>,
    pub(crate) earlier: Vec<Earlier>,
}

/// One room of the CRDT that is stored here, and has lines of a lineage.
#[derive(Clone)]
pub(crate) struct Part {
    pub(crate) store: Store,
    pub(crate) number: RoomNo,
    pub(crate) topic: Topic,
    pub(crate) period: Option<Period>,
    pub(crate) earlier: Option<Earlier>,
}

impl Part {
    pub(crate) fn expired_through(&self, now_ms: u64) -> Key {
        self.period.map_or(Key::MIN, |period| period.expired_through(now_ms))
    }

    /// The time up to which edits, reactions and pins count. Those who were left out can go on posting these.
    pub(crate) fn horizon(&self, horizon: Timestamp) -> Timestamp {
        self.earlier.as_ref().map_or(horizon, |earlier| horizon.min(Timestamp::end_of_millis(earlier.moved_ms)))
    }
}

impl Lineage {
    pub(crate) fn new(full_name: Secret<RoomName>, earlier: Vec<Earlier>) -> Self {
        Self { lifetime: private::lifetime(full_name.expose()), full_name, earlier }
    }

    /// Whether it is just one room of the CRDT.
    pub(crate) fn is_plain(&self) -> bool {
        self.lifetime.is_none() && self.earlier.is_empty()
    }

    fn rooms(&self) -> impl Iterator<Item = (&RoomName, Option<&Earlier>)> {
        let earlier = self.earlier.iter().map(|earlier| (earlier.full_name.expose(), Some(earlier)));
        [(self.full_name.expose(), None)].into_iter().chain(earlier)
    }

    /// Returns the topics of all its parts, stored or not. Of a room's periods, the newest comes first.
    pub(crate) fn topics(&self, now_ms: u64) -> Vec<Topic> {
        let topics = |(name, _)| match private::lifetime(name) {
            Some(lifetime) => {
                lifetime.periods_at(now_ms).rev().map(|period| PeriodId::of(name, period).topic).collect()
            }
            None => vec![RoomId::of(name).topic()],
        };
        self.rooms().flat_map(topics).collect()
    }

    /// Returns its parts. They are looked up each time, because a room may be forgotten, and another one get its number.
    pub(crate) async fn parts(&self, shared: &Shared, now_ms: u64) -> Result<Vec<Part>, StoreError> {
        let mut parts = Vec::new();
        for (name, earlier) in self.rooms() {
            let part =
                |(store, number), topic, period| Part { store, number, topic, period, earlier: earlier.cloned() };
            let Some(lifetime) = private::lifetime(name) else {
                let stored = shared.store.find_room(name).await?.map(|number| (shared.store.clone(), number));
                parts.extend(stored.map(|stored| part(stored, RoomId::of(name).topic(), None)));
                continue;
            };
            for period in lifetime.periods_at(now_ms) {
                let stored = shared.periods.get(name, period).await?;
                parts.extend(stored.map(|stored| part(stored, PeriodId::of(name, period).topic, Some(period))));
            }
        }
        Ok(parts)
    }
}
