//! Private rooms: creating them, and invitations.

use distchat_crdt::{
    AuthorId, Key, RoomName, kind,
    private::{self, CONVERSATION, Lifetime, MAX_INVITED, Moved},
    relay::{RelayAddress, Via},
};

use super::{directory::Entry, successors::Relation};
use crate::{
    model::{
        error::RoomError,
        post::Post,
        private::{Contact, Invitation, PrivateError, Standing},
    },
    node::Node,
    room::Room,
};

/// How many declined invitations are remembered for a conversation. This is more than the store returns.
const DECLINED: usize = 128;

/// An invitation that is not accepted yet.
pub(super) struct Pending {
    pub(super) key: Key,
    pub(super) from: Contact,
    pub(super) content: private::Invitation,
    pub(super) relation: Option<Relation>,
    pub(super) relay: Option<RelayAddress>,
}

/// Reads a label as users give it: `team` or `p/team`.
pub(super) fn label_of(label: &RoomName) -> Result<RoomName, PrivateError> {
    let label = RoomName::parse(if label.is_private() { label.label() } else { label.as_str() });
    label.ok().filter(|label| label.as_str() != CONVERSATION).ok_or(PrivateError::Label)
}

pub(super) fn new_name(label: &RoomName, lifetime: Option<Lifetime>) -> Result<RoomName, PrivateError> {
    private::name_with(&label_of(label)?, lifetime, &rand::random()).ok_or(PrivateError::Label)
}

impl Node {
    /// Creates a private room, and joins it. Its alias is `p/LABEL`, with a number if that is taken.
    ///
    /// # Errors
    /// If the label is too long or `dm`, or the room cannot be opened.
    pub async fn create_private(&self, label: &RoomName) -> Result<Room, PrivateError> {
        self.enter_private(&new_name(label, None)?, &[0; 32]).await
    }

    /// Like [`Node::create_private`], for a room that forgets. A line leaves all views when its lifetime is over, and its
    /// members' disks at most a quarter of that later, or when their nodes next start. The lifetime cannot be changed.
    ///
    /// # Errors
    /// As for [`Node::create_private`], and if 20 such rooms are open.
    pub async fn create_forgetting(&self, label: &RoomName, lifetime: Lifetime) -> Result<Room, PrivateError> {
        self.0.check_forgetting_limit()?;
        self.enter_private(&new_name(label, Some(lifetime))?, &[0; 32]).await
    }

    /// Joins a private room by its [invitation](Node::invitation). Case, spaces and line breaks do not matter. A successor takes
    /// over the alias of the room that it replaces.
    ///
    /// # Errors
    /// If the text has a typo, or the room cannot be opened.
    pub async fn accept(&self, invitation: &str) -> Result<Room, PrivateError> {
        // A label may have an `@`, too.
        let (name, relay) = match (private::read_name(invitation), invitation.rsplit_once('@')) {
            (None, Some((name, relay))) => (private::read_name(name), Some(relay)),
            (name, _) => (name, None),
        };
        let name = name.ok_or(PrivateError::Invitation)?;
        self.enter_via(&name, &self.replaced_by(&name).await?, relay.map(str::parse).transpose()?).await
    }

    async fn enter_via(
        &self,
        name: &RoomName,
        replaces: &[u8; 32],
        relay: Option<RelayAddress>,
    ) -> Result<Room, PrivateError> {
        self.check_relay(Some(&self.0.private.directory.alias(name)), relay.as_ref())?;
        let room = self.enter_private(name, replaces).await?;
        if let Some(relay) = relay {
            self.accept_relay(&room, relay).await?;
        }
        Ok(room)
    }

    /// Sends an author the invitation to a private room, in their conversation.
    ///
    /// # Errors
    /// If the room is not private, the author is blocked, or the invitation cannot be stored.
    pub async fn invite(&self, room: &RoomName, author: AuthorId) -> Result<(), PrivateError> {
        let (name, entries) = (self.private_name(room)?, self.0.private.directory.read());
        let mut invitation = private::Invitation { room: name.clone(), replaces: [0; 32], invited: Vec::new() };
        // Older releases recognise a successor only by this, and tell their users who is invited.
        if let Some((_, old)) = entries.predecessors(&name).next() {
            let members = self.people(None).await?.in_room(room);
            let others = members.into_iter().filter(|member| ![author, self.author()].contains(member));
            invitation.replaces = private::Invitation::mark(old.full_name.expose());
            invitation.invited = [author].into_iter().chain(others).take(MAX_INVITED).collect();
        }
        if let Some((public, _)) = entries.rooms.get(room).and_then(|entry| entry.continues.as_ref()) {
            invitation.replaces = private::Invitation::mark(public);
        }
        self.send_invitation(&self.invitee(author).await?, &invitation).await
    }

