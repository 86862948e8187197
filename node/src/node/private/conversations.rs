//! Opens a conversation by its other author, and begins it if there is none.

use std::sync::Arc;

use distchat_crdt::AuthorId;
use tokio::sync::Mutex;

use crate::{
    account::contacts::ContactInput,
    model::{
        private::{PrivateError, Standing},
        update::{EventHub, Update},
    },
    node::{
        account::{AccountDriver, Contacts, Resolver},
        account_file::AccountFile,
        registry::OpenRooms,
        wiring::Wiring,
    },
    room::Room,
};

pub(in crate::node) struct Conversations {
    /// Held while a stranger is let in, so that their request is reported once.
    admitting: Mutex<()>,
    account: Arc<AccountFile>,
    contacts: Arc<Contacts>,
    resolver: Arc<Resolver>,
    rooms: OpenRooms,
    events: Arc<EventHub>,
}

impl Conversations {
    pub(super) fn new(wiring: &Wiring, driver: &AccountDriver) -> Self {
        Self {
            admitting: Mutex::default(),
            account: wiring.account.clone(),
            contacts: driver.contacts.clone(),
            resolver: driver.resolver.clone(),
            rooms: wiring.rooms.clone(),
            events: wiring.shared.events.clone(),
        }
    }

    /// Opens the conversation with an author who has something to say. If there is none yet, it begins as a request.
    pub(super) async fn admit(&self, author: AuthorId) -> Result<Room, PrivateError> {
        let turn = self.admitting.lock().await;
        let is_new = !self.exists(author);
        let contact = self.contacts.change_author(author, ContactInput::Request).await?;
        if is_new && contact.standing == Standing::Request {
            self.events.emit(Update::Request(contact));
        }
        drop(turn);
        self.open(author).await
    }

    /// Opens the own room: the user's conversation with themselves, which only their devices enter.
    pub(in crate::node) async fn own_room(&self) -> Result<Room, PrivateError> {
        let me = self.account.me();
        if !self.exists(me) {
            self.contacts.change(ContactInput::Notes).await?;
        }
        self.open(me).await
    }

    fn exists(&self, with: AuthorId) -> bool {
        self.account.read().rooms.conversation_with(with).is_some()
    }

    /// Opens a conversation by its full name, because its alias may be changing.
    async fn open(&self, with: AuthorId) -> Result<Room, PrivateError> {
        let full_name = self.account.read().rooms.conversation_with(with).ok_or(PrivateError::Key(with))?.name.secret();
        if let Some(room) = self.rooms.get(full_name.expose()) {
            return Ok(room);
        }
        Ok(self.resolver.open_room(full_name.expose()).await?)
    }
}
