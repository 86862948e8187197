//! Decides which entries of a roster count, because their authors had the right to make them.
//!
//! An entry *precedes* those of which it is an ancestor. Two entries are *concurrent* if neither precedes the other.
//!
//! An entry needs a *grant* of its role that precedes it. A revocation of that role does no harm if it precedes the grant, or if
//! the entry precedes it. Any other revocation voids the entry, also a concurrent one.
//!
//! Ownership is decided first, then the admins, then the members. Each step uses only those before it, so no two
//! revocations can void each other.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    Action, Entry, EntryId, Role,
    graph::{Graph, Vertex},
};
use crate::AuthorId;

/// Who gets which role by an entry, if it counts.
pub(super) fn grant(entry: &Entry) -> Option<(AuthorId, Role)> {
    match entry.action() {
        Action::Found { .. } => Some((entry.author(), Role::Owner)),
        Action::HandOver(to) => Some((*to, Role::Owner)),
        Action::Appoint(to) => Some((*to, Role::Admin)),
        Action::Join(claim) => Some((claim.member, Role::Member)),
        _ => None,
    }
}

/// A point in the roster's history.
#[derive(Clone, Copy)]
pub(super) enum At<'a> {
    Entry(&'a Vertex),
    /// After all entries.
    Present,
}

fn is_before(entry: &Vertex, at: At<'_>) -> bool {
    match at {
        At::Entry(at) => entry.precedes(at),
        At::Present => true,
    }
}

/// Whether `at` is the entry `end` or one of its ancestors, so that a revocation by `end` does not affect it.
fn is_up_to(at: At<'_>, end: &Vertex) -> bool {
    match at {
        At::Entry(at) => at.precedes_or_is(end),
        At::Present => false,
    }
}

/// Entries by the public key that they are about: that of a member, or of an invitation.
#[derive(Default)]
struct EntriesByKey<'a>(BTreeMap<AuthorId, Vec<&'a Vertex>>);

impl<'a> EntriesByKey<'a> {
    fn add(&mut self, key: AuthorId, entry: &'a Vertex) {
        self.0.entry(key).or_default().push(entry);
    }

    fn of(&self, key: AuthorId) -> impl Iterator<Item = &'a Vertex> + Clone + use<'a, '_> {
        self.0.get(&key).into_iter().flatten().copied()
    }

    /// Whether these revocations leave a right that was granted at `since` in force at `at`.
    fn spares(&self, key: AuthorId, since: &Vertex, at: At<'_>) -> bool {
        self.of(key).all(|end| end.precedes(since) || is_up_to(at, end) || self.is_disregarded_leave(key, end, at))
    }

    /// Whether `end` is a leave that has no effect at `at`, because a removal or dismissal knew of `at` but not of the leave.
    /// Without this rule, somebody who was removed could void their past entries by a leave with old parents.
    fn is_disregarded_leave(&self, key: AuthorId, end: &Vertex, at: At<'_>) -> bool {
        if !is_voluntary(end) {
            return false;
        }
        let mut removals = self.of(key).filter(|revocation| !is_voluntary(revocation));
        removals.any(|removal| is_up_to(at, removal) && !end.precedes(removal))
    }
}

/// Whether a member goes of their own accord. Here, a *leave* also means the retirement of a key.
fn is_voluntary(entry: &Entry) -> bool {
    matches!(entry.action(), Action::Leave(_) | Action::Retire(..))
}

/// A join, and the entry that made its invitation valid.
struct Admission<'a> {
    join: &'a Vertex,
    invitation: &'a Vertex,
}

/// The time for which somebody owns the team: from the founding or a handover to the next handover.
struct Term<'a> {
    owner: AuthorId,
    start: &'a Vertex,
    /// `None` for the present owner.
    end: Option<&'a Vertex>,
}

#[derive(Default)]
pub(super) struct Rights<'a> {
    terms: Vec<Term<'a>>,
    /// By admin: what makes them one, including the start of a term as owner, and what ends that role.
    appointments: EntriesByKey<'a>,
    dismissals: EntriesByKey<'a>,
    /// By member: each join with its invitation, and what ends a membership.
    joins: BTreeMap<AuthorId, Vec<Admission<'a>>>,
    exclusions: EntriesByKey<'a>,
    /// These four are keyed by the public key of the invitation.
    invitations: EntriesByKey<'a>,
    cancellations: EntriesByKey<'a>,
    uses: EntriesByKey<'a>,
    /// The removals of those who have joined by the invitation.
    removals_by_invitation: EntriesByKey<'a>,
    /// The entries that have been found to count.
    counting: BTreeSet<EntryId>,
}

