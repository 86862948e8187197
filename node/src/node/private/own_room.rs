//! The own room: the user's conversation with themselves, which only their devices enter.

use distchat_crdt::{RoomName, Signer};

use super::{
    Private,
    directory::{Entry, Partner},
};
use crate::{
    model::private::{Contact, PrivateError, Standing, Trust},
    node::Node,
    room::Room,
};

impl Private {
    /// Returns the own room's alias, if it has one. That is `dm/me`, unless an older release has given that to a contact.
    pub(in crate::node) fn own_alias(&self) -> Option<RoomName> {
        self.directory.read().contact_of(self.key.author()).map(|contact| contact.room)
    }
}

impl Node {
    /// Returns the user as their own contact. The first call adds the own room.
    pub(super) async fn own_contact(&self) -> Result<Contact, PrivateError> {
        let (private, author) = (&self.0.private, self.author());
        if let Some(contact) = private.directory.read().contact_of(author) {
            return Ok(contact);
        }
        let name = private.key.own_room().filter(|_| private.conversations).ok_or(PrivateError::Off)?;
        let partner = Some(Partner { trust: Trust::Verified, ..Partner::new(author, Standing::Accepted) });
        let added = private.directory.change(|entries| {
            if entries.alias_of(&name).is_none() {
                entries.add("dm/me", Entry { partner, ..Entry::joined(name) });
            }
            entries.contact_of(author)
        });
        added.await?.ok_or(PrivateError::Key(author))
    }

    /// Opens the own room.
    pub(in crate::node) async fn own_room(&self) -> Result<Room, PrivateError> {
        let alias = self.own_contact().await?.room;
        Ok(match self.room(&alias) {
            Some(room) => room,
            None => self.open_room(&alias).await?,
        })
    }
}
