//! Carries out the account's intents that erase a room, or an author's messages in it.
//!
//! Erasing a whole room is called *forgetting*, and erasing one author's messages *thinning*.

use std::sync::Arc;

use distchat_crdt::{AuthorId, Key, RoomId, RoomName};

use crate::{
    account::{
        AccountInput,
        homes::PublicRooms,
        intents::{Intent, IntentKind},
        names::SecretName,
    },
    files,
    model::{
        error::RoomError,
        file::FileError,
        line::{Change, Page},
        state::StateChange,
        update::{EventHub, Update},
    },
    node::{
        account_file::{AccountError, AccountFile},
        error::NodeError,
        observer::Observer,
        opening::{Opener, Periods, Turns},
        registry::OpenRooms,
        state::UserState,
        wiring::Wiring,
    },
    store::Store,
    util::saved::Saved,
};

pub(in crate::node) struct Eraser {
    account: Arc<AccountFile>,
    observer: Arc<Observer>,
    opener: Arc<Opener>,
    rooms: OpenRooms,
    turns: Turns,
    store: Store,
    periods: Arc<Periods>,
    files: Arc<files::FileService>,
    public_rooms: Saved<PublicRooms>,
    state: Arc<UserState>,
    events: Arc<EventHub>,
}

impl Eraser {
    pub(super) fn new(wiring: &Wiring, opener: &Arc<Opener>, periods: &Arc<Periods>) -> Self {
        Self {
            account: wiring.account.clone(),
            observer: wiring.observer.clone(),
            opener: opener.clone(),
            rooms: wiring.rooms.clone(),
            turns: wiring.turns.clone(),
            store: wiring.shared.store.clone(),
            periods: periods.clone(),
            files: wiring.files.clone(),
            public_rooms: wiring.public_rooms.clone(),
            state: wiring.state.clone(),
            events: wiring.shared.events.clone(),
        }
    }

    /// Deletes a room, or one author's messages in it. Returns the number of deleted rooms or messages.
    pub(in crate::node) async fn erase(
        self: &Arc<Self>,
        room: &RoomName,
        author: Option<AuthorId>,
    ) -> Result<u64, RoomError> {
        let eraser = self.clone();
        let room = room.clone();
        let erasing = Box::pin(async move { eraser.erase_in_turn(&room, author).await });
        self.turns.run(erasing).await.unwrap_or(Err(RoomError::Closed))
    }

    /// Finishes the deletions that the last run has begun.
    pub(super) async fn resume(self: &Arc<Self>) -> Result<(), RoomError> {
        let eraser = self.clone();
        let erasing = Box::pin(async move { eraser.carry_out_intents().await });
        match self.turns.run(erasing).await {
            Ok(Err(error)) => Err(error),
            // A panic has been logged, and must not keep the node from starting.
            Ok(Ok(_)) | Err(_) => Ok(()),
        }
    }

    async fn erase_in_turn(&self, room: &RoomName, author: Option<AuthorId>) -> Result<u64, RoomError> {
        let full_name = self.account.read().rooms.full_name(room);
        let topic = RoomId::of(&full_name).topic();
        let account = self.account.read();
        if author.is_none() && account.is_unlisted(topic) && !account.outlasts_forgetting(topic) {
            // Leaving spends the room's invitations, which would bring it back. A full disk must not prevent the erasure.
            let observed = Box::pin(self.observer.messages()).await.unwrap_or_default();
            self.account.note(AccountInput::Leave(topic, observed.into())).await.ok();
        }
        let intent = AccountInput::Erase(full_name.clone(), author);
        let mut deleted_first = 0;
        let is_saved = self.account.note(intent.clone()).await.is_ok();
        if !is_saved {
            // The disk may be full, and forgetting a room is how users free it. So the room is deleted first. Thinning
            // must wait until the account has noted it, or peers would bring the messages back.
            let is_whole_room = author.is_none();
            if is_whole_room {
                deleted_first = self.delete(&full_name.into(), None).await?;
            }
            self.account.note(intent).await?;
        }
        let deleted = self.carry_out_intents().await?;
        // If the room was deleted first, the intent has found nothing left.
        Ok(deleted.max(deleted_first))
    }

