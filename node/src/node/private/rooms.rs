//! Private rooms: creating them, invitations, and moving on without a member.

use distchat_crdt::{
    AuthorId, Key, RoomName, kind,
    private::{self, CONVERSATION, MAX_INVITED},
};

use super::directory::{Entries, Entry};
use crate::{
    model::{
        error::RoomError,
        post::Post,
        private::{Contact, Invitation, PrivateError, Standing},
        update::Update,
    },
    node::Node,
    room::Room,
    util::time::now_ms,
};

/// An invitation that is not accepted yet.
pub(super) struct Pending {
    pub(super) key: Key,
    from: Contact,
    content: private::Invitation,
}

fn new_name(label: &str) -> Result<RoomName, PrivateError> {
    let label = RoomName::parse(label).ok().filter(|label| label.as_str() != CONVERSATION);
    label.and_then(|label| private::name(&label, &rand::random())).ok_or(PrivateError::Label)
}

fn entry(full_name: RoomName) -> Entry {
    Entry { full_name, joined: true, replaced_ms: None, partner: None }
}

impl Entries {
    /// Returns the alias of the private room with this mark, unless it has a successor already.
    fn marked(&self, mark: &[u8; 32]) -> Option<RoomName> {
        let is_it = |entry: &Entry| {
            entry.partner.is_none()
                && entry.replaced_ms.is_none()
                && private::Invitation::mark(&entry.full_name) == *mark
        };
        self.rooms.iter().find(|(_, entry)| is_it(entry)).map(|(alias, _)| alias.clone())
    }
}

impl Node {
    /// Creates a private room, and joins it. Its alias is `p/LABEL`, with a number if that is taken.
    ///
    /// # Errors
    /// If the label is too long or `dm`, or the room cannot be opened.
    pub async fn create_private(&self, label: &RoomName) -> Result<Room, PrivateError> {
        self.enter_private(new_name(label.as_str().strip_prefix("p/").unwrap_or(label.as_str()))?).await
    }

    /// Joins a private room by its [full name](Room::full_name). Case, spaces and line breaks do not matter.
    ///
    /// # Errors
    /// If the text has a typo, or the room cannot be opened.
    pub async fn accept(&self, invitation: &str) -> Result<Room, PrivateError> {
        self.enter_private(private::read_name(invitation).ok_or(PrivateError::Invitation)?).await
    }

    /// Sends an author the invitation to a private room, in their conversation.
    ///
    /// # Errors
    /// If the room is not private, the author is blocked, or the invitation cannot be stored.
    pub async fn invite(&self, room: &RoomName, author: AuthorId) -> Result<(), PrivateError> {
        let invitation = private::Invitation { room: self.private_name(room)?, replaces: [0; 32], invited: Vec::new() };
        self.send_invitation(&self.invitee(author).await?, &invitation).await
    }

    /// Moves on from a private room with these members only: creates a successor, and invites them to it.
    ///
    /// The successor takes over the alias. The old room stays readable as `p/LABEL-old`, and refuses new lines.
    ///
    /// # Errors
    /// If the room is not private, a member is blocked, or there are too many: then nothing has changed. If something cannot
    /// be stored, members may lack their invitation, and [`Node::invite`] sends one.
    pub async fn replace_private(&self, room: &RoomName, members: &[AuthorId]) -> Result<Room, PrivateError> {
        let old = self.private_name(room)?;
        if members.len() > MAX_INVITED {
            return Err(PrivateError::TooManyMembers);
        }
        let mut invitees = Vec::new();
        for author in members.iter().filter(|author| **author != self.author()) {
            invitees.push(self.invitee(*author).await?);
        }
        let invitation = private::Invitation {
            room: new_name(private::label(&old).unwrap_or_default())?,
            replaces: private::Invitation::mark(&old),
            invited: invitees.iter().map(|contact| contact.author).collect(),
        };
        let successor = self.follow(&invitation).await?;
        for invitee in &invitees {
            self.send_invitation(invitee, &invitation).await?;
        }
        Ok(successor)
    }

    /// The invitations that have come and were not accepted, oldest first.
    ///
    /// # Errors
    /// If the history cannot be read or the node has shut down.
    pub async fn invitations(&self) -> Result<Vec<Invitation>, RoomError> {
        self.describe(self.pending().await?).await
    }

    /// Joins the room of an [`Invitation`], and accepts the conversation in which it came.
    ///
    /// # Errors
    /// If there is no such invitation, or the room cannot be opened.
    pub async fn accept_invitation(&self, key: Key) -> Result<Room, PrivateError> {
        let pending = self.pending().await?.into_iter().find(|pending| pending.key == key);
        let Pending { from, content, .. } = pending.ok_or(PrivateError::NoInvitation)?;
        self.allow(from.author).await?;
        self.follow(&content).await
    }

