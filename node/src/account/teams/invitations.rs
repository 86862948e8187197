//! Inviting to a team, accepting, and letting a newcomer in.
//!
//! A *claim* is a newcomer's proof that they hold an invitation. A member checks it, and writes the newcomer's join.

use distchat_crdt::{
    AuthorId,
    relay::RelayAddress,
    team::{Action, Claim, INVITATION_MS, Invitation, Invite, TeamId},
};

use super::{TeamRecord, commands};
use crate::{
    account::{
        Account, Step,
        intents::IntentKind,
        observed::{Observed, ObservedMessage},
        successors,
    },
    model::{
        private::{self, PrivateError, Standing},
        team::{JoinRefusal, MAX_MEMBERS, TeamError},
    },
};

/// In a message, these zeros precede the invitation's text. Earlier releases read them as an invitation to no room, and
/// drop the message.
const BODY_PREFIX: [u8; 33] = [0; 33];

pub(in crate::account) fn body(invitation: &Invitation) -> Vec<u8> {
    [&BODY_PREFIX, invitation.expose().as_bytes()].concat()
}

pub(in crate::account) fn read(body: &[u8]) -> Option<Invitation> {
    let text = str::from_utf8(body.strip_prefix(&BODY_PREFIX)?).ok()?;
    Invitation::read(text)
}

pub(crate) fn new(record: &TeamRecord, secret: [u8; 15]) -> Invitation {
    Invitation { label: record.team().label.clone(), team: record.id(), secret, relay: record.mail.relay.clone() }
}

pub(super) fn expires_ms(invite: &Invite) -> u64 {
    invite.entry.time_ms() + INVITATION_MS
}

/// Whether an invitation is from before somebody left or was removed.
fn is_outdated(record: &TeamRecord, invite: &Invite, who: AuthorId) -> bool {
    let mut removals = record.team().log.iter().filter(|entry| entry.excludes() == Some(who));
    removals.any(|removal| !record.roster.precedes(&removal.id(), &invite.entry.id()))
}

/// The invitations that can still be used, with their keys.
pub(crate) fn open(record: &TeamRecord, now_ms: u64) -> impl Iterator<Item = (&AuthorId, &Invite)> {
    record.team().invitations.iter().filter(move |(_, invite)| is_open(record, invite, now_ms))
}

fn is_open(record: &TeamRecord, invite: &Invite, now_ms: u64) -> bool {
    if invite.is_cancelled || !invite.used_by.is_empty() {
        return false;
    }
    let can_join = |invitee| record.team().role(invitee).is_none() && !is_outdated(record, invite, invitee);
    invite.to.is_none_or(can_join) && now_ms <= expires_ms(invite)
}

pub(super) fn invite(
    step: &mut Step<'_>,
    invitation: Invitation,
    to: Option<AuthorId>,
    observed: &Observed,
) -> Result<(), PrivateError> {
    let id = invitation.team;
    // This also checks the user's role. If a check below fails, the whole step is dropped, and the entry with it.
    commands::append(step, id, &Action::Invite { key: invitation.key(), to })?;
    let record = step.account.teams.get_or_add(id);
    let places_taken = record.team().members.len() + open(record, step.context.now_ms).count();
    if places_taken > MAX_MEMBERS {
        return Err(TeamError::TooManyMembers.into());
    }
    let Some(to) = to else { return Ok(()) };
    if record.team().role(to).is_some() {
        let name = observed.people.person(to).nick.unwrap_or_else(|| to.short());
        return Err(TeamError::IsMember(name).into());
    }
    successors::open_conversation(step, to, observed)?;
    let room = step.account.rooms.conversation_with(to).ok_or(PrivateError::Key(to))?.name.clone();
    step.intend(IntentKind::InviteToTeam { room, invitation });
    Ok(())
}

