//! What users do to a roster.
//!
//! The invariant: this node signs no entry that does not count in its own roster.

use std::{collections::BTreeSet, sync::Arc};

use distchat_crdt::{
    AuthorId, RoomName, Topic,
    private::Lifetime,
    relay::RelayAddress,
    team::{self, Action, Invitation, MailboxKey, Role, Roster, TeamId, Tip},
};

use super::{Founding, RemovalNotice, TeamRecord, adding, fresh, invitations, replacing, rooms};
use crate::{
    account::{Step, observed::Observed},
    model::{
        error::RoomError,
        private::PrivateError,
        team::{TeamChange, TeamError},
    },
};

/// Beyond this many entries, a roster takes only revocations and mailbox keys, so that a removal always has space.
const MAX_CHANGES: usize = team::MAX_ENTRIES - 2000;

#[derive(Clone, Debug)]
pub(crate) enum TeamCommand {
    /// With a change by which somebody leaves or is removed come their tips: how far they have written in each room.
    Change(TeamChange, Vec<Tip>),
    Room {
        label: RoomName,
        lifetime: Option<Lifetime>,
        from: Option<RoomName>,
    },
    /// Creates an unlisted room for the user and these colleagues. The roster stays as it is.
    Unlisted {
        label: RoomName,
        lifetime: Option<Lifetime>,
        with: Vec<AuthorId>,
        observed: Arc<Observed>,
    },
    /// Creates an unlisted room like `old` for the user and `with`, and says in `old` who is left out.
    Fresh {
        old: Topic,
        with: Vec<AuthorId>,
        left_out: Vec<AuthorId>,
        observed: Arc<Observed>,
    },
    /// Dismisses the moves in an unlisted room, and that these people have left the team or returned.
    Dismiss {
        room: Topic,
        former: Vec<AuthorId>,
        observed: Arc<Observed>,
    },
    /// Makes sure that all members of a group message have an invitation.
    Regroup {
        group: RoomName,
        members: Vec<AuthorId>,
        /// Those who have entered it once, but are online without it now.
        absent: BTreeSet<AuthorId>,
        observed: Arc<Observed>,
    },
    Invite {
        invitation: Invitation,
        to: Option<AuthorId>,
        observed: Arc<Observed>,
    },
    /// An admin puts a member's new key in the place of the old one.
    Replace {
        old: AuthorId,
        new: AuthorId,
        tips: Vec<Tip>,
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
    let label = RoomName::parse(&name).map_err(|_| TeamError::Name)?;
    if !team::is_label(label.as_str()) {
        return Err(TeamError::Name.into());
    }
    let label = label.to_string();
    if step.account.teams.is_taken(&label) {
        return Err(TeamError::Taken(format!("the team {label}")).into());
    }

    let nonce = step.random();
    let signer = step.context.signer.ok_or(RoomError::Closed)?;
    let roster = Roster::found(signer, step.context.now_ms, label.clone(), nick, nonce).ok_or(RoomError::Clock)?;
    let id = roster.id();
    step.account.teams.check_space(id)?;
    step.account.teams.add(id, &label).adopt(roster, step.account.me);
    set_relay(step, id, relay)?;

    let general = RoomName::parse("general").map_err(|_| PrivateError::Label)?;
    rooms::create(step, id, &general, None, from.as_ref())
}

pub(super) fn run(step: &mut Step<'_>, id: TeamId, command: TeamCommand) -> Result<(), PrivateError> {
    match command {
        TeamCommand::Change(TeamChange::Leave, tips) => leave(step, id, tips),
        TeamCommand::Change(TeamChange::Relay(relay), _) => set_relay(step, id, relay),
        TeamCommand::Change(change, tips) => apply_change(step, id, &change, tips),
        TeamCommand::Room { label, lifetime, from } => rooms::create(step, id, &label, lifetime, from.as_ref()),
        TeamCommand::Unlisted { label, lifetime, with, observed } => {
            adding::create(step, id, &label, lifetime, &with, &observed).map(drop)
        }
        TeamCommand::Fresh { old, with, left_out, observed } => {
            fresh::create(step, id, old, &with, left_out, &observed)
        }
        TeamCommand::Dismiss { room, former, observed } => {
            fresh::dismiss(&mut step.account, id, room, &former, &observed);
            Ok(())
        }
        TeamCommand::Replace { old, new, tips } => replacing::replace(step, id, old, new, tips),
        TeamCommand::Regroup { group, members, absent, observed } => {
            adding::repeat_invitations(step, &group, members, &absent, &observed)
        }
        TeamCommand::Invite { invitation, to, observed } => invitations::invite(step, invitation, to, &observed),
        TeamCommand::Retire { heir, nick, tips } => retire(step, id, heir, nick, tips),
    }
}

fn leave(step: &mut Step<'_>, id: TeamId, tips: Vec<Tip>) -> Result<(), PrivateError> {
    let me = step.account.me;
    let record = step.account.teams.get_or_add(id);
    if record.is_joining && record.role(me).is_none() {
        invitations::abandon(&mut step.account, id);
        return Ok(());
    }
    let is_last_member = record.team().members.keys().eq([&me]);
    if is_last_member {
        // A roster always has an owner, so the last member's leave is noted only on this device.
        record.notice = Some(RemovalNotice { from: me, removal: None });
        return Ok(());
    }
    apply_change(step, id, &TeamChange::Leave, tips)
}

pub(super) fn apply_change(
    step: &mut Step<'_>,
    id: TeamId,
    change: &TeamChange,
    tips: Vec<Tip>,
) -> Result<(), PrivateError> {
    if let TeamChange::Archive(room, _) = change
        && let Some(entry) = step.account.rooms.find(room)
        && step.account.is_unlisted(entry.topic())
    {
        return Err(entry.unlisted_refusal().into());
    }
    let room = match change {
        TeamChange::Archive(room, _) => Some(step.account.rooms.full_name(room)),
        _ => None,
    };
    let record = step.account.teams.get_or_add(id);
    match action_of(record, step.account.me, change, room, tips)? {
        Some(action) => append(step, id, &action),
        None => Ok(()),
    }
}

fn retire(step: &mut Step<'_>, id: TeamId, heir: AuthorId, nick: String, tips: Vec<Tip>) -> Result<(), PrivateError> {
    let record = step.account.teams.get_or_add(id);
    let role = record.check_member(step.account.me)?;
    if role == Role::Owner {
        if record.team().role(heir).is_none() {
            replacing::let_in(step, id, heir, nick)?;
        }
        append(step, id, &Action::HandOver(heir))?;
    }
    append(step, id, &Action::Leave(tips))
}

/// Fails if the user may not make a change to the members. Front ends check this before they ask the user to confirm.
pub(crate) fn check(record: &TeamRecord, me: AuthorId, change: &TeamChange) -> Result<(), TeamError> {
    let own_role = record.check_member(me)?;
    let role_of_member = |who: &AuthorId| record.team().role(*who).ok_or_else(|| TeamError::NoMember(who.short()));
    match change {
        TeamChange::Leave if own_role == Role::Owner && record.team().members.len() > 1 => Err(TeamError::IsOwner),
        TeamChange::Leave => Ok(()),
        TeamChange::Role(..) if own_role < Role::Owner => Err(TeamError::NeedsOwner),
        _ if own_role < Role::Admin => Err(TeamError::NeedsAdmin),
        TeamChange::Role(who, new) if role_of_member(who)? == Role::Owner && *new != Role::Owner => {
            Err(TeamError::IsOwner)
        }
        TeamChange::Remove(who) if role_of_member(who)? == Role::Owner => Err(TeamError::IsOwner),
        TeamChange::Remove(who) if role_of_member(who)? >= own_role => Err(TeamError::NeedsOwner),
        _ => Ok(()),
    }
}

/// Returns `None` if the change would make no difference. `room` is the full name of the room that the change names.
fn action_of(
    record: &TeamRecord,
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
            let invite = team.invitations.get(key).ok_or(PrivateError::NoInvitation)?;
            if !invite.used_by.is_empty() {
                return Err(PrivateError::NoInvitation);
            }
            if invite.is_cancelled { None } else { Some(Action::Cancel(*key)) }
        }
        TeamChange::Archive(alias, is_archived) => {
            let found = team.rooms.iter().find(|candidate| Some(&candidate.name) == room.as_ref());
            let room = found.ok_or_else(|| TeamError::UnknownRoom(alias.clone()))?;
            if room.is_archived == *is_archived { None } else { Some(Action::Archive(room.topic, *is_archived)) }
        }
        TeamChange::Relay(relay) if team.relay == *relay => None,
        TeamChange::Relay(relay) => Some(Action::Relay(relay.clone())),
    })
}

