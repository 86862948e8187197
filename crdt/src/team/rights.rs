//! Which entries count.
//!
//! An entry needs a *grant* of its role among its ancestors. Each revocation of that role must precede the grant, or descend from
//! the entry. Ownership is decided first, then the admins, then the members. Each step uses only those before it, so no two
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

/// An entry, or `None` for the present, which descends from all.
type At<'a> = Option<&'a Vertex>;

fn is_before(entry: &Vertex, at: At<'_>) -> bool {
    at.is_none_or(|at| entry.precedes(at))
}

fn is_within(at: At<'_>, end: &Vertex) -> bool {
    at.is_some_and(|at| at.precedes_or_is(end))
}

/// Entries by the key that they are about.
#[derive(Default)]
struct Index<'a>(BTreeMap<AuthorId, Vec<&'a Vertex>>);

impl<'a> Index<'a> {
    fn add(&mut self, key: AuthorId, entry: &'a Vertex) {
        self.0.entry(key).or_default().push(entry);
    }

    fn of(&self, key: AuthorId) -> impl Iterator<Item = &'a Vertex> + Clone + use<'a, '_> {
        self.0.get(&key).into_iter().flatten().copied()
    }

    /// Whether these revocations leave a right that was granted at `since` in force.
    fn spares(&self, key: AuthorId, since: &Vertex, at: At<'_>) -> bool {
        // Somebody who was removed or dismissed cannot undo their past by a leave with old parents.
        let is_overtaken = |leave: &Vertex| {
            let overtakes = |it: &Vertex| !is_voluntary(it) && is_within(at, it) && !leave.precedes(it);
            is_voluntary(leave) && self.of(key).any(overtakes)
        };
        self.of(key).all(|end| end.precedes(since) || is_within(at, end) || is_overtaken(end))
    }
}

fn is_voluntary(entry: &Entry) -> bool {
    matches!(entry.action(), Action::Leave(_) | Action::Retire(..))
}

struct Term<'a> {
    owner: AuthorId,
    start: &'a Vertex,
    end: At<'a>,
}

#[derive(Default)]
pub(super) struct Rights<'a> {
    terms: Vec<Term<'a>>,
    /// Appointments and the starts of terms, and what ends them.
    appointments: Index<'a>,
    dismissals: Index<'a>,
    /// By member: each join with its invitation, and what ends a membership.
    joins: BTreeMap<AuthorId, Vec<(&'a Vertex, &'a Vertex)>>,
    exclusions: Index<'a>,
    /// By the key of the invitation.
    invitations: Index<'a>,
    cancellations: Index<'a>,
    uses: Index<'a>,
    removed_users: Index<'a>,
    counting: BTreeSet<EntryId>,
}

