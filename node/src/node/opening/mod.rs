//! Opens and closes rooms, one change after the other: see [`turns`].
//!
//! The [`launcher`] starts and stops one [`Slot`]. A room whose messages expire keeps them in [`periods`], one for each
//! stretch of time, and each period has a slot of its own.

mod launcher;
mod periods;
mod turns;

use std::sync::Arc;

use distchat_crdt::{RoomId, RoomName};
use tokio_util::sync::CancellationToken;

pub(super) use self::{launcher::Launcher, periods::Periods, turns::Turns};
use super::{
    account_file::AccountFile,
    observer::Observer,
    registry::{MAX_ROOMS, OpenRooms},
    state::UserState,
    wiring::Wiring,
};
use crate::{
    account::{AccountInput, rooms::RoomEntry},
    files,
    model::{
        error::{Code, RoomError},
        state::StateChange,
        update::EventHub,
    },
    room::{Access, ChangedRooms, Room, Slot, Wakes},
    store::Store,
};

/// Why a room is closed.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Closing {
    /// The user leaves it, which is remembered.
    Leave,
    /// It was opened only for a moment.
    Temporary,
}

pub(super) struct Opener {
    launcher: Arc<Launcher>,
    periods: Arc<Periods>,
    rooms: OpenRooms,
    account: Arc<AccountFile>,
    observer: Arc<Observer>,
    state: Arc<UserState>,
    store: Store,
    files: Arc<files::FileService>,
    wakes: Arc<Wakes>,
    arrived: Arc<ChangedRooms<()>>,
    events: Arc<EventHub>,
    turns: Turns,
    stop: CancellationToken,
}

impl Opener {
    pub(super) fn new(wiring: &Wiring, launcher: Arc<Launcher>, periods: Arc<Periods>) -> Self {
        Self {
            launcher,
            periods,
            rooms: wiring.rooms.clone(),
            account: wiring.account.clone(),
            observer: wiring.observer.clone(),
            state: wiring.state.clone(),
            store: wiring.shared.store.clone(),
            files: wiring.files.clone(),
            wakes: wiring.shared.wakes.clone(),
            arrived: wiring.shared.arrived.clone(),
            events: wiring.shared.events.clone(),
            turns: wiring.turns.clone(),
            stop: wiring.stop.clone(),
        }
    }

    /// Opens a public room, or one that the account has. Must be called in turn, that is, inside [`Turns::run`].
    pub(super) async fn open(&self, name: &RoomName) -> Result<Room, RoomError> {
        let name = self.account.read().rooms.alias(name);
        if self.stop.is_cancelled() {
            return Err(RoomError::Closed);
        }
        if let Some(room) = self.rooms.get(&name) {
            return Ok(room);
        }
        if self.rooms.registry().is_full() {
            return Err(RoomError::TooManyRooms { max: MAX_ROOMS });
        }
        let access = Box::pin(self.access(name)).await?;
        let lifetime = access.lineage.lifetime;
        let noted_lifetime = self.state.read().state.lifetime(&access.name);
        if noted_lifetime != lifetime {
            self.state.change(StateChange::Lifetime { room: access.name.clone(), lifetime })?;
        }
        let number = self.store.room(access.full_name.expose()).await?;
        let has_long_history = self.store.is_long(number).await?;
        // If the room was open earlier in this run, it gets back its record of what the user has posted.
        let own_posts = self.rooms.registry().recall(&access.name);
        let slot = self.launcher.new_slot(access, (self.store.clone(), number), own_posts);
        let may_sleep = self.wakes.are_many_awake() && !has_long_history;
        let sleeps = self.launcher.start(&slot, may_sleep).await?;
        self.files.watch(&slot);
        if lifetime.is_some() {
            Box::pin(self.periods.open_first(&slot)).await;
        }
        let room = self.rooms.handle(slot);
        if !sleeps && !has_long_history {
            // The fingerprint is not needed, but the room answers only once its history is loaded. So the caller sees
            // the room as it is, and so does the next call that opens or leaves a room.
            room.fingerprint().await?;
        }
        // The last run may have ended before it scanned the room for the inbox.
        self.arrived.mark(room.slot().id.topic(), ());
        Ok(room)
    }

