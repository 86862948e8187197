//! Telling apart people of the same name, and recognising those who have left a team.

use std::collections::BTreeSet;

use distchat_crdt::{AuthorId, RoomName};

use crate::{
    account::{Account, contacts, members, observed::Observed, teams::colleagues},
    model::{error::RoomError, private::Acquaintance},
    node::Node,
};

impl Node {
    /// Everybody whom a nick may mean in an invitation. If they are several, [`Node::find_person`] refuses it.
    ///
    /// A nick that is bound to a key means that key, and the members of the user's teams who go by it. Any other nick
    /// means all who go by it in the user's rooms.
    ///
    /// # Errors
    /// If the history cannot be read or the node has shut down.
    pub async fn people_called(&self, nick: &str) -> Result<Vec<AuthorId>, RoomError> {
        let people = self.inner.observer.people(None).await?;
        Ok(contacts::people_called(&self.inner.account.read(), nick, &people))
    }

    /// Says from where the user knows each of these authors.
    ///
    /// # Errors
    /// As for [`Node::people_called`].
    pub async fn acquaintances(&self, authors: &[AuthorId]) -> Result<Vec<Acquaintance>, RoomError> {
        let observed = self.inner.observer.all().await?;
        let account = self.inner.account.read();
        Ok(authors.iter().map(|author| colleagues::describe(&account, &observed, *author)).collect())
    }

    /// The people who have left a team of the user, or were removed from it. For retired keys, see [`Node::retirements`].
    ///
    /// With a room, only those who are in that conversation or private room, or are invited to it. A public room and a
    /// team's room have none.
    ///
    /// # Errors
    /// As for [`Node::people_called`].
    pub async fn former_colleagues(&self, room: Option<&RoomName>) -> Result<Vec<Acquaintance>, RoomError> {
        let account = self.inner.account.read();
        let mut former = colleagues::former(&account);
        former.retain(|author| !self.inner.shared.retirements.has(author));
        if let Some(room) = room {
            former.retain(|author| may_read(&account, room, *author));
        }
        // Front ends ask often, so the history is read only if it can matter.
        if former.is_empty() {
            return Ok(Vec::new());
        }

        let observed = self.inner.observer.all().await?;
        if let Some(room) = room {
            let readers = readers(&account, &observed, room);
            former.retain(|author| readers.contains(author));
        }
        Ok(former.into_iter().map(|author| colleagues::describe(&account, &observed, author)).collect())
    }
}

/// Whether an author may be among a room's [`readers`], as far as the account alone can tell.
fn may_read(account: &Account, room: &RoomName, author: AuthorId) -> bool {
    if room.is_public() || room.team().is_some() {
        return false;
    }
    // The account knows a conversation's partner, but not the members of a private room.
    let contact = account.rooms.find(room).and_then(|entry| entry.contact());
    contact.is_none_or(|contact| contact.author == author)
}

fn readers(account: &Account, observed: &Observed, room: &RoomName) -> BTreeSet<AuthorId> {
    if room.is_conversation() {
        // A conversation can also be named by its partner's key.
        let partner = contacts::look_up(account, room.as_str(), &observed.people, &[]);
        return partner.into_iter().map(|partner| partner.author).collect();
    }
    let Some(entry) = account.rooms.find(room) else { return BTreeSet::new() };
    // With nobody removed or added, the candidates for a successor are all members and invitees.
    members::candidates(account, observed, entry.topic(), &[], &[]).into_keys().collect()
}
