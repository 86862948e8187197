//! How two nodes sync their rosters. They greet each other in turn, and each greeting depends only on the last one.
//!
//! The invariant: only members and the user's own devices get entries. Somebody who is out gets only the entry that says so.
//!
//! Somebody is *out* if they have left or were removed. A *notice* is a member's word that the user is out, where the
//! roster here does not show that. A *claim* is a newcomer's proof that they hold an invitation. A roster's *heads* are
//! the entries that no other follows yet. `unaware` lists the members who may not have heard of the last removal.

use std::collections::BTreeSet;

use distchat_crdt::{
    AuthorId,
    sync::Blob,
    team::{Action, Claim, Entry, MAX_ENTRY, TeamId},
};

use super::{RemovalNotice, TeamRecord, commands, has_admin_rights, invitations};
use crate::{
    account::{Step, planted::Bug},
    model::team::{
        TeamStanding,
        greeting::{Greeting, PREFIX, Unaware},
    },
};

/// The first greeting, to a peer whose author is not known.
pub(crate) fn opening(record: &TeamRecord) -> Greeting {
    Greeting { heads: record.roster.heads().clone(), epoch: Some(record.epoch()), ..Greeting::default() }
}

/// The next greeting for a peer. `theirs` is the peer's last one, if any, which the record must have taken in.
pub(crate) fn compose(
    record: &TeamRecord,
    me: AuthorId,
    to: AuthorId,
    theirs: Option<&Greeting>,
    now_ms: u64,
) -> Greeting {
    let is_member = to == me || record.team().members.contains_key(&to);
    let mut greeting = opening(record);
    greeting.removal = record.removal_of(to, me).cloned();
    // From an admin, `unaware` also confirms that the peer is a member. A user who is out can no longer confirm that.
    let confirms_membership = is_member && (to == me || record.notice.is_none());
    if confirms_membership {
        greeting.unaware = Some((record.team().removals, record.unaware.clone()));
    }
    let Some(theirs) = theirs else { return greeting };

    let after_their_heads = record.roster.since(&theirs.heads);
    let lacks_their_heads = after_their_heads.is_none();
    // Where heads cannot tell the peer what this node lacks, `have` lists all entries here. That includes an outsider,
    // which never gets the entries that these heads name.
    let is_diverged_outsider = !is_member && theirs.heads != greeting.heads && !theirs.heads.is_empty();
    if lacks_their_heads || is_diverged_outsider {
        let id_prefixes = record.roster.entries().flat_map(|entry| entry.id().0.into_iter().take(PREFIX));
        greeting.have = Blob::new(id_prefixes.collect());
    }
    let gets_entries = is_member || Bug::GivesRoster.is_planted();
    // This is `None` while it is not known what the peer lacks.
    let to_send = if gets_entries { after_their_heads.or_else(|| unlisted(record, theirs)) } else { Some(Vec::new()) };

    // The user's claim waits until the peer has all entries, which may show that the user has joined already.
    let has_sent_all = to_send.as_ref().is_some_and(Vec::is_empty);
    let peer_has_roster = !theirs.heads.is_empty();
    if has_sent_all && peer_has_roster && !is_between_members(theirs) {
        greeting.claim = record.claim.clone();
    }
    greeting.entries = pages(to_send.unwrap_or_default()).next().unwrap_or_default();

    if !is_member && record.standing(me) == TeamStanding::Member {
        let claim = theirs.claim.clone().or_else(|| void_claim(record, to, theirs));
        if let Some(claim) = claim
            && let Some(Err(refusal)) = invitations::judge(record, &claim, now_ms)
        {
            greeting.refusal = Some(refusal);
        }
    }
    greeting
}

/// Returns the entries that a peer's list `have` lacks, or `None` if it has sent no list.
fn unlisted<'a>(record: &'a TeamRecord, theirs: &Greeting) -> Option<Vec<&'a Entry>> {
    let their_prefixes: BTreeSet<&[u8]> = theirs.have.as_ref()?.chunks(PREFIX).collect();
    let unlisted = record.roster.entries().filter(|entry| !their_prefixes.contains(&entry.id().0[..PREFIX]));
    Some(unlisted.collect())
}

/// Whether the sender of a greeting treats the receiver as a fellow member. Only then does it send `unaware`.
pub(super) fn is_between_members(greeting: &Greeting) -> bool {
    greeting.unaware.is_some()
}

