//! What users do with the other authors of conversations.

use std::collections::BTreeSet;

use distchat_crdt::{AuthorId, Key, RoomName};

use super::courier::{self, Urgency};
use crate::{
    account::{
        Input,
        contacts::{self, ContactInput, Found},
        observed::People,
        rooms::Entry,
    },
    model::{
        error::RoomError,
        private::{Contact, Person, PrivateError, Standing, Trust},
        update::Update,
    },
    node::{
        Node,
        account::{commit_room, observe},
    },
    room::Room,
};

impl Node {
    /// The other authors of this profile's conversations, by alias.
    pub fn contacts(&self) -> Vec<Contact> {
        let account = self.0.account.read();
        account.rooms.sorted().into_iter().filter_map(Entry::contact).filter(|it| it.author != account.me).collect()
    }

    /// Finds a person by key, by at least 8 first digits of a known key, by the alias of a conversation, or by nick.
    ///
    /// A nick is bound to its key at first use, and means that key until [`Node::rebind`]. Nothing is sent. `me` is the user
    /// themselves, whose conversation only their own devices have.
    ///
    /// # Errors
    /// If nobody fits or several do, the key is not valid, or the contact cannot be saved.
    pub async fn contact(&self, who: &str) -> Result<Contact, PrivateError> {
        let (found, people) = self.look_up(who).await?;
        if found.is_notes {
            return self.change_contact(ContactInput::Notes).await;
        }
        let namesakes = contacts::others_called(&self.0.account.read(), found.author, who, &people);
        Ok(Contact { namesakes, ..self.change_contact(ContactInput::Address(found, people)).await? })
    }

    /// Finds a person like [`Node::contact`], but only among [`Node::contacts`], and changes nothing.
    ///
    /// # Errors
    /// If no contact fits, or several people do.
    pub async fn find_contact(&self, who: &str) -> Result<Contact, PrivateError> {
        let (found, _) = self.look_up(who).await?;
        self.0.account.read().rooms.with(found.author).and_then(Entry::contact).ok_or_else(|| contacts::unknown(who))
    }

    /// Finds a person for [`Node::invite`] or [`Node::rebind`] like [`Node::contact`], but changes nothing. A nick that is
    /// known only from a request does not count, because any stranger can choose it.
    ///
    /// # Errors
    /// If nobody fits or several do, or the person is blocked or can have no conversation.
    pub async fn find_person(&self, who: &str) -> Result<Person, PrivateError> {
        let (found, people) = self.look_up(who).await?;
        found.invitable(&self.0.account.read(), who, &people, self.0.account.keys())
    }

    async fn look_up(&self, who: &str) -> Result<(Found, People), PrivateError> {
        let (people, mut keys) = (observe::people(self, None).await?, self.0.shared.pins.authors());
        keys.extend(self.retirements().into_iter().flat_map(|retirement| retirement.offered));
        Ok((contacts::look_up(&self.0.account.read(), who, &people, &keys)?, people))
    }

    /// Accepts an author's request, or undoes [`Node::block`].
    ///
    /// # Errors
    /// If the key is not valid, or the decision cannot be saved.
    pub async fn allow(&self, author: AuthorId) -> Result<Contact, PrivateError> {
        self.change_author(author, ContactInput::Allow).await
    }

    /// Refuses an author's direct messages and invitations, also in envelopes, and leaves the conversation. Its history
    /// stays. The author sees only that nothing is delivered.
    ///
    /// # Errors
    /// As for [`Node::allow`].
    pub async fn block(&self, author: AuthorId) -> Result<Contact, PrivateError> {
        let contact = self.change_author(author, ContactInput::Block).await?;
        match self.leave_room(&contact.room).await {
            Ok(()) | Err(RoomError::Left(_)) => Ok(contact),
            Err(error) => Err(error.into()),
        }
    }

    /// Remembers the result of comparing the [safety code](crate::safety_code) with a person.
    ///
    /// # Errors
    /// As for [`Node::allow`].
    pub async fn set_trust(&self, author: AuthorId, trust: Trust) -> Result<Contact, PrivateError> {
        self.change_author(author, |author, people| ContactInput::Trust(author, trust, people)).await
    }