impl<'a> Rights<'a> {
    pub(super) fn of(graph: &'a Graph) -> Self {
        let mut rights = Self::default();
        rights.decide_owners(graph);
        for decide in [Self::decide_as_owner, Self::decide_as_admin, Self::decide_as_member] {
            for entry in graph.iter() {
                if rights.counts(entry) {
                    continue;
                }
                let counts = decide(&mut rights, graph, entry);
                if counts {
                    rights.counting.insert(entry.id());
                }
            }
        }
        rights
    }

    pub(super) fn counts(&self, entry: &Entry) -> bool {
        self.counting.contains(&entry.id())
    }

    fn decide_owners(&mut self, graph: &'a Graph) {
        let handovers: Vec<&Vertex> =
            graph.iter().filter(|entry| matches!(entry.action(), Action::HandOver(_))).collect();
        // The first term starts with the first entry, which founds the team.
        let mut next = graph.iter().next();
        while let Some(start) = next
            && let Some((owner, _)) = grant(start)
        {
            // The owner's first handover ends the term. Of concurrent ones, that with the least id wins.
            let by_owner =
                handovers.iter().copied().filter(|handover| handover.author() == owner && start.precedes(handover));
            let is_first = |handover: &&Vertex| !by_owner.clone().any(|other| other.precedes(handover));
            next = by_owner.clone().filter(is_first).min_by_key(|handover| handover.id());
            self.terms.push(Term { owner, start, end: next });
            self.appointments.add(owner, start);
            self.counting.insert(start.id());
        }
    }

    /// Returns whether an entry counts by the owner's right, and records its effect if so. Leaves, which need no right, are
    /// decided here, too.
    fn decide_as_owner(&mut self, graph: &'a Graph, entry: &'a Vertex) -> bool {
        if !is_voluntary(entry) && !self.is_owner(entry.author(), At::Entry(entry)) {
            return false;
        }
        // Nothing ends the role or the membership of an owner, so that a team always has one.
        match (entry.action(), entry.excludes()) {
            (Action::Appoint(member), _) => self.appointments.add(*member, entry),
            (Action::Dismiss(admin), _) if !self.may_be_owner(*admin, entry) => self.dismissals.add(*admin, entry),
            // A removal or a leave ends both the role of admin and the membership.
            (_, Some(member)) if !self.may_be_owner(member, entry) => {
                self.dismissals.add(member, entry);
                self.exclude(graph, member, entry);
            }
            _ => return false,
        }
        true
    }

    /// Like [`Self::decide_as_owner`], for the right of an admin.
    fn decide_as_admin(&mut self, graph: &'a Graph, entry: &'a Vertex) -> bool {
        if !self.is_admin(entry.author(), At::Entry(entry)) {
            return false;
        }
        match entry.action() {
            Action::Invite { key, .. } => self.invitations.add(*key, entry),
            Action::Cancel(key) => self.cancellations.add(*key, entry),
            // Only the owner can remove an admin.
            Action::Remove(member, _) if !self.may_be_admin(*member, entry) => self.exclude(graph, *member, entry),
            // These count, but change nobody's rights.
            Action::Archive(..) | Action::Relay(_) => {}
            _ => return false,
        }
        true
    }

    /// Like [`Self::decide_as_owner`], for the right of a member.
    fn decide_as_member(&mut self, _: &'a Graph, entry: &'a Vertex) -> bool {
        if !self.is_member(entry.author(), At::Entry(entry)) {
            return false;
        }
        match entry.action() {
            Action::Join(claim) => {
                let admits = |invitation: &&Vertex| {
                    let Action::Invite { to, .. } = invitation.action() else { return false };
                    let is_for_member = to.is_none_or(|invitee| invitee == claim.member);
                    is_for_member
                        && self.is_in_force(claim.invitation, invitation, At::Entry(entry))
                        && !self.uses.of(claim.invitation).any(|used| used.precedes(entry))
                };
                let Some(invitation) = self.invitations.of(claim.invitation).find(admits) else { return false };
                self.joins.entry(claim.member).or_default().push(Admission { join: entry, invitation });
                self.uses.add(claim.invitation, entry);
                true
            }
            // These count, but change nobody's rights.
            Action::Room(..) | Action::Key(_) => true,
            _ => false,
        }
    }