impl<'a> Rights<'a> {
    pub(super) fn of(graph: &'a Graph) -> Self {
        let mut rights = Self::default();
        rights.decide_owners(graph);
        for decide in [Self::decide_as_owner, Self::decide_as_admin, Self::decide_as_member] {
            for entry in graph.iter() {
                if !rights.counts(entry) && decide(&mut rights, graph, entry) {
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
        let handovers = Vec::from_iter(graph.iter().filter(|it| matches!(it.action(), Action::HandOver(_))));
        let mut next = graph.iter().next();
        while let Some((start, (owner, _))) = next.and_then(|start| Some((start, grant(start)?))) {
            let own = handovers.iter().copied().filter(|it| it.author() == owner && start.precedes(it));
            next = own.clone().filter(|it| !own.clone().any(|other| other.precedes(it))).min_by_key(|it| it.id());
            self.terms.push(Term { owner, start, end: next });
            self.appointments.add(owner, start);
            self.counting.insert(start.id());
        }
    }

    /// Also decides leaves, which need no right.
    fn decide_as_owner(&mut self, graph: &'a Graph, entry: &'a Vertex) -> bool {
        if !is_voluntary(entry) && !self.is_owner(entry.author(), Some(entry)) {
            return false;
        }
        match (entry.action(), entry.excludes()) {
            (Action::Appoint(member), _) => self.appointments.add(*member, entry),
            (Action::Dismiss(admin), _) if !self.may_be_owner(*admin, entry) => self.dismissals.add(*admin, entry),
            (_, Some(member)) if !self.may_be_owner(member, entry) => {
                self.dismissals.add(member, entry);
                self.exclude(graph, member, entry);
            }
            _ => return false,
        }
        true
    }

    fn decide_as_admin(&mut self, graph: &'a Graph, entry: &'a Vertex) -> bool {
        match entry.action() {
            _ if !self.is_admin(entry.author(), Some(entry), Some(entry)) => return false,
            Action::Invite { key, .. } => self.invitations.add(*key, entry),
            Action::Cancel(key) => self.cancellations.add(*key, entry),
            Action::Remove(member, _) if !self.may_be_admin(*member, entry) => self.exclude(graph, *member, entry),
            Action::Archive(..) | Action::Relay(_) => {}
            _ => return false,
        }
        true
    }

    fn decide_as_member(&mut self, _: &'a Graph, entry: &'a Vertex) -> bool {
        match entry.action() {
            _ if !self.is_member(entry.author(), Some(entry)) => false,
            Action::Join(claim) => {
                let admits = |it: &&Vertex| {
                    matches!(it.action(), Action::Invite { to, .. } if to.is_none_or(|to| to == claim.member))
                        && self.is_in_force(claim.invitation, it, Some(entry))
                        && !self.uses.of(claim.invitation).any(|used| used.precedes(entry))
                };
                let Some(invitation) = self.invitations.of(claim.invitation).find(admits) else { return false };
                self.joins.entry(claim.member).or_default().push((entry, invitation));
                self.uses.add(claim.invitation, entry);
                true
            }
            action => matches!(action, Action::Room(..) | Action::Key(_)),
        }
    }

    fn exclude(&mut self, graph: &'a Graph, member: AuthorId, entry: &'a Vertex) {
        self.exclusions.add(member, entry);
        for join in graph.iter().filter(|it| !is_voluntary(entry) && it.precedes(entry)) {
            if let Action::Join(claim) = join.action()
                && claim.member == member
            {
                self.removed_users.add(claim.invitation, entry);
            }
        }
    }

    fn is_owner(&self, who: AuthorId, at: At<'_>) -> bool {
        self.terms
            .iter()
            .any(|it| it.owner == who && is_before(it.start, at) && it.end.is_none_or(|end| is_within(at, end)))
    }

    /// Whether somebody is the owner at an entry, or concurrently.
    fn may_be_owner(&self, who: AuthorId, at: &Vertex) -> bool {
        self.terms
            .iter()
            .any(|it| it.owner == who && !at.precedes(it.start) && it.end.is_none_or(|end| !end.precedes(at)))
    }

    /// Whether somebody is an admin without a break.
    fn is_admin(&self, who: AuthorId, from: At<'_>, until: At<'_>) -> bool {
        self.appointments.of(who).any(|it| is_before(it, from) && self.dismissals.spares(who, it, until))
    }

    fn may_be_admin(&self, who: AuthorId, at: &Vertex) -> bool {
        let has_ended = |start: &Vertex| self.dismissals.of(who).any(|end| !end.precedes(start) && end.precedes(at));
        self.appointments.of(who).any(|start| !at.precedes(start) && !has_ended(start))
    }

    fn is_member(&self, who: AuthorId, at: At<'_>) -> bool {
        self.appointments.of(who).any(|it| is_before(it, at) && self.exclusions.spares(who, it, at))
            || self.invitation_of(who, at).is_some()
    }

    /// The key of the invitation by which somebody is a member.
    pub(super) fn invitation_of(&self, who: AuthorId, at: At<'_>) -> Option<AuthorId> {
        self.joins.get(&who)?.iter().find_map(|(join, invitation)| {
            let Action::Invite { key, .. } = *invitation.action() else { return None };
            let is_spared =
                self.exclusions.spares(who, invitation, at) && self.removed_users.spares(key, invitation, at);
            (is_before(join, at) && is_spared).then_some(key)
        })
    }

    /// Whether an invitation is not cancelled, and its author is still an admin.
    pub(super) fn is_in_force(&self, key: AuthorId, invitation: &Vertex, at: At<'_>) -> bool {
        is_before(invitation, at)
            && self.is_admin(invitation.author(), Some(invitation), at)
            && self.cancellations.spares(key, invitation, at)
    }

    pub(super) fn role(&self, who: AuthorId) -> Option<Role> {
        if self.is_owner(who, None) {
            Some(Role::Owner)
        } else if self.is_admin(who, None, None) {
            Some(Role::Admin)
        } else {
            self.is_member(who, None).then_some(Role::Member)
        }
    }

    /// The revocations that have ended somebody's last membership. A leave is left out beside a removal.
    pub(super) fn exclusions_of(&self, who: AuthorId) -> Vec<&'a Vertex> {
        let last = self.joins.get(&who).and_then(|joins| joins.last()).map(|(_, invitation)| *invitation);
        let mut all = Vec::from_iter(self.exclusions.of(who).filter(|end| last.is_none_or(|it| !end.precedes(it))));
        if let Some(Action::Invite { key, .. }) = last.map(|it| it.action()) {
            all.extend(self.removed_users.of(*key).filter(|it| it.excludes() != Some(who)));
        }
        let was_removed = !all.iter().all(|it| is_voluntary(it));
        all.retain(|it| !(was_removed && is_voluntary(it)));
        all
    }
}