    pub(super) async fn pending(&self) -> Result<Vec<Pending>, RoomError> {
        let (stored, directory) = (self.0.shared.store.invitations().await?, &self.0.private.directory);
        let pending = stored.into_iter().filter_map(|(conversation, message)| {
            let from = directory.contact_in(&directory.alias(&conversation))?;
            let content = private::Invitation::read(message.body())?;
            let counts = from.author == message.author() && from.standing != Standing::Blocked;
            (counts && directory.read().alias_of(&content.room).is_none()).then(|| Pending {
                key: message.key(),
                from,
                content,
            })
        });
        let mut pending: Vec<Pending> = pending.collect();
        pending.sort_by_key(|pending| pending.key);
        Ok(pending)
    }

    pub(super) async fn describe(&self, pending: Vec<Pending>) -> Result<Vec<Invitation>, RoomError> {
        if pending.is_empty() {
            return Ok(Vec::new());
        }
        let (people, entries) = (self.people(None).await?, self.0.private.directory.read());
        let invitation = |Pending { key, from, content }| Invitation {
            key,
            via: from.room,
            from: people.person(from.author),
            label: private::label(&content.room).unwrap_or_default().to_owned(),
            replaces: entries.marked(&content.replaces),
            invited: content.invited.iter().map(|author| people.person(*author)).collect(),
        };
        Ok(pending.into_iter().map(invitation).collect())
    }

    /// Gives a private room an alias, unless it has one.
    pub(super) async fn add_private(&self, name: RoomName) -> Result<RoomName, RoomError> {
        let add = |entries: &mut Entries| match entries.alias_of(&name) {
            Some(alias) => alias.clone(),
            None => entries.add(&name.to_string(), entry(name.clone())),
        };
        self.0.private.directory.change(add).await
    }

    /// Joins a private room. A newcomer writes their name, so that they are invited to a successor even if they only read.
    async fn enter_private(&self, name: RoomName) -> Result<Room, PrivateError> {
        let is_new = self.0.private.directory.read().alias_of(&name).is_none();
        let room = self.join(&name).await?;
        if is_new { self.announce_in(room).await } else { Ok(room) }
    }

    async fn announce_in(&self, room: Room) -> Result<Room, PrivateError> {
        room.catch_up().await?;
        let nick = room.info().nick.filter(|nick| crate::room::check_nick(nick).is_ok());
        room.post(&Post::Nick { nick: nick.unwrap_or_else(|| self.author().short()) }).await?;
        Ok(room)
    }

    /// Joins the room of an invitation. If it replaces one of this profile, it takes over that alias, so that nothing is
    /// written to the old room out of habit.
    async fn follow(&self, invitation: &private::Invitation) -> Result<Room, PrivateError> {
        let Some(alias) = self.0.private.directory.read().marked(&invitation.replaces) else {
            return self.enter_private(invitation.room.clone()).await;
        };
        let (node, successor) = (self.clone(), entry(invitation.room.clone()));
        let replacing = self.0.in_turn(async move {
            let swap = |entries: &mut Entries| {
                let old = entries.rooms.insert(alias.clone(), successor)?;
                Some(entries.add(&format!("{alias}-old"), Entry { replaced_ms: Some(now_ms()), joined: true, ..old }))
            };
            let old = node.0.private.directory.change(swap).await?.ok_or_else(|| RoomError::Left(alias.clone()))?;
            let open = node.0.rooms().remove(&alias);
            if let Some(slot) = open {
                node.0.leave_unreported(&slot).await;
            }
            drop(node.0.rooms().recall(&alias));
            node.0.shared.events.emit(Update::Replaced { room: alias.clone(), old: old.clone() });
            node.clone().open(old).await?;
            node.open(alias).await
        });
        self.announce_in(replacing.await.unwrap_or(Err(RoomError::Closed))?).await
    }

    /// Returns the full name of the private room with this alias.
    fn private_name(&self, alias: &RoomName) -> Result<RoomName, PrivateError> {
        if !alias.is_alias() || alias.is_conversation() {
            return Err(PrivateError::NotPrivate(alias.clone()));
        }
        let entries = self.0.private.directory.read();
        Ok(entries.rooms.get(alias).ok_or_else(|| PrivateError::UnknownRoom(alias.clone()))?.full_name.clone())
    }

    async fn invitee(&self, author: AuthorId) -> Result<Contact, PrivateError> {
        let contact = self.add_contact(author, Standing::Accepted).await?;
        if contact.standing == Standing::Blocked { Err(PrivateError::Blocked(contact.room)) } else { Ok(contact) }
    }

    async fn send_invitation(&self, to: &Contact, invitation: &private::Invitation) -> Result<(), PrivateError> {
        self.join(&to.room).await?.write_body(kind::INVITATION, invitation.body()).await?;
        Ok(())
    }
}
