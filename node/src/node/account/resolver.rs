//! Turns any name of a room into its alias, and opens the room. A full name that the account lacks is added to it.

use std::sync::Arc;

use distchat_crdt::{AuthorId, RoomName, RoomRef, private::CONVERSATION};

use super::{Committer, Contacts};
use crate::{
    account::{AccountInput, contacts::ContactInput},
    model::{error::RoomError, private::PrivateError, team::TeamError},
    node::{
        account_file::AccountFile,
        error::NodeError,
        observer::Observer,
        opening::{Opener, Turns},
        wiring::Wiring,
    },
    room::Room,
};

pub(in crate::node) struct Resolver {
    account: Arc<AccountFile>,
    committer: Arc<Committer>,
    contacts: Arc<Contacts>,
    observer: Arc<Observer>,
    opener: Arc<Opener>,
    turns: Turns,
}

impl Resolver {
    pub(super) fn new(
        wiring: &Wiring,
        opener: &Arc<Opener>,
        committer: &Arc<Committer>,
        contacts: &Arc<Contacts>,
    ) -> Self {
        Self {
            account: wiring.account.clone(),
            committer: committer.clone(),
            contacts: contacts.clone(),
            observer: wiring.observer.clone(),
            opener: opener.clone(),
            turns: wiring.turns.clone(),
        }
    }

    /// See [`crate::Node::resolve`].
    pub(in crate::node) async fn resolve(
        &self,
        name: &RoomName,
        authors: &[AuthorId],
    ) -> Result<RoomName, PrivateError> {
        let account = self.account.read();
        if let Some(entry) = account.rooms.find(name) {
            return Ok(entry.alias.name());
        }
        if let Some(team) = name.team() {
            // The account has no such room. These checks only choose the most helpful error.
            let record = account.teams.find(team)?;
            record.check_member(account.me)?;
            return Err(TeamError::UnknownRoom(name.clone()).into());
        }
        match name.to_ref() {
            RoomRef::Public(_) => Ok(name.clone()),
            RoomRef::Secret => self.adopt(name, authors).await,
            RoomRef::Direct(who) => {
                let contact = self.contacts.address(who).await?;
                Ok(contact.room)
            }
            RoomRef::Private(label) => {
                let entry = account.rooms.relabelled(label).ok_or(PrivateError::UnknownRoom(name.clone()))?;
                Ok(entry.alias.name())
            }
        }
    }

    /// Gives a full name an alias.
    async fn adopt(&self, full_name: &RoomName, authors: &[AuthorId]) -> Result<RoomName, PrivateError> {
        let is_own_room = self.account.key().own_room().as_ref() == Some(full_name);
        if is_own_room {
            let contact = self.contacts.change(ContactInput::Notes).await?;
            return Ok(contact.room);
        }
        if full_name.label() == CONVERSATION {
            let contact = self.contacts.restore(full_name, authors).await?;
            return Ok(contact.room);
        }
        let observed = self.observer.all().await?;
        let entry = self.committer.commit_room(AccountInput::Adopt(full_name.clone().into(), observed)).await?;
        Ok(entry.alias.name())
    }

    /// See [`crate::Node::open_room`].
    pub(in crate::node) async fn open_room(&self, name: &RoomName) -> Result<Room, RoomError> {
        let mut alias = self.account.read().rooms.alias(name);
        let is_unknown_full_name = alias.is_secret();
        if is_unknown_full_name {
            // Resolving adds the room to the account, without which it cannot be opened.
            alias = Box::pin(self.resolve(name, &[])).await.map_err(NodeError::NoAlias)?;
        }
        let opener = self.opener.clone();
        // The alias serves only for the error: it may pass to a successor before this call has its turn.
        let name = name.clone();
        let opening = Box::pin(async move { opener.open(&name).await });
        let opened = self.turns.run(opening).await;
        opened.unwrap_or(Err(RoomError::Crashed(alias)))
    }
}