/// Finds the claim in the void join of a peer that still believes that it is a member. The peer may be a second
/// device, which has no claim to send.
fn void_claim(record: &TeamRecord, peer: AuthorId, theirs: &Greeting) -> Option<Claim> {
    let former = record.team().former.get(&peer)?;
    let is_out = !former.revocations.is_empty();
    if is_out || !is_between_members(theirs) {
        return None;
    }
    // Entries that are not here yet may have a later join.
    let has_unknown_entries = record.roster.since(&theirs.heads).is_none();
    if has_unknown_entries {
        return None;
    }
    record.team().void.iter().rev().find_map(|entry| match entry.action() {
        Action::Join(claim) if claim.member == peer => Some(claim.clone()),
        _ => None,
    })
}

/// Splits entries into pages, each of which fits into a parcel.
pub(super) fn pages<'a>(entries: impl IntoIterator<Item = &'a Entry>) -> impl Iterator<Item = Vec<Entry>> {
    let mut entries = entries.into_iter().peekable();
    std::iter::from_fn(move || {
        let mut page = Vec::new();
        let mut bytes = 0;
        while let Some(entry) = entries.next_if(|entry| bytes + entry.bytes().len() <= MAX_ENTRY) {
            bytes += entry.bytes().len();
            page.push(entry.clone());
        }
        if page.is_empty() { None } else { Some(page) }
    })
}

/// Whether the exchange can end. The asker has sent `sent`, has received `answer`, and would send `next` now.
pub(crate) fn is_over(sent: &Greeting, answer: &Greeting, next: &Greeting) -> bool {
    if next == sent {
        return true;
    }
    let have_same_roster = sent.heads == answer.heads && next.heads == sent.heads;
    have_same_roster && next.claim.is_none() && next.removal == sent.removal
}

/// Takes in a peer's greeting, and lets the peer join if it has a valid claim.
pub(super) fn receive(step: &mut Step<'_>, id: TeamId, from: AuthorId, mut greeting: Greeting) {
    let record = step.account.teams.get_or_add(id);
    let claim = greeting.claim.take().or_else(|| void_claim(record, from, &greeting));
    take_news(record, step.account.me, from, greeting);

    let Some(claim) = claim else { return };
    let is_newcomer = claim.member == from && record.team().role(from).is_none();
    if is_newcomer && invitations::judge(record, &claim, step.context.now_ms) == Some(Ok(())) {
        // This fails if the user is out, or the roster is incomplete. The newcomer then waits for another member.
        commands::append(step, id, &Action::Join(claim)).ok();
    }
}

/// Merges a greeting's entries, and notes what it says about the user's own membership.
fn take_news(record: &mut TeamRecord, me: AuthorId, from: AuthorId, greeting: Greeting) {
    let treats_user_as_member = is_between_members(&greeting);
    let Greeting { entries, removal, refusal, .. } = greeting;
    let mut roster = record.roster.clone();
    let removal = removal.filter(|entry| {
        roster.get(&entry.id()).is_none() && entry.excludes().is_some() && entry.is_authentic(roster.id())
    });
    // An entry whose parent is missing is sent again later, together with the parent.
    roster.merge(entries.into_iter().chain(removal.clone())).ok();
    let team = roster.team();

    // A user who is a member believes only other members. A user who is none lacks the list, and believes anybody.
    let is_believed = team.role(from).is_some() || record.role(me).is_none();
    let is_refused = refusal.is_some() && is_believed;
    if removal.is_some() {
        // A removal whose parents are here is in the roster by now, and needs no notice.
        let lacks_parent = removal.iter().flat_map(Entry::parents).any(|parent| roster.get(parent).is_none());
        let notice = RemovalNotice { from, removal };
        if lacks_parent && notice.is_believed(team, me) {
            record.notice = Some(notice);
        }
    } else if is_refused && team.role(me).is_some() {
        // The roster here has the user's join, but the sender knows that it does not count.
        record.notice.get_or_insert(RemovalNotice { from, removal: None });
    } else if treats_user_as_member && from != me && has_admin_rights(team.role(from)) {
        // An admin treats the user as a member, which overrules an unproven notice.
        record.notice.take_if(|notice| !notice.is_proven(team, me));
    }
    if is_refused && record.is_joining {
        record.refusal = refusal;
    }
    record.adopt(roster, me);
}

/// Takes in a member's report of who has not heard of the last removal yet.
pub(super) fn note_heard(record: &mut TeamRecord, from: AuthorId, (removals, unaware): &Unaware) {
    // `removals` is a hash of the removals that the sender knows. A report about other ones says nothing.
    if *removals == record.team().removals && record.team().members.contains_key(&from) {
        record.unaware.retain(|author| unaware.contains(author));
    }
}
