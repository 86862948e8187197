//! The other authors of conversations: finding them by name or key, requests, blocking, verifying and rebinding.
//!
//! A *request* is a conversation that somebody else has begun, and that the user has neither accepted nor blocked.
//!
//! A nick is *bound* to a key when the user first addresses somebody by it. *Rebinding* moves it to another key.

use std::{collections::BTreeSet, sync::Arc};

use distchat_crdt::{AuthorId, RoomName};

use super::{
    Account, Keys, Step,
    names::{Alias, SecretName, is_key},
    objections,
    observed::{Observed, People},
    rooms::{Membership, NOTES, Partner, RoomEntry, Rooms},
    teams::colleagues,
};
use crate::model::{
    guest::GuestId,
    private::{Person, PrivateError, Standing, Trust, WrongReader},
};

/// Once this many requests wait, authors who share no room with the user are refused.
const MAX_REQUESTS_FOR_STRANGERS: usize = 32;
/// Once this many requests wait, all further ones are refused.
const MAX_REQUESTS: usize = 128;
/// How many former keys of a name are remembered.
pub(super) const MAX_FORMER_KEYS: usize = 64;
/// How many characters of a name an error repeats.
const MAX_SHOWN: usize = 64;

#[derive(Clone, Debug)]
pub(crate) enum ContactInput {
    /// Adds the own room.
    Notes,
    /// The user addresses somebody. A nick is bound to the key from then on.
    Address(FoundPerson, People),
    /// Somebody writes to the user. A new conversation begins as a request, unless the two share a team.
    Request(AuthorId, People),
    /// The history has a conversation that the account lacks.
    Restore(AuthorId, People),
    Allow(AuthorId, People),
    Block(AuthorId, People),
    Trust(AuthorId, Trust, People),
    Rebind(String, AuthorId, Arc<Observed>),
}

pub(super) fn handle(step: &mut Step<'_>, input: ContactInput) -> Result<(), PrivateError> {
    match input {
        ContactInput::Notes => add_notes(step)?,
        ContactInput::Address(FoundPerson { author, nick, .. }, people) => {
            get_or_add(step, author, Standing::Accepted, &people)?;
            // This is checked afterwards, because a new conversation may have got the nick as its alias.
            let unbound_nick = nick.filter(|nick| step.account.rooms.called(nick).is_none());
            if let Some(nick) = unbound_nick
                && let Some(partner) = step.account.rooms.partner_mut(author)
            {
                partner.called = Some(nick);
            }
        }
        ContactInput::Request(author, people) => {
            let is_new = step.account.rooms.conversation_with(author).is_none();
            let is_by_team = is_new && step.account.teams.shared_with(step.account.me, author).next().is_some();
            let standing = if is_by_team { Standing::Accepted } else { Standing::Request };
            let partner = get_or_add(step, author, standing, &people)?;
            partner.is_by_team |= is_by_team;
            check_unblocked(&step.account.rooms, author)?;
            step.set_room_joined(true);
        }
        ContactInput::Restore(author, people) => {
            get_or_add(step, author, Standing::Accepted, &people)?;
            step.set_room_joined(true);
        }
        ContactInput::Allow(author, people) => allow(step, author, &people)?,
        ContactInput::Block(author, people) => {
            let partner = get_or_add(step, author, Standing::Blocked, &people)?;
            partner.standing = Standing::Blocked;
            step.set_room_joined(false);
        }
        ContactInput::Trust(author, trust, people) => {
            let partner = get_or_add(step, author, Standing::Accepted, &people)?;
            partner.trust = trust;
        }
        ContactInput::Rebind(nick, author, observed) => rebind(step, &nick, author, &observed)?,
    }
    Ok(())
}

fn add_notes(step: &mut Step<'_>) -> Result<(), PrivateError> {
    let Account { me, rooms, .. } = &mut step.account;
    if rooms.conversation_with(*me).is_none() {
        let name = step.context.keys.and_then(Keys::notes).ok_or(PrivateError::Off)?;
        let partner = Partner { trust: Trust::Verified, ..Partner::new(*me, Standing::Accepted) };
        rooms.add(NOTES, RoomEntry::new(name, Membership::Joined, Some(partner)));
    }
    step.room = rooms.conversation_with(*me).map(RoomEntry::topic);
    Ok(())
}