    /// The invitations that have come and were neither accepted nor declined, oldest first. One to a room that the user
    /// has left counts if it has come since.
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
        let Pending { from, content, relay, .. } = pending.ok_or(PrivateError::NoInvitation)?;
        self.allow(from.author).await?;
        self.enter_via(&content.room, &content.replaces, relay).await
    }

    /// Declines an [`Invitation`], and any other of its sender to the same room. The sender is not told, and can send a new one.
    ///
    /// # Errors
    /// If there is no such invitation, or the decision cannot be saved.
    pub async fn decline_invitation(&self, key: Key) -> Result<(), PrivateError> {
        let pending = self.pending().await?;
        let Pending { from, content, .. } =
            pending.iter().find(|it| it.key == key).ok_or(PrivateError::NoInvitation)?;
        let same = pending.iter().filter(|it| it.from == *from && it.content.room == content.room);
        let keys: Vec<Key> = same.map(|it| it.key).collect();
        let decline = |entry: &mut Entry| {
            entry.declined.extend(keys);
            entry.declined.drain(..entry.declined.len().saturating_sub(DECLINED));
        };
        Ok(self.0.private.directory.edit(&from.room, decline).await?)
    }

    /// Notes which invitations to a private room have come before the user leaves it. Their times cannot tell, because clocks
    /// differ. A failure must not keep the room open.
    pub(in crate::node) async fn note_invitations(&self, alias: &RoomName) {
        let Ok(name) = self.private_name(alias) else { return };
        let noting = async {
            let mut all = self.0.shared.store.invitations(false).await?;
            all.retain(|(_, message)| private::Invitation::read(message.body()).is_some_and(|it| it.room == name));
            let keys = all.iter().map(|(_, message)| message.key()).collect();
            self.0.private.directory.edit(alias, |entry| entry.invited_before = Some(keys)).await
        };
        if let Err(error) = noting.await {
            tracing::warn!(room = %alias, %error, "new invitations to a room that is left cannot be told from old ones");
        }
    }

    /// Leaves out invitations to rooms that their members have moved on from.
    pub(super) async fn pending(&self) -> Result<Vec<Pending>, RoomError> {
        let (directory, mut pending) = (&self.0.private.directory, Vec::new());
        let received = self.0.shared.store.invitations(false).await?;
        let vias = self.vias().await?;
        let contents = received.iter().filter_map(|(_, message)| private::Invitation::read(message.body()));
        let moves = contents.map(|it| (private::Invitation::mark(&it.room), it.replaces)).collect();
        for (conversation, message) in received {
            let (from, entries) = (directory.contact_in(&directory.alias(&conversation)), directory.read());
            let Some((from, mut content)) = from.zip(private::Invitation::read(message.body())) else { continue };
            content.replaces = entries.before_skipped(content.replaces, &moves);
            // The user may be invited back.
            let abandoned_ms = entries.abandoned(&content.room).and_then(|(_, entry)| entry.replaced_ms);
            let is_back = abandoned_ms.is_some_and(|abandoned| message.key().time.millis() > abandoned);
            let (key, known) = (message.key(), entries.alias_of(&content.room).and_then(|it| entries.rooms.get(it)));
            let has_left = known.is_some_and(|entry| entry.was_left_before(key));
            if from.author != message.author()
                || from.standing == Standing::Blocked
                || self.0.shared.retirements.has(&from.author)
                || entries.rooms.get(&from.room).is_some_and(|entry| entry.declined.contains(&key))
                || (known.is_some() && !is_back && !has_left)
            {
                continue;
            }
            let relation = entries.relation(&content.room, &content.replaces).filter(|_| !has_left);
            let is_outdated = match &relation {
                Some(Relation::Predecessor(_)) => true,
                Some(Relation::Rival(room)) => self.has_come_over(from.author, key, &directory.full_name(room)).await?,
                Some(Relation::Successor(_)) | None => false,
            };
            let before = vias
                .about(&content.room, &conversation)
                .find(|(via, _)| via.author() == from.author && via.key() < key);
            let relay = before.and_then(|(_, relay)| relay.clone());
            pending.extend((!is_outdated).then_some(Pending { key, from, content, relation, relay }));
        }
        pending.sort_by_key(|pending| pending.key);
        Ok(pending)
    }

    pub(super) async fn describe(&self, pending: Vec<Pending>) -> Result<Vec<Invitation>, RoomError> {
        if pending.is_empty() {
            return Ok(Vec::new());
        }
        let people = self.people(None).await?;
        let invitation = |Pending { key, from, content, relation, relay }| Invitation {
            relay: relay.as_ref().map(RelayAddress::place),
            key,
            via: from.room,
            from: people.person(from.author),
            label: private::label(&content.room).unwrap_or_default().to_owned(),
            replaces: relation.as_ref().and_then(Relation::replaced).cloned(),
            lifetime: private::lifetime(&content.room),
            invited: content.invited.iter().map(|author| people.person(*author)).collect(),
        };
        Ok(pending.into_iter().map(invitation).collect())
    }

    /// Gives a private room an alias, unless it has one.
    pub(super) async fn add_private(&self, name: RoomName) -> Result<RoomName, RoomError> {
        self.adopt(&name, &self.replaced_by(&name).await?).await
    }

    /// Returns the mark of the room that this one continues, as a sent invitation or that room says, or zeros.
    async fn replaced_by(&self, name: &RoomName) -> Result<[u8; 32], RoomError> {
        if let Some(sent) =
            self.pending().await?.iter().find(|it| it.content.room == *name && it.content.replaces != [0; 32])
        {
            return Ok(sent.content.replaces);
        }
        let mark = private::Invitation::mark(name);
        let leads_here = |(room, message): &(RoomName, distchat_crdt::Message)| {
            Moved::read(message.body()).is_some_and(|moved| moved.successor == mark)
                && (room.is_public() || private::may_follow(room, name))
        };
        let marked = self.0.shared.store.all_moves().await?.into_iter().find(leads_here);
        Ok(marked.map(|(room, _)| private::Invitation::mark(&room)).unwrap_or_default())
    }

    /// Joins a private room. A newcomer writes their name, so that they are invited to a successor even if they only read.
    pub(super) async fn enter_private(&self, name: &RoomName, replaces: &[u8; 32]) -> Result<Room, PrivateError> {
        self.reconsider(name).await?;
        let is_new = self.0.private.directory.read().alias_of(name).is_none();
        let room = self.join(&self.adopt(name, replaces).await?).await?;
        if is_new && room.check_writable().is_ok() {
            room.catch_up().await?;
            let nick = room.info().nick.filter(|nick| crate::model::post::check_nick(nick).is_ok());
            room.post(&Post::Nick { nick: nick.unwrap_or_else(|| self.author().short()) }).await?;
        }
        Ok(room)
    }

    /// Returns the full name of the private room with this alias.
    pub(super) fn private_name(&self, alias: &RoomName) -> Result<RoomName, PrivateError> {
        if !alias.is_private() {
            return Err(PrivateError::NotPrivate(alias.clone()));
        }
        let entries = self.0.private.directory.read();
        Ok(entries.rooms.get(alias).ok_or_else(|| PrivateError::UnknownRoom(alias.clone()))?.full_name.expose().clone())
    }

    pub(super) async fn invitee(&self, author: AuthorId) -> Result<Contact, PrivateError> {
        if self.0.shared.retirements.has(&author) {
            return Err(PrivateError::Retired(author));
        }
        let contact = self.add_contact(author, Standing::Accepted).await?;
        if contact.standing == Standing::Blocked { Err(PrivateError::Blocked(contact.room)) } else { Ok(contact) }
    }

    pub(super) async fn send_invitation(
        &self,
        to: &Contact,
        invitation: &private::Invitation,
    ) -> Result<(), PrivateError> {
        let conversation = self.join(&to.room).await?;
        conversation.check_writable()?;
        // A message of its own, so that older releases still read the invitation.
        let relay = self.relay_of(&self.0.private.directory.alias(&invitation.room));
        if relay.is_some() || self.vias().await?.about(&invitation.room, conversation.full_name()).next().is_some() {
            conversation.post_body(kind::VIA, Via::new(&invitation.room, relay).body(), None).await?;
        }
        conversation.post_body(kind::INVITATION, invitation.body(), None).await?;
        if let Some(lifetime) = private::lifetime(&invitation.room) {
            // Older releases drop the invitation without a word.
            let label = invitation.room.label();
            let text = format!(
                "I invite you to {label}, which keeps lines for {lifetime}. Without an invitation beside this, update the program."
            );
            conversation.post_body(kind::TEXT, text.into_bytes(), None).await?;
        }
        Ok(())
    }
}
