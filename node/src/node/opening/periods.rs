//! The task that opens and erases the periods of rooms that forget. A *period* holds the lines of one stretch of
//! time, and the *anchor* is the slot of the room itself.
//!
//! The invariant: only this computer's clock decides, and erasing records nothing. So no peer can have anything erased, and
//! after a wrong clock the periods are fetched again.

use std::{sync::Arc, time::Duration};

use distchat_crdt::{RoomName, private::Period};
use futures::future::try_join_all;
use tokio_util::sync::CancellationToken;

use super::{Launcher, Turns};
use crate::{
    account::{Account, plan},
    files,
    model::error::Code,
    model::{
        error::RoomError,
        file::FileError,
        line::Change,
        team::TeamStanding,
        update::{EventHub, Update},
    },
    node::{account_file::AccountFile, error::NodeError, registry::OpenRooms, wiring::Wiring},
    room::{Access, OwnPosts, Retirements, Slot},
    store::{PeriodId, PeriodStores},
    util::time::now_ms,
};

/// How often the clock is looked at while there are periods. A timer would notice neither a suspend nor a clock that is set.
const CLOCK_CHECK_INTERVAL: Duration = Duration::from_secs(2);
/// A user who is in this many rooms that forget cannot create another. Each takes seven of a relay's 1,024 tags.
const MAX_FORGETTING: usize = 100;

pub(in crate::node) struct Periods {
    stores: Arc<PeriodStores>,
    launcher: Arc<Launcher>,
    rooms: OpenRooms,
    account: Arc<AccountFile>,
    retirements: Arc<Retirements>,
    files: Arc<files::FileService>,
    events: Arc<EventHub>,
    turns: Turns,
    stop: CancellationToken,
}

impl Periods {
    pub(in crate::node) fn new(wiring: &Wiring, launcher: Arc<Launcher>) -> Self {
        Self {
            stores: wiring.shared.periods.clone(),
            launcher,
            rooms: wiring.rooms.clone(),
            account: wiring.account.clone(),
            retirements: wiring.shared.retirements.clone(),
            files: wiring.files.clone(),
            events: wiring.shared.events.clone(),
            turns: wiring.turns.clone(),
            stop: wiring.stop.clone(),
        }
    }

    pub(in crate::node) async fn run(self: Arc<Self>) {
        let mut last_ms = now_ms();
        let mut last_error = None;
        loop {
            let now_ms = now_ms();
            let periods = self.clone();
            let following_clock = self.turns.run(async move { periods.follow_clock().await });
            // A panic has been logged, and the next round tries again.
            let error = following_clock.await.unwrap_or(Ok(())).err();
            if error != last_error
                && let Some(error) = &error
                && *error != RoomError::Closed
            {
                let message =
                    format!("a room with disappearing messages cannot open or erase a part of its history: {error}");
                self.events.warn(Code::PeriodsFailed, message);
            }
            for anchor in self.anchors() {
                if self.events.has_readers() && self.has_changed(&anchor, last_ms, now_ms).await {
                    self.events.emit(Update::Line { room: anchor.name.clone(), change: Change::Reload });
                }
            }
            last_ms = now_ms;
            last_error = error;
            tokio::select! {
                () = self.stores.due.notified() => {}
                () = tokio::time::sleep(CLOCK_CHECK_INTERVAL), if !self.stores.ids().is_empty() => {}
            }
        }
    }

    fn anchors(&self) -> Vec<Arc<Slot>> {
        self.rooms.slots().into_iter().filter(|slot| slot.access.is_anchor()).collect()
    }

    /// Fails if the user may not create another room that forgets. An existing room opens whatever the limit, because
    /// colleagues and other devices add rooms, too.
    pub(in crate::node) fn check_limit(&self) -> Result<(), RoomError> {
        let anchors = self.anchors();
        let account = self.account.read();
        let current = anchors.iter().filter(|anchor| is_current(&account, &anchor.access));
        if current.count() >= MAX_FORGETTING {
            return Err(NodeError::TooManyForgetting { max: MAX_FORGETTING }.into());
        }
        Ok(())
    }

    /// Returns the periods that should be open, and tells the anchor whether further ones will follow.
    ///
    /// A profile with a retired key is seldom started, so it begins no period: nobody would erase that in time.
    fn update_schedule(&self, anchor: &Slot, now_ms: u64) -> Vec<Period> {
        let lineage = &anchor.access.lineage;
        let is_retired = self.retirements.has(&self.account.me());
        let account = self.account.read();
        let has_periods = account.rooms.get(lineage.topic).is_some_and(|entry| plan::has_periods(entry, now_ms));
        anchor.set_ending(is_retired || !has_periods);
        if !has_periods {
            return Vec::new();
        }
        let Some(lifetime) = lineage.lifetime else { return Vec::new() };
        let is_stored = |period| self.stores.ids().contains(&PeriodId::of(lineage.full_name.expose(), period));
        lifetime.periods_at(now_ms).filter(|period| !is_retired || is_stored(*period)).collect()
    }

