//! Creating [unlisted] rooms, adding colleagues to them, and being added.
//!
//! The invariant: an invitation lets the user in once. It is *spent* when it is accepted or they leave its room, so that only a
//! new one brings a left room back. The user's devices share which are spent.

use std::collections::{BTreeMap, BTreeSet};

use distchat_crdt::{AuthorId, Key, RoomName, Topic, private::Lifetime, team::TeamId};

use super::{TeamRecord, returning, rooms, unlisted};
use crate::{
    account::{
        Account, DAY_MS, Step,
        contacts::{self, ContactInput},
        intents::IntentKind,
        invitations, members,
        names::SecretName,
        observed::{Invite, Observed, ObservedMessage},
        planted::Bug,
        rooms::{Membership, RoomEntry},
    },
    model::{error::RoomError, private::PrivateError, team::TeamError},
};

/// After how long an unanswered invitation to a group message is repeated. The relay deletes old mail.
const REPEAT_AFTER_MS: u64 = 7 * DAY_MS;

pub(super) fn create(
    step: &mut Step<'_>,
    team: TeamId,
    label: &RoomName,
    lifetime: Option<Lifetime>,
    with: &[AuthorId],
    observed: &Observed,
) -> Result<SecretName, PrivateError> {
    let me = step.account.me;
    if !label.is_public() {
        return Err(PrivateError::Label);
    }
    let name = team.unlisted_room(label, lifetime, &step.random()).ok_or(PrivateError::Label)?;
    let room = SecretName::from(name);
    team_of(&step.account, &room)?.check_member(me)?;

    let mut others = Vec::new();
    for &author in with {
        if author != me && !others.contains(&author) {
            open_conversation(step, &room, author, observed)?;
            others.push(author);
        }
    }
    if Bug::InvitesTeam.is_planted() {
        others = team_of(&step.account, &room)?.team().members.keys().copied().collect();
    }
    set_joined(step, &room)?;
    returning::reinstate(&mut step.account, team, room.topic);
    let mut everybody = vec![me];
    everybody.extend(&others);
    intend_adding(step, room.clone(), everybody, others);
    Ok(room)
}

/// Adds a colleague to a room. Somebody who was added before is invited again, since they may have left.
pub(in crate::account) fn add(
    step: &mut Step<'_>,
    room: Topic,
    to: AuthorId,
    observed: &Observed,
) -> Result<(), PrivateError> {
    let entry = step.account.rooms.get(room).cloned().ok_or(PrivateError::NoInvitation)?;
    if step.account.is_group(room) {
        return Err(TeamError::FixedGroup.into());
    }
    if !entry.is_joined() {
        return Err(RoomError::Left(entry.alias.name()).into());
    }
    team_of(&step.account, &entry.name)?.check_member(step.account.me)?;
    rooms::check_not_lapsed(&step.account, room)?;
    open_conversation(step, &entry.name, to, observed)?;
    intend_adding(step, entry.name, vec![to], vec![to]);
    Ok(())
}

/// Invites those members of a group message who have not been seen there or are `absent`, and have no recent invitation from
/// the user. An earlier one may have expired at the relay, or have been lost with a retired key or in a restore.
pub(super) fn repeat_invitations(
    step: &mut Step<'_>,
    group: &RoomName,
    members: Vec<AuthorId>,
    absent: &BTreeSet<AuthorId>,
    observed: &Observed,
) -> Result<(), PrivateError> {
    let entry = step.account.rooms.find(group).cloned().ok_or(PrivateError::NoInvitation)?;
    let entered = observed.people.in_room(entry.topic());
    let still_inside = &entered - absent;
    let recent_since_ms = step.context.now_ms.saturating_sub(REPEAT_AFTER_MS);
    let mut recent: Vec<_> =
        observed.invitations.iter().filter(|invitation| invitation.content.room == entry.name).collect();
    recent.retain(|invitation| invitation.key.time.millis() >= recent_since_ms);
    let mut uninvited = Vec::new();
    for &member in &members {
        let conversation = step.account.rooms.conversation_with(member).map(RoomEntry::topic);
        let is_invited = recent.iter().any(|invitation| Some(invitation.room) == conversation);
        let has_room = member == step.account.me || still_inside.contains(&member);
        if !has_room && !is_invited && may_be_added(&step.account, observed, &entry, member) {
            open_conversation(step, &entry.name, member, observed)?;
            uninvited.push(member);
        }
    }
    if !uninvited.is_empty() {
        intend_adding(step, entry.name, members, uninvited);
    }
    Ok(())
}

