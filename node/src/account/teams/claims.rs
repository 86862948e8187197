//! Joining through a relay's mailbox. A newcomer leaves a claim there, and a member answers with the roster or a refusal.
//!
//! The invariant: a member saves a claim in the same write as the position after it, and keeps it until the roster has
//! the join or the mailbox has the refusal. So a kill may repeat an answer, but loses none.

use distchat_crdt::{
    AuthorId,
    team::{Action, Claim, INVITATION_MS, TeamId},
};
use serde::{Deserialize, Serialize};

use super::{TeamRecord, commands, invitations, mail::Parcel};
use crate::{
    account::{DAY_MS, Step},
    model::team::{JoinProgress, JoinRefusal, TeamStanding, greeting::Greeting},
};

/// How many claims of one invitation wait for an answer. So the holder of an old invitation keeps nobody else out.
const MAX_PER_INVITATION: usize = 8;
/// The longest name that a join can have, in bytes.
const MAX_NICK_BYTES: usize = 128;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Claims {
    /// When the user first accepted their invitation. Release 0.6 has not saved that.
    accepted_ms: Option<u64>,
    /// When the user's claim is to be deposited again. `None` if the mailbox lacks it.
    renewal_ms: Option<u64>,
    /// The claims of others, in the mailbox's order. So all members choose the same of two claimants.
    unanswered: Vec<Claim>,
}

impl Claims {
    /// The user has accepted a new invitation.
    pub(super) fn begin(&mut self, now_ms: u64) {
        self.accepted_ms = Some(now_ms);
        self.renewal_ms = None;
    }

    pub(super) fn is_deposited(&self) -> bool {
        self.renewal_ms.is_some()
    }

    pub(super) fn renew_now(&mut self) {
        self.renewal_ms = Some(0);
    }

    pub(super) fn note_new_mailbox(&mut self) {
        self.renewal_ms = None;
    }

    /// A claim is renewed daily: a member may have fetched past it before knowing the invitation, or with release 0.6.
    pub(super) fn note_deposited(&mut self, now_ms: u64) {
        self.accepted_ms.get_or_insert(now_ms);
        self.renewal_ms = Some(now_ms + DAY_MS);
    }

    pub(super) fn note_answered(&mut self) {
        self.unanswered.clear();
    }

    fn keep(&mut self, claim: Claim) {
        if self.unanswered.contains(&claim) {
            return;
        }
        let rivals = self.unanswered.iter().filter(|other| other.invitation == claim.invitation).count();
        if rivals < MAX_PER_INVITATION {
            self.unanswered.push(claim);
        } else {
            tracing::warn!("too many people claim one invitation, so one of them gets no answer");
        }
    }
}

/// The user's claim, if it is to be deposited now.
pub(crate) fn due(record: &TeamRecord, me: AuthorId, now_ms: u64) -> Option<&Claim> {
    let is_waiting = record.standing(me) == TeamStanding::Joining;
    let is_due = record.claims.renewal_ms.is_none_or(|renewal_ms| renewal_ms <= now_ms);
    if is_waiting && is_due { record.claim.as_ref() } else { None }
}

pub(crate) fn progress(record: &TeamRecord, me: AuthorId, now_ms: u64) -> Option<JoinProgress> {
    if record.standing(me) != TeamStanding::Joining {
        return None;
    }
    if now_ms > record.claims.accepted_ms? + INVITATION_MS {
        return Some(JoinProgress::Overdue);
    }
    record.claims.is_deposited().then_some(JoinProgress::AtRelay)
}

/// Takes in a fetched claim. It is judged later, because the rest of the mailbox may cancel or use its invitation.
pub(super) fn receive(record: &mut TeamRecord, me: AuthorId, from: AuthorId, claim: Claim) {
    let can_judge = record.role(me).is_some() && record.team().invitations.contains_key(&claim.invitation);
    let is_valid = claim.member == from && claim.nick.len() <= MAX_NICK_BYTES && claim.is_authentic(record.id());
    if !can_judge || !is_valid {
        return;
    }
    if record.team().role(from).is_some() {
        // They do not know that they are in. The roster may have expired at the relay.
        record.mail.forget_deposit();
    } else {
        record.claims.keep(claim);
    }
}

pub(super) fn receive_refusal(record: &mut TeamRecord, me: AuthorId, from: AuthorId, claim: &Claim, why: JoinRefusal) {
    // The mailbox is fetched before a deposit. A refusal that comes earlier answers an attempt that was given up.
    let is_awaited = record.standing(me) == TeamStanding::Joining && record.claims.is_deposited();
    if is_awaited && record.claim.as_ref() == Some(claim) {
        record.refusal = Some(why);
    }
    if record.team().role(from).is_some() {
        record.claims.unanswered.retain(|unanswered| unanswered != claim);
    }
}

/// Forgets the claims of those who are members by now.
pub(super) fn drop_joined(record: &mut TeamRecord) {
    let team = record.roster.team();
    record.claims.unanswered.retain(|claim| team.role(claim.member).is_none());
}

pub(crate) fn owes_answers(record: &TeamRecord, me: AuthorId) -> bool {
    !record.claims.unanswered.is_empty() && record.standing(me) == TeamStanding::Member
}

/// Writes the joins for the valid claims. The others stay, for [`refusals`].
pub(super) fn admit(step: &mut Step<'_>, id: TeamId) {
    let unanswered = step.account.teams.get_or_add(id).claims.unanswered.clone();
    for claim in unanswered {
        let record = step.account.teams.get_or_add(id);
        let is_newcomer = record.team().role(claim.member).is_none();
        if is_newcomer && invitations::judge(record, &claim, step.context.now_ms) == Some(Ok(())) {
            // This fails if the user is out, or the roster is full. The newcomer then waits for another member.
            commands::append(step, id, &Action::Join(claim)).ok();
        }
    }
}

/// The members can read a refusal, too, so that they do not repeat it.
pub(crate) fn refusals(record: &TeamRecord, now_ms: u64) -> Vec<Parcel> {
    let mut parcels = Vec::new();
    for claim in &record.claims.unanswered {
        let Some(Err(refusal)) = invitations::judge(record, claim, now_ms) else { continue };
        // The claimant comes first, in case that the deposit of several items breaks off.
        let mut readers = vec![claim.member];
        readers.extend(record.team().members.keys().copied());
        parcels.push((readers, Greeting { claim: Some(claim.clone()), refusal: Some(refusal), ..Greeting::default() }));
    }
    parcels
}
