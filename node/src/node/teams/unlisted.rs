//! Describes a team's unlisted rooms for users. They are read from the history, so no room is woken.
//!
//! The invariant: an unlisted room gives way in a clash of titles, so all members see a listed room under the same one.

use std::collections::BTreeSet;

use distchat_crdt::{AuthorId, RoomName, Timestamp, clock::FUTURE_LIMIT_MS};

use crate::{
    account::{rooms::RoomEntry, teams::report::Report},
    model::{
        private::Person,
        team::{FormerMember, PrivateTeamRoom, titles::letters},
    },
    store::{Store, StoreError, teams::UnlistedFacts},
    util::sorted_map::SortedMap,
};

/// How many people the title of a group message names.
const MAX_NAMED: usize = 6;
/// The title of a group message whose members are not known.
const UNKNOWN_GROUP: &str = "group message";

pub(super) struct UnlistedRoom {
    pub(super) described: PrivateTeamRoom,
    /// Everybody who was ever in it, also those whom the roster here lacks so far, but nobody in `returned`.
    pub(super) people: BTreeSet<AuthorId>,
    /// See [`UnlistedFacts::returned`]. The user is not among them.
    pub(super) returned: BTreeSet<AuthorId>,
    /// See [`UnlistedFacts::lacks_members`].
    pub(super) lacks_members: bool,
    /// The title that it has unless that clashes.
    wanted_title: String,
    creator: Option<Person>,
    /// [`Timestamp::MAX`] until the creator's first message has arrived.
    created: Timestamp,
}

impl UnlistedRoom {
    fn new(report: &Report<'_>, entry: &RoomEntry, mut facts: UnlistedFacts) -> Self {
        let me = report.account.me;
        let team = report.record.team();
        facts.people.insert(me);
        facts.returned.remove(&me);
        let mut people: Vec<Person> = facts.people.iter().map(|author| report.person(*author)).collect();
        people.sort_by_cached_key(|person| person.nick_or_digits().to_lowercase());
        let (members, mut former): (Vec<Person>, Vec<Person>) =
            people.into_iter().partition(|person| person.author == me || team.members.contains_key(&person.author));
        former.retain(|person| team.former.contains_key(&person.author));
        former.extend(facts.returned.iter().map(|author| report.person(*author)));
        let mut undismissed = Vec::new();
        for person in former.iter().filter(|person| !entry.has_spent(report.record.last_change(person.author))) {
            let has_returned = facts.returned.contains(&person.author);
            undismissed.push(FormerMember { person: person.clone(), has_returned });
        }

        let described = PrivateTeamRoom {
            room: entry.alias.name(),
            label: entry.name.expose().label().to_owned(),
            is_group: report.account.is_group(entry.topic()),
            is_left: !entry.is_joined(),
            lifetime: entry.name.expose().lifetime(),
            members,
            former,
            undismissed,
            is_lapsed: report.account.is_lapsed(entry.topic()),
        };
        let wanted_title = if !facts.title.is_empty() {
            facts.title
        } else if facts.lacks_members {
            UNKNOWN_GROUP.to_owned()
        } else if described.is_group {
            group_title(&described, report)
        } else {
            described.label.clone()
        };
        let creation = facts.additions.first();
        let creator = creation.map(|addition| report.person(addition.by));
        let created = creation.map_or(Timestamp::MAX, |addition| addition.key.time);
        let UnlistedFacts { people, returned, lacks_members, .. } = facts;
        Self { described, people, returned, lacks_members, wanted_title, creator, created }
    }
}

/// Returns a team's unlisted rooms, the oldest first.
pub(super) async fn read(store: &Store, report: &Report<'_>) -> Result<Vec<UnlistedRoom>, StoreError> {
    let entries: Vec<&RoomEntry> = report.account.unlisted_rooms(report.record.id()).collect();
    describe(store, report, entries).await
}

