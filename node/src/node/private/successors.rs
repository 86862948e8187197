//! Moving on from a private room to a successor.
//!
//! The invariant: however a successor is joined, it takes over its predecessor's alias. So nothing is written to the old
//! room out of habit.

use std::collections::{BTreeMap, BTreeSet};

use distchat_crdt::{
    AuthorId, RoomName, kind,
    private::{self, MAX_INVITED, Moved},
    relay::Via,
};

use super::{
    directory::{Entries, Entry},
    relays::Choice,
    rooms::{label_of, new_name},
};
use crate::{
    model::{
        error::RoomError,
        post::Post,
        private::{Person, PrivateError, Standing},
        state::StateChange,
        update::Update,
    },
    node::Node,
    room::Room,
    util::time::now_ms,
};

/// How many of those who are left out the text for older releases names.
const NAMED: usize = 20;
/// How many moves in a row a member may miss, and still have the last one take over the alias.
const MAX_SKIPPED: usize = 8;

/// What a private room that is new to this profile is to the one with this alias.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Relation {
    Successor(RoomName),
    /// Another successor of the same predecessor.
    Rival(RoomName),
    Predecessor(RoomName),
}

impl Relation {
    /// The alias that the new room takes over.
    pub(super) fn replaced(&self) -> Option<&RoomName> {
        match self {
            Self::Successor(alias) | Self::Rival(alias) => Some(alias),
            Self::Predecessor(_) => None,
        }
    }
}

impl Entries {
    /// The private rooms without a successor.
    pub(super) fn current(&self) -> impl Iterator<Item = (&RoomName, &Entry)> {
        self.rooms.iter().filter(|(_, entry)| entry.partner.is_none() && entry.replaced_ms.is_none())
    }