    fn exclude(&mut self, graph: &'a Graph, member: AuthorId, entry: &'a Vertex) {
        self.exclusions.add(member, entry);
        if is_voluntary(entry) {
            return;
        }
        // A removal also applies to whoever else has joined by the same invitation.
        for join in graph.iter().filter(|earlier| earlier.precedes(entry)) {
            if let Action::Join(claim) = join.action()
                && claim.member == member
            {
                self.removals_by_invitation.add(claim.invitation, entry);
            }
        }
    }

    fn is_owner(&self, who: AuthorId, at: At<'_>) -> bool {
        self.terms_of(who).any(|term| is_before(term.start, at) && term.end.is_none_or(|end| is_up_to(at, end)))
    }

    fn terms_of(&self, who: AuthorId) -> impl Iterator<Item = &Term<'a>> {
        self.terms.iter().filter(move |term| term.owner == who)
    }

    /// Whether somebody is the owner at an entry, or concurrently.
    fn may_be_owner(&self, who: AuthorId, at: &Vertex) -> bool {
        self.terms_of(who).any(|term| !at.precedes(term.start) && term.end.is_none_or(|end| !end.precedes(at)))
    }

    fn is_admin(&self, who: AuthorId, at: At<'_>) -> bool {
        self.stays_admin(who, at, at)
    }

    /// Whether somebody is an admin at `from`, and stays one without a break up to `until`.
    fn stays_admin(&self, who: AuthorId, from: At<'_>, until: At<'_>) -> bool {
        self.appointments.of(who).any(|start| is_before(start, from) && self.dismissals.spares(who, start, until))
    }

    /// Whether somebody is an admin at an entry, or concurrently.
    fn may_be_admin(&self, who: AuthorId, at: &Vertex) -> bool {
        let has_ended = |start: &Vertex| self.dismissals.of(who).any(|end| !end.precedes(start) && end.precedes(at));
        self.appointments.of(who).any(|start| !at.precedes(start) && !has_ended(start))
    }

    fn is_member(&self, who: AuthorId, at: At<'_>) -> bool {
        // An appointment makes a member, too. The founder, for one, has no join.
        let is_by_appointment =
            self.appointments.of(who).any(|start| is_before(start, at) && self.exclusions.spares(who, start, at));
        is_by_appointment || self.invitation_of(who, at).is_some()
    }

    /// The key of the invitation by which somebody is a member.
    pub(super) fn invitation_of(&self, who: AuthorId, at: At<'_>) -> Option<AuthorId> {
        for Admission { join, invitation } in self.joins.get(&who)? {
            let Action::Invite { key, .. } = *invitation.action() else { continue };
            // The right counts from the invitation, not the join. So nobody returns by an invitation from before they left.
            let is_spared =
                self.exclusions.spares(who, invitation, at) && self.removals_by_invitation.spares(key, invitation, at);
            if is_before(join, at) && is_spared {
                return Some(key);
            }
        }
        None
    }

    /// Whether an invitation is not cancelled, and its author is still an admin.
    pub(super) fn is_in_force(&self, key: AuthorId, invitation: &Vertex, at: At<'_>) -> bool {
        is_before(invitation, at)
            && self.stays_admin(invitation.author(), At::Entry(invitation), at)
            && self.cancellations.spares(key, invitation, at)
    }

    pub(super) fn role(&self, who: AuthorId) -> Option<Role> {
        if self.is_owner(who, At::Present) {
            Some(Role::Owner)
        } else if self.is_admin(who, At::Present) {
            Some(Role::Admin)
        } else if self.is_member(who, At::Present) {
            Some(Role::Member)
        } else {
            None
        }
    }

    /// The revocations that have ended somebody's last membership. If there is a removal, leaves are omitted,
    /// so that only the remover says how far they had written.
    pub(super) fn exclusions_of(&self, who: AuthorId) -> Vec<&'a Vertex> {
        let mut revocations: Vec<&Vertex> = self.exclusions.of(who).collect();
        if let Some(last) = self.joins.get(&who).and_then(|joins| joins.last()) {
            revocations.retain(|revocation| !revocation.precedes(last.invitation));
            if let Action::Invite { key, .. } = last.invitation.action() {
                // Removing somebody else who has used the same invitation has removed this member, too.
                let of_others = self.removals_by_invitation.of(*key).filter(|removal| removal.excludes() != Some(who));
                revocations.extend(of_others);
            }
        }

        let was_removed = revocations.iter().any(|revocation| !is_voluntary(revocation));
        if was_removed {
            revocations.retain(|revocation| !is_voluntary(revocation));
        }
        revocations
    }
}
