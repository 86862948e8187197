//! Telling apart people of the same name, and recognising those who have left a team.

use std::collections::BTreeSet;

use distchat_crdt::{AuthorId, RoomName};

use crate::{
    account::{Account, contacts, members, observed::Observed, teams::colleagues},
    model::{error::RoomError, private::Acquaintance},
    node::Node,
    util::time::now_ms,
};

impl Node {
    /// Says from where the user knows each of these authors.
    ///
    /// # Errors
    /// If the history cannot be read or the node has shut down.
    pub async fn acquaintances(&self, authors: &[AuthorId]) -> Result<Vec<Acquaintance>, RoomError> {
        let observed = self.inner.observer.all().await?;
        let account = self.inner.account.read();
        Ok(authors.iter().map(|author| colleagues::describe(&account, &observed, *author, now_ms())).collect())
    }

    /// The people who have left a team of the user, or were removed from it. For retired keys, see [`Node::retirements`].
    ///
    /// With a room, only those who are in that conversation or private room, or are invited to it. A public room and a
    /// team's room have none. Their names and [`Acquaintance::rooms`] may be half a minute old.
    ///
    /// # Errors
    /// If the history cannot be read or the node has shut down.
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

        let observed = self.inner.observer.recent().await?;
        if let Some(room) = room {
            let mut readers = readers(&account, &observed, room);
            // Somebody may have joined since `observed` was read. Whoever joins writes their name.
            if let Some(entry) = account.rooms.find(room) {
                let named = self.inner.shared.store.named(Some(entry.name.expose().clone())).await?;
                readers.extend(named.iter().map(|named| named.author));
            }
            former.retain(|author| readers.contains(author));
        }
        Ok(former.into_iter().map(|author| colleagues::describe(&account, &observed, author, now_ms())).collect())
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
