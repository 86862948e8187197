//! Decides whether a retired key may leave a team yet, and which retirements may enter the roster.
//!
//! A leave or a handover voids all entries of that key that are not its ancestors. So whoever may lack
//! some of an admin's must first get the roster from the relay, or from *witnesses*: members who have nothing to add to it.

use std::collections::BTreeSet;

use distchat_crdt::{AuthorId, RoomName};

use super::{TeamRecord, greetings, has_admin_rights};
use crate::{
    account::{Account, planted::Bug},
    model::team::greeting::Greeting,
};

/// What a node has heard about one team.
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
    /// Only this member has answered, who may have been away, or removed without knowing it.
    OneWitness(AuthorId),
    /// The key may leave.
    Current,
}

/// Whether a retirement that was posted in this room may enter the roster. A message contains its room's id, which gives
/// access to the room, so the room must be public or listed.
pub(crate) fn may_be_copied_from(record: &TeamRecord, room: &RoomName) -> bool {
    let is_listed = record.team().rooms.iter().any(|listed| listed.name == *room);
    room.is_public() || is_listed || Bug::CopiesAnyRetirement.is_planted()
}

/// Whether a greeting that the record has taken makes its sender a witness. Whoever knows of their own removal is none.
pub(crate) fn is_witness(record: &TeamRecord, from: AuthorId, greeting: &Greeting) -> bool {
    let is_member = record.team().members.contains_key(&from) && greetings::is_between_members(greeting);
    is_member && greeting.heads == *record.roster.heads()
}

/// Judges whether the roster here is new enough for the user to leave the team. Even a sole owner needs evidence, because
/// an old roster may be wrong about the team's size.
pub(crate) fn judge(account: &Account, record: &TeamRecord, evidence: &Evidence) -> Verdict {
    if !has_admin_rights(record.role(account.me)) || Bug::RetiresUnheard.is_planted() {
        return Verdict::Current;
    }
    if record.is_behind() {
        return Verdict::Outdated;
    }
    let may_have_acted_elsewhere = account.awaits_original() || account.devices.was_key_elsewhere();
    if !may_have_acted_elsewhere {
        return Verdict::Current;
    }
    weigh(record, evidence, account.me)
}

/// The mailbox is enough, and so are two other members. The owner alone is not: they may have been away like anybody.
fn weigh(record: &TeamRecord, evidence: &Evidence, me: AuthorId) -> Verdict {
    if evidence.is_mailbox_fetched {
        return Verdict::Current;
    }
    let team = record.team();
    let counts = |witness: &AuthorId| *witness != me && team.members.contains_key(witness);
    let witnesses: Vec<AuthorId> = evidence.witnesses.iter().copied().filter(counts).collect();
    match witnesses[..] {
        [] => Verdict::Outdated,
        [only] => Verdict::OneWitness(only),
        _ => Verdict::Current,
    }
}
