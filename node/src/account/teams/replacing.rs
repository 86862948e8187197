//! Putting a new key in the place of a lost one.
//!
//! The old key signs a retirement for each team, which the new key adds to the roster once it is in. So the members hear of
//! it even if the old key was removed first, and could post nothing.

use distchat_crdt::{
    AuthorId, Message,
    team::{Action, Entry, TeamId, Tip},
};

use super::{TeamRecord, commands, invitations};
use crate::{
    account::{Account, Step},
    model::{
        private::PrivateError,
        team::{MAX_MEMBERS, TeamChange, TeamError},
    },
};

/// An admin removes `old`, unless it is out, and lets `new` in under its name, unless it is in.
pub(super) fn replace(
    step: &mut Step<'_>,
    id: TeamId,
    old: AuthorId,
    new: AuthorId,
    tips: Vec<Tip>,
) -> Result<(), PrivateError> {
    let team = step.account.teams.get_or_add(id).team();
    let nick = team.nicks.get(&old).cloned().ok_or_else(|| TeamError::NoMember(old.short()))?;
    let is_old_in = team.members.contains_key(&old);
    let is_new_in = team.members.contains_key(&new);
    if old == new {
        return Err(PrivateError::Key(new));
    }
    if is_new_in && !is_old_in {
        return Err(TeamError::IsMember(new.short()).into());
    }
    if is_old_in {
        commands::apply_change(step, id, &TeamChange::Remove(old), tips)?;
    }
    if !is_new_in {
        let_in(step, id, new, nick)?;
    }
    if step.account.teams.get_or_add(id).team().members.len() > MAX_MEMBERS {
        return Err(TeamError::TooManyMembers.into());
    }
    Ok(())
}

/// Writes an invitation and its join at once.
pub(super) fn let_in(step: &mut Step<'_>, id: TeamId, key: AuthorId, nick: String) -> Result<(), PrivateError> {
    let secret = step.random();
    let invitation = invitations::new(step.account.teams.get_or_add(id), secret);
    commands::append(step, id, &Action::Invite { key: invitation.key(), to: Some(key) })?;
    commands::append(step, id, &Action::Join(invitation.claim(key, nick)))
}

/// Adds the retirements of the user's earlier keys to the roster, once those keys are out and the user is in.
///
/// A key that is still in has to leave with its tips, which are not known here.
pub(super) fn publish_retirements(step: &mut Step<'_>, id: TeamId) {
    let Some(record) = step.account.teams.get(id) else { return };
    if record.unpublished_retirements.is_empty() || record.check_member(step.account.me).is_err() {
        return;
    }
    for bytes in record.unpublished_retirements.clone() {
        let Ok(retirement) = Message::decode(&bytes) else { continue };
        let record = step.account.teams.get_or_add(id);
        let is_out = record.team().former.contains_key(&retirement.author());
        let mut is_published = record.has_retirement_like(&retirement);
        if is_out && !is_published {
            // After a failure, the next input tries again.
            is_published = commands::append(step, id, &Action::Retire(retirement, Vec::new())).is_ok();
        }
        if is_published {
            step.account.teams.get_or_add(id).unpublished_retirements.retain(|other| *other != bytes);
        }
    }
}

impl Account {
    /// The retirements in the rosters, without those that the account had `before`.
    pub(crate) fn retirements_in_rosters(&self, before: Option<&Self>) -> Vec<Message> {
        let mut found = Vec::new();
        for record in self.teams.iter() {
            let old_record = before.and_then(|before| before.teams.get(record.id()));
            let is_known = |entry: &Entry| old_record.is_some_and(|old| old.has_entry(entry));
            for entry in record.roster.entries() {
                if let Action::Retire(retirement, _) = entry.action()
                    && !is_known(entry)
                {
                    found.push(retirement.clone());
                }
            }
        }
        found
    }
}

impl TeamRecord {
    /// Whether somebody is out by their own leave, and not by a removal or a retirement.
    pub(super) fn has_resigned(&self, who: AuthorId) -> bool {
        let is_leave = |entry: &Entry| matches!(entry.action(), Action::Leave(_));
        self.team().former.get(&who).is_some_and(|former| former.revocations.iter().all(is_leave))
    }

    /// Whether the roster has a retirement of the same key that offers the same new one. A thief's offers another.
    fn has_retirement_like(&self, retirement: &Message) -> bool {
        let offer = |message: &Message| (message.author(), message.body().first_chunk().copied().map(AuthorId));
        let is_alike =
            |entry: &Entry| matches!(entry.action(), Action::Retire(other, _) if offer(other) == offer(retirement));
        self.roster.entries().any(is_alike)
    }

    fn has_entry(&self, entry: &Entry) -> bool {
        self.roster.get(&entry.id()).is_some()
    }
}