/// Intends an *added* that names `added`, and invitations for `to`.
pub(in crate::account) fn intend_adding(
    step: &mut Step<'_>,
    room: SecretName,
    added: Vec<AuthorId>,
    to: Vec<AuthorId>,
) {
    step.intend(IntentKind::Invite { room, replaces: None, invited: added, to });
}

fn team_of<'a>(account: &'a Account, room: &SecretName) -> Result<&'a TeamRecord, TeamError> {
    let id = room.expose().team_id().ok_or_else(|| TeamError::NotTeamRoom(account.rooms.shown(room.expose())))?;
    account.teams.get(id).ok_or_else(|| TeamError::Unknown(id.short()))
}

/// Opens the conversation that carries an invitation, if its other author may be added.
fn open_conversation(
    step: &mut Step<'_>,
    room: &SecretName,
    with: AuthorId,
    observed: &Observed,
) -> Result<(), PrivateError> {
    if observed.is_retired(with) {
        return Err(PrivateError::Retired(with));
    }
    if team_of(&step.account, room)?.team().role(with).is_none() && !Bug::AddsRemoved.is_planted() {
        let name = observed.people.person(with).nick.unwrap_or_else(|| with.short());
        return Err(TeamError::NoMember(name).into());
    }
    // As if they had written first, they are a contact only for as long as they are a colleague.
    contacts::handle(step, ContactInput::Request(with, observed.people.clone()))
}

/// Whether an author may get a room's secret now.
pub(in crate::account) fn may_be_added(
    account: &Account,
    observed: &Observed,
    room: &RoomEntry,
    author: AuthorId,
) -> bool {
    let is_colleague = account.teams.shared_with(account.me, author).any(|record| Some(record.id()) == room.team);
    (is_colleague || Bug::AddsRemoved.is_planted()) && members::may_be_invited(account, observed, author)
}

impl Account {
    /// The colleagues who have entered a room, and whose conversation with the user has no invitation to it. So meeting the
    /// user would not give them the room back after a restore.
    pub(crate) fn entered_without_invitation(&self, room: Topic, observed: &Observed) -> BTreeSet<AuthorId> {
        let Some(entry) = self.rooms.get(room) else { return BTreeSet::new() };
        let mut entered = observed.people.in_room(room);
        entered.retain(|author| *author != self.me && may_be_added(self, observed, entry, *author));
        for invitation in observed.invitations.iter().filter(|invitation| invitation.content.room.topic == room) {
            let Some(conversation) = self.rooms.get(invitation.room) else { continue };
            let Some(partner) = &conversation.partner else { continue };
            entered.remove(&partner.author);
        }
        entered
    }

    /// The user's invitations to unlisted rooms whose addressees have not been seen there, each with its addressee.
    pub(crate) fn unanswered_invitations(&self, observed: &Observed) -> BTreeMap<Key, AuthorId> {
        let mut unanswered = BTreeMap::new();
        for invitation in observed.invitations.iter().filter(|invitation| invitation.author == self.me) {
            let Some(room) = self.rooms.get(invitation.content.room.topic) else { continue };
            let Some(conversation) = self.rooms.get(invitation.room) else { continue };
            let Some(partner) = &conversation.partner else { continue };
            let is_in_use = room.is_joined() && self.is_unlisted(room.topic());
            let has_entered = observed.people.rooms_of(partner.author).contains(&room.topic());
            if is_in_use && !has_entered && may_be_added(self, observed, room, partner.author) {
                unanswered.insert(invitation.key, partner.author);
            }
        }
        unanswered
    }
}

/// What becomes of an invitation to an unlisted room.
pub(in crate::account) enum Verdict {
    Accept,
    /// It waits for the user, for this reason.
    Wait(TeamError),
    /// It is spent, its room is listed, or the roster here does not have both its sender and the user yet.
    Ignore,
}