    /// Finds out what kind of room is being opened, and who may enter it.
    async fn access(&self, name: RoomName) -> Result<Access, RoomError> {
        let account = self.account.read();
        let full_name = account.rooms.full_name(&name);
        let mut access = Access::new(name.clone(), full_name.into());
        access.is_thinned = account.thinned.contains(&access.lineage.topic);
        if name.is_public() {
            return Ok(access);
        }
        let entry = account.rooms.find(&name).ok_or(RoomError::Left(name))?;
        access.is_replaced = entry.departure().is_some();
        access.nick = self.observer.own_nick().await?;
        let Some(partner) = &entry.partner else {
            let earlier = account.rooms.earlier(entry);
            return Ok(access.after(earlier));
        };
        let people = self.observer.people(Some(partner.author)).await?;
        access.partner_nick = people.nick_in_rooms(partner.author);
        Ok(access.between(self.account.me(), partner.author, partner.standing))
    }

    /// Waits for its turn, and closes a room.
    pub(super) async fn close(self: &Arc<Self>, name: &RoomName, closing: Closing) -> Result<(), RoomError> {
        let alias = self.account.read().rooms.alias(name);
        let opener = self.clone();
        let closed = self.turns.run(async move { opener.close_in_turn(alias, closing).await }).await;
        // Panics are caught while a room is left, so this only fails if the runtime shuts down.
        closed.unwrap_or(Err(RoomError::Closed))
    }

    async fn close_in_turn(&self, alias: RoomName, closing: Closing) -> Result<(), RoomError> {
        let is_left = closing == Closing::Leave;
        let private_topic = self.account.read().rooms.find(&alias).map(RoomEntry::topic);
        if is_left && let Some(topic) = private_topic {
            // Nobody could add the user to a group message again, so it stays open for its next message.
            let is_group = self.account.read().is_group(topic);
            if is_group {
                self.state.change(StateChange::Closed { room: alias, closed: true })?;
                return Ok(());
            }
            // A history that cannot be read must not keep the room open. Old invitations to it are shown again then.
            let observed = Box::pin(self.observer.messages()).await.unwrap_or_default();
            self.account.note(AccountInput::Leave(topic, observed.into())).await?;
        }
        let slot = self.rooms.registry().remove(&alias);
        if is_left && slot.is_some() && alias.is_public() {
            self.note_public_left(&alias).await;
        }
        if is_left {
            let messages = slot.as_ref().map_or(0, |slot| slot.info().messages);
            // This fails if the state is full or the room unknown. The room is closed all the same.
            self.state.change(StateChange::Left { room: alias.clone(), messages }).ok();
        }
        let slot = slot.ok_or(RoomError::Left(alias))?;
        self.stop_room(&slot).await;
        self.events.emit(slot.event());
        Ok(())
    }

    /// Closes a room if it is open, and returns its slot. Tells nobody. Must be called in turn.
    pub(super) async fn close_unreported(&self, alias: &RoomName) -> Option<Arc<Slot>> {
        let slot = self.rooms.registry().remove(alias)?;
        self.stop_room(&slot).await;
        Some(slot)
    }

    /// Stops a room that was removed from the registry, with its periods. Tells nobody. Must be called in turn.
    pub(super) async fn stop_room(&self, slot: &Arc<Slot>) {
        Box::pin(self.periods.close_all(slot)).await;
        self.launcher.stop(slot).await;
    }

    /// Notes that the user has joined a public room.
    pub(super) async fn note_public_joined(&self, room: &RoomName) {
        let topic = RoomId::of(room).topic();
        let was_left = self.account.read().rooms.is_left(topic);
        if was_left {
            self.note_or_warn(room, AccountInput::Join(topic)).await;
        }
    }

    async fn note_public_left(&self, room: &RoomName) {
        let topic = RoomId::of(room).topic();
        let was_left = self.account.read().rooms.is_left(topic);
        if !was_left {
            // A public room has no invitations to note.
            self.note_or_warn(room, AccountInput::Leave(topic, Arc::default())).await;
        }
    }

    /// A failure is only a warning, because joining and leaving a public room must work on a full disk.
    async fn note_or_warn(&self, room: &RoomName, input: AccountInput) {
        if let Err(error) = self.account.note(input).await {
            self.events.warn(Code::StateUnsaved, format!("it is not remembered whether you are in {room}: {error}"));
        }
    }
}
