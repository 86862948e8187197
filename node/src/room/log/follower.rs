//! Makes the stream of a log. Every record is read from the store: the node's updates only say when to read, and from where.

use std::{collections::VecDeque, sync::Arc, time::Duration};

use distchat_crdt::{Key, RoomName, sync::SyncState};
use futures::FutureExt;
use serde::de::DeserializeOwned;
use tokio::{
    sync::watch,
    task::unconstrained,
    time::{Instant, sleep, sleep_until},
};

use super::{LogItem, RecordQuery};
use crate::{
    account::{Account, teams::rooms::refusal},
    model::{
        error::RoomError,
        event::RoomState,
        line::Change,
        post::Record,
        private::Move,
        team::TeamStanding,
        update::{Subscription, Update},
    },
    room::Room,
};

/// How many records are read at once.
const PAGE: usize = 512;
/// A reset waits until there has been no further reason for one for this long, so that a catch-up causes few.
const QUIET_TIME: Duration = Duration::from_millis(100);
/// How long a reset waits at most.
const MAX_RESET_DELAY: Duration = Duration::from_secs(3);
/// How often a room that forgets is checked for expired records. A timer would not notice a suspend.
const EXPIRY_CHECK_INTERVAL: Duration = Duration::from_secs(2);

/// The work that is due.
struct Due {
    /// The room may have been closed, or replaced.
    check_room: bool,
    /// There may be records after the last reported one.
    read: bool,
    /// The reported records may differ from the stored ones.
    reset: bool,
    /// A member may have moved on.
    check_moves: bool,
}

/// How far the reader has come.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Progress {
    /// It has not reached the end since the last reset. The next one waits for that, or many late records would keep it from ever
    /// getting there.
    Replaying,
    /// Its last record was followed by [`LogItem::Current`].
    Current,
    Behind,
}

/// What the reader has been told about other rooms.
#[derive(Default)]
struct Told {
    earlier: bool,
    successor: Option<RoomName>,
    moves: Vec<Move>,
}

pub(super) struct Follower<T> {
    room: Room,
    kind: u16,
    updates: Subscription<Update>,
    account: watch::Receiver<Arc<Account>>,
    /// The keys of the records since the last reset, ascending. An update may come after its record has been read.
    reported: Vec<Key>,
    told: Told,
    progress: Progress,
    due: Due,
    next_expiry_check: Instant,
    /// At most a page.
    ready: VecDeque<LogItem<T>>,
    has_ended: bool,
}

impl<T: DeserializeOwned> Follower<T> {
    pub(super) fn new(room: Room, kind: u16) -> Self {
        Self {
            updates: room.shared.events.subscribe_to_lines(),
            account: room.shared.account.clone(),
            room,
            kind,
            reported: Vec::new(),
            told: Told::default(),
            progress: Progress::Replaying,
            due: Due { check_room: true, read: true, reset: false, check_moves: true },
            next_expiry_check: Instant::now(),
            ready: VecDeque::new(),
            has_ended: false,
        }
    }

    pub(super) async fn next(&mut self) -> Option<Result<LogItem<T>, RoomError>> {
        while self.ready.is_empty() && !self.has_ended {
            match self.step().await {
                Ok(()) => {}
                Err(RoomError::Left(_)) => self.due.check_room = true,
                Err(RoomError::Closed) => self.has_ended = true,
                Err(error) => {
                    self.has_ended = true;
                    return Some(Err(error));
                }
            }
        }
        self.ready.pop_front().map(Ok)
    }

    /// New records come last, so that a steady writer holds up nothing else.
    async fn step(&mut self) -> Result<(), RoomError> {
        self.take_waiting_updates();
        if self.due.check_room {
            self.check_room().await
        } else if self.due.check_moves && self.progress == Progress::Current {
            self.check_moves().await
        } else if self.due.reset && self.progress != Progress::Replaying {
            self.reset().await
        } else if self.may_expire() && Instant::now() >= self.next_expiry_check {
            self.check_expiry().await
        } else if self.due.read {
            self.read_on().await
        } else {
            self.wait().await
        }
    }

    /// A room that gets another alias is closed and opened again, as when its successor takes the alias over.
    async fn check_room(&mut self) -> Result<(), RoomError> {
        let node = self.room.shared.overlay().ok_or(RoomError::Closed)?;
        self.account.mark_unchanged();
        let slot = node.open_slot(self.room.full_name()).await.ok_or(RoomError::Closed)?;
        if !Arc::ptr_eq(&slot, &self.room.slot) {
            self.room = self.room.part(slot);
            self.due.reset = true;
            self.progress = Progress::Behind;
        }
        self.due.check_room = false;
        self.due.check_moves = true;
        Ok(())
    }

    fn read(&self, after: Key, limit: usize) -> impl Future<Output = Result<Vec<Record>, RoomError>> + Send {
        self.room.log_records(RecordQuery { kind: self.kind, after, limit })
    }

    async fn read_on(&mut self) -> Result<(), RoomError> {
        let last = self.reported.last().copied().unwrap_or(Key::MIN);
        let page = self.read(last, PAGE).await?;
        self.report(page);
        Ok(())
    }

    fn report(&mut self, page: Vec<Record>) {
        let is_last_page = page.len() < PAGE;
        for record in page {
            self.reported.push(record.key);
            self.ready.push_back(decode(record));
        }
        self.due.read = !is_last_page;
        if is_last_page {
            self.progress = Progress::Current;
            self.ready.push_back(LogItem::Current);
        } else if self.progress == Progress::Current {
            self.progress = Progress::Behind;
        }
    }