pub(in crate::account) fn judge(
    account: &Account,
    observed: &Observed,
    invitation: &ObservedMessage<Invite>,
) -> Verdict {
    let room = &invitation.content.room;
    let sender = invitation.author;
    let is_news = account
        .rooms
        .get(room.topic)
        .is_none_or(|entry| entry.membership == Membership::Left && !entry.has_spent(invitation.key.id.0));
    if !is_news || sender == account.me {
        return Verdict::Ignore;
    }
    let Ok(record) = team_of(account, room) else { return Verdict::Ignore };
    let is_wanted = invitations::conversation_of(&account.rooms, invitation).is_some();
    if !is_wanted || record.check_member(account.me).is_err() || unlisted::is_in_roster(record.team(), room) {
        return Verdict::Ignore;
    }
    let was_ever_member = record.team().nicks.contains_key(&sender);
    if was_ever_member && observed.is_retired(sender) {
        return Verdict::Wait(TeamError::RetiredSender);
    }
    if record.team().former.contains_key(&sender) {
        return Verdict::Wait(TeamError::FormerSender(record.alias.clone()));
    }
    if record.team().role(sender).is_none() {
        return Verdict::Ignore;
    }
    match unlisted::check_space(account, record, room) {
        Ok(()) => Verdict::Accept,
        Err(error) => Verdict::Wait(error),
    }
}

/// Whether the user has sent this invitation, to a room that the account lacks: they have begun it on another device, or
/// the account was restored from an older backup.
/// A room that was left or forgotten here does not come back: it keeps its entry until the whole team is forgotten. That it was
/// left on another device is known once the two meet.
fn is_to_lost_room(account: &Account, observed: &Observed, invitation: &ObservedMessage<Invite>) -> bool {
    let room = &invitation.content.room;
    let is_lost = invitation.author == account.me && account.rooms.get(room.topic).is_none();
    // With a retired key, the invitation may be a thief's.
    if !is_lost || observed.is_retired(account.me) {
        return false;
    }
    let Ok(record) = team_of(account, room) else { return false };
    let is_member = record.check_member(account.me).is_ok();
    let has_space = unlisted::check_space(account, record, room).is_ok();
    is_member && has_space && !unlisted::is_in_roster(record.team(), room)
}

/// Enters the rooms to which colleagues have added the user, and those to which the user has invited, the oldest first.
pub(in crate::account) fn accept_all(step: &mut Step<'_>, observed: &Observed) -> Result<(), TeamError> {
    let has_conversations = step.context.keys.is_some();
    if !has_conversations {
        return Ok(());
    }
    let mut all: Vec<_> =
        observed.invitations.iter().filter(|invitation| invitation.content.room.looks_unlisted).collect();
    all.sort_by_key(|invitation| invitation.key);
    for invitation in all {
        if matches!(judge(&step.account, observed, invitation), Verdict::Accept) {
            let room = &invitation.content.room;
            enter(step, room)?;
            // A later invitation stays unspent: it may follow a leave on another device, of which this one has yet to hear.
            step.edit(room.topic, |entry| entry.spend(invitation.key.id.0));
        } else if is_to_lost_room(&step.account, observed, invitation) {
            enter(step, &invitation.content.room)?;
        }
    }
    returning::reinstate_invited(&mut step.account, observed);
    rooms::follow_relays(&mut step.account);
    Ok(())
}

/// Joins an unlisted room, which may be new, left or forgotten. The user posts an *added* for themselves, because that of
/// whoever has added them may not count.
pub(in crate::account) fn enter(step: &mut Step<'_>, room: &SecretName) -> Result<(), TeamError> {
    let was_joined = step.account.rooms.get(room.topic).is_some_and(RoomEntry::is_joined);
    set_joined(step, room)?;
    if !was_joined {
        // Without names, this is the intent that `Intent::is_entering` describes.
        intend_adding(step, room.clone(), Vec::new(), Vec::new());
    }
    Ok(())
}

fn set_joined(step: &mut Step<'_>, room: &SecretName) -> Result<(), TeamError> {
    let account = &mut step.account;
    let record = team_of(account, room)?;
    let team = record.id();
    let is_joined = account.rooms.get(room.topic).is_some_and(RoomEntry::is_joined);
    if !is_joined {
        unlisted::check_space(account, record, room)?;
    }
    rooms::add(account, team, room);
    account.rooms.set_joined(room.topic, true);
    account.teams.get_or_add(team).forgotten.remove(&room.topic);
    rooms::follow_relays(account);
    step.room = Some(room.topic);
    Ok(())
}

/// Notes the invitations that have come for a room so far, if it is an unlisted one.
pub(in crate::account) fn spend_invitations(step: &mut Step<'_>, room: Topic, observed: &Observed) {
    let me = step.account.me;
    let Some(entry) = step.account.rooms.get_mut(room).filter(|entry| entry.name.looks_unlisted) else { return };
    for invitation in &observed.invitations {
        if invitation.content.room.topic == room && invitation.author != me {
            entry.spend(invitation.key.id.0);
        }
    }
}
