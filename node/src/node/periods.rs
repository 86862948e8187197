//! The task that opens and erases the periods of rooms that forget.
//!
//! The invariant: only this computer's clock decides, and erasing records nothing. So no peer can have anything erased, and
//! after a wrong clock the periods are fetched again.

use std::{sync::Arc, time::Duration};

use distchat_crdt::{RoomName, private::Period};
use futures::future::try_join_all;

use super::{Inner, Node, open_slots};
use crate::{
    account::plan,
    model::{error::RoomError, event::Event, file::FileError, line::Change, team::TeamStanding, update::Update},
    room::{Access, OwnPosts, Slot},
    store::{PeriodId, RoomNo, Store},
    util::time::now_ms,
};

/// How often the clock is looked at while there are periods. A timer would notice neither a suspend nor a clock that is set.
const TICK: Duration = Duration::from_secs(2);
/// From how many current rooms that forget the user cannot create another. Each takes seven of the 1,024 tags that a relay allows.
const MAX_FORGETTING: usize = 100;

/// A stored period of a room, open or not.
pub(super) struct StoredPeriod {
    pub(super) room: RoomName,
    pub(super) id: PeriodId,
    pub(super) period: Period,
    pub(super) store: Store,
    pub(super) number: RoomNo,
}

pub(super) async fn run(node: Node) {
    let (stores, mut last_ms, mut failure) = (&node.0.shared.periods, now_ms(), None);
    loop {
        let (inner, now_ms) = (node.0.clone(), now_ms());
        let error = node.0.in_turn(async move { inner.turn_periods().await }).await.unwrap_or(Ok(())).err();
        if let Some(error) = error.as_ref().filter(|it| **it != RoomError::Closed && error != failure) {
            node.warn(
                "periods-failed",
                format!("a room with disappearing messages cannot open or erase a part of its history: {error}"),
            );
        }
        for slot in node.0.anchors().into_iter().filter(|_| node.0.shared.events.has_readers()) {
            if node.0.has_changed(&slot, last_ms, now_ms).await {
                node.0.shared.events.emit(Update::Line { room: slot.name.clone(), change: Change::Reload });
            }
        }
        (last_ms, failure) = (now_ms, error);
        tokio::select! {
            () = stores.due.notified() => {}
            () = tokio::time::sleep(TICK), if !stores.ids().is_empty() => {}
        }
    }
}

impl Inner {
    fn anchors(&self) -> Vec<Arc<Slot>> {
        open_slots(&self.rooms).into_iter().filter(|slot| slot.access.is_anchor()).collect()
    }

    /// Only for a new room. One that exists always opens: colleagues and other devices add rooms, too.
    pub(super) fn check_forgetting_limit(&self) -> Result<(), RoomError> {
        let (anchors, account) = (self.anchors(), self.account.read());
        let is_of_former_team = |access: &Access| {
            let record = access.team().and_then(|team| account.teams.get(team));
            record.is_some_and(|it| matches!(it.standing(account.me), TeamStanding::Removed | TeamStanding::Left))
        };
        let current = anchors.iter().filter(|slot| !slot.access.is_replaced && !is_of_former_team(&slot.access));
        if current.count() < MAX_FORGETTING {
            return Ok(());
        }
        Err(RoomError::Store(format!(
            "you have reached the limit of {MAX_FORGETTING} rooms with disappearing messages, archived ones included: \
             leave one first"
        )))
    }

    /// A profile with a retired key is seldom started, so it begins no period: nobody would erase that in time.
    fn due_periods(&self, anchor: &Slot, now_ms: u64) -> Vec<Period> {
        let (lineage, is_retired) = (&anchor.access.lineage, self.shared.retirements.has(&self.author));
        let has_periods = self.account.read().rooms.get(lineage.topic).is_some_and(|it| plan::has_periods(it, now_ms));
        anchor.set_ending(is_retired || !has_periods);
        let is_stored =
            |period: Period| self.shared.periods.ids().contains(&PeriodId::of(lineage.full_name.expose(), period));
        let all = lineage.lifetime.filter(|_| has_periods).into_iter().flat_map(|lifetime| lifetime.periods_at(now_ms));
        all.filter(|period| !is_retired || is_stored(*period)).collect()
    }

    /// Whether a room shows other lines at one time than at another.
    async fn has_changed(&self, anchor: &Arc<Slot>, before_ms: u64, now_ms: u64) -> bool {
        let period_at = |time| anchor.access.lineage.lifetime.map(|lifetime| lifetime.period_at(time));
        if period_at(before_ms) != period_at(now_ms) || now_ms < before_ms {
            return true;
        }
        // A room that cannot be read reports that to whoever reads it.
        for part in anchor.parts(&self.shared).await.unwrap_or_default() {
            let (from, through) = (part.expired_through(before_ms), part.expired_through(now_ms));
            if from < through && part.store.next_line(part.number, from).await.is_ok_and(|next| next <= through) {
                return true;
            }
        }
        false
    }

