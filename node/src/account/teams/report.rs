//! Describes a team for users.

use std::{cmp::Reverse, collections::BTreeSet};

use distchat_crdt::{
    AuthorId, RoomName, Topic,
    relay::RelayAddress,
    team::{Action, Entry, Member, Role},
};

use super::{Record, invitations};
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

const LOG: usize = 50;
/// For how long admins are reminded.
const ALERT_MS: u64 = 90 * DAY_MS;

pub(crate) struct Report<'a> {
    pub(crate) account: &'a Account,
    pub(crate) record: &'a Record,
    pub(crate) people: &'a People,
    pub(crate) now_ms: u64,
}

impl Report<'_> {
    fn person(&self, author: AuthorId) -> Person {
        let joined_as = || self.record.team().nicks.get(&author).filter(|nick| !nick.is_empty()).cloned();
        Person { author, nick: self.people.person(author).nick.or_else(joined_as) }
    }

    fn alias(&self, room: Topic) -> Option<RoomName> {
        self.account.rooms.get(room).map(|entry| entry.alias.name())
    }

    pub(crate) fn team(&self, online: &BTreeSet<AuthorId>, is_in_sync: bool) -> Team {
        let (record, team, me) = (self.record, self.record.team(), self.account.me);
        let member = |(&author, member): (&AuthorId, &Member)| TeamMember {
            person: self.person(author),
            role: member.role,
            own: author == me,
            online: author == me || online.contains(&author),
            is_unaware: record.unaware.contains(&author),
            came_with: came_with(record, author).map(|other| self.person(other)).collect(),
        };
        let mut members = Vec::from_iter(team.members.iter().filter(|_| record.role(me).is_some()).map(member));
        members.sort_by_key(|it| (Reverse(it.role), it.person.nick.as_deref().map(str::to_lowercase)));
        let open = invitations::open(record, self.now_ms).filter(|_| record.role(me).is_some());
        let mut invitations = Vec::from_iter(open.map(|(id, it)| OpenInvitation {
            id: *id,
            by: self.person(it.entry.author()),
            to: it.to.map(|to| self.person(to)),
            expires_ms: invitations::expires_ms(it),
        }));
        invitations.sort_by_key(|it| it.expires_ms);
        Team {
            name: record.alias.clone(),
            standing: record.standing(me),
            role: record.role(me),
            members,
            rooms: team.rooms.iter().filter_map(|room| self.alias(room.topic)).collect(),
            archived: team
                .rooms
                .iter()
                .filter(|room| room.is_archived)
                .filter_map(|room| self.alias(room.topic))
                .collect(),
            invitations,
            relay: record.mail.relay.as_ref().map(RelayAddress::place),
            log: self.log(None),
            alerts: self.alerts(),
            is_in_sync,
        }
    }

    /// The latest events, without those that an earlier state of the record has had.
    pub(crate) fn log(&self, since: Option<&Record>) -> Vec<TeamEvent> {
        fn entries(record: &Record) -> impl DoubleEndedIterator<Item = &Entry> {
            record.team().log.iter().chain(record.notice.iter().flat_map(|notice| &notice.removal))
        }
        let known = BTreeSet::from_iter(since.into_iter().flat_map(entries).map(Entry::id));
        // Several members may have written the same join.
        let mut claims = BTreeSet::new();
        let mut is_first = |entry: &&Entry| match entry.action() {
            Action::Join(claim) => claims.insert((claim.invitation, claim.member)),
            _ => true,
        };
        since.into_iter().flat_map(entries).for_each(|entry| _ = is_first(&entry));
        let new = entries(self.record).rev().filter(|entry| !known.contains(&entry.id())).filter(is_first);
        let mut log = Vec::from_iter(new.filter_map(|entry| self.event(entry)).take(LOG));
        log.reverse();
        log
    }

    fn event(&self, entry: &Entry) -> Option<TeamEvent> {
        let role = |who: &AuthorId, role| TeamEventKind::Role(self.person(*who), role);
        let (by, kind) = match entry.action() {
            Action::Join(claim) => (claim.member, TeamEventKind::Joined),
            Action::Leave(_) | Action::Retire(..) => (entry.excludes()?, TeamEventKind::Left),
            action => (
                entry.author(),
                match action {
                    Action::Found { .. } => TeamEventKind::Created,
                    Action::Remove(who, _) => TeamEventKind::Removed(self.person(*who)),
                    Action::Appoint(who) => role(who, Role::Admin),
                    Action::Dismiss(who) => role(who, Role::Member),
                    Action::HandOver(who) => role(who, Role::Owner),
                    Action::Room(name, _) => TeamEventKind::Room(self.account.rooms.find(name)?.alias.name()),
                    Action::Archive(room, is_archived) => TeamEventKind::Archived(self.alias(*room)?, *is_archived),
                    Action::Relay(relay) => TeamEventKind::Relay(relay.as_ref().map(RelayAddress::place)),
                    _ => return None,
                },
            ),
        };
        Some(TeamEvent { time_ms: entry.time_ms(), by: self.person(by), kind })
    }

    pub(crate) fn alerts(&self) -> Vec<TeamEvent> {
        let (roster, team) = (&self.record.roster, self.record.team());
        let alert = |entry: &Entry, by, kind| TeamEvent { time_ms: entry.time_ms(), by: self.person(by), kind };
        let mut alerts = Vec::new();
        for entry in team.void.iter().filter(|it| self.now_ms < it.time_ms() + ALERT_MS) {
            if let Action::Remove(who, _) = entry.action()
                && team.role(*who).is_some_and(|role| role < Role::Owner)
                && !team.log.iter().any(|it| it.excludes() == Some(*who) && !roster.precedes(&it.id(), &entry.id()))
            {
                alerts.push(alert(entry, entry.author(), TeamEventKind::RemovalUndone(self.person(*who))));
            }
        }
        for invite in team.invitations.values().filter(|it| self.now_ms < it.entry.time_ms() + ALERT_MS) {
            let users = Vec::from_iter(
                invite.used_by.iter().copied().filter(|it| came_with(self.record, *it).next().is_some()),
            );
            alerts.extend(
                users
                    .windows(2)
                    .map(|it| alert(&invite.entry, it[0], TeamEventKind::SharedInvitation(self.person(it[1])))),
            );
        }
        alerts.truncate(if self.record.role(self.account.me).is_some() { LOG } else { 0 });
        alerts
    }

    /// Finds a member by their key, its first digits, or any name that they are known by.
    pub(crate) fn find_member(&self, who: &str) -> Result<Person, PrivateError> {
        self.record.check_member(self.account.me)?;
        let who = who.trim().trim_start_matches('@').trim_start_matches("dm/");
        let (alias, team) = (Alias::of_nick(who), self.record.team());
        let called = alias.as_ref().map(|alias| self.people.called_in_rooms(alias)).unwrap_or_default();
        let fits = |author: &AuthorId| match &alias {
            _ if is_key(who) => author.to_string().starts_with(&who.to_ascii_lowercase()),
            Some(_) => called.contains(author) || team.nicks.get(author).and_then(|it| Alias::of_nick(it)) == alias,
            None => self.person(*author).nick.as_deref() == Some(who),
        };
        // It may be an invitation.
        let shown = String::from_iter(who.chars().take_while(|c| *c != '~').take(64));
        match Vec::from_iter(team.members.keys().copied().filter(fits)) {
            authors if authors.len() > 1 => Err(PrivateError::Ambiguous { who: shown, authors }),
            authors => Ok(self.person(*authors.first().ok_or(TeamError::NoMember(shown))?)),
        }
    }
}

/// The other members who have used the same invitation as this one.
pub(crate) fn came_with(record: &Record, author: AuthorId) -> impl Iterator<Item = AuthorId> {
    let key_of = |author| record.team().members.get(&author)?.invitation;
    let users =
        key_of(author).and_then(|key| record.team().invitations.get(&key)).into_iter().flat_map(|it| &it.used_by);
    users.copied().filter(move |other| *other != author && key_of(*other) == key_of(author))
}

/// The rooms outside of teams that the user has not left, and that an author is known to be in.
pub(crate) fn rooms_with(account: &Account, seen: &Observed, author: AuthorId) -> Vec<RoomName> {
    let private = account
        .rooms
        .current()
        .filter(|it| it.is_joined() && members::all(account, seen, it.topic()).contains(&author));
    let public = seen.people.rooms_of(author).into_iter().filter(|room| !account.rooms.is_left(*room));
    private
        .map(|it| it.alias.name())
        .chain(public.filter_map(|room| Some(seen.people.public.get(&room)?.expose().clone())))
        .collect()
}
