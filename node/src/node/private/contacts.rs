//! The other authors of conversations: finding them by name or key, requests, blocking and verifying.

use std::collections::BTreeSet;

use distchat_crdt::{AuthorId, RoomName};

use super::{
    directory::{Entries, Entry, Partner},
    people::{People, alias_for, is_key},
};
use crate::model::guest::GuestId;
use crate::{
    model::{
        error::RoomError,
        private::{Contact, Person, PrivateError, Standing, Trust},
        update::Update,
    },
    node::Node,
    room::Room,
};

/// How many requests may wait before strangers are refused, and before authors of common rooms are.
const STRANGERS: usize = 32;
const REQUESTS: usize = 128;

#[derive(PartialEq)]
enum FoundBy {
    Me,
    AliasOrKey,
    NickInRoom,
    NickInConversation,
}

impl Node {
    /// The other authors of this profile's conversations, by alias.
    pub fn contacts(&self) -> Vec<Contact> {
        self.0.private.directory.read().contacts().filter(|contact| contact.author != self.author()).collect()
    }

    /// Finds a person by key, by at least 8 first digits of a known key, by the alias of a conversation, or by nick.
    ///
    /// A nick is bound to its key at first use, and means that key until [`Node::rebind`]. Nothing is sent. `me` is the user
    /// themselves, whose conversation only their own devices have.
    ///
    /// # Errors
    /// If nobody fits or several do, the key is not valid, or the contact cannot be saved.
    pub async fn contact(&self, who: &str) -> Result<Contact, PrivateError> {
        let (who, directory, everybody) = (bare(who), &self.0.private.directory, self.people(None).await?);
        let (nick, (author, found_by)) = (alias_for(who), self.look_up(who, &everybody)?);
        if found_by == FoundBy::Me {
            return self.own_contact().await;
        }
        let mut contact = self.add_contact(author, Standing::Accepted).await?;
        if found_by != FoundBy::AliasOrKey && nick.as_ref() != Some(&contact.room) {
            self.edit_partner(&contact.room, |partner| partner.called.clone_from(&nick)).await?;
        }
        contact.namesakes = nick.iter().flat_map(|nick| everybody.in_rooms().called(nick)).collect();
        let entries = directory.read();
        let partner = entries.rooms.get(&contact.room).and_then(|entry| entry.partner.as_ref());
        let is_former = |author: &AuthorId| partner.is_some_and(|partner| partner.former.contains(author));
        contact.namesakes.retain(|author| ![contact.author, self.author()].contains(author) && !is_former(author));
        Ok(contact)
    }

    /// Finds a person like [`Node::contact`], but only among [`Node::contacts`], and changes nothing.
    ///
    /// # Errors
    /// If no contact fits, or several people do.
    pub async fn find_contact(&self, who: &str) -> Result<Contact, PrivateError> {
        let (author, _) = self.look_up(bare(who), &self.people(None).await?)?;
        self.0.private.directory.read().contact_of(author).ok_or_else(|| unknown(bare(who)))
    }

    /// Finds a person for [`Node::invite`] or [`Node::rebind`] like [`Node::contact`], but changes nothing. A nick that is
    /// known only from a request does not count, because any stranger can choose it.
    ///
    /// # Errors
    /// If nobody fits or several do, or the person is blocked or can have no conversation.
    pub async fn find_person(&self, who: &str) -> Result<Person, PrivateError> {
        let everybody = self.people(None).await?;
        let (author, found_by) = self.look_up(bare(who), &everybody)?;
        let contact = self.0.private.directory.read().contact_of(author).filter(|_| author != self.author());
        let is_accepted = contact.as_ref().is_some_and(|contact| contact.standing == Standing::Accepted);
        if found_by == FoundBy::NickInConversation && !is_accepted {
            return Err(unknown(bare(who)));
        }
        match contact {
            Some(contact) if contact.standing == Standing::Blocked => return Err(PrivateError::Blocked(contact.room)),
            Some(_) => {}
            None => _ = self.new_conversation(author, Standing::Accepted, &everybody.in_rooms())?,
        }
        Ok(everybody.person(author))
    }