    /// Whether a room shows other lines at one time than at another.
    async fn has_changed(&self, anchor: &Arc<Slot>, before_ms: u64, now_ms: u64) -> bool {
        let period_at = |time| anchor.access.lineage.lifetime.map(|lifetime| lifetime.period_at(time));
        if period_at(before_ms) != period_at(now_ms) || now_ms < before_ms {
            return true;
        }
        let room = self.rooms.handle(anchor.clone());
        // A room that cannot be read reports that to whoever reads it.
        for part in room.parts().await.unwrap_or_default() {
            let from = part.expired_through(before_ms);
            let through = part.expired_through(now_ms);
            if from >= through {
                continue;
            }
            let next_line = part.store.next_line(part.number, from).await;
            let has_line_expired = next_line.is_ok_and(|next| next <= through);
            if has_line_expired {
                return true;
            }
        }
        false
    }

    /// Opens, closes and erases periods as the clock says. One failure holds up nothing else. Must be called in turn.
    pub(in crate::node) async fn follow_clock(&self) -> Result<(), RoomError> {
        let now_ms = now_ms();
        let anchors = self.anchors();
        for anchor in &anchors {
            self.close_past(anchor, now_ms).await;
        }
        let mut result = Ok(());
        // Erasing comes first, because it frees space.
        for id in self.stores.ids() {
            // The ids are sorted by expiry.
            if id.expiry_ms > now_ms {
                break;
            }
            let erased = self.erase(id).await;
            result = result.and(erased);
        }
        for anchor in &anchors {
            let opened = self.open_due(anchor, now_ms).await;
            result = result.and(opened);
            for slot in anchor.periods() {
                self.retry_disk(&slot).await;
            }
        }
        result
    }

    /// Tests whether a period's store can write again. The node's disk monitor tests only the main history.
    async fn retry_disk(&self, slot: &Arc<Slot>) {
        let is_failing = slot.store.disk_error().borrow().is_some();
        if !is_failing {
            return;
        }
        let works = slot.store.try_disk().await.is_ok();
        if works {
            slot.note_disk_recovered(&self.events);
        }
    }

    /// Opens the periods of a room that has just been opened. Must be called in turn.
    pub(super) async fn open_first(&self, anchor: &Arc<Slot>) {
        // If this fails, `run` tries again, and tells users.
        self.open_due(anchor, now_ms()).await.ok();
        self.stores.due.notify_one();
    }

    async fn open_due(&self, anchor: &Arc<Slot>, now_ms: u64) -> Result<(), RoomError> {
        if self.stop.is_cancelled() {
            return Ok(());
        }
        let open = anchor.periods();
        let mut missing = self.update_schedule(anchor, now_ms);
        missing.retain(|period| open.iter().all(|slot| slot.access.period != Some(*period)));
        // The newest period is opened first.
        missing.reverse();
        let mut adding = Vec::new();
        for &period in &missing {
            adding.push(self.stores.get_or_add(anchor.access.full_name.expose(), period));
        }
        let stores = try_join_all(adding).await?;
        for (period, stored) in missing.into_iter().zip(stores) {
            let access = Access::of_period(anchor, period);
            let slot = self.launcher.new_slot(access, stored, OwnPosts::default());
            let may_sleep = false;
            self.launcher.start(&slot, may_sleep).await?;
            self.files.watch(&slot);
            anchor.set_period(period, Some(slot));
        }
        Ok(())
    }

    async fn close_past(&self, anchor: &Slot, now_ms: u64) {
        for slot in anchor.periods() {
            let Some(period) = slot.access.period else { continue };
            let due = self.update_schedule(anchor, now_ms);
            if !due.contains(&period) {
                self.close(anchor, period, &slot).await;
            }
        }
    }

    /// Must be called in turn.
    pub(super) async fn close_all(&self, anchor: &Slot) {
        for slot in anchor.periods() {
            if let Some(period) = slot.access.period {
                self.close(anchor, period, &slot).await;
            }
        }
    }

    async fn close(&self, anchor: &Slot, period: Period, slot: &Arc<Slot>) {
        anchor.set_period(period, None);
        self.rooms.registry().remove(slot.access.full_name.expose());
        self.launcher.stop(slot).await;
    }

    /// The folder of the history goes last: as long as it is there, the next start knows that there is something to erase.
    async fn erase(&self, id: PeriodId) -> Result<(), RoomError> {
        match self.files.forget(id.topic).await {
            Ok(()) => {}
            Err(FileError::Room(error)) => return Err(error),
            Err(error) => return Err(NodeError::FilesRemain(error).into()),
        }
        self.stores.erase(id).await?;
        Ok(())
    }

    /// Erases the periods of a room that is not open, if it forgets. That includes future periods, which a clock that
    /// was ahead has begun.
    pub(in crate::node) async fn erase_all(&self, full_name: &RoomName) -> Result<(), RoomError> {
        for id in self.stores.ids() {
            if id.is_of(full_name) {
                self.erase(id).await?;
            }
        }
        Ok(())
    }
}

/// Whether a room has no successor, and belongs to no team that the user is out of.
fn is_current(account: &Account, room: &Access) -> bool {
    let team = room.team().and_then(|team| account.teams.get(team));
    let standing = team.map(|record| record.standing(account.me));
    let is_of_former_team = matches!(standing, Some(TeamStanding::Removed | TeamStanding::Left));
    !room.is_replaced && !is_of_former_team
}
