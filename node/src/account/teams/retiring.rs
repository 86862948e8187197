//! Decides whether a retired key may leave a team yet.
//!
//! A leave or a handover voids all entries of its author that are not its ancestors. So a profile whose key was used
//! elsewhere must first get the roster from the relay, or from a *witness*: another member, who has nothing to add to it.

use std::collections::BTreeSet;

use distchat_crdt::AuthorId;

use super::{TeamRecord, greetings};
use crate::{
    account::{Account, planted::Bug},
    model::team::greeting::Greeting,
};

/// What a node has heard about one team since its start.
#[derive(Default)]
pub(crate) struct Evidence {
    /// The authors for whom [`is_witness`] has held. Some may have turned out to be removed since.
    pub(crate) witnesses: BTreeSet<AuthorId>,
    pub(crate) is_mailbox_fetched: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Verdict {
    /// Leaving may undo what the user has done elsewhere.
    Outdated,
    /// One of several members has answered. That is enough, but a second is worth a short wait: the first may have been
    /// removed without knowing it.
    Probable,
    /// The key may leave.
    Current,
}

/// Whether a greeting that the record has taken makes its sender a witness. Whoever knows of their own removal is none.
pub(crate) fn is_witness(record: &TeamRecord, from: AuthorId, greeting: &Greeting) -> bool {
    let is_member = record.team().members.contains_key(&from) && greetings::is_between_members(greeting);
    is_member && greeting.heads == *record.roster.heads()
}

/// Judges whether the roster here is new enough to leave the team. Even a plain member or a sole owner needs evidence,
/// because an old roster may be wrong about the user's role and the team's size.
pub(crate) fn judge(account: &Account, record: &TeamRecord, evidence: &Evidence) -> Verdict {
    let has_nothing_to_sign = record.role(account.me).is_none();
    if has_nothing_to_sign || Bug::RetiresUnheard.is_planted() {
        return Verdict::Current;
    }
    if record.is_behind() {
        return Verdict::Outdated;
    }
    let may_have_acted_elsewhere = account.awaits_original() || account.devices.was_key_elsewhere();
    if !may_have_acted_elsewhere || evidence.is_mailbox_fetched {
        return Verdict::Current;
    }

    let members = &record.team().members;
    let counts = |witness: &&AuthorId| **witness != account.me && members.contains_key(*witness);
    match evidence.witnesses.iter().filter(counts).count() {
        0 => Verdict::Outdated,
        // There is a member besides the user and this witness.
        1 if members.len() > 2 => Verdict::Probable,
        _ => Verdict::Current,
    }
}