/// An admin sets the relay for the team, and anybody else only for their own device. A member needs that when the
/// relay's token is replaced: without the new token, they cannot fetch the roster that contains it.
fn set_relay(step: &mut Step<'_>, id: TeamId, relay: Option<RelayAddress>) -> Result<(), PrivateError> {
    let record = step.account.teams.get_or_add(id);
    let is_new_key = record.is_inherited(step.account.me);
    match action_of(record, step.account.me, &TeamChange::Relay(relay.clone()), None, Vec::new()) {
        Ok(Some(action)) => {
            record.mail.leave_for(relay.as_ref(), step.context.now_ms);
            append(step, id, &action)?;
        }
        Ok(None) => {}
        // The user cannot change the roster, so the address holds only on this device.
        Err(PrivateError::Team(TeamError::NeedsAdmin | TeamError::Behind(_) | TeamError::Waiting(_)))
            if relay.is_some() => {}
        Err(PrivateError::Team(TeamError::Outside(_))) if is_new_key && relay.is_some() => {}
        Err(error) => return Err(error),
    }
    step.account.teams.get_or_add(id).mail.relay = relay;
    Ok(())
}

/// Signs an entry, and adds a mailbox key if one is needed after it.
pub(super) fn append(step: &mut Step<'_>, id: TeamId, action: &Action) -> Result<(), PrivateError> {
    let signer = step.context.signer.ok_or(RoomError::Closed)?;
    let me = step.account.me;
    let record = step.account.teams.get_or_add(id);
    if record.check_member(me)? < Role::needed_for(action) {
        return Err(TeamError::NeedsAdmin.into());
    }

    let mut roster = record.roster.clone();
    let is_key = matches!(action, Action::Key(_));
    let has_space = roster.entries().len() < MAX_CHANGES || action.is_revocation() || is_key;
    if !has_space {
        return Err(TeamError::TooManyChanges.into());
    }
    let entry = roster.append(signer, step.context.now_ms, action).map_err(|_| TeamError::TooManyChanges)?;
    // The role was checked for the kind of action. The roster also checks its target: only the owner removes an admin.
    if roster.team().void.contains(&entry) {
        return Err(TeamError::NeedsOwner.into());
    }
    record.adopt(roster, me);

    let may_need_key = !is_key && record.team().relay.is_some() && record.role(me).is_some();
    if may_need_key {
        add_key(step, id)?;
    }
    Ok(())
}

/// Adds a mailbox key to the roster, unless it has a current one.
pub(super) fn add_key(step: &mut Step<'_>, id: TeamId) -> Result<(), PrivateError> {
    if step.account.teams.get_or_add(id).team().current_key.is_some() {
        return Ok(());
    }
    let key = MailboxKey(step.random());
    append(step, id, &Action::Key(key))
}