    /// Returns the result of the last erasure, and warns of earlier ones that fail. An intent that fails is given up,
    /// because by a later attempt the room may be in use again. Must be called in turn.
    async fn carry_out_intents(&self) -> Result<u64, RoomError> {
        let account = self.account.read();
        let last = account.intents.iter().rfind(|intent| matches!(intent.task, IntentKind::Erase { .. }));
        let mut result = Ok(0);
        for Intent { token, task } in &account.intents {
            let IntentKind::Erase { room, author } = task else { continue };
            result = self.delete(room, *author).await;
            let outcome =
                if result.is_ok() { AccountInput::Finished(vec![*token]) } else { AccountInput::Abandoned(*token) };
            match Box::pin(self.account.apply(outcome)).await {
                Ok(_) => {}
                Err(AccountError::Unwritable(cause)) => return Err(NodeError::DeletionUnsaved(cause).into()),
                Err(error) => return Err(error.into()),
            }
            let is_last = last.is_some_and(|last| last.token == *token);
            if !is_last && let Err(error) = &result {
                let shown = account.rooms.shown(room.expose());
                let message = format!("an interrupted `forget` in {shown} is not finished, so repeat it: {error}");
                self.events.warn(error.code(), message);
            }
        }
        result
    }

    async fn delete(&self, room: &SecretName, author: Option<AuthorId>) -> Result<u64, RoomError> {
        let account = self.account.read();
        let full_name = room.expose();
        let alias = account.rooms.alias(full_name);
        let stays_open = account.outlasts_forgetting(room.topic);
        let last_line = if stays_open { Box::pin(self.last_line(&alias)).await } else { None };
        let closed = self.opener.close_unreported(&alias).await;
        // A copy of a file is kept under the room through which it was fetched, which may be a successor. When a whole
        // room is erased, `forget` removes the copies under the room itself.
        let mut fetched_through = account.rooms.later(room.topic);
        if author.is_some() {
            fetched_through.push(full_name.clone());
        }
        let copies_removed = self.files.remove_shared(full_name, author, &fetched_through).await;
        let mut rooms_to_reload: Vec<RoomName> =
            self.rooms.successors(room.topic).iter().map(|slot| slot.name.clone()).collect();
        let deleted = if let Some(author) = author {
            let thinned = self.thin(full_name, author, copies_removed).await;
            let was_open = closed.is_some();
            if was_open {
                self.opener.open(&alias).await?;
            }
            rooms_to_reload.push(alias);
            thinned
        } else {
            if let Some(slot) = closed {
                self.events.emit(slot.event());
            }
            self.rooms.registry().forget_own_posts(&alias);
            let was_stored = self.forget(room, copies_removed).await?;
            let shown = account.rooms.shown(full_name);
            let forgotten = self.state.change(StateChange::Forgotten(shown));
            if stays_open {
                Box::pin(self.receive_closed(&alias, last_line)).await?;
            }
            match forgotten {
                Ok(()) => Ok(u64::from(was_stored)),
                Err(error) => Err(error.into()),
            }
        };
        for room in rooms_to_reload {
            self.events.emit(Update::Line { room, change: Change::Reload });
        }
        deleted
    }

    /// The key of a room's newest line. `None` also if the room cannot be read, which must not prevent its erasure.
    async fn last_line(&self, alias: &RoomName) -> Option<Key> {
        let room = self.opener.open(alias).await.ok()?;
        let lines = room.lines(Page::Newest(1)).await.ok()?;
        lines.last().filter(|line| !line.future).map(|line| line.key)
    }

    /// Opens an erased group message again, but off the user's list. Only a line after `last_line` puts it back.
    async fn receive_closed(&self, alias: &RoomName, last_line: Option<Key>) -> Result<(), RoomError> {
        if let Some(up_to) = last_line {
            self.state.change(StateChange::Read { room: alias.clone(), up_to })?;
            self.state.change(StateChange::Seen { room: alias.clone(), up_to })?;
        }
        self.state.change(StateChange::Closed { room: alias.clone(), closed: true })?;
        self.opener.open(alias).await?;
        Ok(())
    }

    /// Deletes an author's messages, if the copies of their files are gone. Returns how many were deleted.
    async fn thin(
        &self,
        full_name: &RoomName,
        author: AuthorId,
        copies_removed: Result<(), FileError>,
    ) -> Result<u64, RoomError> {
        let number = self.store.find_room(full_name).await?;
        copies_removed.map_err(NodeError::FilesRemain)?;
        let Some(number) = number else { return Ok(0) };
        Ok(self.store.thin(number, author, self.account.me()).await?)
    }

    /// Deletes a room's own copies of files, and if all copies are gone, its history and homes. Returns whether it was stored.
    async fn forget(&self, room: &SecretName, copies_removed: Result<(), FileError>) -> Result<bool, RoomError> {
        let own_copies_removed = self.files.forget(room.topic).await;
        copies_removed.and(own_copies_removed).map_err(NodeError::FilesRemain)?;
        self.periods.erase_all(room.expose()).await?;
        let was_stored = self.store.forget(room.expose().clone()).await?;
        self.public_rooms.edit(|homes| homes.rooms.remove(&room.topic).is_some());
        Ok(was_stored)
    }
}
