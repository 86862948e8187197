//! *Unlisted* rooms: the rooms of a team that its roster does not name. Users call them private rooms and group messages.
//!
//! The invariant: their aliases end in digits of their topics, so that none means a listed room on another device.
//! Only a group message has an alias like `acme/dm-group-3fa9c1`.

use distchat_crdt::{
    RoomName, Topic,
    relay::RelayAddress,
    team::{Action, Team, TeamId},
};

use super::TeamRecord;
use crate::{
    account::{
        Account,
        names::{Alias, SecretName},
        rooms::RoomEntry,
    },
    model::{
        private::PrivateError,
        team::{GROUP_LABEL, MAX_UNLISTED, MIN_ALIAS_DIGITS, TeamError, is_direct, tenure::Tenure},
    },
};

/// How many digits of the topic an alias has at most.
const MAX_DIGITS: usize = 32;
/// Up to how many of a relay's 1,024 tags the user gets unlisted rooms. The rest is for rosters, and for the listed rooms
/// that colleagues create later.
const MAX_USED_TAGS: usize = 896;
/// A room that forgets has an anchor and six periods.
const TAGS_OF_FORGETTING: usize = 7;

impl Account {
    /// Whether a room is unlisted. One that somebody has put into a roster after all is not: every member can read it.
    pub(crate) fn is_unlisted(&self, room: Topic) -> bool {
        let Some(entry) = self.rooms.get(room) else { return false };
        if !entry.name.looks_unlisted || entry.departure().is_some() {
            return false;
        }
        self.teams.state(entry.team).is_none_or(|team| !is_in_roster(team, &entry.name))
    }

    /// Whether a room is a group message: an unlisted room with fixed members.
    pub(crate) fn is_group(&self, room: Topic) -> bool {
        self.is_unlisted(room) && self.rooms.get(room).is_some_and(|entry| entry.name.expose().label() == GROUP_LABEL)
    }

    /// Whether the node goes on receiving a room that the user forgets. It does for a group message, to which nobody could
    /// add the user again, unless they are out of its team or need its place for another room.
    pub(crate) fn outlasts_forgetting(&self, room: Topic) -> bool {
        let Some(entry) = self.rooms.get(room) else { return false };
        let Some(record) = entry.team.and_then(|team| self.teams.get(team)) else { return false };
        let is_received = entry.is_joined() && record.role(self.me).is_some();
        let has_space_for_another = check_space(self, record, &entry.name).is_ok();
        is_received && self.is_group(room) && has_space_for_another
    }

    /// Finds a private room outside of teams by its alias.
    pub(crate) fn private_room(&self, alias: &RoomName) -> Result<&RoomEntry, PrivateError> {
        match self.rooms.find(alias) {
            Some(entry) if self.is_unlisted(entry.topic()) => Err(entry.unlisted_refusal().into()),
            _ => self.rooms.private(alias),
        }
    }

    /// Which messages of former members count in `part`, which is `room` itself or one of its periods.
    pub(crate) fn tenure(&self, room: Topic, part: Topic) -> Tenure {
        if self.is_unlisted(room) { Tenure::UpToExclusion } else { Tenure::UpToTips(part) }
    }

    /// A team's unlisted rooms, also those that the user has left, but not those that they have forgotten.
    pub(crate) fn unlisted_rooms(&self, team: TeamId) -> impl Iterator<Item = &RoomEntry> {
        let record = self.teams.get(team);
        self.rooms.iter().filter(move |entry| {
            let was_erased = record.is_some_and(|record| record.forgotten.contains(&entry.topic()));
            let is_forgotten = was_erased && !entry.is_joined();
            entry.team == Some(team) && !is_forgotten && self.is_unlisted(entry.topic())
        })
    }
}