pub(super) fn allow(step: &mut Step<'_>, author: AuthorId, people: &People) -> Result<(), PrivateError> {
    let partner = get_or_add(step, author, Standing::Accepted, people)?;
    partner.standing = Standing::Accepted;
    partner.is_by_team = false;
    Ok(())
}

/// Makes a contact of somebody who is to get a secret.
pub(super) fn add_invitee(step: &mut Step<'_>, author: AuthorId, observed: &Observed) -> Result<(), PrivateError> {
    if observed.is_retired(author) {
        return Err(PrivateError::Retired(author));
    }
    check_unblocked(&step.account.rooms, author)?;
    allow(step, author, &observed.people)
}

fn check_unblocked(rooms: &Rooms, author: AuthorId) -> Result<(), PrivateError> {
    match rooms.conversation_with(author) {
        Some(entry) if entry.standing() == Some(Standing::Blocked) => Err(PrivateError::Blocked(entry.alias.name())),
        _ => Ok(()),
    }
}

/// Returns an author as a contact, and sets `step.room` to their conversation. Only a new contact gets `standing`.
fn get_or_add<'a>(
    step: &'a mut Step<'_>,
    author: AuthorId,
    standing: Standing,
    people: &People,
) -> Result<&'a mut Partner, PrivateError> {
    let account = &mut step.account;
    // The user is no contact, even if their own room exists. So they take this branch, where `new_conversation` fails.
    if author == account.me || account.rooms.conversation_with(author).is_none() {
        let name = new_conversation(step.context.keys, author, standing, people)?;
        let is_stranger = people.rooms_of(author).is_empty();
        let max_requests = if is_stranger { MAX_REQUESTS_FOR_STRANGERS } else { MAX_REQUESTS };
        let requests = account.rooms.iter().filter(|entry| entry.standing() == Some(Standing::Request)).count();
        if standing == Standing::Request && requests >= max_requests {
            return Err(PrivateError::TooManyRequests);
        }
        let wanted = wanted_alias(account, author, people);
        account.rooms.add(&wanted, RoomEntry::new(name, Membership::Left, Some(Partner::new(author, standing))));
    }
    step.room = account.rooms.conversation_with(author).map(RoomEntry::topic);
    account.rooms.partner_mut(author).ok_or(PrivateError::Key(author))
}

/// A conversation is named after the author's nick, with digits of their key if the nick is missing or ambiguous.
fn wanted_alias(account: &Account, author: AuthorId, people: &People) -> String {
    let Some(nick) = people.nick_in_rooms(author).and_then(|nick| Alias::of_nick(&nick)) else {
        return format!("dm/{}", author.short());
    };
    let is_unique = namesakes(account, author, &nick, people).is_empty() && !account.rooms.is_taken(&nick);
    if is_unique { nick.to_string() } else { format!("{nick}-{}", author.short()) }
}

/// Returns the full name of the conversation with an author who is no contact yet, if there can be one.
fn new_conversation(
    keys: Option<&dyn Keys>,
    author: AuthorId,
    standing: Standing,
    people: &People,
) -> Result<SecretName, PrivateError> {
    let name = keys.ok_or(PrivateError::Off)?.conversation_with(author).ok_or(PrivateError::Key(author))?;
    match people.nick_in_rooms(author).filter(|nick| GuestId::is_nick(nick.as_bytes())) {
        Some(guest) if standing == Standing::Accepted => Err(PrivateError::Guest(guest)),
        _ => Ok(name),
    }
}

/// Returns the contact to whom a nick is bound.
fn bound_contact<'a>(rooms: &'a Rooms, nick: &RoomName) -> Option<&'a Partner> {
    rooms.called(nick)?.partner.as_ref()
}

/// Returns who else goes by a nick, except the user and the author's former keys.
fn namesakes(account: &Account, author: AuthorId, nick: &Alias, people: &People) -> Vec<AuthorId> {
    let mut all = fitting(account, nick, people.called_in_rooms(nick), people);
    all.extend(bound_contact(&account.rooms, nick).map(|bound| bound.author));
    all.remove(&author);
    all.remove(&account.me);
    if let Some(entry) = account.rooms.conversation_with(author)
        && let Some(partner) = &entry.partner
    {
        all.retain(|other| !partner.former.contains(other));
    }
    all.into_iter().collect()
}

/// Returns the other authors whom the user may mean by a name.
pub(crate) fn others_called(account: &Account, author: AuthorId, who: &str, people: &People) -> Vec<AuthorId> {
    Alias::of_nick(without_prefix(who)).map(|nick| namesakes(account, author, &nick, people)).unwrap_or_default()
}

