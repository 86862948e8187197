//! Lists the rooms and periods in the history, open or not.

use std::sync::Arc;

use distchat_crdt::{RoomName, private::Period};

use super::StoredRoom;
use crate::{
    model::error::Code,
    model::{error::RoomError, update::EventHub},
    node::account_file::AccountFile,
    room::RoomContext,
    store::{PeriodId, PeriodStores, RoomNo, Store, StoreError},
    util::time::now_ms,
};

/// A stored period of a room, open or not.
pub(in crate::node) struct StoredPeriod {
    pub(in crate::node) room: RoomName,
    pub(in crate::node) id: PeriodId,
    pub(in crate::node) period: Period,
    pub(in crate::node) store: Store,
    pub(in crate::node) number: RoomNo,
}

pub(in crate::node) struct StoredRooms {
    account: Arc<AccountFile>,
    store: Store,
    periods: Arc<PeriodStores>,
    events: Arc<EventHub>,
}

impl StoredRooms {
    pub(in crate::node) fn new(shared: &RoomContext, account: Arc<AccountFile>) -> Self {
        Self { account, store: shared.store.clone(), periods: shared.periods.clone(), events: shared.events.clone() }
    }

    /// Returns the rooms, sorted by name. The messages of a period count for its room.
    pub(in crate::node) async fn list(&self) -> Result<Vec<StoredRoom>, RoomError> {
        let mut rooms = Vec::new();
        for (full_name, messages) in self.store.rooms().await? {
            let name = self.account.read().rooms.shown(&full_name);
            rooms.push(StoredRoom { name, messages });
        }
        for period in self.periods(|_| true).await {
            let counts = period.store.rooms().await?;
            let messages: u64 = counts.iter().map(|(_, messages)| messages).sum();
            for room in &mut rooms {
                if room.name == period.room {
                    room.messages += messages;
                }
            }
        }
        rooms.sort_by(|one, other| one.name.cmp(&other.name));
        Ok(rooms)
    }

    /// Returns the unexpired periods with messages of the rooms that `is_wanted` selects by their aliases. One that cannot be
    /// opened is left out with a warning, so that commands on other rooms go on.
    pub(in crate::node) async fn periods(&self, is_wanted: impl Fn(&RoomName) -> bool) -> Vec<StoredPeriod> {
        let account = self.account.read();
        let mut found = Vec::new();
        for entry in account.rooms.sorted() {
            let room = entry.alias.name();
            let full_name = entry.name.expose();
            let Some(lifetime) = full_name.lifetime() else { continue };
            if !is_wanted(&room) {
                continue;
            }
            for period in lifetime.periods_at(now_ms()) {
                match self.open_unless_empty(full_name, period).await {
                    Ok(Some((store, number))) => {
                        let id = PeriodId::of(full_name, period);
                        found.push(StoredPeriod { room: room.clone(), id, period, store, number });
                    }
                    Ok(None) => {}
                    Err(error) => {
                        self.events.warn(Code::PeriodsFailed, format!("a part of {room} is left out: {error}"))
                    }
                }
            }
        }
        found
    }

    async fn open_unless_empty(
        &self,
        full_name: &RoomName,
        period: Period,
    ) -> Result<Option<(Store, RoomNo)>, StoreError> {
        let Some((store, number)) = self.periods.get(full_name, period).await? else { return Ok(None) };
        let counts = store.rooms().await?;
        let has_messages = counts.iter().any(|(_, messages)| *messages > 0);
        Ok(has_messages.then_some((store, number)))
    }
}
