//! The own room: the user's conversation with themselves, which only their devices enter.

use distchat_crdt::{RoomName, Signer};

use super::{
    Private,
    directory::{Entry, NOTES, Partner},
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
                entries.add(NOTES, Entry { partner, ..Entry::joined(name) });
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

#[cfg(test)]
mod tests {
    use distchat_crdt::Keypair;

    use super::*;
    use crate::Post;

    #[tokio::test]
    async fn contact_that_a_release_has_called_me_stays_a_conversation() {
        let directory = tempfile::TempDir::new().unwrap();
        let start = async || {
            Node::builder().data_dir(directory.path()).conversations(true).offline(true).start().await.unwrap()
        };
        let (node, other) = (start().await, Keypair::from_seed([2; 32]).author());
        let name = node.0.private.key.conversation(other).unwrap().name().clone();
        let entry = Entry { partner: Some(Partner::new(other, Standing::Accepted)), ..Entry::joined(name) };
        let alias = node.0.private.directory.change(|entries| entries.add(NOTES, entry)).await.unwrap();
        node.shutdown().await;

        let node = start().await;
        for (room, is_hidden) in
            [(node.open_room(&alias).await.unwrap(), false), (node.own_room().await.unwrap(), true)]
        {
            room.post(&Post::text("hello")).await.unwrap();
            assert_eq!(node.state().is_hidden(&room.info()), is_hidden, "{}", room.name());
        }
        assert_eq!((alias.as_str(), node.contacts()[0].author), ("dm/me", other));
        node.shutdown().await;
    }
}