    /// Opens, closes and erases periods as the clock says. One failure holds up nothing else. Must be called in turn.
    pub(super) async fn turn_periods(&self) -> Result<(), RoomError> {
        let (now_ms, anchors, mut result) = (now_ms(), self.anchors(), Ok(()));
        for anchor in &anchors {
            let is_due = |period| self.due_periods(anchor, now_ms).contains(&period);
            self.close_periods(anchor, |period| !is_due(period)).await;
        }
        // Erasing comes first, because it frees space.
        for id in self.shared.periods.ids().into_iter().take_while(|id| id.expiry_ms <= now_ms) {
            result = result.and(self.erase_period(id).await);
        }
        for anchor in &anchors {
            result = result.and(self.open_periods(anchor, now_ms).await);
            for slot in anchor.periods() {
                if slot.store.disk().borrow().is_some() && slot.store.try_disk().await.is_ok() {
                    slot.disk_works(&self.shared.events);
                }
            }
        }
        result
    }

    /// Must be called in turn.
    pub(super) async fn open_periods(&self, anchor: &Arc<Slot>, now_ms: u64) -> Result<(), RoomError> {
        if self.stop.is_cancelled() {
            return Ok(());
        }
        let open = anchor.periods();
        let missing = self
            .due_periods(anchor, now_ms)
            .into_iter()
            .rev()
            .filter(|it| open.iter().all(|slot| slot.access.period != Some(*it)));
        let stores = missing.map(|period| async move {
            Ok::<_, RoomError>((
                period,
                self.shared.periods.get_or_add(anchor.access.full_name.expose(), period).await?,
            ))
        });
        for (period, stored) in try_join_all(stores).await? {
            let slot = self.new_slot(Access::of_period(anchor, period), stored, OwnPosts::default());
            self.enter(&slot, false).await?;
            self.files.watch(&slot);
            anchor.set_period(period, Some(slot));
        }
        Ok(())
    }

    /// Must be called in turn.
    pub(super) async fn close_periods(&self, anchor: &Slot, is_over: impl Fn(Period) -> bool) {
        for slot in anchor.periods() {
            if let Some(period) = slot.access.period.filter(|period| is_over(*period)) {
                anchor.set_period(period, None);
                self.rooms().remove(slot.access.full_name.expose());
                self.leave_slot(&slot).await;
            }
        }
    }

    /// The folder of the history goes last: as long as it is there, the next start knows that there is something to erase.
    async fn erase_period(&self, id: PeriodId) -> Result<(), RoomError> {
        self.files.forget(id.topic).await.map_err(|error| match error {
            FileError::Room(error) => error,
            error => RoomError::Store(error.to_string()),
        })?;
        Ok(self.shared.periods.erase(id).await?)
    }

    /// Erases the periods of a room that is not open, if it forgets. That includes those of a clock that was ahead.
    pub(super) async fn erase_periods(&self, full_name: &RoomName) -> Result<(), RoomError> {
        for id in self.shared.periods.ids().into_iter().filter(|id| id.is_of(full_name)) {
            self.erase_period(id).await?;
        }
        Ok(())
    }

    /// Returns the unexpired periods with messages of the rooms that `is_wanted` selects by their aliases. One that cannot be opened is left
    /// out with a warning, so that commands on other rooms go on.
    pub(super) async fn stored_periods(&self, is_wanted: impl Fn(&RoomName) -> bool) -> Vec<StoredPeriod> {
        let mut found = Vec::new();
        for entry in self.account.read().rooms.sorted() {
            let (room, name) = (entry.alias.name(), entry.name.expose());
            for period in name
                .lifetime()
                .filter(|_| is_wanted(&room))
                .into_iter()
                .flat_map(|lifetime| lifetime.periods_at(now_ms()))
            {
                let (room, id) = (room.clone(), PeriodId::of(name, period));
                let stored = async {
                    let Some((store, number)) = self.shared.periods.get(name, period).await? else { return Ok(None) };
                    store
                        .rooms()
                        .await
                        .map(|rooms| rooms.iter().any(|(_, messages)| *messages > 0).then_some((store, number)))
                };
                match stored.await {
                    Ok(Some((store, number))) => found.push(StoredPeriod { room, id, period, store, number }),
                    Ok(None) => {}
                    Err(error) => self.shared.events.emit(Event::Warning {
                        code: "periods-failed".into(),
                        message: format!("a part of {room} is left out: {error}"),
                    }),
                }
            }
        }
        found
    }
}