/// Returns a team's group messages, the oldest first. Forgotten ones are among them, since the others go on using them.
pub(super) async fn read_groups(store: &Store, report: &Report<'_>) -> Result<Vec<UnlistedRoom>, StoreError> {
    let mut entries: Vec<&RoomEntry> = report.account.rooms.iter().collect();
    entries.retain(|entry| entry.team == Some(report.record.id()) && report.account.is_group(entry.topic()));
    describe(store, report, entries).await
}

pub(super) async fn describe(
    store: &Store,
    report: &Report<'_>,
    entries: Vec<&RoomEntry>,
) -> Result<Vec<UnlistedRoom>, StoreError> {
    if entries.is_empty() {
        return Ok(Vec::new());
    }
    let names = entries.iter().map(|entry| entry.name.expose().clone()).collect();
    let horizon = Timestamp::end_of_millis(report.now_ms + FUTURE_LIMIT_MS);
    let all_facts = store.unlisted_facts(names, report.record.roster.clone(), horizon).await?;
    let mut rooms = Vec::new();
    for (entry, facts) in entries.into_iter().zip(all_facts) {
        rooms.push(UnlistedRoom::new(report, entry, facts));
    }
    rooms.sort_by_key(|room| room.created);
    Ok(rooms)
}

/// Names the others. Former members stay in the title, or a group would look like a smaller one.
fn group_title(group: &PrivateTeamRoom, report: &Report<'_>) -> String {
    let me = report.account.me;
    let others = group.members.iter().filter(|person| person.author != me);
    // Somebody who has replaced their key is in both lists.
    let gone = group.former.iter().filter(|former| group.members.iter().all(|member| member.nick != former.nick));
    let mut names: Vec<String> = others.map(Person::nick_or_digits).collect();
    names.extend(gone.map(|former| former_name(former, report)));
    if names.is_empty() {
        return UNKNOWN_GROUP.to_owned();
    }
    names.sort_by_key(|name| name.to_lowercase());
    let unnamed = names.len().saturating_sub(MAX_NAMED);
    names.truncate(MAX_NAMED);
    let named = names.join(", ");
    if unnamed == 0 { named } else { format!("{named} and {unnamed} more") }
}

/// Adds "(former)" if a current colleague has the same name. Otherwise the title would say that this colleague is in the group.
fn former_name(former: &Person, report: &Report<'_>) -> String {
    let name = former.nick_or_digits();
    let colleagues = &report.record.team().members;
    let has_namesake = colleagues.keys().any(|author| report.person(*author).nick_or_digits() == name);
    if has_namesake { format!("{name} (former)") } else { name }
}

/// Gives each room a title that reads like no other one, and like none of the names of the `listed` rooms.
pub(super) fn titles(rooms: &[UnlistedRoom], listed: &[String]) -> SortedMap<RoomName, String> {
    let listed: BTreeSet<String> = listed.iter().map(|name| reading(name)).collect();
    let mut taken = listed.clone();
    // Whoever types the title that they see must not get to another room.
    taken.extend(rooms.iter().map(|room| reading(room.described.room.label())));
    let mut in_turn: Vec<&UnlistedRoom> = rooms.iter().collect();
    in_turn.sort_by_key(|room| room.described.is_left);

    let mut titles = SortedMap::new();
    let mut creators_by_title = BTreeSet::new();
    for room in in_turn {
        let wanted = &room.wanted_title;
        let mut candidates = vec![wanted.clone()];
        if listed.contains(&reading(wanted)) {
            candidates.push(format!("{wanted} (private)"));
        }
        if let Some(creator) = &room.creator {
            let tells_apart = creators_by_title.insert((reading(wanted), creator.author));
            if tells_apart {
                candidates.push(format!("{wanted} (by {})", creator.nick_or_digits()));
            }
        }
        let numbered = (2..usize::MAX).map(|number| format!("{wanted} ({number})"));
        let free = candidates.into_iter().chain(numbered).find(|title| !taken.contains(&reading(title)));
        if let Some(title) = free {
            taken.insert(reading(&title));
            titles.insert(room.described.room.clone(), title);
        }
    }
    titles
}

fn reading(name: &str) -> String {
    letters(name).collect()
}
