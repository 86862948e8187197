//! Saves a change of the account, and lets the open rooms follow it. All of this runs in turn:
//! one change of the open rooms at a time, in the queue of [`Turns`].

use std::sync::Arc;

use distchat_crdt::{RoomName, relay::RelayAddress};
use tokio::sync::Notify;

use crate::{
    account::{
        AccountInput,
        effects::{Effect, Renamed},
        marks,
        names::SecretName,
        rooms::RoomEntry,
    },
    files,
    model::error::Code,
    model::{
        error::RoomError,
        private::{PrivateError, Standing},
        update::{EventHub, Update},
    },
    net::Network,
    node::{
        account_file::AccountFile,
        opening::{Opener, Turns},
        registry::OpenRooms,
        state::UserState,
        wiring::Wiring,
    },
    room::GreetPartner,
};

pub(in crate::node) struct Committer {
    account: Arc<AccountFile>,
    opener: Arc<Opener>,
    rooms: OpenRooms,
    turns: Turns,
    state: Arc<UserState>,
    files: Arc<files::FileService>,
    network: Network,
    events: Arc<EventHub>,
    courier_work: Arc<Notify>,
    relay_work: Arc<Notify>,
}

impl Committer {
    pub(super) fn new(wiring: &Wiring, opener: &Arc<Opener>) -> Self {
        Self {
            account: wiring.account.clone(),
            opener: opener.clone(),
            rooms: wiring.rooms.clone(),
            turns: wiring.turns.clone(),
            state: wiring.state.clone(),
            files: wiring.files.clone(),
            network: wiring.shared.network.clone(),
            events: wiring.shared.events.clone(),
            courier_work: wiring.shared.mail.clone(),
            relay_work: wiring.shared.relay_work.clone(),
        }
    }

    /// Saves a change, and lets the open rooms follow it. Returns the room that it has added or entered. Nobody opens a room by
    /// an alias that is changing meanwhile.
    pub(in crate::node) async fn commit(
        self: &Arc<Self>,
        input: AccountInput,
    ) -> Result<Option<RoomEntry>, PrivateError> {
        let committer = self.clone();
        let committing = Box::pin(async move {
            let (room, effects) = committer.account.apply(input).await?;
            // The account has changed for good, so one failure must not hold up the rest.
            for effect in effects {
                committer.perform(effect).await;
            }
            Ok(room)
        });
        self.turns.run(committing).await.unwrap_or(Err(RoomError::Closed.into()))
    }

    /// Like [`Self::commit`], for an input that always has a room.
    pub(super) async fn commit_room(self: &Arc<Self>, input: AccountInput) -> Result<RoomEntry, PrivateError> {
        let room = self.commit(input).await?;
        room.ok_or(RoomError::Closed.into())
    }

    async fn perform(&self, effect: Effect) {
        match effect {
            Effect::Rename(renamed) => {
                for alias in self.rename(&renamed).await {
                    self.open(&alias).await;
                }
            }
            Effect::Open(alias) => self.open(&alias).await,
            Effect::Close(alias) => {
                if let Some(slot) = self.opener.close_unreported(&alias).await {
                    self.events.emit(slot.event());
                }
            }
            Effect::Standing(alias, standing) => {
                let result = self.set_standing(&alias, standing).await;
                self.report(&alias, result);
            }
            Effect::LeftRelay(room, relay) => {
                let result = self.leave_relay(&room, &relay).await;
                self.report(room.expose(), result);
            }
            Effect::Request(contact) => self.events.emit(Update::Request(contact)),
            Effect::Warning(code, message) => self.events.warn(code, message),
        }
    }

    async fn open(&self, alias: &RoomName) {
        let result = self.opener.open(alias).await;
        self.report(alias, result);
    }

    fn report<T>(&self, room: &RoomName, result: Result<T, RoomError>) {
        match result {
            Ok(_) | Err(RoomError::Closed) => {}
            Err(error) => {
                let message = format!("{room} follows your decision only at the next start: {error}");
                self.events.warn(Code::DecisionFailed, message);
            }
        }
    }

    /// Closes the rooms, and returns the aliases that are to be opened again.
    async fn rename(&self, renamed: &[Renamed]) -> Vec<RoomName> {
        let mut slots = Vec::new();
        for room in renamed {
            let slot = self.rooms.registry().remove(&room.from);
            slots.push(slot);
        }
        for slot in slots.iter().flatten() {
            self.opener.stop_room(slot).await;
        }
        let changes = marks::after_renaming(&self.state.read().state, renamed);
        for change in changes {
            if let Err(error) = self.state.change(change) {
                tracing::warn!(%error, "a renamed room has lost a mute or its reading position");
            }
        }
        let account = self.account.read();
        let mut to_open = Vec::new();
        for (Renamed { from, to, is_taken_over }, slot) in renamed.iter().zip(slots) {
            self.rooms.registry().forget_own_posts(from);
            let was_open = slot.is_some();
            let is_earlier = account.rooms.find(to).is_some_and(|entry| entry.departure().is_some());
            let is_open_conversation = from.is_conversation() && was_open;
            let is_replaced = *is_taken_over && (is_earlier || is_open_conversation);
            // Front ends that show `from` are told that it means another room now, and both rooms are opened.
            if is_replaced {
                self.events.emit(Update::Replaced { room: from.name(), old: to.name() });
                if was_open {
                    to_open.extend([to.name(), from.name()]);
                }
            } else if let Some(slot) = slot {
                self.events.emit(slot.event());
                to_open.push(to.name());
            }
        }
        to_open
    }

    async fn set_standing(&self, alias: &RoomName, standing: Standing) -> Result<(), RoomError> {
        self.courier_work.notify_one();
        let Some(room) = self.rooms.get(alias) else { return Ok(()) };
        room.slot().access.set_standing(standing);
        // Once a request is accepted, its files may be fetched.
        self.files.watch(room.slot());
        room.greet(GreetPartner::IfNotEmpty).await
    }

    /// Forgets what a room has deposited at the relay that it has left, and how far it has fetched there.
    async fn leave_relay(&self, room: &SecretName, left: &RelayAddress) -> Result<(), RoomError> {
        let has_other_relay = self.has_other_relay(room, left);
        if !has_other_relay && let Some(room) = self.rooms.get(room.expose()) {
            let mut slots = room.slot().periods();
            slots.push(room.slot().clone());
            for slot in slots {
                slot.store.end_mailbox(slot.number).await?;
            }
        }
        self.relay_work.notify_one();
        Ok(())
    }

    /// Whether the room now uses a different relay, and that has answered. Its mailbox then replaces the old one by
    /// itself.
    ///
    /// The old relay on another host does not count: its mailbox has the same id, but other content.
    fn has_other_relay(&self, room: &SecretName, left: &RelayAddress) -> bool {
        let account = self.account.read();
        let Some(entry) = account.rooms.get(room.topic) else { return false };
        let Some(new) = &entry.via.relay else { return false };
        let Some(links) = self.network.links() else { return false };
        let has_answered = links.status(new).welcome.is_some();
        new.key() != left.key() && has_answered
    }
}
