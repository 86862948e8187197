//! Telling apart people of the same name, and recognising those who have left a team.

use distchat_crdt::{AuthorId, RoomName};

use crate::{
    account::teams::colleagues,
    model::{
        error::RoomError,
        private::{Acquaintance, WrongReader},
    },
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
    /// With a room, only its [wrong readers](Node::wrong_readers). Their names and [`Acquaintance::rooms`] may be half a
    /// minute old.
    ///
    /// # Errors
    /// If the history cannot be read or the node has shut down.
    pub async fn former_colleagues(&self, room: Option<&RoomName>) -> Result<Vec<Acquaintance>, RoomError> {
        let account = self.inner.account.read();
        let mut former = colleagues::former(&account);
        former.retain(|author| !self.inner.shared.retirements.has(author));
        if let Some(room) = room {
            let readers = self.wrong_readers(room);
            former.retain(|author| readers.iter().any(|reader| reader.person.author == *author));
        }
        // Front ends ask often, so the history is read only if it can matter.
        if former.is_empty() {
            return Ok(Vec::new());
        }
        let observed = self.inner.observer.recent().await?;
        Ok(former.into_iter().map(|author| colleagues::describe(&account, &observed, author, now_ms())).collect())
    }

    /// Those who can read a conversation, or a private room outside of teams, although they have left the user's team, have
    /// a retired key, or have failed verification. The room refuses posts and invitations until the user has removed or
    /// [dismissed](Node::dismiss_moves) them.
    pub fn wrong_readers(&self, room: &RoomName) -> Vec<WrongReader> {
        let account = self.inner.account.read();
        let Some(entry) = account.rooms.find(room) else { return Vec::new() };
        self.inner.shared.wrong_readers(entry.topic())
    }
}
