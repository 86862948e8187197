//! Moving a name to another key, after its person has reinstalled.
//!
//! The invariant: only aliases change. History, trust and reading position stay with their keys.

use distchat_crdt::{AuthorId, RoomName};

use super::{directory::Entries, people::alias_for};
use crate::{
    model::{
        error::RoomError,
        private::{Contact, PrivateError},
        state::StateChange,
        update::Update,
    },
    node::Node,
};

/// How many former keys of a name are remembered.
const FORMER: usize = 64;

/// A conversation's alias before and after.
type Renamed = (RoomName, RoomName);

impl Entries {
    /// Whether `name` means this author, or did when it was last moved.
    fn has_had(&self, name: &RoomName, author: AuthorId) -> bool {
        let partner = self.contact_called(name).and_then(|holder| self.rooms.get(&holder.room)?.partner.as_ref());
        partner.is_some_and(|partner| partner.author == author || partner.former.contains(&author))
    }

    /// Gives an author's conversation the alias `name`. The one that had it gets the digits of its key behind it.
    fn rebind(&mut self, name: &RoomName, author: AuthorId, former: Vec<AuthorId>) -> Vec<Renamed> {
        let Some(before) = self.contact_of(author).map(|contact| contact.room) else { return Vec::new() };
        let Some(mut entry) = self.rooms.remove(&before) else { return Vec::new() };
        for partner in self.rooms.values_mut().chain([&mut entry]).filter_map(|entry| entry.partner.as_mut()) {
            partner.called.take_if(|called| called == name);
        }
        if let Some(partner) = &mut entry.partner {
            // Scripts may know the conversation by this.
            partner.called = partner.called.take().or(Some(before.clone())).filter(|called| called != name);
            partner.former = former;
        }
        let mut renamed = Vec::from_iter((before != *name).then(|| (before, name.clone())));
        if let Some(mut old) = self.rooms.insert(name.clone(), entry) {
            let key = old.partner.as_ref().map(|partner| partner.author.short()).unwrap_or_default();
            let wanted = format!("{name}-{key}");
            old.partner.iter_mut().for_each(|partner| _ = partner.called.take_if(|called| called.as_str() == wanted));
            renamed.push((name.clone(), self.add(&wanted, old)));
        }
        renamed
    }
}

impl Node {
    /// Lets a nick mean this author from now on, and accepts their conversation, which takes over the alias `dm/NICK`.
    ///
    /// The conversation that had the alias stays, as `dm/NICK-KEY`, and [`Update::Replaced`] says so. Each key keeps its own
    /// [`crate::Trust`]. Nothing is sent.
    ///
    /// # Errors
    /// If the author does not go by the nick, has not had it before and was not offered by its retired key,
    /// the author is blocked, or the change cannot be saved.
    pub async fn rebind(&self, nick: &str, author: AuthorId) -> Result<Contact, PrivateError> {
        let nick = nick.trim().trim_start_matches('@');
        let unknown = || PrivateError::UnknownPerson(nick.chars().take(64).collect());
        let name = alias_for(nick.strip_prefix("dm/").unwrap_or(nick)).ok_or_else(unknown)?;
        let holder = self.0.private.directory.read().contact_called(&name).map(|contact| contact.author);
        if name.is_notes() || holder == Some(self.author()) {
            return Err(PrivateError::Key(self.author()));
        }
        let everybody = self.people(None).await?;
        let called = everybody.in_rooms().called(&name);
        if holder.is_none() && !called.contains(&author) {
            return Err(unknown());
        }
        let has_had_it = self.0.private.directory.read().has_had(&name, author);
        let retirement = holder.and_then(|holder| self.0.shared.retirements.get(&holder));
        let is_offered = retirement.is_some_and(|retirement| retirement.offered.contains(&author));
        if !has_had_it && !is_offered && !everybody.called(&name).contains(&author) {
            return Err(PrivateError::NoNamesake { nick: name.label().to_owned(), author });
        }
        self.invitee(author).await?;
        let former = holder.into_iter().chain(called).filter(|other| *other != author).take(FORMER).collect();
        let node = self.clone();
        // The courier must not take one conversation for the other.
        let outbox = self.0.private.outbox.lock().await;
        let renaming = self.0.in_turn(async move { node.rename_conversations(name, author, former).await });
        renaming.await.unwrap_or(Err(RoomError::Closed))?;
        drop(outbox);
        self.allow(author).await
    }

    /// Closes both conversations, changes their aliases, and opens them again. Must run in turn.
    async fn rename_conversations(
        &self,
        name: RoomName,
        author: AuthorId,
        former: Vec<AuthorId>,
    ) -> Result<(), RoomError> {
        let (directory, mut closed) = (&self.0.private.directory, Vec::new());
        let before = directory.read().contact_of(author).map(|contact| contact.room).filter(|room| *room != name);
        for alias in before.iter().flat_map(|before| [before, &name]) {
            let slot = self.0.rooms().remove(alias);
            if let Some(slot) = slot {
                self.0.leave_unreported(&slot).await;
                closed.push(slot);
            }
            drop(self.0.rooms().recall(alias));
        }
        let result = directory.change(|entries| entries.rebind(&name, author, former)).await;
        let renamed = result.as_deref().unwrap_or_default();
        self.move_state(renamed);
        let mut open = Vec::new();
        for slot in closed {
            let after = renamed.iter().find(|(before, _)| *before == slot.name).map(|(_, after)| after);
            match after {
                Some(old) if slot.name == name => {
                    self.0.shared.events.emit(Update::Replaced { room: name.clone(), old: old.clone() });
                    open.extend((!open.contains(&name)).then(|| name.clone()));
                }
                Some(_) => self.0.shared.events.emit(slot.event()),
                None => {}
            }
            open.push(after.unwrap_or(&slot.name).clone());
        }
        for alias in open {
            self.clone().open(alias).await?;
        }
        result.map(drop)
    }

    /// Lets what is kept under an alias follow its conversation.
    fn move_state(&self, renamed: &[Renamed]) {
        let state = self.state();
        let mut changes: Vec<_> = renamed.iter().map(|(before, _)| StateChange::Forgotten(before.clone())).collect();
        for (before, room) in renamed {
            changes.extend(state.joined.contains(before).then(|| StateChange::Joined(room.clone())));
            changes.extend(state.read(before).map(|up_to| StateChange::Read { room: room.clone(), up_to }));
            changes.extend(state.muted(before).map(|author| StateChange::Muted {
                room: room.clone(),
                author,
                muted: true,
            }));
        }
        for change in changes {
            if let Err(error) = self.change_state(change) {
                tracing::warn!(%error, "a renamed conversation has lost a mark");
            }
        }
    }
}