    /// The reader keeps its state until the first page has been read.
    async fn reset(&mut self) -> Result<(), RoomError> {
        self.await_quiet().await;
        let page = self.read(Key::MIN, PAGE).await?;
        self.due.reset = false;
        if !self.reported.is_empty() {
            self.reported.clear();
            self.ready.push_back(LogItem::Reset);
        }
        self.progress = Progress::Replaying;
        self.report(page);
        Ok(())
    }

    async fn await_quiet(&mut self) {
        let deadline = Instant::now() + MAX_RESET_DELAY;
        loop {
            self.due.reset = false;
            sleep(QUIET_TIME).await;
            self.take_waiting_updates();
            let has_further_reason = std::mem::replace(&mut self.due.reset, true);
            let is_catching_up = matches!(self.room.info().sync, SyncState::CatchingUp { .. });
            let is_quiet = !has_further_reason && !is_catching_up;
            if is_quiet || Instant::now() >= deadline {
                return;
            }
        }
    }

    async fn check_moves(&mut self) -> Result<(), RoomError> {
        let node = self.room.shared.overlay().ok_or(RoomError::Closed)?;
        let mut moves = node.moves().await?;
        // A room that is being replaced may have been read in part. So it is read again before the reader is told.
        let account = self.room.shared.account();
        self.check_room().await?;
        if self.progress != Progress::Current {
            return Ok(());
        }
        self.check_membership(&account)?;
        self.due.check_moves = false;

        let lineage = &self.room.slot.access.lineage;
        let earlier = lineage.earlier.iter().find(|earlier| earlier.successor.topic == lineage.topic);
        if let Some(earlier) = earlier
            && !self.told.earlier
        {
            self.told.earlier = true;
            self.ready.push_back(LogItem::Continued { earlier: earlier.name.clone() });
        }

        moves.retain(|moved| moved.room == *self.room.name());
        for moved in &moves {
            if !self.told.moves.contains(moved) {
                self.ready.push_back(LogItem::Moved(Box::new(moved.clone())));
            }
        }
        self.told.moves = moves;

        let successor = account.rooms.last_of(lineage.topic).filter(|last| last.topic() != lineage.topic);
        if let Some(successor) = successor
            && self.told.successor.is_none()
        {
            self.told.successor = Some(successor.alias.name());
            self.ready.push_back(LogItem::Replaced { successor: successor.alias.name() });
        }
        // The account may have changed since it was read.
        self.due.check_moves = !Arc::ptr_eq(&account, &self.room.shared.account());
        Ok(())
    }

    /// Fails if no further record can come, because the user is out of the room's team.
    fn check_membership(&self, account: &Account) -> Result<(), RoomError> {
        let access = &self.room.slot.access;
        let standing = access.team().and_then(|team| account.teams.get(team)).map(|team| team.standing(account.me));
        let is_out = matches!(standing, Some(TeamStanding::Removed | TeamStanding::Left));
        match refusal(account, access.lineage.topic) {
            Some(why) if is_out => Err(RoomError::Paused { room: access.name.clone(), why }),
            _ => Ok(()),
        }
    }

    /// Waits until there may be work.
    async fn wait(&mut self) -> Result<(), RoomError> {
        let mut state = self.room.slot.state.subscribe();
        let may_expire = self.may_expire();
        tokio::select! {
            update = self.updates.next() => self.note(&update.ok_or(RoomError::Closed)?),
            changed = self.account.changed() => {
                changed.map_err(|_| RoomError::Closed)?;
                self.due.check_room = true;
            }
            () = state.wait_for(|state| matches!(state, RoomState::Failed | RoomState::Left)).map(drop) => {}
            () = sleep_until(self.next_expiry_check), if may_expire => {}
        }
        self.room.check_usable()
    }

    fn may_expire(&self) -> bool {
        self.room.lifetime().is_some() && !self.reported.is_empty()
    }

    async fn check_expiry(&mut self) -> Result<(), RoomError> {
        self.next_expiry_check = Instant::now() + EXPIRY_CHECK_INTERVAL;
        let oldest = self.read(Key::MIN, 1).await?;
        let oldest_key = oldest.first().map(|record| &record.key);
        self.due.reset |= oldest_key != self.reported.first();
        Ok(())
    }

    fn take_waiting_updates(&mut self) {
        // tokio's cooperative budget would leave most of them waiting, until they are missed.
        while let Some(Some(update)) = unconstrained(self.updates.next()).now_or_never() {
            self.note(&update);
        }
    }

    fn note(&mut self, update: &Update) {
        let name = self.room.name();
        match update {
            Update::Record { room, record } if room == name && record.kind == self.kind => {
                let is_newest = self.reported.last().is_none_or(|last| record.key > *last);
                if is_newest {
                    self.due.read = true;
                } else if self.reported.binary_search(&record.key).is_err() {
                    self.due.reset = true;
                }
            }
            // The successor's cut decides which records count here.
            Update::Line { room, change: Change::Reload } => {
                self.due.reset |= room == name || self.told.successor.as_ref() == Some(room);
            }
            Update::Team { team, event: Some(_) } if name.team() == Some(team) => self.due.reset = true,
            Update::Moved(_) | Update::Invited(_) => self.due.check_moves = true,
            Update::Lagged { .. } => {
                self.due.reset = true;
                self.due.check_moves = true;
            }
            _ => {}
        }
    }
}

fn decode<T: DeserializeOwned>(record: Record) -> LogItem<T> {
    let mut rest = record.body.as_slice();
    match ciborium::from_reader(&mut rest) {
        Ok(value) if rest.is_empty() => LogItem::Record { key: record.key, author: record.author, value },
        _ => LogItem::Unreadable(record),
    }
}