/// Whether the roster gives a room's secret away. A void entry does, too.
pub(super) fn is_in_roster(team: &Team, room: &SecretName) -> bool {
    let is_listed = team.rooms.iter().any(|listed| listed.topic == room.topic);
    is_listed || team.void.iter().any(|entry| matches!(entry.action(), Action::Room(name, _) if name == room.expose()))
}

/// The alias that a listed room gets if it is free.
pub(super) fn listed_alias(team_alias: &str, room: &SecretName) -> String {
    let alias = format!("{team_alias}/{}", room.expose().label());
    let looks_like_group = RoomName::parse_local(&alias).is_ok_and(|alias| is_direct(&alias));
    if looks_like_group { format!("{alias}-open") } else { alias }
}

/// Puts an unlisted room into the account, under a new alias.
pub(super) fn insert(account: &mut Account, team: TeamId, entry: RoomEntry) {
    let team_alias = &account.teams.get_or_add(team).alias;
    let mut aliases =
        (MIN_ALIAS_DIGITS..=MAX_DIGITS).filter_map(|digits| Alias::parse(&alias_text(team_alias, &entry.name, digits)));
    let free = aliases.find(|alias| account.rooms.find(alias).is_none());
    let alias = free.unwrap_or_else(|| entry.alias.clone());
    account.rooms.insert(RoomEntry { alias, ..entry });
}

fn alias_text(team_alias: &str, room: &SecretName, digits: usize) -> String {
    let suffix: String = room.topic.to_string().chars().take(digits).collect();
    format!("{team_alias}/{}-{suffix}", room.expose().label())
}

/// Renames the rooms that have come before their team's name was known, or that release 0.6 has imported. A room that
/// has got into the roster loses its digits, so that a script no longer posts there.
pub(super) fn correct_aliases(account: &mut Account, team: TeamId) {
    let Some(record) = account.teams.get(team) else { return };
    let team_alias = record.alias.clone();
    let mut misnamed = Vec::new();
    for entry in account.rooms.iter().filter(|entry| entry.team == Some(team) && entry.name.looks_unlisted) {
        let shortest = alias_text(&team_alias, &entry.name, MIN_ALIAS_DIGITS);
        let has_digits = entry.alias.as_str().starts_with(&shortest);
        if has_digits != account.is_unlisted(entry.topic()) {
            misnamed.push(entry.clone());
        }
    }
    for entry in misnamed {
        if account.is_unlisted(entry.topic()) {
            insert(account, team, entry);
        } else {
            let alias = listed_alias(&team_alias, &entry.name);
            account.rooms.add(&alias, entry);
        }
    }
}

/// Fails if the user is in too many rooms for one more unlisted room like this one.
pub(super) fn check_space(account: &Account, record: &TeamRecord, room: &SecretName) -> Result<(), TeamError> {
    let relay = record.mail.relay.as_ref().map(RelayAddress::key);
    let mut unlisted = 0;
    let mut tags = tags_of(room);
    for entry in account.rooms.iter() {
        let team = entry.team.and_then(|team| account.teams.get(team));
        let is_of_former_team = team.is_some_and(|team| team.role(account.me).is_none());
        if !entry.is_joined() || entry.departure().is_some() || is_of_former_team {
            continue;
        }
        if account.is_unlisted(entry.topic()) {
            unlisted += 1;
        }
        // The team's own rooms count without a relay, too, because it may get one.
        let shares_relay = relay.is_some() && entry.via.relay.as_ref().map(RelayAddress::key) == relay;
        if shares_relay || entry.team == Some(record.id()) {
            tags += tags_of(&entry.name);
        }
    }
    if unlisted >= MAX_UNLISTED {
        return Err(TeamError::TooManyPrivateRooms);
    }
    if tags > MAX_USED_TAGS {
        return Err(TeamError::TooManyForRelay);
    }
    Ok(())
}

fn tags_of(room: &SecretName) -> usize {
    if room.expose().lifetime().is_some() { TAGS_OF_FORGETTING } else { 1 }
}
