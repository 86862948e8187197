//! Private rooms and conversations.
//!
//! The [`directory`] has their aliases. [`rooms`] and [`contacts`] are what users do with them. [`rebinding`] moves a
//! name to another key. [`successors`] replace rooms, [`moves`] tell the other members of that, and a successor shows the
//! [`earlier`] ones. Two tasks run
//! conversations: the [`reception`] learns who the peers are, and the [`courier`] sends and opens envelopes. The user's devices share
//! the [`own_room`], and in it the [`decisions`] about all of this. [`relays`] carry private rooms across the internet.

mod contacts;
mod courier;
mod decisions;
mod directory;
mod earlier;
mod moves;
mod own_room;
mod people;
mod rebinding;
mod reception;
mod relays;
mod rooms;
mod successors;

use std::{
    sync::{Arc, OnceLock},
    time::Duration,
};

use distchat_crdt::{AuthorId, RoomId, RoomName, RoomRef, private::CONVERSATION};
use tokio_util::{sync::CancellationToken, task::TaskTracker};

pub(super) use self::directory::Directory;
use self::directory::Entry;
use super::{Node, author_key::AuthorKey};
use crate::{
    model::{
        error::RoomError,
        event::Event,
        private::{PrivateError, Standing},
    },
    room::{Access, Room},
    util::restart,
};

/// How long a shutdown waits for the last envelopes.
const LAST_ENVELOPES: Duration = Duration::from_secs(2);

/// A node's part for private rooms and conversations.
pub(super) struct Private {
    pub(super) directory: Directory,
    key: Arc<AuthorKey>,
    conversations: bool,
    envelopes: bool,
    /// Held while the outbox is worked on, so that no message is sealed twice.
    outbox: tokio::sync::Mutex<()>,
    /// The invitations and moves that had come before the start. Users ask for these; later ones are reported.
    reported_before: OnceLock<courier::Reported>,
    relays: relays::Relays,
    tasks: TaskTracker,
    stop: CancellationToken,
}

impl Private {
    pub(super) fn new(directory: Directory, key: Arc<AuthorKey>, conversations: bool, envelopes: bool) -> Self {
        let (outbox, reported_before, relays, tasks, stop) = Default::default();
        Self { directory, key, conversations, envelopes, outbox, reported_before, relays, tasks, stop }
    }

    pub(super) fn has_conversations(&self) -> bool {
        self.conversations
    }

    pub(super) fn key(&self) -> &AuthorKey {
        &self.key
    }
}

impl Node {
    /// Returns the name under which this node reports a room. That of a public room stays as it is.
    ///
    /// The full name of a private room gets an alias. `dm/WHO` is looked up with [`Node::contact`]. For the full name of a
    /// conversation, the other author must be known in this profile, or be among `authors`.
    ///
    /// # Errors
    /// If the alias, the person or the other author is unknown, or the alias cannot be saved.
    pub async fn resolve(&self, name: &RoomName, authors: &[AuthorId]) -> Result<RoomName, PrivateError> {
        let directory = &self.0.private.directory;
        let name = directory.alias(name);
        match name.to_ref() {
            RoomRef::Public(_) => Ok(name),
            RoomRef::Secret if self.0.private.key.own_room().as_ref() == Some(&name) => {
                Ok(self.own_contact().await?.room)
            }
            RoomRef::Secret if name.label() == CONVERSATION => self.restore_conversation(&name, authors).await,
            RoomRef::Secret => Ok(Box::pin(self.add_private(name)).await?),
            _ if directory.read().rooms.contains_key(&name) => Ok(name),
            RoomRef::Direct(who) => Ok(self.contact(who).await?.room),
            RoomRef::Private(label) => {
                directory.read().relabelled(label).ok_or(PrivateError::UnknownRoom(name.clone()))
            }
        }
    }

    /// [Resolves](Node::resolve) a name, and opens the room. A private room or a conversation is also opened at every
    /// later start, until it is left.
    ///
    /// # Errors
    /// As for [`Node::resolve`] and [`Node::open_room`].
    pub async fn join(&self, name: &RoomName) -> Result<Room, PrivateError> {
        if name.is_public() {
            self.0.homes.book.set_left(RoomId::of(name).topic(), false);
            return Ok(self.open_room(name).await?);
        }
        let name = self.resolve(name, &[]).await?;
        self.0.private.directory.edit(&name, |entry| entry.joined = true).await?;
        Ok(self.open_room(&name).await?)
    }

