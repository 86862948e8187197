//! Reads how far authors have written in the rooms of a team. A removal lists these tips, and only the messages up
//! to them count as written by a member.

use std::{cmp::Reverse, sync::Arc};

use distchat_crdt::{
    AuthorId, RoomId, RoomName, Timestamp, Topic,
    clock::FUTURE_LIMIT_MS,
    team::{MAX_TIPS, Tip},
};

use crate::{
    account::teams::TeamRecord,
    model::error::RoomError,
    node::{registry::OpenRooms, wiring::Wiring},
    store::{PeriodStores, RoomNo, Store, StoreError},
    util::time::now_ms,
};

/// The sequence number of a tip that limits an author's messages only by their time.
const ANY_SEQ: u64 = u64::MAX;

pub(super) struct TipReader {
    rooms: OpenRooms,
    store: Store,
    periods: Arc<PeriodStores>,
}

/// A room, or one of its periods.
struct TeamRoomPart {
    topic: Topic,
    stored: Option<(Store, RoomNo)>,
}

impl TipReader {
    pub(super) fn new(wiring: &Wiring) -> Self {
        Self { rooms: wiring.rooms.clone(), store: wiring.shared.store.clone(), periods: wiring.shared.periods.clone() }
    }

    /// Returns the authors' tips up to a time. The latest ones are kept if there are too many.
    ///
    /// Other members may have more of a room that is not in sync here. There, all that is dated before now counts.
    pub(super) async fn read(
        &self,
        team: &TeamRecord,
        authors: &[AuthorId],
        until: Timestamp,
    ) -> Result<Vec<Tip>, RoomError> {
        let until_at_most_now = until.min(Timestamp::end_of_millis(now_ms()));
        let until_at_most_horizon = until.min(Timestamp::end_of_millis(now_ms() + FUTURE_LIMIT_MS));
        let mut tips = Vec::new();
        for room in &team.team().rooms {
            let is_in_sync = self.rooms.is_in_sync(&room.name);
            for part in self.parts(&room.name, room.topic).await? {
                // A room counts as in sync while the peers' messages may still be on their way to the disk.
                if let Some((store, _)) = &part.stored {
                    store.settle().await?;
                }
                for &author in authors {
                    let stored_tip = match &part.stored {
                        Some((store, number)) => store.reach(*number, author, until_at_most_horizon).await?,
                        None => None,
                    };
                    let chain = Tip::chain(part.topic, author);
                    if !is_in_sync {
                        let time = match stored_tip {
                            Some((time, _)) => time.max(until_at_most_now),
                            None => until_at_most_now,
                        };
                        tips.push(Tip { chain, time, seq: ANY_SEQ });
                    } else if let Some((time, seq)) = stored_tip {
                        tips.push(Tip { chain, time, seq });
                    }
                }
            }
        }
        tips.sort_by_key(|tip| Reverse(tip.time));
        tips.truncate(MAX_TIPS);
        Ok(tips)
    }

    async fn parts(&self, full_name: &RoomName, topic: Topic) -> Result<Vec<TeamRoomPart>, StoreError> {
        let number = self.store.find_room(full_name).await?;
        let stored = number.map(|number| (self.store.clone(), number));
        let mut parts = vec![TeamRoomPart { topic, stored }];
        if let Some(lifetime) = full_name.lifetime() {
            for period in lifetime.periods_at(now_ms()) {
                let topic = RoomId::of(&period.name(full_name)).topic();
                let stored = self.periods.get(full_name, period).await?;
                parts.push(TeamRoomPart { topic, stored });
            }
        }
        Ok(parts)
    }
}
