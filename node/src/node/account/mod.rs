//! Drives the [account](crate::account), and decides nothing.
//!
//! Each change is saved in the [file](super::account_file), and then the open rooms follow its [`effects`]. [`contacts`] and the
//! [`resolver`] turn names into people and rooms. One task does the [`upkeep`]: it [observes](super::observer) the history, makes
//! the plan, and carries out the [`intents`] that post. [`erasing`] carries out the others.

mod contacts;
mod effects;
mod erasing;
mod intents;
mod resolver;
mod upkeep;

use std::{sync::Arc, time::Duration};

use distchat_crdt::RoomName;
use tokio::time::timeout;

use self::intents::Poster;
pub(super) use self::{contacts::Contacts, effects::Committer, erasing::Eraser, resolver::Resolver, upkeep::Upkeep};
use super::{
    account_file::AccountFile,
    opening::{Opener, Periods},
    services::Services,
    wiring::Wiring,
};
use crate::{
    account::{AccountInput, plan, rooms::RoomEntry},
    model::{private::PrivateError, update::EventHub},
    room::Room,
    store::Store,
    util::time::now_ms,
};

/// How long a shutdown waits for each of its last steps.
pub(super) const SHUTDOWN_STEP_WAIT: Duration = Duration::from_secs(2);
/// See [`crate::Builder::defer_rooms`].
const DEFERRED_OPENING_DELAY: Duration = Duration::from_secs(1);

/// The parts that change the account. Others hold only those that they use.
pub(super) struct AccountDriver {
    pub(super) committer: Arc<Committer>,
    pub(super) contacts: Arc<Contacts>,
    pub(super) resolver: Arc<Resolver>,
    pub(super) upkeep: Arc<Upkeep>,
    pub(super) eraser: Arc<Eraser>,
    account: Arc<AccountFile>,
    opener: Arc<Opener>,
    store: Store,
    events: Arc<EventHub>,
}

impl AccountDriver {
    pub(super) fn new(wiring: &Wiring, opener: &Arc<Opener>, periods: &Arc<Periods>) -> Self {
        let committer = Arc::new(Committer::new(wiring, opener));
        let contacts = Arc::new(Contacts::new(wiring, &committer));
        let resolver = Arc::new(Resolver::new(wiring, opener, &committer, &contacts));
        let poster = Poster::new(wiring, opener, &resolver);
        let upkeep = Arc::new(Upkeep::new(wiring, &committer, poster));
        let eraser = Arc::new(Eraser::new(wiring, opener, periods));
        Self {
            committer,
            contacts,
            resolver,
            upkeep,
            eraser,
            account: wiring.account.clone(),
            opener: opener.clone(),
            store: wiring.shared.store.clone(),
            events: wiring.shared.events.clone(),
        }
    }

    /// Finishes what was interrupted, opens the rooms that are joined, and starts the upkeep.
    pub(super) async fn start(self: &Arc<Self>, services: &Services, defer_rooms: bool) {
        if let Err(error) = self.eraser.resume().await {
            let message = format!("an interrupted `forget` is not finished, so repeat it: {error}");
            self.events.warn(error.code(), message);
        }
        // A stored private room has no alias if release 0.4 has stored it, or the account was lost. A history that
        // cannot be read is reported when a room is opened.
        for name in self.store.secret_rooms().await.unwrap_or_default() {
            if let Err(error) = self.resolver.resolve(&name, &[]).await {
                tracing::warn!(room = %name, %error, "a private room has no alias");
            }
        }
        let observed = self.upkeep.refresh().await.unwrap_or_default();
        let reported = upkeep::waiting_at_start(&self.account.read(), &observed);
        if let Err(error) = self.upkeep.resume().await {
            let message = format!("an interrupted removal or invitation is not finished yet: {error}");
            self.events.warn(error.code(), message);
        }
        if defer_rooms {
            services.supervise("opening of joined rooms", self, |driver| async move {
                tokio::time::sleep(DEFERRED_OPENING_DELAY).await;
                driver.open_joined().await;
            });
        } else {
            self.open_joined().await;
        }
        services.supervise("upkeep of private rooms", &self.upkeep, move |upkeep| upkeep.run(reported.clone()));
    }

    async fn open_joined(&self) {
        let account = self.account.read();
        for entry in account.rooms.sorted() {
            let is_conversation = entry.partner.is_some();
            if is_conversation && !self.account.has_conversations() {
                continue;
            }
            // The user may have left the room while those before it in the list were opened.
            let latest = self.account.read();
            let is_due = latest.rooms.get(entry.topic()).is_some_and(|entry| plan::is_open(&latest, entry, now_ms()));
            if !is_due {
                continue;
            }
            if let Err(error) = self.resolver.open_room(&entry.alias).await {
                self.events.warn(error.code(), format!("{} cannot be opened: {error}", entry.alias));
            }
        }
    }

    /// See [`crate::Node::join`].
    pub(super) async fn join(&self, name: &RoomName) -> Result<Room, PrivateError> {
        if name.is_public() {
            let room = self.resolver.open_room(name).await?;
            self.opener.note_public_joined(name).await;
            return Ok(room);
        }
        let alias = Box::pin(self.resolver.resolve(name, &[])).await?;
        let left_room = self.account.read().rooms.find(&alias).filter(|entry| !entry.is_joined()).map(RoomEntry::topic);
        if let Some(topic) = left_room {
            self.upkeep.carry_out(AccountInput::Join(topic)).await?;
        }
        Ok(self.resolver.open_room(&alias).await?)
    }

    /// Tries once more to post what is left, before a shutdown.
    pub(super) async fn finish_intents(&self) {
        let resumed = timeout(SHUTDOWN_STEP_WAIT, self.upkeep.resume()).await;
        let has_finished = matches!(resumed, Ok(Ok(())));
        if !has_finished && !self.account.read().intents.is_empty() {
            tracing::warn!("a removal or an invitation is finished at the next start");
        }
    }
}