/// Begins to join a team. If the user is a member already, the invitation is used only if they turn out to have been
/// removed.
pub(in crate::account) fn accept(step: &mut Step<'_>, invitation: &Invitation, nick: String) -> Result<(), TeamError> {
    let Account { me, teams, .. } = &mut step.account;
    teams.check_space(invitation.team)?;
    let record = teams.add(invitation.team, &invitation.label);
    match record.team().invitations.get(&invitation.key()) {
        // The roster here is as new as the invitation, and still has the user.
        Some(_) if record.role(*me).is_some() => return Ok(()),
        // The user has joined with it before, and is out since.
        Some(known) if known.used_by.contains(me) => return Err(TeamError::Refused(JoinRefusal::Outdated)),
        _ => {}
    }
    let is_repeated =
        record.is_joining && record.claim.as_ref().is_some_and(|claim| claim.invitation == invitation.key());
    // A place may have become free, and another member may have a better clock.
    let may_succeed_now = matches!(record.refusal, Some(JoinRefusal::Full | JoinRefusal::Expired));
    if !is_repeated || may_succeed_now {
        record.claims.begin(step.context.now_ms);
    }
    if record.claims.has_asked() {
        // The user is looking for the answer to that claim, which may have come already.
        record.claims.renew_now();
    } else {
        record.refusal = None;
    }
    record.claim = Some(invitation.claim(*me, nick));
    record.is_joining = true;
    if let Some(relay) = &invitation.relay {
        record.mail.relay = Some(relay.clone());
    }
    Ok(())
}

/// Gives up joining. The team is forgotten if nothing of it has arrived.
pub(super) fn abandon(account: &mut Account, id: TeamId) {
    let record = account.teams.get_or_add(id);
    record.claim = None;
    record.is_joining = false;
    record.refusal = None;
    if !record.has_roster() && account.rooms.iter().all(|room| room.team != Some(id)) {
        account.teams.0.remove(&id);
    }
}

/// Whether somebody who is no member may join. `None` if their invitation is not known here yet.
pub(super) fn judge(record: &TeamRecord, claim: &Claim, now_ms: u64) -> Option<Result<(), JoinRefusal>> {
    let team = record.team();
    let invite = team.invitations.get(&claim.invitation)?;
    // A void join shows that the claim came in time, but to a member who was being removed.
    let was_in_time = team.void.iter().any(|entry| matches!(entry.action(), Action::Join(void) if void == claim));
    let verdict = if !invite.used_by.is_empty() {
        Err(JoinRefusal::Used)
    } else if invite.is_cancelled {
        Err(JoinRefusal::Cancelled)
    } else if invite.to.is_some_and(|to| to != claim.member) {
        Err(JoinRefusal::Foreign)
    } else if now_ms > expires_ms(invite) && !was_in_time {
        Err(JoinRefusal::Expired)
    } else if is_outdated(record, invite, claim.member) {
        Err(JoinRefusal::Outdated)
    } else if team.members.len() >= MAX_MEMBERS {
        Err(JoinRefusal::Full)
    } else {
        Ok(())
    };
    Some(verdict)
}

/// The invitations that have come in conversations, and are neither accepted nor declined: of each sender and team, the newest.
pub(crate) fn pending<'a>(account: &Account, observed: &'a Observed) -> Vec<&'a ObservedMessage<Invitation>> {
    observed.team_invitations.iter().filter(|invitation| is_pending(account, observed, invitation)).collect()
}

fn is_pending(account: &Account, observed: &Observed, invitation: &ObservedMessage<Invitation>) -> bool {
    let sender = invitation.author;
    let Some(conversation) = account.rooms.conversation_with(sender) else { return false };
    let is_received = conversation.topic() == invitation.room && sender != account.me;
    let is_unwanted =
        conversation.standing() == Some(Standing::Blocked) || conversation.declined.contains(&invitation.key);
    if !is_received || is_unwanted || observed.is_retired(sender) {
        return false;
    }

    let team = invitation.content.team;
    let is_newer = |other: &ObservedMessage<Invitation>| {
        other.author == sender && other.content.team == team && other.key > invitation.key
    };
    if observed.team_invitations.iter().any(is_newer) {
        return false;
    }

    let Some(record) = account.teams.get(team) else { return true };
    let key = invitation.content.key();
    let is_claimed = record.claim.as_ref().is_some_and(|claim| claim.invitation == key);
    // Only members get entries. So if the roster here has the invitation, the user has been a member since.
    let is_in_roster = record.team().invitations.contains_key(&key);
    !is_claimed && !is_in_roster
}

pub(crate) fn describe_pending(account: &Account, observed: &Observed) -> Vec<private::Invitation> {
    let describe = |invitation: &ObservedMessage<Invitation>| {
        Some(private::Invitation {
            key: invitation.key,
            via: account.rooms.get(invitation.room)?.alias.name(),
            from: observed.people.person(invitation.author),
            label: invitation.content.label.clone(),
            replaces: None,
            is_rival: false,
            kept: Vec::new(),
            invited: Vec::new(),
            lifetime: None,
            relay: invitation.content.relay.as_ref().map(RelayAddress::place),
            is_team: true,
            obstacle: None,
            obstacle_code: None,
        })
    };
    pending(account, observed).into_iter().filter_map(describe).collect()
}