    fn look_up(&self, who: &str, everybody: &People) -> Result<(AuthorId, FoundBy), PrivateError> {
        let nick = alias_for(who);
        let alias = nick.clone().or_else(|| RoomName::direct(who).ok());
        match alias.as_ref().and_then(|alias| self.0.private.directory.read().contact_called(alias)) {
            Some(contact) if contact.author != self.author() => return Ok((contact.author, FoundBy::AliasOrKey)),
            None if !alias.is_some_and(|alias| alias.is_notes()) => {}
            _ => return Ok((self.author(), FoundBy::Me)),
        }
        if is_key(who) {
            let contacts = self.contacts().into_iter().map(|contact| contact.author);
            let offered = self.retirements().into_iter().flat_map(|retirement| retirement.offered);
            let known = everybody.authors().chain(contacts).chain(offered).chain(self.0.shared.pins.authors());
            let digits = who.to_ascii_lowercase();
            let fitting = known.chain(AuthorId::from_hex(who)).filter(|author| author.to_string().starts_with(&digits));
            return Ok((the_one(who, fitting.collect())?, FoundBy::AliasOrKey));
        }
        let nick = nick.ok_or_else(|| unknown(who))?;
        let (mut called, found_by) = match everybody.in_rooms().called(&nick) {
            colleagues if colleagues.is_empty() => (everybody.called(&nick), FoundBy::NickInConversation),
            colleagues => (colleagues, FoundBy::NickInRoom),
        };
        if called.len() > 1 {
            called.remove(&self.author());
        }
        Ok((the_one(who, called)?, found_by))
    }

    /// Accepts an author's request, or undoes [`Node::block`].
    ///
    /// # Errors
    /// If the key is not valid, or the decision cannot be saved.
    pub async fn allow(&self, author: AuthorId) -> Result<Contact, PrivateError> {
        let contact = self.add_contact(author, Standing::Accepted).await?;
        self.edit_partner(&contact.room, |partner| partner.standing = Standing::Accepted).await?;
        if let Some(room) = self.room(&contact.room) {
            room.slot().access.set_standing(Standing::Accepted);
            self.0.files.watch(room.slot());
            room.greet(false).await?;
        }
        Ok(Contact { standing: Standing::Accepted, ..contact })
    }

    /// Refuses an author's direct messages and invitations, also in envelopes, and leaves the conversation. Its history
    /// stays. The author sees only that nothing is delivered.
    ///
    /// # Errors
    /// As for [`Node::allow`].
    pub async fn block(&self, author: AuthorId) -> Result<Contact, PrivateError> {
        let contact = self.add_contact(author, Standing::Blocked).await?;
        self.edit_partner(&contact.room, |partner| partner.standing = Standing::Blocked).await?;
        match self.leave_room(&contact.room).await {
            Ok(()) | Err(RoomError::Left(_)) => Ok(Contact { standing: Standing::Blocked, ..contact }),
            Err(error) => Err(error.into()),
        }
    }

    /// Remembers the result of comparing the [safety code](crate::safety_code) with a person.
    ///
    /// # Errors
    /// As for [`Node::allow`].
    pub async fn set_trust(&self, author: AuthorId, trust: Trust) -> Result<Contact, PrivateError> {
        let contact = self.add_contact(author, Standing::Accepted).await?;
        self.edit_partner(&contact.room, |partner| partner.trust = trust).await?;
        Ok(Contact { trust, ..contact })
    }

    async fn edit_partner(&self, alias: &RoomName, edit: impl FnOnce(&mut Partner)) -> Result<(), PrivateError> {
        Ok(self.0.private.directory.edit(alias, |entry| _ = entry.partner.as_mut().map(edit)).await?)
    }

    /// Opens the conversation with an author who has something to say. If there is none yet, it begins as a request.
    pub(super) async fn admit(&self, author: AuthorId) -> Result<Room, PrivateError> {
        let is_new = self.0.private.directory.read().contact_of(author).is_none();
        let contact = self.add_contact(author, Standing::Request).await?;
        if contact.standing == Standing::Blocked {
            return Err(PrivateError::Blocked(contact.room));
        }
        if is_new {
            self.0.shared.events.emit(Update::Request(contact.clone()));
        }
        self.join(&contact.room).await
    }