    pub(super) fn predecessors<'a>(&'a self, of: &'a RoomName) -> impl Iterator<Item = (&'a RoomName, &'a Entry)> {
        self.rooms.iter().filter(move |(_, entry)| {
            entry.successor.as_ref().is_some_and(|it| it.expose() == of)
                || private::moves_between(entry.full_name.expose(), of) == Some(1)
        })
    }

    /// Returns the alias and the entry of a rival successor that the user has abandoned for another one.
    pub(super) fn abandoned(&self, name: &RoomName) -> Option<(&RoomName, &Entry)> {
        let (alias, entry) = self.rooms.get_key_value(self.alias_of(name)?)?;
        let is_rival = matches!(self.relation(name, &[0; 32]), Some(Relation::Rival(_)));
        (entry.replaced_ms.is_some() && is_rival).then_some((alias, entry))
    }

    pub(super) fn marked(&self, mark: &[u8; 32]) -> Option<(&RoomName, &Entry)> {
        let is_it =
            |entry: &Entry| entry.partner.is_none() && private::Invitation::mark(entry.full_name.expose()) == *mark;
        self.rooms.iter().find(|(_, entry)| is_it(entry))
    }

    /// Returns the mark of the room before those successors that the user has skipped. `moves` has what each one replaces.
    pub(super) fn before_skipped(&self, mut mark: [u8; 32], moves: &BTreeMap<[u8; 32], [u8; 32]>) -> [u8; 32] {
        for _ in 0..MAX_SKIPPED {
            match moves.get(&mark).filter(|before| **before != [0; 32] && self.marked(&mark).is_none()) {
                Some(before) => mark = *before,
                None => break,
            }
        }
        mark
    }

    /// Returns the alias of the successor that has got this label by a move, and has taken over another alias.
    pub(super) fn relabelled(&self, label: &str) -> Option<RoomName> {
        let is_it = |(_, entry): &(&RoomName, &Entry)| {
            let name = entry.full_name.expose();
            name.label() == label
                && self.earlier(name).iter().any(|it| it.name.is_private() && it.full_name.expose().label() != label)
        };
        let found: Vec<_> = self.current().filter(is_it).collect();
        if let [(alias, _)] = found[..] { Some(alias.clone()) } else { None }
    }

    /// Relates a room by its name. Older releases choose unrelated names, and send the mark of what it `replaces`.
    pub(super) fn relation(&self, name: &RoomName, replaces: &[u8; 32]) -> Option<Relation> {
        // No room takes over the alias of one with another lifetime: what is written out of habit would stay.
        let is_alike = |(_, old): (_, &Entry)| private::lifetime(old.full_name.expose()) == private::lifetime(name);
        let replaces = if self.marked(replaces).is_some_and(is_alike) { replaces } else { &[0; 32] };
        // Two devices of the user may each have made a successor, and then both are current.
        if let Some((alias, _)) = self.marked(replaces).filter(|(_, entry)| entry.replaced_ms.is_none())
            && self.alias_of(name).is_none()
        {
            return Some(Relation::Successor(alias.clone()));
        }
        let by_name = self.current().find_map(|(alias, entry)| {
            let old = entry.full_name.expose();
            Some(match private::moves_between(old, name).or(private::may_follow(old, name).then_some(1))? {
                ..0 => Relation::Predecessor(alias.clone()),
                0 => Relation::Rival(alias.clone()),
                1.. => Relation::Successor(alias.clone()),
            })
        });
        by_name.or_else(|| {
            let (alias, entry) = self.marked(replaces)?;
            if entry.replaced_ms.is_none() {
                return Some(Relation::Successor(alias.clone()));
            }
            let successor = self.current().find(|(_, it)| Some(&it.full_name) == entry.successor.as_ref());
            successor.map(|(alias, _)| Relation::Rival(alias.clone()))
        })
    }

    /// Gives a room an alias, unless it has one. Returns it, and the new alias of the room that had it until now.
    fn adopt(
        &mut self,
        name: &RoomName,
        replaces: &[u8; 32],
        public: Option<RoomName>,
    ) -> (RoomName, Option<RoomName>) {
        if let Some(alias) = self.alias_of(name) {
            return (alias.clone(), None);
        }
        let (new, replaced_ms) = (Entry::joined(name.clone()), Some(now_ms()));
        match self.relation(name, replaces) {
            None => (self.add(&name.to_string(), Entry { continues: public.zip(replaced_ms), ..new }), None),
            Some(Relation::Predecessor(alias)) => {
                (self.add(&format!("{alias}-old"), Entry { replaced_ms, ..new }), None)
            }
            Some(Relation::Successor(alias) | Relation::Rival(alias)) => {
                let via = Choice::of(self.rooms.get(&alias).and_then(|old| old.via.relay.clone()));
                let old = self.rooms.insert(alias.clone(), Entry { via, ..new });
                let old = old.map(|old| Entry { replaced_ms, successor: Some(name.clone().into()), ..old });
                let old = old.map(|old| self.add(&format!("{alias}-old"), old));
                (alias, old)
            }
        }
    }
}

impl Node {
    /// Moves on from a private room with these members only: creates a successor, and invites them to it.
    ///
    /// The successor takes over the alias. The old room stays readable as `p/LABEL-old`, and refuses new lines. Its members
    /// are told who is left out: see [`Node::moves`]. The successor has its topic, lifetime and relay, and shows its lines and files
    /// to those who hold it.
    ///
    /// # Errors
    /// If the room is not private or has a successor, a member is blocked, or there are too many: then nothing has changed.
    /// If something cannot be stored, members may lack their invitation, and [`Node::invite`] sends one.
    pub async fn replace_private(&self, room: &RoomName, members: &[AuthorId]) -> Result<Room, PrivateError> {
        let label = RoomName::parse(self.private_name(room)?.label()).map_err(|_| PrivateError::Label)?;
        self.move_room(room, &label, members).await
    }

    /// Fails if [`Node::move_room`] would refuse this label.
    ///
    /// # Errors
    /// If the label is not valid, or `p/LABEL` means another room.
    pub fn check_move(&self, room: &RoomName, label: &RoomName) -> Result<(), PrivateError> {
        self.successor_name(room, label).map(drop)
    }