/// Returns everybody but the user whom a nick fits, given those who have exactly that one. Unless a colleague is among them,
/// it also fits the colleagues who have it as one word of their name, so that a visitor `ana` does not pass for Ana Lopez.
fn fitting(account: &Account, nick: &Alias, mut called: BTreeSet<AuthorId>, people: &People) -> BTreeSet<AuthorId> {
    let is_colleague = |author: &AuthorId| colleagues::is_colleague(account, *author);
    called.remove(&account.me);
    if !called.is_empty() && !called.iter().any(is_colleague) {
        called.extend(people.partly_called(nick).into_iter().filter(is_colleague));
    }
    called
}

/// Whom a name or a key means.
#[derive(Clone, Debug)]
pub(crate) struct FoundPerson {
    pub(crate) author: AuthorId,
    /// Whether the user has asked for the own room.
    pub(crate) is_notes: bool,
    /// The nick by which they were found, unless that is bound already.
    nick: Option<Alias>,
    /// Whether they have that nick only in a conversation, where any stranger can choose it.
    is_nick_unproven: bool,
}

/// Finds a person by alias, key or nick. Digits of a key may also stand for one of `further_authors`.
pub(crate) fn look_up(
    account: &Account,
    who: &str,
    people: &People,
    further_authors: &[AuthorId],
) -> Result<FoundPerson, PrivateError> {
    let found = |author| FoundPerson { author, is_notes: false, nick: None, is_nick_unproven: false };
    let who = without_prefix(who);
    let nick = Alias::of_nick(who);
    let alias = nick.as_ref().map(Alias::name).or_else(|| RoomName::direct(who).ok());
    let mut tagged = people.tagged(who);
    if !tagged.is_empty() {
        // A contact request may have bound this very text to somebody else.
        let bound = alias.as_ref().and_then(|alias| bound_contact(&account.rooms, alias));
        tagged.extend(bound.map(|partner| partner.author));
        return only_match(who, tagged).map(found);
    }
    if let Some(alias) = &alias {
        if let Some(partner) = bound_contact(&account.rooms, alias) {
            return Ok(FoundPerson { is_notes: partner.author == account.me, ..found(partner.author) });
        }
        if alias.is_notes() {
            return Ok(FoundPerson { is_notes: true, ..found(account.me) });
        }
    }

    if is_key(who) {
        let contacts = account.rooms.iter().filter_map(|entry| Some(entry.partner.as_ref()?.author));
        let known =
            people.authors().chain(contacts).chain(further_authors.iter().copied()).chain(AuthorId::from_hex(who));
        let digits = who.to_ascii_lowercase();
        let matching = known.filter(|author| author.to_string().starts_with(&digits)).collect();
        return only_match(who, matching).map(found);
    }
    let nick = nick.ok_or_else(|| unknown(who))?;
    let called_in_rooms = people.called_in_rooms(&nick);
    let is_nick_unproven = called_in_rooms.is_empty();
    let called = if is_nick_unproven { people.called(&nick) } else { called_in_rooms };
    let others = fitting(account, &nick, called.clone(), people);
    // A user who shares the nick means the other person.
    let author = only_match(who, if others.is_empty() { called } else { others })?;
    Ok(FoundPerson { nick: Some(nick), is_nick_unproven, ..found(author) })
}

impl FoundPerson {
    /// Fails if the person was found by a name that is not safe to write to.
    pub(crate) fn check_name(&self, account: &Account, who: &str, people: &People) -> Result<(), PrivateError> {
        let who = without_prefix(who);
        if is_key(who) {
            return Ok(());
        }
        let is_colleague = colleagues::is_colleague(account, self.author);
        let has_left_team = !colleagues::departures(account, self.author).is_empty();
        let is_contact = account.rooms.standing_of(self.author) == Some(Standing::Accepted) && !has_left_team;
        // A name that is bound to a request or a former colleague may by now mean somebody else to the user.
        if !is_colleague && !is_contact {
            let mut authors = vec![self.author];
            authors.extend(others_called(account, self.author, who, people));
            if authors.len() > 1 {
                return Err(PrivateError::Ambiguous { who: who.to_owned(), authors });
            }
        }
        let conversation = account.rooms.conversation_with(self.author);
        let is_retired = false;
        let Some(objection) = objections::open(account, conversation, self.author, is_retired) else { return Ok(()) };
        let reader = WrongReader { person: people.person(self.author), objection };
        Err(PrivateError::WrongReader(reader.into()))
    }