    /// Finds out what a room that is being opened is, and who may enter it.
    pub(super) async fn access(&self, alias: RoomName) -> Result<Access, RoomError> {
        let (directory, entries) = (&self.0.private.directory, self.0.private.directory.read());
        let mut access =
            Access::new(alias.clone(), directory.full_name(&alias).into()).after(directory.earlier(&alias));
        access.is_thinned = entries.thinned.contains(&RoomId::of(access.full_name.expose()).topic());
        if !alias.is_alias() {
            return Ok(access);
        }
        let entry = entries.rooms.get(&alias).cloned();
        let Entry { replaced_ms, partner, .. } = entry.ok_or(RoomError::Left(alias))?;
        access.is_replaced = replaced_ms.is_some();
        access.nick = self.people(Some(self.author())).await?.nick_of(self.author());
        let Some(partner) = partner else { return Ok(access) };
        access.partner_nick = self.people(Some(partner.author)).await?.in_rooms().nick_of(partner.author);
        Ok(access.between(self.author(), partner.author, partner.standing))
    }

    /// Opens the rooms that are joined, and starts the tasks of conversations.
    pub(super) async fn resume_private(&self) {
        let private = &self.0.private;
        // They have no alias if release 0.4 has stored them, or the directory was lost. A history that cannot be read is
        // reported when a room is opened.
        for name in self.0.shared.store.secret_rooms().await.unwrap_or_default() {
            if let Err(error) = self.resolve(&name, &[]).await {
                tracing::warn!(room = %name, %error, "a private room has no alias");
            }
        }
        for (alias, entry) in private.directory.read().current() {
            if !entry.joined && entry.invited_before.is_none() {
                self.note_invitations(alias).await;
            }
        }
        let pending = self.pending().await.unwrap_or_default();
        let moves = self.marked_moves(&pending).await.unwrap_or_default();
        let proposals = self.relay_proposals().await.unwrap_or_default();
        private.reported_before.get_or_init(|| courier::Reported::of(&pending, &moves, &proposals));
        for (alias, entry) in &private.directory.read().rooms {
            let is_wanted =
                entry.partner.as_ref().is_none_or(|with| private.conversations && with.standing != Standing::Blocked);
            if entry.is_joined()
                && is_wanted
                && let Err(error) = self.open_room(alias).await
            {
                self.warn(error.code(), format!("{alias} cannot be opened: {error}"));
            }
        }
        if private.conversations || self.0.shared.network.home_gate().is_some() {
            self.supervise("reception of direct messages", reception::run);
        }
        if private.conversations {
            self.supervise("courier of direct messages", courier::run);
        }
    }

    pub(super) fn start_relays(&self) {
        self.supervise("exchange with relays", relays::run);
    }

    /// Ends the tasks of conversations, and seals what is not delivered.
    pub(super) async fn stop_private(&self) {
        let private = &self.0.private;
        // The courier is not interrupted between posting an envelope and noting that.
        let idle = tokio::time::timeout(LAST_ENVELOPES, private.outbox.lock()).await;
        private.stop.cancel();
        private.tasks.close();
        private.tasks.wait().await;
        drop(idle);
        match tokio::time::timeout(LAST_ENVELOPES, self.send_envelopes(courier::Urgency::Now)).await {
            Ok(Ok(_)) => {}
            failed => tracing::warn!(?failed, "direct messages stay in the outbox until the next start"),
        }
        let depositing = Box::pin(async { while self.mail_round(false).await {} });
        if tokio::time::timeout(LAST_ENVELOPES, depositing).await.is_err() {
            tracing::warn!("messages for a relay stay in the outbox until the next start");
        }
    }

    /// Runs a task until the shutdown, and restarts it like a room if it crashes.
    pub(super) fn supervise<F: Future<Output = ()> + Send + 'static>(&self, name: &'static str, task: fn(Node) -> F) {
        let (node, stop) = (self.clone(), self.0.private.stop.clone());
        self.0.private.tasks.spawn(stop.run_until_cancelled_owned(async move {
            if !restart::keep(name, || task(node.clone())).await {
                let message = format!("the {name} keeps crashing: restart the node; nothing is lost");
                node.warn("conversations-stopped", message);
            }
        }));
    }

    pub(super) fn warn(&self, code: &'static str, message: String) {
        self.0.shared.events.emit(Event::Warning { code: code.into(), message });
    }
}
