//! Finds people by name, and changes the account's contacts.

use std::{collections::BTreeSet, sync::Arc};

use distchat_crdt::{AuthorId, RoomName};

use super::Committer;
use crate::{
    account::{
        AccountInput,
        contacts::{self, ContactInput, FoundPerson},
        observed::People,
    },
    model::private::{Contact, PrivateError},
    net::Pins,
    node::{account_file::AccountFile, observer::Observer, wiring::Wiring},
    room::Retirements,
};

pub(in crate::node) struct Contacts {
    account: Arc<AccountFile>,
    committer: Arc<Committer>,
    observer: Arc<Observer>,
    pins: Arc<Pins>,
    retirements: Arc<Retirements>,
}

impl Contacts {
    pub(super) fn new(wiring: &Wiring, committer: &Arc<Committer>) -> Self {
        Self {
            account: wiring.account.clone(),
            committer: committer.clone(),
            observer: wiring.observer.clone(),
            pins: wiring.shared.pins.clone(),
            retirements: wiring.shared.retirements.clone(),
        }
    }

    /// Finds a person, and changes nothing. Also returns the people among whom they were found.
    pub(in crate::node) async fn look_up(&self, who: &str) -> Result<(FoundPerson, People), PrivateError> {
        let people = self.observer.people(None).await?;
        // Digits may also stand for a connected author, or for a key that replaces a retired one.
        let mut keys = self.pins.authors();
        for retirement in self.retirements.all() {
            keys.extend(retirement.offered);
        }
        let found = contacts::look_up(&self.account.read(), who, &people, &keys)?;
        Ok((found, people))
    }

    /// See [`crate::Node::contact`].
    pub(in crate::node) async fn address(&self, who: &str) -> Result<Contact, PrivateError> {
        let (found, people) = self.look_up(who).await?;
        if found.is_notes {
            return self.change(ContactInput::Notes).await;
        }
        let namesakes = contacts::others_called(&self.account.read(), found.author, who, &people);
        let contact = self.change(ContactInput::Address(found, people)).await?;
        Ok(Contact { namesakes, ..contact })
    }

    pub(in crate::node) async fn change(&self, input: ContactInput) -> Result<Contact, PrivateError> {
        let entry = self.committer.commit_room(AccountInput::Contact(input)).await?;
        entry.contact().ok_or(PrivateError::ForeignConversation)
    }

    /// Like [`Self::change`], for an author who may not be a contact yet. A new contact comes with its namesakes.
    pub(in crate::node) async fn change_author(
        &self,
        author: AuthorId,
        input: impl FnOnce(AuthorId, People) -> ContactInput,
    ) -> Result<Contact, PrivateError> {
        let people = Box::pin(self.observer.people_for(author)).await?;
        let namesakes = match people.nick_in_rooms(author) {
            Some(nick) => contacts::others_called(&self.account.read(), author, &nick, &people),
            None => Vec::new(),
        };
        let contact = self.change(input(author, people)).await?;
        Ok(Contact { namesakes, ..contact })
    }

    /// Adds a conversation that the account lacks. Its name does not tell the other author, so each known author, and
    /// each of `authors`, is tried.
    pub(super) async fn restore(&self, name: &RoomName, authors: &[AuthorId]) -> Result<Contact, PrivateError> {
        let people = self.observer.people(None).await?;
        let mut candidates: BTreeSet<AuthorId> = people.authors().collect();
        candidates.extend(authors);
        let key = self.account.key().clone();
        let name = name.clone();
        let is_partner =
            move |author: &AuthorId| key.conversation(*author).is_some_and(|conversation| *conversation.name() == name);
        let found = tokio::task::spawn_blocking(move || candidates.into_iter().find(is_partner)).await;
        let Ok(Some(partner)) = found else { return Err(PrivateError::ForeignConversation) };
        self.change(ContactInput::Restore(partner, people)).await
    }
}