    /// Returns the person, if they can be given a message or an invitation.
    pub(crate) fn recipient(
        &self,
        account: &Account,
        who: &str,
        people: &People,
        keys: Option<&dyn Keys>,
    ) -> Result<Person, PrivateError> {
        let standing = if self.author == account.me { None } else { account.rooms.standing_of(self.author) };
        if self.is_nick_unproven && standing != Some(Standing::Accepted) {
            return Err(unknown(who));
        }
        let is_contact = standing.is_some();
        if is_contact {
            check_unblocked(&account.rooms, self.author)?;
        } else {
            // This only checks that there can be a conversation.
            new_conversation(keys, self.author, Standing::Accepted, people)?;
        }
        Ok(people.person(self.author))
    }
}

/// Moves a name to another key. Only aliases change: history, trust and reading position stay with their keys.
fn rebind(step: &mut Step<'_>, nick: &str, author: AuthorId, observed: &Observed) -> Result<(), PrivateError> {
    let me = step.account.me;
    let name = Alias::of_nick(without_prefix(nick)).ok_or_else(|| unknown(nick))?;
    let bound = bound_contact(&step.account.rooms, &name);
    let called = observed.people.called_in_rooms(&name);
    if name.is_notes() || bound.is_some_and(|bound| bound.author == me) {
        return Err(PrivateError::Key(me));
    }
    if bound.is_none() && !called.contains(&author) {
        return Err(unknown(nick));
    }
    // The name may go to the key that has it now, to one that had it before, or to one that a retirement offers.
    let may_pass_name_on = |bound: &Partner| {
        let is_offered = observed
            .retirements
            .iter()
            .any(|retirement| retirement.author == bound.author && retirement.offered.contains(&author));
        is_offered || bound.author == author || bound.former.contains(&author)
    };
    let may_have_name = bound.is_some_and(may_pass_name_on) || observed.people.called(&name).contains(&author);
    if !may_have_name {
        return Err(PrivateError::NoNamesake { nick: name.label().to_owned(), author });
    }
    // The keys that lose the nick no longer count as the author's namesakes.
    let former = bound.map(|bound| bound.author).into_iter().chain(called);
    let former = former.filter(|other| *other != author).take(MAX_FORMER_KEYS).collect::<BTreeSet<_>>();
    add_invitee(step, author, observed)?;

    let rooms = &mut step.account.rooms;
    for partner in rooms.iter_mut().filter_map(|entry| entry.partner.as_mut()) {
        partner.called.take_if(|called| *called == name);
    }
    let room = step.room.ok_or(PrivateError::Key(author))?;
    let mut entry = rooms.remove(room).ok_or(PrivateError::Key(author))?;
    if let Some(partner) = &mut entry.partner {
        // Scripts may use the conversation's old alias, so it stays as a second one.
        if partner.called.is_none() && entry.alias != name {
            partner.called = Some(entry.alias.clone());
        }
        partner.former = former.into_iter().collect();
    }
    displace(rooms, &name);
    rooms.insert(RoomEntry { alias: name, ..entry });
    Ok(())
}

/// If a conversation has this alias, frees it by appending the digits of the partner's key.
pub(super) fn displace(rooms: &mut Rooms, alias: &Alias) {
    let Some(mut entry) = rooms.find(alias).cloned() else { return };
    let Some(partner) = &mut entry.partner else { return };
    let wanted = format!("{alias}-{}", partner.author.short());
    // The conversation's own second alias must not make `wanted` count as taken.
    partner.called.take_if(|called| called.as_str() == wanted);
    rooms.remove(entry.topic());
    rooms.add(&wanted, entry);
}

/// Returns a name without what users put before it.
fn without_prefix(who: &str) -> &str {
    let who = who.trim().trim_start_matches('@');
    who.strip_prefix("dm/").unwrap_or(who)
}

pub(crate) fn unknown(who: &str) -> PrivateError {
    PrivateError::UnknownPerson(without_prefix(who).chars().take(MAX_SHOWN).collect())
}

fn only_match(who: &str, mut authors: BTreeSet<AuthorId>) -> Result<AuthorId, PrivateError> {
    if authors.len() > 1 {
        let who = who.chars().take(MAX_SHOWN).collect();
        return Err(PrivateError::Ambiguous { who, authors: authors.into_iter().collect() });
    }
    authors.pop_first().ok_or_else(|| unknown(who))
}
