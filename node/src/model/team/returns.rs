//! Who has come back to a team with the key that they had before.

use std::collections::BTreeMap;

use distchat_crdt::{
    AuthorId,
    team::{Action, Entry, Roster},
};

/// A join by somebody who was a member before.
#[derive(Clone, Copy)]
pub(crate) struct Return {
    /// The key of its invitation. Several members may have written the same join.
    pub(crate) id: [u8; 32],
    /// When they were invited back. Whoever adds them right after the join may have a slower clock than its author.
    pub(crate) invited_ms: u64,
}

/// Returns the last return of each key that has one.
pub(crate) fn all(roster: &Roster) -> BTreeMap<AuthorId, Return> {
    let team = roster.team();
    let mut joins_and_exclusions = BTreeMap::<AuthorId, Vec<&Entry>>::new();
    let mut returns = BTreeMap::new();
    for entry in &team.log {
        if let Some(excluded) = entry.excludes() {
            joins_and_exclusions.entry(excluded).or_default().push(entry);
        }
        let Action::Join(claim) = entry.action() else { continue };
        let earlier = joins_and_exclusions.entry(claim.member).or_default();
        let was_member = earlier.iter().any(|earlier| roster.precedes(&earlier.id(), &entry.id()));
        earlier.push(entry);
        if was_member && let Some(invite) = team.invitations.get(&claim.invitation) {
            returns.insert(claim.member, Return { id: claim.invitation.0, invited_ms: invite.entry.time_ms() });
        }
    }
    returns
}
