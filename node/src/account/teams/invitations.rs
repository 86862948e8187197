//! Inviting to a team, accepting, and letting a newcomer in.

use distchat_crdt::{
    AuthorId,
    relay::RelayAddress,
    team::{Action, Claim, INVITATION_MS, Invitation, Invite, TeamId},
};

use super::{Record, commands};
use crate::{
    account::{
        Account, Step,
        intents::Task,
        observed::{Observed, Seen},
        successors,
    },
    model::{
        private::{self, PrivateError, Standing},
        team::{JoinRefusal, MAX_MEMBERS, TeamError},
    },
};

/// In a conversation, this precedes the text. Earlier releases read it as an invitation to no room, and drop it.
const HEAD: [u8; 33] = [0; 33];

pub(in crate::account) fn body(invitation: &Invitation) -> Vec<u8> {
    [&HEAD, invitation.expose().as_bytes()].concat()
}

pub(in crate::account) fn read(body: &[u8]) -> Option<Invitation> {
    Invitation::read(str::from_utf8(body.strip_prefix(&HEAD)?).ok()?)
}

pub(crate) fn new(record: &Record, secret: [u8; 15]) -> Invitation {
    Invitation { label: record.team().label.clone(), team: record.id(), secret, relay: record.mail.relay.clone() }
}

pub(super) fn expires_ms(invite: &Invite) -> u64 {
    invite.entry.time_ms() + INVITATION_MS
}

/// Whether an invitation is from before somebody left or was removed.
fn is_outdated(record: &Record, invite: &Invite, who: AuthorId) -> bool {
    record
        .team()
        .log
        .iter()
        .any(|it| it.excludes() == Some(who) && !record.roster.precedes(&it.id(), &invite.entry.id()))
}

pub(crate) fn open(record: &Record, now_ms: u64) -> impl Iterator<Item = (&AuthorId, &Invite)> {
    let is_needed = |it: &Invite| {
        it.used_by.is_empty() && it.to.is_none_or(|to| record.team().role(to).is_none() && !is_outdated(record, it, to))
    };
    record
        .team()
        .invitations
        .iter()
        .filter(move |(_, it)| !it.is_cancelled && is_needed(it) && now_ms <= expires_ms(it))
}

pub(super) fn invite(
    step: &mut Step<'_>,
    invitation: Invitation,
    to: Option<AuthorId>,
    seen: &Observed,
) -> Result<(), PrivateError> {
    let (id, now_ms) = (invitation.team, step.context.now_ms);
    commands::append(step, id, &Action::Invite { key: invitation.key(), to })?;
    let record = commands::record(step, id);
    if record.team().members.len() + open(record, now_ms).count() > MAX_MEMBERS {
        return Err(TeamError::TooManyMembers.into());
    }
    let Some(to) = to else { return Ok(()) };
    if record.team().role(to).is_some() {
        return Err(TeamError::IsMember(seen.people.person(to).nick.unwrap_or_else(|| to.short())).into());
    }
    successors::open_conversation(step, to, seen)?;
    let room = step.account.rooms.with(to).ok_or(PrivateError::Key(to))?.name.clone();
    step.intend(Task::InviteToTeam { room, invitation });
    Ok(())
}

/// A member who accepts uses nothing up, unless they turn out to have been removed.
pub(in crate::account) fn accept(step: &mut Step<'_>, invitation: &Invitation, nick: String) -> Result<(), TeamError> {
    let Account { me, teams, .. } = &mut step.account;
    teams.check_space(invitation.team)?;
    let record = teams.add(invitation.team, &invitation.label);
    match record.team().invitations.get(&invitation.key()) {
        Some(_) if record.role(*me).is_some() => return Ok(()),
        Some(known) if known.used_by.contains(me) => return Err(TeamError::Refused(JoinRefusal::Outdated)),
        _ => {}
    }
    (record.claim, record.is_joining, record.refusal) = (Some(invitation.claim(*me, nick)), true, None);
    record.mail.relay = invitation.relay.clone().or(record.mail.relay.take());
    Ok(())
}

pub(super) fn abandon(account: &mut Account, id: TeamId) {
    let record = account.teams.add(id, "");
    (record.claim, record.is_joining, record.refusal) = (None, false, None);
    if !record.has_roster() && account.rooms.iter().all(|room| room.team != Some(id)) {
        account.teams.0.remove(&id);
    }
}

/// Whether somebody who is no member may join. `None` if their invitation is not known here yet.
pub(super) fn judge(record: &Record, claim: &Claim, now_ms: u64) -> Option<Result<(), JoinRefusal>> {
    let team = record.team();
    let invite = team.invitations.get(&claim.invitation)?;
    // Whoever had let them in was removed at the same time.
    let was_in_time = team.void.iter().any(|it| matches!(it.action(), Action::Join(void) if void == claim));
    let reasons = [
        (!invite.used_by.is_empty(), JoinRefusal::Used),
        (invite.is_cancelled, JoinRefusal::Cancelled),
        (invite.to.is_some_and(|to| to != claim.member), JoinRefusal::Foreign),
        (now_ms > expires_ms(invite) && !was_in_time, JoinRefusal::Expired),
        (is_outdated(record, invite, claim.member), JoinRefusal::Outdated),
        (team.members.len() >= MAX_MEMBERS, JoinRefusal::Full),
    ];
    Some(reasons.into_iter().find(|(applies, _)| *applies).map_or(Ok(()), |(_, refusal)| Err(refusal)))
}

/// The invitations that have come in conversations, and are neither accepted nor declined: of each sender and team, the newest.
pub(crate) fn pending<'a>(account: &Account, seen: &'a Observed) -> Vec<&'a Seen<Invitation>> {
    let waits = |it: &&Seen<Invitation>| {
        let is_taken = |record: &Record| {
            let key = it.content.key();
            record.team().invitations.contains_key(&key)
                || record.claim.as_ref().is_some_and(|claim| claim.invitation == key)
        };
        let is_newer = |other: &Seen<Invitation>| {
            (other.author, other.content.team) == (it.author, it.content.team) && other.key > it.key
        };
        let conversation =
            account.rooms.with(it.author).filter(|room| room.topic() == it.room && it.author != account.me);
        conversation.is_some_and(|room| room.standing() != Some(Standing::Blocked) && !room.declined.contains(&it.key))
            && !seen.is_retired(it.author)
            && !seen.team_invitations.iter().any(is_newer)
            && !account.teams.get(it.content.team).is_some_and(is_taken)
    };
    seen.team_invitations.iter().filter(waits).collect()
}

pub(crate) fn describe_pending(account: &Account, seen: &Observed) -> Vec<private::Invitation> {
    let describe = |it: &Seen<Invitation>| {
        Some(private::Invitation {
            key: it.key,
            via: account.rooms.get(it.room)?.alias.name(),
            from: seen.people.person(it.author),
            label: it.content.label.clone(),
            replaces: None,
            invited: Vec::new(),
            lifetime: None,
            relay: it.content.relay.as_ref().map(RelayAddress::place),
            is_team: true,
        })
    };
    pending(account, seen).into_iter().filter_map(describe).collect()
}
