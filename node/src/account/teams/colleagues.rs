//! What the user's teams say about a person.
//!
//! A *colleague* is in a team together with the user. A *former colleague* is out of a team that the user is still in.
//! With several teams, somebody can be both.

use std::collections::BTreeSet;

use distchat_crdt::{
    AuthorId,
    team::{Action, EntryId},
};

use super::{TeamRecord, invitations, report};
use crate::{
    account::{Account, observed::Observed},
    model::private::Acquaintance,
};

/// The teams that the user is still in. The rosters of the others are out of date, as only members get new entries.
fn own_teams(account: &Account) -> impl Iterator<Item = &TeamRecord> {
    account.teams.iter().filter(|record| record.role(account.me).is_some())
}

pub(crate) fn is_colleague(account: &Account, author: AuthorId) -> bool {
    author != account.me && account.teams.shared_with(account.me, author).next().is_some()
}

pub(crate) fn former(account: &Account) -> BTreeSet<AuthorId> {
    own_teams(account).flat_map(|record| record.team().former.keys().copied()).collect()
}

/// Returns the teams of the user that an author is out of, each with the entry that has ended their membership. A
/// colleague has none: they read what the user writes in their common team anyway.
pub(crate) fn departures(account: &Account, author: AuthorId) -> Vec<(String, EntryId)> {
    if is_colleague(account, author) {
        return Vec::new();
    }
    let mut departures = Vec::new();
    for record in own_teams(account) {
        let Some(former) = record.team().former.get(&author) else { continue };
        // Somebody whose join does not count has no such entry. The team's first one stands in.
        let entry = former.revocations.last().or(record.team().log.first());
        departures.extend(entry.map(|entry| (record.alias.clone(), entry.id())));
    }
    departures
}

fn invitees(record: &TeamRecord, now_ms: u64) -> impl Iterator<Item = AuthorId> {
    invitations::open(record, now_ms).filter_map(|(_, invite)| invite.to)
}

pub(crate) fn describe(account: &Account, observed: &Observed, author: AuthorId, now_ms: u64) -> Acquaintance {
    let mut known = Acquaintance {
        person: observed.people.person(author),
        teams: Vec::new(),
        former_teams: Vec::new(),
        invited_to: Vec::new(),
        joined_ms: None,
        conversation: account.rooms.conversation_with(author).map(|entry| entry.alias.name()),
        rooms: report::rooms_with(account, observed, author),
    };
    for record in own_teams(account) {
        let team = record.team();
        if team.members.contains_key(&author) {
            known.teams.push(record.alias.clone());
            // Of several teams, the earliest time counts.
            known.joined_ms = known.joined_ms.into_iter().chain(joined_ms(record, author)).min();
        } else if team.former.contains_key(&author) {
            known.former_teams.push(record.alias.clone());
        }
        if invitees(record, now_ms).any(|invitee| invitee == author) {
            known.invited_to.push(record.alias.clone());
        }
        if known.person.nick.is_none() {
            known.person.nick = team.nicks.get(&author).filter(|nick| !nick.is_empty()).cloned();
        }
    }
    known.teams.sort();
    known.former_teams.sort();
    known.invited_to.sort();
    known
}

/// When somebody has founded a team, or last joined it.
pub(super) fn joined_ms(record: &TeamRecord, author: AuthorId) -> Option<u64> {
    let joining = record.team().log.iter().rfind(|entry| match entry.action() {
        Action::Join(claim) => claim.member == author,
        Action::Found { .. } => entry.author() == author,
        _ => false,
    })?;
    Some(joining.time_ms())
}
