//! Makes the stream of a log. Every record is read from the store: the node's updates only say when to read, and from where.

use std::{collections::VecDeque, sync::Arc, time::Duration};

use distchat_crdt::{Key, sync::SyncState};
use futures::FutureExt;
use serde::de::DeserializeOwned;
use tokio::{
    sync::watch,
    task::unconstrained,
    time::{Instant, sleep, sleep_until},
};

use super::LogItem;
use crate::{
    account::Account,
    model::{
        error::RoomError,
        event::{Event, RoomState},
        line::Change,
        post::Record,
        private::Move,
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

/// The work that is due, in the order in which it is done.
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

/// What the reader has been told about other rooms.
#[derive(Default)]
struct Told {
    earlier: bool,
    successor: bool,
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

    async fn step(&mut self) -> Result<(), RoomError> {
        self.take_waiting_updates();
        if self.due.check_room {
            self.check_room().await
        } else if self.due.read {
            self.read_page().await
        } else if self.due.reset {
            self.reset().await;
            Ok(())
        } else if self.due.check_moves {
            self.check_moves().await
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
        }
        self.due.check_room = false;
        self.due.check_moves = true;
        Ok(())
    }

    async fn read_page(&mut self) -> Result<(), RoomError> {
        let last = self.reported.last().copied().unwrap_or(Key::MIN);
        let records = self.room.records(self.kind, last, PAGE).await?;
        let is_last_page = records.len() < PAGE;
        for record in records {
            self.reported.push(record.key);
            self.ready.push_back(decode(record));
        }
        if is_last_page {
            self.due.read = false;
            self.ready.push_back(LogItem::Current);
        }
        Ok(())
    }

    async fn reset(&mut self) {
        let deadline = Instant::now() + MAX_RESET_DELAY;
        loop {
            self.due.reset = false;
            sleep(QUIET_TIME).await;
            self.take_waiting_updates();
            let is_catching_up = matches!(self.room.info().sync, SyncState::CatchingUp { .. });
            let is_quiet = !self.due.reset && !is_catching_up;
            if is_quiet || Instant::now() >= deadline {
                break;
            }
        }
        self.due.reset = false;
        self.due.read = true;
        if !self.reported.is_empty() {
            self.reported.clear();
            self.ready.push_back(LogItem::Reset);
        }
    }

    async fn check_moves(&mut self) -> Result<(), RoomError> {
        let node = self.room.shared.overlay().ok_or(RoomError::Closed)?;
        let mut moves = node.moves().await?;
        // A room that is being replaced may have been read in part. So it is read again before the reader is told.
        let account = self.room.shared.account();
        self.check_room().await?;
        if self.due.reset {
            return Ok(());
        }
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
            && !self.told.successor
        {
            self.told.successor = true;
            self.ready.push_back(LogItem::Replaced { successor: successor.alias.name() });
        }
        // The account may have changed since it was read.
        self.due.check_moves = !Arc::ptr_eq(&account, &self.room.shared.account());
        Ok(())
    }

    /// Waits until there may be work.
    async fn wait(&mut self) -> Result<(), RoomError> {
        let mut state = self.room.slot.state.subscribe();
        let may_expire = self.room.lifetime().is_some() && !self.reported.is_empty();
        tokio::select! {
            update = self.updates.next() => self.note(&update.ok_or(RoomError::Closed)?),
            changed = self.account.changed() => {
                changed.map_err(|_| RoomError::Closed)?;
                self.due.check_room = true;
            }
            () = state.wait_for(|state| matches!(state, RoomState::Failed | RoomState::Left)).map(drop) => {}
            () = sleep_until(self.next_expiry_check), if may_expire => self.check_expiry().await?,
        }
        self.room.check_usable()
    }

    async fn check_expiry(&mut self) -> Result<(), RoomError> {
        self.next_expiry_check = Instant::now() + EXPIRY_CHECK_INTERVAL;
        let oldest = self.room.records(self.kind, Key::MIN, 1).await?;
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
            Update::Line { room, change: Change::Reload } if room == name => self.due.reset = true,
            Update::Team { team, event: Some(_) } if name.team() == Some(team) => self.due.reset = true,
            Update::Moved(_) | Update::Invited(_) => self.due.check_moves = true,
            Update::Event(Event::Lagged { .. }) => {
                self.due.reset = true;
                self.due.check_moves = true;
            }
            _ => {}
        }
    }
}

fn decode<T: DeserializeOwned>(record: Record) -> LogItem<T> {
    match ciborium::from_reader(record.body.as_slice()) {
        Ok(value) => LogItem::Record { key: record.key, author: record.author, value },
        Err(_) => LogItem::Unreadable(record),
    }
}