    /// Returns the full names of a room, and of a new successor.
    fn successor_name(&self, room: &RoomName, label: &RoomName) -> Result<(RoomName, RoomName), PrivateError> {
        let (old, new) = if room.is_public() {
            (room.clone(), new_name(label, None)?)
        } else {
            let old = self.private_name(room)?;
            let new = private::successor_as(&old, &label_of(label)?, &rand::random());
            (old, new.ok_or(PrivateError::Label)?)
        };
        let alias = RoomName::parse_local(&new.to_string()).map_err(|_| PrivateError::Label)?;
        let is_own = alias == *room || (old.is_secret() && old.label() == new.label());
        if !is_own && self.0.private.directory.read().is_taken(&alias) {
            return Err(PrivateError::LabelTaken(alias));
        }
        Ok((old, new))
    }

    /// Like [`Node::replace_private`], with a new label, and also for a public room. That keeps its name and stays writable,
    /// and the successor is `p/LABEL`. The room may be full.
    ///
    /// # Errors
    /// As for [`Node::replace_private`] and [`Node::check_move`].
    pub async fn move_room(
        &self,
        room: &RoomName,
        label: &RoomName,
        members: &[AuthorId],
    ) -> Result<Room, PrivateError> {
        let (old, new) = self.successor_name(room, label)?;
        if members.len() > MAX_INVITED {
            return Err(PrivateError::TooManyMembers);
        }
        let old_room = self.join(room).await?;
        old_room.check_writable()?;
        let mut invitees = Vec::new();
        for author in members.iter().filter(|author| **author != self.author()) {
            invitees.push(self.invitee(*author).await?);
        }
        let mut left_out = self.people(None).await?.in_room(room);
        if room.is_private() {
            left_out.extend(self.invited(room).await?.iter().map(|person| person.author));
        }
        left_out.retain(|author| *author != self.author() && !members.contains(author));
        let invitation = private::Invitation {
            room: new,
            replaces: private::Invitation::mark(&old),
            invited: invitees.iter().map(|contact| contact.author).collect(),
        };
        let topic = old_room.topic().await?.and_then(|topic| topic.current().map(str::to_owned));
        let successor = self.enter_private(&invitation.room, &invitation.replaces).await?;
        self.mark_moved(&old, &invitation.room, left_out.into_iter().collect()).await;
        for invitee in &invitees {
            self.send_invitation(invitee, &invitation).await?;
        }
        if let Some(text) = topic
            && let Err(error) = successor.post(&Post::Topic { text }).await
        {
            self.warn("topic-unsent", format!("the new room lacks the topic of the old one: {error}"));
        }
        // Whoever joins by the bare name is asked.
        if let Some(relay) = self.relay_of(successor.name()) {
            successor.post_body(kind::VIA, Via::new(&invitation.room, Some(relay)).body(), None).await?;
        }
        Ok(successor)
    }

    /// Returns who was invited to a private room by this node's author, or together with them, and is not blocked. They
    /// may not have joined yet.
    ///
    /// # Errors
    /// If the room is not private, or the history cannot be read.
    pub async fn invited(&self, room: &RoomName) -> Result<Vec<Person>, PrivateError> {
        let (name, directory, store) = (self.private_name(room)?, &self.0.private.directory, &self.0.shared.store);
        let (sent, received) = (store.invitations(true).await, store.invitations(false).await);
        let mut authors = BTreeSet::new();
        for (conversation, message) in
            sent.map_err(RoomError::from)?.into_iter().chain(received.map_err(RoomError::from)?)
        {
            if let Some(invitation) = private::Invitation::read(message.body()).filter(|it| it.room == name) {
                authors.extend(directory.contact_in(&directory.alias(&conversation)).map(|contact| contact.author));
                authors.extend(invitation.invited);
            }
        }
        let (entries, people) = (directory.read(), self.people(None).await?);
        let is_blocked = |author| entries.contact_of(author).is_some_and(|it| it.standing == Standing::Blocked);
        let is_retired = |author| self.0.shared.retirements.has(&author);
        authors.retain(|author| *author != self.author() && !is_blocked(*author) && !is_retired(*author));
        Ok(authors.into_iter().map(|author| people.person(author)).collect())
    }

