//! Joining through a relay's mailbox. A newcomer leaves a claim there, and a member answers with the roster or a refusal.
//!
//! The invariant: a member saves a claim in the same write as the position after it, and keeps it until the roster has
//! the join or the mailbox has the refusal. So a kill may repeat an answer, but loses none. A claim that this node
//! cannot answer at all is logged, and left to the other members.

use distchat_crdt::{
    AuthorId,
    team::{Action, Claim, INVITATION_MS, TeamId},
};
use serde::{Deserialize, Serialize};

use super::{RemovalNotice, TeamRecord, commands, invitations, mail::Parcel};
use crate::{
    account::{DAY_MS, Step},
    model::{
        private::PrivateError,
        team::{JoinProgress, JoinRefusal, TeamStanding, greeting::Greeting},
    },
};

/// How many claims of one invitation wait for an answer. So the holder of an old invitation keeps nobody else out.
const MAX_PER_INVITATION: usize = 8;
/// The longest name that a join can have, in bytes.
const MAX_NICK_BYTES: usize = 128;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Claims {
    /// When the user first accepted their invitation. Release 0.6 has not saved that.
    accepted_ms: Option<u64>,
    /// Whether the user's claim has been in this mailbox, so that a refusal there can be its answer.
    has_asked: bool,
    /// When the user's claim was last deposited. `None` if it is to be deposited now.
    deposited_ms: Option<u64>,
    /// The claims of others, in the mailbox's order. So all members choose the same of two claimants.
    unanswered: Vec<Claim>,
}

impl Claims {
    /// The user has accepted a new invitation, or tries again after a refusal.
    pub(super) fn begin(&mut self, now_ms: u64) {
        self.accepted_ms = Some(now_ms);
        self.forget_deposit();
    }

    pub(super) fn has_asked(&self) -> bool {
        self.has_asked
    }

    pub(super) fn renew_now(&mut self) {
        self.deposited_ms = None;
    }

    pub(super) fn forget_deposit(&mut self) {
        self.has_asked = false;
        self.deposited_ms = None;
    }

    pub(super) fn note_deposited(&mut self, now_ms: u64) {
        self.accepted_ms.get_or_insert(now_ms);
        self.has_asked = true;
        self.deposited_ms = Some(now_ms);
    }

    fn is_overdue(&self, at_ms: u64) -> bool {
        self.accepted_ms.is_some_and(|accepted_ms| at_ms > accepted_ms + INVITATION_MS)
    }

    /// A claim is renewed daily: a member may have fetched past it before knowing the invitation, or with release 0.6.
    /// An overdue one is renewed once more, because its answer may have expired at the relay.
    fn is_due(&self, now_ms: u64) -> bool {
        let Some(deposited_ms) = self.deposited_ms else { return true };
        now_ms >= deposited_ms + DAY_MS && !self.is_overdue(deposited_ms)
    }

    pub(super) fn remove(&mut self, claim: &Claim) {
        self.unanswered.retain(|unanswered| unanswered != claim);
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
    if is_waiting && record.claims.is_due(now_ms) { record.claim.as_ref() } else { None }
}

pub(crate) fn progress(record: &TeamRecord, me: AuthorId, now_ms: u64) -> Option<JoinProgress> {
    if record.standing(me) != TeamStanding::Joining {
        return None;
    }
    if record.claims.is_overdue(now_ms) {
        return Some(JoinProgress::Overdue);
    }
    record.claims.deposited_ms.is_some().then_some(JoinProgress::AtRelay)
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
    let is_from_member = record.team().role(from).is_some();
    if is_from_member {
        record.claims.remove(claim);
    }
    // The user may have repeated the claim under another name.
    let is_own = claim.member == me && record.claim.as_ref().is_some_and(|own| own.invitation == claim.invitation);
    if !is_own {
        return;
    }
    // The mailbox is fetched before a deposit. A refusal that comes earlier answers an attempt that was given up.
    let is_awaited = record.standing(me) == TeamStanding::Joining && record.claims.has_asked;
    if is_awaited {
        record.refusal = Some(why);
    } else if is_from_member && voids_join(record, claim, why) {
        record.notice = Some(RemovalNotice { from, removal: None });
        record.is_joining = true;
        record.refusal = Some(why);
    }
}

/// Whether the user is a member by their own claim here, although its refusal shows that this join does not count.
fn voids_join(record: &TeamRecord, own: &Claim, why: JoinRefusal) -> bool {
    let invite = record.team().invitations.get(&own.invitation);
    let has_joined = invite.is_some_and(|invite| invite.used_by.contains(&own.member));
    // The other refusals can be concurrent with a join that counts.
    let is_revoked = matches!(why, JoinRefusal::Cancelled | JoinRefusal::Outdated);
    has_joined && is_revoked && record.role(own.member).is_some()
}

/// Forgets the claims of those who are members by now.
pub(super) fn drop_joined(record: &mut TeamRecord) {
    let team = record.roster.team();
    record.claims.unanswered.retain(|claim| team.role(claim.member).is_none());
}

pub(crate) fn owes_answers(record: &TeamRecord, me: AuthorId) -> bool {
    !record.claims.unanswered.is_empty() && record.standing(me) == TeamStanding::Member
}

/// Writes the joins for the valid claims. The refused ones stay, for [`refusals`].
pub(super) fn admit(step: &mut Step<'_>, id: TeamId) {
    let unanswered = step.account.teams.get_or_add(id).claims.unanswered.clone();
    for claim in unanswered {
        let record = step.account.teams.get_or_add(id);
        if record.team().role(claim.member).is_some() {
            continue;
        }
        let joined = match invitations::judge(record, &claim, step.context.now_ms) {
            Some(Ok(())) => commands::append(step, id, &Action::Join(claim.clone())),
            Some(Err(_)) => continue,
            // The invitation has turned out to be void.
            None => Err(PrivateError::NoInvitation),
        };
        if let Err(error) = joined {
            tracing::warn!(%error, "a request to join a team cannot be answered here");
            step.account.teams.get_or_add(id).claims.remove(&claim);
        }
    }
}

/// Returns the claims that fail, each with its refusal. The members can read that, too, so that they do not repeat it.
pub(crate) fn refusals(record: &TeamRecord, now_ms: u64) -> Vec<(Claim, Parcel)> {
    let mut parcels = Vec::new();
    for claim in &record.claims.unanswered {
        let Some(Err(refusal)) = invitations::judge(record, claim, now_ms) else { continue };
        // The claimant comes first, in case that the deposit of several items breaks off.
        let mut readers = vec![claim.member];
        readers.extend(record.team().members.keys().copied());
        let greeting = Greeting { claim: Some(claim.clone()), refusal: Some(refusal), ..Greeting::default() };
        parcels.push((claim.clone(), (readers, greeting)));
    }
    parcels
}
