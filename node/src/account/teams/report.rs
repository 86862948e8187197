//! Describes a team for users.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
};

use distchat_crdt::{
    AuthorId, RoomName, Topic,
    relay::RelayAddress,
    team::{Action, Entry, Role},
};

use super::{TeamRecord, claims, invitations};
use crate::{
    account::{
        Account, DAY_MS, members,
        names::{Alias, is_key},
        observed::{Observed, People},
    },
    model::{
        private::{Person, PrivateError},
        team::{OpenInvitation, Team, TeamError, TeamEvent, TeamEventKind, TeamMember},
    },
};

/// How many events a [`Team`] has, and how many alerts.
const MAX_EVENTS: usize = 50;
/// How many characters of a name an error repeats.
const MAX_SHOWN: usize = 64;
/// For how long admins are reminded.
const ALERT_MS: u64 = 90 * DAY_MS;

pub(crate) struct Report<'a> {
    pub(crate) account: &'a Account,
    pub(crate) record: &'a TeamRecord,
    pub(crate) people: &'a People,
    pub(crate) now_ms: u64,
}

impl Report<'_> {
    pub(crate) fn person(&self, author: AuthorId) -> Person {
        let joined_as = || self.record.team().nicks.get(&author).filter(|nick| !nick.is_empty()).cloned();
        Person { author, nick: self.people.person(author).nick.or_else(joined_as) }
    }

    fn alias(&self, room: Topic) -> Option<RoomName> {
        self.account.rooms.get(room).map(|entry| entry.alias.name())
    }

    pub(crate) fn team(&self, online: &BTreeSet<AuthorId>, is_in_sync: bool) -> Team {
        let record = self.record;
        let team = record.team();
        let me = self.account.me;
        let is_member = record.role(me).is_some();
        let members = if is_member { self.members(online) } else { Vec::new() };
        let invitations = if is_member { self.open_invitations() } else { Vec::new() };
        Team {
            name: record.alias.clone(),
            standing: record.standing(me),
            join_progress: claims::progress(record, me, self.now_ms),
            is_inherited: record.is_inherited(me),
            role: record.role(me),
            members,
            rooms: team.rooms.iter().filter_map(|room| self.alias(room.topic)).collect(),
            archived: team
                .rooms
                .iter()
                .filter(|room| room.is_archived)
                .filter_map(|room| self.alias(room.topic))
                .collect(),
            // These three depend on the history, so the caller adds them.
            private_rooms: Vec::new(),
            titles: BTreeMap::new(),
            twins: Vec::new(),
            invitations,
            relay: record.mail.relay.as_ref().map(RelayAddress::place),
            log: self.log(None),
            alerts: self.alerts(),
            is_in_sync,
        }
    }

    fn members(&self, online: &BTreeSet<AuthorId>) -> Vec<TeamMember> {
        let mut members = Vec::new();
        for (&author, member) in &self.record.team().members {
            let own = author == self.account.me;
            members.push(TeamMember {
                person: self.person(author),
                role: member.role,
                own,
                online: own || online.contains(&author),
                is_unaware: self.record.unaware.contains(&author),
                came_with: came_with(self.record, author).map(|other| self.person(other)).collect(),
            });
        }
        members.sort_by_key(|member| (Reverse(member.role), member.person.nick.as_deref().map(str::to_lowercase)));
        members
    }

    fn open_invitations(&self) -> Vec<OpenInvitation> {
        let mut open = Vec::new();
        for (id, invite) in invitations::open(self.record, self.now_ms) {
            open.push(OpenInvitation {
                id: *id,
                by: self.person(invite.entry.author()),
                to: invite.to.map(|to| self.person(to)),
                expires_ms: invitations::expires_ms(invite),
            });
        }
        open.sort_by_key(|invitation| invitation.expires_ms);
        open
    }

    /// The latest events, the oldest first. With `since`, only those that are new since that state of the record.
    pub(crate) fn log(&self, since: Option<&TeamRecord>) -> Vec<TeamEvent> {
        self.latest_events(since, MAX_EVENTS)
    }

    /// All events, the oldest first.
    pub(crate) fn whole_log(&self) -> Vec<TeamEvent> {
        self.latest_events(None, usize::MAX)
    }

    fn latest_events(&self, since: Option<&TeamRecord>, limit: usize) -> Vec<TeamEvent> {
        fn entries(record: &TeamRecord) -> impl DoubleEndedIterator<Item = &Entry> {
            record.team().log.iter().chain(record.notice.iter().flat_map(|notice| &notice.removal))
        }
        let mut known = BTreeSet::new();
        // Several members may have written the same join, which is shown once.
        let mut claims = BTreeSet::new();
        for entry in since.into_iter().flat_map(entries) {
            known.insert(entry.id());
            if let Action::Join(claim) = entry.action() {
                claims.insert((claim.invitation, claim.member));
            }
        }

        let mut log = Vec::new();
        for entry in entries(self.record).rev().filter(|entry| !known.contains(&entry.id())) {
            if let Action::Join(claim) = entry.action() {
                let is_new = claims.insert((claim.invitation, claim.member));
                if !is_new {
                    continue;
                }
            }
            log.extend(self.event(entry));
            if log.len() == limit {
                break;
            }
        }
        log.reverse();
        log
    }

    /// Whether an entry retires a key that was out already.
    fn is_late_retirement(&self, entry: &Entry) -> bool {
        let Action::Retire(retirement, _) = entry.action() else { return false };
        let mut exclusions =
            self.record.team().log.iter().filter(|other| other.excludes() == Some(retirement.author()));
        exclusions.any(|other| self.record.roster.precedes(&other.id(), &entry.id()))
    }

    fn event(&self, entry: &Entry) -> Option<TeamEvent> {
        if self.is_late_retirement(entry) {
            return None;
        }
        let role = |who: &AuthorId, role| TeamEventKind::Role(self.person(*who), role);
        let by = match entry.action() {
            Action::Join(claim) => claim.member,
            Action::Leave(_) | Action::Retire(..) => entry.excludes()?,
            _ => entry.author(),
        };
        let kind = match entry.action() {
            Action::Join(_) => TeamEventKind::Joined,
            Action::Leave(_) | Action::Retire(..) => TeamEventKind::Left,
            Action::Found { .. } => TeamEventKind::Created,
            Action::Remove(who, _) => TeamEventKind::Removed(self.person(*who)),
            Action::Appoint(who) => role(who, Role::Admin),
            Action::Dismiss(who) => role(who, Role::Member),
            Action::HandOver(who) => role(who, Role::Owner),
            Action::Room(name, _) => TeamEventKind::Room(self.account.rooms.find(name)?.alias.name()),
            Action::Archive(room, is_archived) => TeamEventKind::Archived(self.alias(*room)?, *is_archived),
            Action::Relay(relay) => TeamEventKind::Relay(relay.as_ref().map(RelayAddress::place)),
            _ => return None,
        };
        Some(TeamEvent { time_ms: entry.time_ms(), by: self.person(by), kind })
    }

    /// What needs an admin's attention: removals that have become void, and invitations that several people have used.
    pub(crate) fn alerts(&self) -> Vec<TeamEvent> {
        if self.record.role(self.account.me).is_none() {
            return Vec::new();
        }
        let team = self.record.team();
        let is_recent = |entry: &Entry| self.now_ms < entry.time_ms() + ALERT_MS;
        let alert = |entry: &Entry, by, kind| TeamEvent { time_ms: entry.time_ms(), by: self.person(by), kind };
        let mut alerts = Vec::new();
        for entry in &team.void {
            if let Action::Remove(who, _) = entry.action()
                && is_recent(entry)
                && self.needs_repeating(entry, *who)
            {
                alerts.push(alert(entry, entry.author(), TeamEventKind::RemovalUndone(self.person(*who))));
            }
        }
        for invite in team.invitations.values().filter(|invite| is_recent(&invite.entry)) {
            let has_shared = |user: &AuthorId| came_with(self.record, *user).next().is_some();
            let users: Vec<AuthorId> = invite.used_by.iter().copied().filter(has_shared).collect();
            for pair in users.windows(2) {
                alerts.push(alert(&invite.entry, pair[0], TeamEventKind::SharedInvitation(self.person(pair[1]))));
            }
        }
        alerts.truncate(MAX_EVENTS);
        alerts
    }

    /// Whether the target of a void removal can still be removed, and has not been out since.
    fn needs_repeating(&self, void_removal: &Entry, who: AuthorId) -> bool {
        let team = self.record.team();
        let is_removable = team.role(who).is_some_and(|role| role < Role::Owner);
        let mut removals = team.log.iter().filter(|entry| entry.excludes() == Some(who));
        is_removable && removals.all(|removal| self.record.roster.precedes(&removal.id(), &void_removal.id()))
    }

    /// Finds a member by their key, its first digits, or any name that they are known by.
    pub(crate) fn find_member(&self, who: &str) -> Result<Person, PrivateError> {
        self.record.check_member(self.account.me)?;
        let who = who.trim().trim_start_matches('@').trim_start_matches("dm/");
        let team = self.record.team();
        let alias = Alias::of_nick(who);
        let called = alias.as_ref().map(|alias| self.people.called_in_rooms(alias)).unwrap_or_default();
        let tagged = self.people.tagged(who);
        let fits = |author: &AuthorId| {
            if !tagged.is_empty() {
                return tagged.contains(author);
            }
            if is_key(who) {
                return author.to_string().starts_with(&who.to_ascii_lowercase());
            }
            if alias.is_none() {
                // A name that makes no alias must match exactly.
                return self.person(*author).nick.as_deref() == Some(who);
            }
            let joined_as = || team.nicks.get(author).and_then(|nick| Alias::of_nick(nick));
            called.contains(author) || joined_as() == alias
        };
        // The user may have pasted an invitation, whose secret after the `~` must not appear in an error.
        let shown: String = who.chars().take_while(|character| *character != '~').take(MAX_SHOWN).collect();
        let authors: Vec<AuthorId> = team.members.keys().copied().filter(fits).collect();
        match authors[..] {
            [] => Err(TeamError::NoMember(shown).into()),
            [author] => Ok(self.person(author)),
            _ => Err(PrivateError::Ambiguous { who: shown, authors }),
        }
    }
}

/// The other members who have used the same invitation as this one.
pub(crate) fn came_with(record: &TeamRecord, author: AuthorId) -> impl Iterator<Item = AuthorId> {
    let invitation_of = |author| record.team().members.get(&author)?.invitation;
    let invite = invitation_of(author).and_then(|key| record.team().invitations.get(&key));
    let users = invite.into_iter().flat_map(|invite| &invite.used_by);
    users.copied().filter(move |other| *other != author && invitation_of(*other) == invitation_of(author))
}

/// The rooms outside of teams that the user has not left, and that an author is known to be in.
pub(crate) fn rooms_with(account: &Account, observed: &Observed, author: AuthorId) -> Vec<RoomName> {
    let mut shared = Vec::new();
    for room in account.rooms.current() {
        if room.is_joined() && members::all(account, observed, room.topic()).contains(&author) {
            shared.push(room.alias.name());
        }
    }
    for topic in observed.people.rooms_of(author) {
        if let Some(public) = observed.people.public.get(&topic)
            && !account.rooms.is_left(topic)
        {
            shared.push(public.expose().clone());
        }
    }
    shared
}