    /// Returns the full name of the conversation with an author who is no contact yet, if there can be one.
    fn new_conversation(&self, author: AuthorId, standing: Standing, known: &People) -> Result<RoomName, PrivateError> {
        let private = &self.0.private;
        if !private.conversations {
            return Err(PrivateError::Off);
        }
        let full_name = private.key.conversation(author).ok_or(PrivateError::Key(author))?.name().clone();
        match known.nick_of(author).filter(|nick| GuestId::is_nick(nick.as_bytes())) {
            Some(guest) if standing == Standing::Accepted => Err(PrivateError::Guest(guest)),
            _ => Ok(full_name),
        }
    }

    /// Returns an author's contact, and adds it with this standing if it is new.
    pub(super) async fn add_contact(&self, author: AuthorId, standing: Standing) -> Result<Contact, PrivateError> {
        let private = &self.0.private;
        if let Some(contact) = private.directory.read().contact_of(author).filter(|_| author != self.author()) {
            return Ok(contact);
        }
        let known = self.people(Some(author)).await?.in_rooms();
        let full_name = self.new_conversation(author, standing, &known)?;
        let places = if known.authors().next().is_some() { REQUESTS } else { STRANGERS };
        let nick = known.nick_of(author).and_then(|nick| alias_for(&nick));
        let mut namesakes = match &nick {
            Some(nick) => self.people(None).await?.in_rooms().called(nick),
            None => BTreeSet::new(),
        };
        let add = |entries: &mut Entries| {
            if let Some(contact) = entries.contact_of(author) {
                return Ok(contact);
            }
            let requests = entries.contacts().filter(|contact| contact.standing == Standing::Request).count();
            if standing == Standing::Request && requests >= places {
                return Err(PrivateError::TooManyRequests);
            }
            namesakes.extend(nick.iter().filter_map(|nick| Some(entries.contact_called(nick)?.author)));
            namesakes.retain(|other| ![author, self.author()].contains(other));
            let wanted = match &nick {
                Some(nick) if namesakes.is_empty() && !entries.is_taken(nick) => nick.to_string(),
                Some(nick) => format!("{nick}-{}", author.short()),
                None => format!("dm/{}", author.short()),
            };
            let (trust, partner) = (Trust::Unverified, Some(Partner::new(author, standing)));
            let room = entries.add(&wanted, Entry { joined: false, partner, ..Entry::joined(full_name) });
            Ok(Contact { author, room, standing, trust, namesakes: namesakes.into_iter().collect() })
        };
        private.directory.change(add).await?
    }

    /// Finds the other author of a conversation that has no alias, and returns the alias that it gets.
    pub(super) async fn restore_conversation(
        &self,
        name: &RoomName,
        authors: &[AuthorId],
    ) -> Result<RoomName, PrivateError> {
        let candidates: BTreeSet<AuthorId> =
            self.people(None).await?.authors().chain(authors.iter().copied()).collect();
        let (key, name) = (self.0.private.key.clone(), name.clone());
        let is_partner = move |author: &AuthorId| key.conversation(*author).is_some_and(|with| *with.name() == name);
        let found = tokio::task::spawn_blocking(move || candidates.into_iter().find(is_partner)).await;
        let partner = found.ok().flatten().ok_or(PrivateError::ForeignConversation)?;
        let alias = self.add_contact(partner, Standing::Accepted).await?.room;
        self.0.private.directory.edit(&alias, |entry| entry.joined = true).await?;
        Ok(alias)
    }
}

/// Returns a name without what users put before it.
fn bare(who: &str) -> &str {
    let who = who.trim().trim_start_matches('@');
    who.strip_prefix("dm/").unwrap_or(who)
}

fn unknown(who: &str) -> PrivateError {
    PrivateError::UnknownPerson(who.chars().take(64).collect())
}

fn the_one(who: &str, mut authors: BTreeSet<AuthorId>) -> Result<AuthorId, PrivateError> {
    if authors.len() > 1 {
        let who = who.chars().take(64).collect();
        return Err(PrivateError::Ambiguous { who, authors: authors.into_iter().collect() });
    }
    authors.pop_first().ok_or_else(|| unknown(who))
}