    /// Lets a nick mean this author from now on, and accepts their conversation, which takes over the alias `dm/NICK`.
    ///
    /// The conversation that had the alias stays, as `dm/NICK-KEY`, and [`Update::Replaced`] says so. Each key keeps its own
    /// [`crate::Trust`]. Nothing is sent.
    ///
    /// # Errors
    /// If the author does not go by the nick, has not had it before and was not offered by its retired key,
    /// the author is blocked, or the change cannot be saved.
    pub async fn rebind(&self, nick: &str, author: AuthorId) -> Result<Contact, PrivateError> {
        self.change_contact(ContactInput::Rebind(nick.to_owned(), author, observe::all(self).await?)).await
    }

    /// Seals all undelivered direct messages now, and opens a stored common room for them if none is open, unless it was left. For a program
    /// that is about to exit, and can still wait a moment for others to fetch the envelopes.
    ///
    /// # Errors
    /// If the history cannot be used, or the common room refuses. The messages then stay in the outbox.
    pub async fn hand_over(&self) -> Result<(), PrivateError> {
        courier::send_envelopes(self, Urgency::OpeningRooms).await.map(drop)
    }

    /// Returns the own messages of a conversation that another node carries in an envelope, and that the other author has
    /// not confirmed yet. For that, see [`Room::receipt`].
    ///
    /// # Errors
    /// If the history cannot be read or the node has shut down.
    pub async fn carried(&self, conversation: &RoomName) -> Result<Vec<Key>, RoomError> {
        self.room(conversation).ok_or_else(|| RoomError::Left(conversation.clone()))?.carried().await
    }

    pub(super) async fn change_contact(&self, input: ContactInput) -> Result<Contact, PrivateError> {
        commit_room(self, Input::Contact(input)).await?.contact().ok_or(PrivateError::ForeignConversation)
    }

    /// A new contact comes with its namesakes.
    async fn change_author(
        &self,
        author: AuthorId,
        input: impl FnOnce(AuthorId, People) -> ContactInput,
    ) -> Result<Contact, PrivateError> {
        let people = Box::pin(observe::people_for(self, author)).await?;
        let others = |nick: String| contacts::others_called(&self.0.account.read(), author, &nick, &people);
        let namesakes = people.nick_in_rooms(author).map(others).unwrap_or_default();
        Ok(Contact { namesakes, ..self.change_contact(input(author, people)).await? })
    }

    /// Opens a conversation by its full name, because its alias may be changing.
    async fn open_conversation(&self, with: AuthorId) -> Result<Room, PrivateError> {
        let name = self.0.account.read().rooms.with(with).ok_or(PrivateError::Key(with))?.name.secret();
        Ok(match self.room(name.expose()) {
            Some(room) => room,
            None => self.open_room(name.expose()).await?,
        })
    }

    /// Opens the conversation with an author who has something to say. If there is none yet, it begins as a request.
    pub(super) async fn admit(&self, author: AuthorId) -> Result<Room, PrivateError> {
        let turn = self.0.private.admitting.lock().await;
        let is_new = self.0.account.read().rooms.with(author).is_none();
        let contact = self.change_author(author, ContactInput::Request).await?;
        if is_new && contact.standing == Standing::Request {
            self.hub().emit(Update::Request(contact));
        }
        drop(turn);
        self.open_conversation(author).await
    }

    /// Opens the own room: the user's conversation with themselves, which only their devices enter.
    pub(in crate::node) async fn own_room(&self) -> Result<Room, PrivateError> {
        if self.0.account.read().rooms.with(self.author()).is_none() {
            self.change_contact(ContactInput::Notes).await?;
        }
        self.open_conversation(self.author()).await
    }

    /// Finds the other author of a conversation that has no alias.
    pub(super) async fn restore_conversation(
        &self,
        name: &RoomName,
        authors: &[AuthorId],
    ) -> Result<Contact, PrivateError> {
        let people = observe::people(self, None).await?;
        let candidates: BTreeSet<AuthorId> = people.authors().chain(authors.iter().copied()).collect();
        let (key, name) = (self.0.account.key.clone(), name.clone());
        let is_partner = move |author: &AuthorId| key.conversation(*author).is_some_and(|with| *with.name() == name);
        let found = tokio::task::spawn_blocking(move || candidates.into_iter().find(is_partner)).await;
        let partner = found.ok().flatten().ok_or(PrivateError::ForeignConversation)?;
        self.change_contact(ContactInput::Restore(partner, people)).await
    }
}
