//! The titles of a team's rooms. They are read from the history, so no room is woken for them.
//!
//! The invariant: no two rooms of a team are shown under the same name. Members who are apart cannot know of each other's
//! names, so a clash is resolved when the titles are read. A *label* is the name under which a room was created.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use distchat_crdt::{RoomName, Timestamp, Topic, clock::FUTURE_LIMIT_MS};

use super::unlisted::{self, UnlistedRoom};
use crate::{
    account::teams::{TeamRecord, report::Report},
    model::{
        error::RoomError,
        private::{Person, PrivateError},
        team::{
            TeamError,
            titles::{self, TwinRooms, letters},
        },
    },
    node::{account_file::AccountFile, observer::Observer, wiring::Wiring},
    store::Store,
    util::time::now_ms,
};

#[derive(Clone)]
pub(super) struct TitleReader {
    account: Arc<AccountFile>,
    observer: Arc<Observer>,
    store: Store,
}

impl TitleReader {
    pub(super) fn new(wiring: &Wiring) -> Self {
        Self { account: wiring.account.clone(), observer: wiring.observer.clone(), store: wiring.shared.store.clone() }
    }

    pub(super) async fn read(&self, record: &TeamRecord) -> Result<RoomNames, RoomError> {
        let horizon = Timestamp::end_of_millis(now_ms() + FUTURE_LIMIT_MS);
        let mut titles = self.store.titles(record.roster.clone(), horizon).await?;
        let account = self.account.read();
        let shared = shared_labels(record);
        let mut rooms = Vec::new();
        for room in &record.team().rooms {
            let Some(entry) = account.rooms.get(room.topic) else { continue };
            let title = titles.remove(&room.topic);
            let mut twin_creator = None;
            let goes_by_label = title.as_deref().is_none_or(|title| reads_alike(title, room.name.label()));
            if goes_by_label && shared.contains(room.name.label()) {
                let people = self.observer.people(Some(room.by)).await?;
                let report = Report { account: &account, record, people: &people, now_ms: now_ms() };
                twin_creator = Some(report.person(room.by));
            }
            rooms.push(NamedRoom {
                alias: entry.alias.name(),
                label: room.name.label().to_owned(),
                topic: room.topic,
                is_archived: room.is_archived,
                title,
                twin_creator,
            });
        }
        Ok(RoomNames { rooms })
    }

    /// The titles in all teams, including those that are on their way to the disk.
    pub(super) async fn of_all_teams(&self) -> Result<BTreeMap<RoomName, String>, RoomError> {
        let account = self.account.read();
        let mut all = BTreeMap::new();
        if !account.teams.is_empty() {
            self.store.settle().await?;
        }
        for record in account.teams.iter() {
            let names = self.read(record).await?;
            let mut unlisted = Vec::new();
            let has_unlisted = account.unlisted_rooms(record.id()).next().is_some();
            if has_unlisted {
                let observed = self.observer.recent().await?;
                let report = Report { account: &account, record, people: &observed.people, now_ms: now_ms() };
                unlisted = unlisted::read(&self.store, &report).await?;
            }
            all.extend(names.titles_with(&unlisted));
        }
        Ok(all)
    }

    /// Front ends poll this, so it reads the history only if the roster has twins.
    pub(super) async fn twins(&self, record: &TeamRecord) -> Result<Vec<TwinRooms>, RoomError> {
        let is_member = record.role(self.account.me()).is_some();
        if !is_member || shared_labels(record).is_empty() {
            return Ok(Vec::new());
        }
        Ok(self.read(record).await?.twins())
    }

    /// Checks a new title, and returns the body of its message. `None` takes the title away, by an empty body.
    pub(super) async fn encode(
        &self,
        record: &TeamRecord,
        alias: &RoomName,
        title: Option<&str>,
    ) -> Result<Vec<u8>, PrivateError> {
        let names = self.read(record).await?;
        let room = names.rooms.iter().find(|room| room.alias == *alias);
        let account = self.account.read();
        let is_unlisted = account.rooms.find(alias).is_some_and(|entry| account.is_unlisted(entry.topic()));
        if room.is_none() && !is_unlisted {
            return Err(TeamError::UnknownRoom(alias.clone()).into());
        }
        let Some(typed) = title else { return Ok(Vec::new()) };
        // The team's name is shown before the title anyway.
        let prefix = format!("{}/", record.alias);
        let title = titles::tidy(typed.strip_prefix(&prefix).unwrap_or(typed)).ok_or(TeamError::Title)?;
        // An unlisted room may take any title, because it gives way in a clash.
        if let Some(room) = room
            && let Some(other) = names.namesake(room, &title)
        {
            return Err(TeamError::TitleTaken(other.alias.clone()).into());
        }
        Ok(title.into_bytes())
    }
}

