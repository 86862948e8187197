//! What users do with the other authors of conversations.

use distchat_crdt::{AuthorId, Key, RoomName};

use super::courier::Urgency;
use crate::{
    account::{
        contacts::{self, ContactInput},
        rooms::RoomEntry,
    },
    model::{
        error::RoomError,
        private::{Contact, Person, PrivateError, Trust},
    },
    node::Node,
};

impl Node {
    /// The other authors of this profile's conversations, by alias.
    pub fn contacts(&self) -> Vec<Contact> {
        let account = self.inner.account.read();
        let contacts = account.rooms.sorted().into_iter().filter_map(RoomEntry::contact);
        contacts.filter(|contact| contact.author != account.me).collect()
    }

    /// Finds a person by key, by at least 8 first digits of a known key, by the alias of a conversation, or by nick.
    ///
    /// A nick is bound to its key at first use, and means that key until [`Node::rebind`]. Nothing is sent. `me` is the user
    /// themselves, whose conversation only their own devices have.
    ///
    /// # Errors
    /// If nobody fits or several do, the key is not valid, or the contact cannot be saved.
    pub async fn contact(&self, who: &str) -> Result<Contact, PrivateError> {
        self.inner.driver.contacts.address(who).await
    }

    /// Finds a person like [`Node::contact`], but only among [`Node::contacts`], and changes nothing.
    ///
    /// # Errors
    /// If no contact fits, or several people do.
    pub async fn find_contact(&self, who: &str) -> Result<Contact, PrivateError> {
        let (found, _) = self.inner.driver.contacts.look_up(who).await?;
        let account = self.inner.account.read();
        let contact = account.rooms.conversation_with(found.author).and_then(RoomEntry::contact);
        contact.ok_or_else(|| contacts::unknown(who))
    }

    /// Finds the person whom a message or an invitation is for, like [`Node::contact`], but changes nothing. A nick that is
    /// known only from a contact request does not count, because any stranger can choose it.
    ///
    /// A nick that is bound to a colleague or a contact keeps its meaning. Any other must fit only one person. No nick means
    /// a [wrong reader](Node::wrong_readers): that takes their key.
    ///
    /// # Errors
    /// If nobody fits or several do, or the person is a wrong reader, is blocked, or can have no conversation.
    pub async fn find_person(&self, who: &str) -> Result<Person, PrivateError> {
        let (found, people) = self.inner.driver.contacts.look_up(who).await?;
        let account = self.inner.account.read();
        // Writing to a retired key fails anyway, with an error that says how to use the new one.
        if !self.inner.shared.retirements.has(&found.author) {
            found.check_name(&account, who, &people)?;
        }
        found.recipient(&account, who, &people, self.inner.account.keys())
    }

    /// Accepts an author's contact request, or undoes [`Node::block`].
    ///
    /// # Errors
    /// If the key is not valid, or the decision cannot be saved.
    pub async fn allow(&self, author: AuthorId) -> Result<Contact, PrivateError> {
        self.inner.driver.contacts.change_author(author, ContactInput::Allow).await
    }

    /// Refuses an author's direct messages and invitations, also in envelopes, and leaves the conversation. Its history
    /// stays. The author sees only that nothing is delivered.
    ///
    /// # Errors
    /// As for [`Node::allow`].
    pub async fn block(&self, author: AuthorId) -> Result<Contact, PrivateError> {
        let contact = self.inner.driver.contacts.change_author(author, ContactInput::Block).await?;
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
        let input = |author, people| ContactInput::Trust(author, trust, people);
        self.inner.driver.contacts.change_author(author, input).await
    }

    /// Lets a nick mean this author from now on, and accepts their conversation, which takes over the alias `dm/NICK`.
    ///
    /// The conversation that had the alias stays, as `dm/NICK-KEY`, and [`Update::Replaced`](crate::Update::Replaced) says so. Each key keeps its own
    /// [`crate::Trust`]. Nothing is sent.
    ///
    /// # Errors
    /// - The author has no right to the nick. They have one if they go by it, if it has meant them before, or if the
    ///   key that it means now was retired in favour of theirs.
    /// - The author is blocked, or their key is retired.
    /// - The change cannot be saved.
    pub async fn rebind(&self, nick: &str, author: AuthorId) -> Result<Contact, PrivateError> {
        let observed = self.inner.observer.all().await?;
        self.inner.driver.contacts.change(ContactInput::Rebind(nick.to_owned(), author, observed)).await
    }

    /// Opens the envelopes that have arrived, and enters the teams' private rooms to which colleagues have added the user.
    /// Only for the program's short commands: a running node does the same by itself, a moment later.
    ///
    /// # Errors
    /// If the history cannot be used or the node has shut down.
    #[doc(hidden)]
    pub async fn receive_invitations(&self) -> Result<(), RoomError> {
        let store = &self.inner.shared.store;
        store.settle().await?;
        Box::pin(self.inner.private.courier.run_once()).await;
        store.settle().await?;
        self.inner.driver.upkeep.refresh().await.map(drop)
    }

    /// Puts all undelivered direct messages into envelopes now. This is for a program that is about to exit, and can
    /// still wait a moment for others to fetch them.
    ///
    /// An envelope needs a room that the user shares with the addressee. If none is open, a stored one is opened. A
    /// room that the user has left stays closed.
    ///
    /// # Errors
    /// If the history cannot be used, or the common room refuses. The messages are then sent later.
    pub async fn hand_over(&self) -> Result<(), PrivateError> {
        self.inner.private.courier.send_envelopes(Urgency::OpeningRooms).await.map(drop)
    }

    /// Returns the own messages of a conversation that another node carries in an envelope, and that the other author has
    /// not confirmed yet. For that, see [`Room::receipt`](crate::Room::receipt).
    ///
    /// # Errors
    /// If the history cannot be read or the node has shut down.
    pub async fn carried(&self, conversation: &RoomName) -> Result<Vec<Key>, RoomError> {
        let room = self.inner.rooms.require(conversation)?;
        room.carried().await
    }

    /// Whether a conversation has an own message that the other author has not confirmed, and that is not
    /// [carried](Self::carried) either. Invitations count, too.
    ///
    /// # Errors
    /// If the history cannot be read or the node has shut down.
    pub async fn has_uncarried(&self, conversation: &RoomName) -> Result<bool, RoomError> {
        let room = self.inner.rooms.require(conversation)?;
        room.has_uncarried().await
    }
}
