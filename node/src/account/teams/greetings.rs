//! How two nodes bring their rosters level. They greet each other in turn, and each greeting depends only on the last one.
//!
//! The invariant: only members and the user's own devices get entries. Somebody who is out gets only the entry that says so.

use std::collections::BTreeSet;

use distchat_crdt::{
    AuthorId,
    sync::Blob,
    team::{Action, Claim, Entry, MAX_ENTRY, Role, TeamId},
};

use super::{Notice, Record, commands, invitations};
use crate::{
    account::{Step, planted::Bug},
    model::team::{
        TeamStanding,
        greeting::{Greeting, PREFIX, Unaware},
    },
};

/// The first greeting, to a peer whose author is not known.
pub(crate) fn opening(record: &Record) -> Greeting {
    Greeting { heads: record.roster.heads().clone(), epoch: Some(record.epoch()), ..Greeting::default() }
}

/// The next greeting for a peer, after `theirs` has been taken.
pub(crate) fn compose(record: &Record, me: AuthorId, to: AuthorId, theirs: Option<&Greeting>, now_ms: u64) -> Greeting {
    let (roster, is_member) = (&record.roster, to == me || record.team().members.contains_key(&to));
    let mut greeting = Greeting {
        // From an admin, this tells the peer that it is a member. One who is out no longer knows that.
        unaware: (is_member && (to == me || record.notice.is_none()))
            .then(|| (record.team().removals, record.unaware.clone())),
        removal: record.removal_of(to, me).cloned(),
        ..opening(record)
    };
    let Some(theirs) = theirs else { return greeting };

    let mut missing = roster.since(&theirs.heads);
    // Somebody who gets no entries never comes to know these heads.
    if missing.is_none() || (!is_member && theirs.heads != greeting.heads && !theirs.heads.is_empty()) {
        greeting.have = Blob::new(roster.entries().flat_map(|it| it.id().0.into_iter().take(PREFIX)).collect());
    }
    if missing.is_none() {
        missing = theirs.have.as_ref().map(|have| {
            let have = BTreeSet::from_iter(have.chunks(PREFIX));
            roster.entries().filter(|it| !have.contains(&it.id().0[..PREFIX])).collect()
        });
    }
    let missing = if is_member || Bug::GivesRoster.is_planted() { missing } else { Some(Vec::new()) };
    // The claim comes last: the entries may show that the user has joined already.
    let is_outside = theirs.unaware.is_none() && missing.as_ref().is_some_and(Vec::is_empty);
    greeting.claim = record.claim.clone().filter(|_| is_outside && !theirs.heads.is_empty());
    greeting.entries = pages(missing.unwrap_or_default()).next().unwrap_or_default();
    if !is_member && record.standing(me) == TeamStanding::Member {
        let claim = theirs.claim.clone().or_else(|| void_claim(record, to, theirs));
        greeting.refusal = claim.and_then(|claim| invitations::judge(record, &claim, now_ms)?.err());
    }
    greeting
}

/// Returns the claim of a peer that takes itself for a member by a void join. A second device has none to send.
fn void_claim(record: &Record, peer: AuthorId, theirs: &Greeting) -> Option<Claim> {
    record.team().former.get(&peer).filter(|former| former.revocations.is_empty() && theirs.unaware.is_some())?;
    // Entries that are not here yet may have a later join.
    record.roster.since(&theirs.heads)?;
    record.team().void.iter().rev().find_map(|entry| match entry.action() {
        Action::Join(claim) if claim.member == peer => Some(claim.clone()),
        _ => None,
    })
}

/// Splits entries into as many as fit into a parcel.
pub(super) fn pages<'a>(entries: impl IntoIterator<Item = &'a Entry>) -> impl Iterator<Item = Vec<Entry>> {
    let mut entries = entries.into_iter().peekable();
    std::iter::from_fn(move || {
        let (mut page, mut bytes) = (Vec::new(), 0);
        while let Some(entry) = entries.next_if(|entry| bytes + entry.bytes().len() <= MAX_ENTRY) {
            bytes += entry.bytes().len();
            page.push(entry.clone());
        }
        (!page.is_empty()).then_some(page)
    })
}

/// Whether the asker has nothing to add, if it has sent `sent` for `answer`, and would send `next`.
pub(crate) fn is_over(sent: &Greeting, answer: &Greeting, next: &Greeting) -> bool {
    next == sent
        || (sent.heads == answer.heads
            && next.heads == sent.heads
            && next.claim.is_none()
            && next.removal == sent.removal)
}

pub(super) fn take(step: &mut Step<'_>, id: TeamId, from: AuthorId, mut greeting: Greeting) {
    let (me, now_ms, claim) = (step.account.me, step.context.now_ms, greeting.claim.take());
    let record = commands::record(step, id);
    let claim = claim.or_else(|| void_claim(record, from, &greeting));
    take_news(record, me, from, greeting);
    let claim = claim.filter(|it| it.member == from && record.team().role(from).is_none());
    if let Some(claim) = claim.filter(|it| invitations::judge(record, it, now_ms) == Some(Ok(()))) {
        // A node that is out or behind lets nobody in. The newcomer waits for another.
        commands::append(step, id, &Action::Join(claim)).ok();
    }
}

fn take_news(
    record: &mut Record,
    me: AuthorId,
    from: AuthorId,
    Greeting { entries, unaware, removal, refusal, .. }: Greeting,
) {
    let mut roster = record.roster.clone();
    let removal =
        removal.filter(|it| roster.get(&it.id()).is_none() && it.excludes().is_some() && it.is_authentic(roster.id()));
    // What lacks a parent comes again with that.
    roster.merge(entries.into_iter().chain(removal.clone())).ok();
    let team = roster.team();

    let is_believed = team.role(from).is_some() || record.role(me).is_none();
    if removal.is_some() {
        let is_unplaced = removal.iter().flat_map(Entry::parents).any(|parent| roster.get(parent).is_none());
        let notice = Notice { from, removal };
        if is_unplaced && notice.is_believed(team, me) {
            record.notice = Some(notice);
        }
    } else if refusal.is_some() && is_believed && team.role(me).is_some() {
        record.notice.get_or_insert(Notice { from, removal: None });
    } else if unaware.is_some() && from != me && team.role(from) >= Some(Role::Admin) {
        record.notice.take_if(|notice| !notice.is_proven(team, me));
    }
    record.refusal = refusal.filter(|_| is_believed && record.is_joining).or(record.refusal);
    record.adopt(roster, me);
}

pub(super) fn note_heard(record: &mut Record, from: AuthorId, (removals, unaware): &Unaware) {
    if *removals == record.team().removals && record.team().members.contains_key(&from) {
        record.unaware.retain(|author| unaware.contains(author));
    }
}