/// The labels that several rooms of a team have.
fn shared_labels(record: &TeamRecord) -> BTreeSet<&str> {
    let mut seen = BTreeSet::new();
    let mut shared = BTreeSet::new();
    for room in &record.team().rooms {
        let label = room.name.label();
        let is_new = seen.insert(label);
        if !is_new {
            shared.insert(label);
        }
    }
    shared
}

struct NamedRoom {
    alias: RoomName,
    /// The name under which it was created. Unlike the alias, it is the same for all members.
    label: String,
    topic: Topic,
    is_archived: bool,
    /// The title that a member has given it.
    title: Option<String>,
    /// Its creator, if another room has the same label, and no title tells this one from it.
    twin_creator: Option<Person>,
}

impl NamedRoom {
    fn title_or_default(&self) -> Option<String> {
        match (&self.title, &self.twin_creator) {
            (None, Some(creator)) => Some(format!("{} (by {})", self.label, creator.nick_or_digits())),
            _ => self.title.clone(),
        }
    }
}

/// All names of one team's listed rooms.
pub(super) struct RoomNames {
    rooms: Vec<NamedRoom>,
}

impl RoomNames {
    /// See [`crate::Team::titles`].
    pub(super) fn titles_with(&self, unlisted: &[UnlistedRoom]) -> BTreeMap<RoomName, String> {
        let mut all = self.titles();
        let mut taken: Vec<String> = all.values().cloned().collect();
        taken.extend(self.rooms.iter().map(|room| room.alias.label().to_owned()));
        all.extend(unlisted::titles(unlisted, &taken));
        all
    }

    fn titles(&self) -> BTreeMap<RoomName, String> {
        let mut by_alias = BTreeMap::new();
        for room in &self.rooms {
            let Some(mut title) = room.title_or_default() else { continue };
            if self.namesake(room, &title).is_some() {
                title = format!("{title} #{}", room.topic.short());
            }
            by_alias.insert(room.alias.clone(), title);
        }
        by_alias
    }

    /// The twins that nobody has renamed or archived yet.
    pub(super) fn twins(&self) -> Vec<TwinRooms> {
        let mut by_label = BTreeMap::<String, BTreeMap<RoomName, Person>>::new();
        for room in self.rooms.iter().filter(|room| !room.is_archived) {
            if let Some(creator) = &room.twin_creator {
                by_label.entry(room.label.clone()).or_default().insert(room.alias.clone(), creator.clone());
            }
        }
        by_label.retain(|_, rooms| rooms.len() > 1);
        by_label.into_iter().map(|(label, rooms)| TwinRooms { label, rooms }).collect()
    }

    /// Finds another room for which `room` would be mistaken under this title.
    fn namesake(&self, room: &NamedRoom, title: &str) -> Option<&NamedRoom> {
        let mut others = self.rooms.iter().filter(|other| other.topic != room.topic);
        others.find(|other| {
            let is_its_title = other.title_or_default().is_some_and(|its| reads_alike(&its, title));
            // A twin may take the label that it shares as its title.
            let is_its_label = other.label != room.label && reads_alike(&other.label, title);
            // Whoever types the title that they see must not get to the other room.
            let is_its_alias = reads_alike(other.alias.label(), title);
            is_its_title || is_its_label || is_its_alias
        })
    }
}

/// Whether two names differ at most as `Design Team` and `design-team` do.
fn reads_alike(one: &str, other: &str) -> bool {
    letters(one).eq(letters(other))
}

#[cfg(test)]
mod tests {
    use distchat_crdt::RoomId;

    use super::*;

    fn room(label: &str, title: Option<&str>) -> NamedRoom {
        NamedRoom {
            alias: RoomName::parse_local(&format!("acme/{label}")).unwrap(),
            label: label.to_owned(),
            topic: RoomId::of(&RoomName::parse(label).unwrap()).topic(),
            is_archived: false,
            title: title.map(str::to_owned),
            twin_creator: None,
        }
    }

    #[test]
    fn only_titles_that_clash_get_digits() {
        let rooms = vec![
            room("a", Some("Sales")),
            room("b", Some("sales")),
            room("c", Some("Design Team")),
            room("design-team", None),
            room("hr", Some("HR")),
        ];
        let titles = RoomNames { rooms }.titles();
        let has_digits: Vec<bool> = titles.values().map(|title| title.contains('#')).collect();
        assert_eq!(has_digits, [true, true, true, false]);
    }
}
