//! What users do to a roster.
//!
//! The invariant: this node signs no entry that does not count in its own roster.

use std::sync::Arc;

use distchat_crdt::{
    AuthorId, RoomName,
    private::Lifetime,
    relay::RelayAddress,
    team::{self, Action, Invitation, MailboxKey, Role, Roster, TeamId, Tip},
};

use super::{Founding, Notice, Record, invitations, rooms};
use crate::{
    account::{Step, observed::Observed},
    model::{
        error::RoomError,
        private::PrivateError,
        team::{TeamChange, TeamError},
    },
};

/// Beyond so many entries, a roster takes only what a removal needs.
const MAX_CHANGES: usize = team::MAX_ENTRIES - 2000;

#[derive(Clone, Debug)]
pub(crate) enum Command {
    /// The tips are those of whoever leaves or is removed.
    Change(TeamChange, Vec<Tip>),
    Room {
        label: RoomName,
        lifetime: Option<Lifetime>,
        from: Option<RoomName>,
    },
    Invite {
        invitation: Invitation,
        to: Option<AuthorId>,
        seen: Arc<Observed>,
    },
    /// The user gives up their key. The owner lets the new one in, and hands over to it.
    Retire {
        heir: AuthorId,
        nick: String,
        tips: Vec<Tip>,
    },
}

pub(in crate::account) fn found(
    step: &mut Step<'_>,
    Founding { name, nick, relay, from }: Founding,
) -> Result<(), PrivateError> {
    let label =
        RoomName::parse(&name).ok().filter(|it| team::is_label(it.as_str())).ok_or(TeamError::Name)?.to_string();
    if step.account.teams.is_taken(&label) {
        return Err(TeamError::Taken(format!("the team {label}")).into());
    }
    let (nonce, signer) = (step.random(), step.context.signer.ok_or(RoomError::Closed)?);
    let roster = Roster::found(signer, step.context.now_ms, label.clone(), nick, nonce).ok_or(RoomError::Clock)?;
    let id = roster.id();
    step.account.teams.check_space(id)?;
    step.account.teams.add(id, &label).adopt(roster, step.account.me);
    set_relay(step, id, relay)?;
    rooms::create(step, id, &RoomName::parse("general").map_err(|_| PrivateError::Label)?, None, from.as_ref())
}

pub(super) fn record<'a>(step: &'a mut Step<'_>, id: TeamId) -> &'a mut Record {
    step.account.teams.add(id, "")
}

pub(super) fn run(step: &mut Step<'_>, id: TeamId, command: Command) -> Result<(), PrivateError> {
    let me = step.account.me;
    match command {
        Command::Change(TeamChange::Leave, _) if record(step, id).is_joining && record(step, id).role(me).is_none() => {
            invitations::abandon(&mut step.account, id);
            Ok(())
        }
        // A roster always has an owner. So the last member gives the team up only here.
        Command::Change(TeamChange::Leave, _) if record(step, id).team().members.keys().eq([&me]) => {
            record(step, id).notice = Some(Notice { from: me, removal: None });
            Ok(())
        }
        Command::Change(TeamChange::Relay(relay), _) => set_relay(step, id, relay),
        Command::Change(change, tips) => {
            let room = if let TeamChange::Archive(room, _) = &change {
                step.account.rooms.full_name(room).into()
            } else {
                None
            };
            action_of(record(step, id), me, &change, room, tips)?.map_or(Ok(()), |action| append(step, id, &action))
        }
        Command::Room { label, lifetime, from } => rooms::create(step, id, &label, lifetime, from.as_ref()),
        Command::Invite { invitation, to, seen } => invitations::invite(step, invitation, to, &seen),
        Command::Retire { heir, nick, tips } => {
            let role = record(step, id).check_member(me)?;
            if role == Role::Owner && record(step, id).team().role(heir).is_none() {
                let secret = step.random();
                let invitation = invitations::new(record(step, id), secret);
                append(step, id, &Action::Invite { key: invitation.key(), to: Some(heir) })?;
                append(step, id, &Action::Join(invitation.claim(heir, nick)))?;
            }
            if role == Role::Owner {
                append(step, id, &Action::HandOver(heir))?;
            }
            append(step, id, &Action::Leave(tips))
        }
    }
}