    /// Gives a private room an alias, unless it has one. `replaces` is the mark in its invitation, or zeros.
    pub(super) async fn adopt(&self, name: &RoomName, replaces: &[u8; 32]) -> Result<RoomName, RoomError> {
        let relation = self.0.private.directory.read().relation(name, replaces);
        let (node, successor, replaces) = (self.clone(), name.clone(), *replaces);
        let is_continued = |room: &RoomName| room.is_public() && private::Invitation::mark(room) == replaces;
        let stored = if replaces == [0; 32] { Vec::new() } else { self.0.shared.store.rooms().await? };
        let public = stored.into_iter().map(|(room, _)| room).find(is_continued);
        let adopting = self.0.in_turn(async move {
            let (alias, old) =
                node.0.private.directory.change(|entries| entries.adopt(&successor, &replaces, public)).await?;
            let Some(old) = old else { return Ok((alias, None)) };
            node.hand_on_alias(alias.clone(), old.clone()).await?;
            Ok((alias, Some(old)))
        });
        let (alias, old) = adopting.await.unwrap_or(Err(RoomError::Closed))?;
        if let (Some(old), Some(Relation::Rival(_))) = (old, relation) {
            // Others may have chosen the room that this node now abandons.
            self.mark_moved(&self.0.private.directory.full_name(&old), name, Vec::new()).await;
        }
        Ok(alias)
    }

    /// Lets an alias that has just gone to a successor open that. Its room is `old` now. Must be called in turn.
    pub(super) async fn hand_on_alias(self, alias: RoomName, old: RoomName) -> Result<(), RoomError> {
        // The alias keeps its state, and the old room must not show who is muted.
        for author in self.state().muted(&alias) {
            if let Err(error) = self.change_state(StateChange::Muted { room: old.clone(), author, muted: true }) {
                tracing::warn!(%error, "a mute does not hold in a replaced room");
            }
        }
        let open = self.0.rooms().remove(&alias);
        if let Some(slot) = &open {
            self.0.leave_unreported(slot).await;
        }
        drop(self.0.rooms().recall(&alias));
        self.0.shared.events.emit(Update::Replaced { room: alias.clone(), old: old.clone() });
        if open.is_some() {
            self.clone().open(old).await?;
            self.open(alias).await?;
        }
        Ok(())
    }

    /// Takes away the alias of an abandoned rival, so that it can be adopted again.
    pub(super) async fn reconsider(&self, name: &RoomName) -> Result<(), RoomError> {
        let directory = &self.0.private.directory;
        let Some(alias) = directory.read().abandoned(name).map(|(alias, _)| alias.clone()) else { return Ok(()) };
        match self.close_room(&alias).await {
            Ok(()) | Err(RoomError::Left(_)) => directory.change(|entries| drop(entries.rooms.remove(&alias))).await,
            Err(error) => Err(error),
        }
    }

    /// Tells the members of an open room that this node's author has moved on. The move holds even if that fails.
    async fn mark_moved(&self, old: &RoomName, successor: &RoomName, left_out: Vec<AuthorId>) {
        let Some(room) = self.room(old) else { return };
        let marking = async {
            let people = self.people(None).await?;
            let name = |author: &AuthorId| match people.nick_of(*author) {
                Some(nick) if nick != author.short() => format!("{nick} ({})", author.short()),
                _ => author.short(),
            };
            let mut names: Vec<String> = left_out.iter().take(NAMED).map(name).collect();
            names.extend((left_out.len() > NAMED).then(|| "others".to_owned()));
            let text = match names.join(", ").as_str() {
                _ if old.is_public() => "I have moved on to a private room, with those whom I have invited.".to_owned(),
                "" => "I have moved on to a new room, and no longer write here.".to_owned(),
                names => format!("I have moved on to a new room without {names}, who can still read this one."),
            };
            let moved = Moved { successor: private::Invitation::mark(successor), left_out };
            room.post_body(kind::MOVED, moved.body(), None).await?;
            // Older releases show only this. They are in no room that forgets.
            if room.lifetime().is_none() {
                room.post_body(kind::TEXT, text.into_bytes(), None).await?;
            }
            Ok::<_, RoomError>(())
        };
        if let Err(error) = marking.await {
            self.warn("move-unmarked", format!("only its invitation tells the others of the new room: {error}"));
        }
    }
}