/// Fails if the user may not make a change to the members. Front ends ask before they have it confirmed.
pub(crate) fn check(record: &Record, me: AuthorId, change: &TeamChange) -> Result<(), TeamError> {
    let own = record.check_member(me)?;
    let role = |who: &AuthorId| record.team().role(*who).ok_or_else(|| TeamError::NoMember(who.short()));
    match change {
        TeamChange::Leave if own == Role::Owner && record.team().members.len() > 1 => Err(TeamError::IsOwner),
        TeamChange::Leave => Ok(()),
        TeamChange::Role(..) if own < Role::Owner => Err(TeamError::NeedsOwner),
        _ if own < Role::Admin => Err(TeamError::NeedsAdmin),
        TeamChange::Role(who, new) if role(who)? == Role::Owner && *new != Role::Owner => Err(TeamError::IsOwner),
        TeamChange::Remove(who) if role(who)? == Role::Owner => Err(TeamError::IsOwner),
        TeamChange::Remove(who) if role(who)? >= own => Err(TeamError::NeedsOwner),
        _ => Ok(()),
    }
}

/// Returns `None` if the team is so already. `room` is the full name of the room that the change names.
fn action_of(
    record: &Record,
    me: AuthorId,
    change: &TeamChange,
    room: Option<RoomName>,
    tips: Vec<Tip>,
) -> Result<Option<Action>, PrivateError> {
    check(record, me, change)?;
    let team = record.team();
    Ok(match change {
        TeamChange::Remove(who) => Some(Action::Remove(*who, tips)),
        TeamChange::Leave => Some(Action::Leave(tips)),
        TeamChange::Role(who, role) if team.role(*who) == Some(*role) => None,
        TeamChange::Role(who, Role::Owner) => Some(Action::HandOver(*who)),
        TeamChange::Role(who, Role::Admin) => Some(Action::Appoint(*who)),
        TeamChange::Role(who, _) => Some(Action::Dismiss(*who)),
        TeamChange::Cancel(key) => {
            let invite =
                team.invitations.get(key).filter(|it| it.used_by.is_empty()).ok_or(PrivateError::NoInvitation)?;
            (!invite.is_cancelled).then_some(Action::Cancel(*key))
        }
        TeamChange::Archive(alias, is_archived) => {
            let room = team
                .rooms
                .iter()
                .find(|it| Some(&it.name) == room.as_ref())
                .ok_or_else(|| TeamError::UnknownRoom(alias.clone()))?;
            (room.is_archived != *is_archived).then_some(Action::Archive(room.topic, *is_archived))
        }
        TeamChange::Relay(relay) => (team.relay != *relay).then(|| Action::Relay(relay.clone())),
    })
}

/// After a new token, members at home cannot fetch the roster that has it. So anybody can give their own device an address.
fn set_relay(step: &mut Step<'_>, id: TeamId, relay: Option<RelayAddress>) -> Result<(), PrivateError> {
    let (me, now_ms) = (step.account.me, step.context.now_ms);
    match action_of(record(step, id), me, &TeamChange::Relay(relay.clone()), None, Vec::new()) {
        Ok(Some(action)) => {
            record(step, id).mail.leave_for(relay.as_ref(), now_ms);
            append(step, id, &action)?;
        }
        Ok(None) => {}
        Err(PrivateError::Team(TeamError::NeedsAdmin | TeamError::Behind(_) | TeamError::Waiting(_)))
            if relay.is_some() => {}
        Err(error) => return Err(error),
    }
    record(step, id).mail.relay = relay;
    Ok(())
}

/// Signs an entry, and adds a mailbox key if one is needed after it.
pub(super) fn append(step: &mut Step<'_>, id: TeamId, action: &Action) -> Result<(), PrivateError> {
    let (me, now_ms, signer) = (step.account.me, step.context.now_ms, step.context.signer.ok_or(RoomError::Closed)?);
    let record = record(step, id);
    if record.check_member(me)? < Role::needed_for(action) {
        return Err(TeamError::NeedsAdmin.into());
    }
    let (mut roster, is_key) = (record.roster.clone(), matches!(action, Action::Key(_)));
    let has_space = roster.entries().len() < MAX_CHANGES || action.is_revocation() || is_key;
    let entry = roster.append(signer, now_ms, action).ok().filter(|_| has_space).ok_or(TeamError::TooManyChanges)?;
    if roster.team().void.contains(&entry) {
        return Err(TeamError::NeedsOwner.into());
    }
    record.adopt(roster, me);
    if !is_key && record.team().relay.is_some() && record.role(me).is_some() { add_key(step, id) } else { Ok(()) }
}

pub(super) fn add_key(step: &mut Step<'_>, id: TeamId) -> Result<(), PrivateError> {
    if record(step, id).team().current_key.is_some() {
        return Ok(());
    }
    let key = MailboxKey(step.random());
    append(step, id, &Action::Key(key))
}
