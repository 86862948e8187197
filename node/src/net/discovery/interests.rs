//! The node's [interests](super::hall): its rooms and teams, and what it searches for. Only a node in a hall reads them.
//!
//! A *search* lasts for a given time, and whoever still needs it repeats it. So none is left behind by a task that has ended.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

use distchat_crdt::{AuthorId, RoomId, Topic, team::TeamId};
use tokio::sync::Notify;

use super::hall::{Interest, Role};
use crate::util::sorted_map::SortedMap;

/// How many searches for members there can be at a time.
const MAX_SEARCHES: usize = 32;

/// What the node wants beyond a few members of each room.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Search {
    MoreMembers(Topic),
    /// A certain member, such as the sender of a file.
    Author(Topic, AuthorId),
    /// The other side of a link between devices.
    Device(Interest),
}

/// What a peer must have entered to count for an interest.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Entrance {
    Room(Topic),
    Team(TeamId),
    Nothing,
}

/// Shared by the network task and the rest of the node.
#[derive(Clone, Debug, Default)]
pub(crate) struct Interests {
    table: Arc<Mutex<Table>>,
    changed: Arc<Notify>,
}

#[derive(Debug, Default)]
struct Table {
    /// The user, who answers calls.
    author: Option<AuthorId>,
    rooms: BTreeMap<Topic, (Interest, Role)>,
    /// It counts even while it is not open, because it opens only when another of the user's devices is met.
    own_room: Option<RoomId>,
    /// The rooms that hold back strangers on this network.
    closed: BTreeSet<Topic>,
    teams: Vec<TeamId>,
    /// Each with its end.
    searches: SortedMap<Search, Instant>,
    has_changed: bool,
}

/// The interests at one moment.
#[derive(Debug, Default)]
pub(crate) struct InterestList {
    pub(crate) roles: SortedMap<Interest, Role>,
    pub(crate) entrances: SortedMap<Interest, Entrance>,
}

impl Interests {
    pub(crate) fn of(author: AuthorId) -> Self {
        let interests = Self::default();
        interests.table().author = Some(author);
        interests
    }

    pub(crate) fn add_room(&self, room: &RoomId, is_conversation: bool) {
        let role = if is_conversation { Role::Partner } else { Role::Member };
        self.edit(|table| table.rooms.insert(room.topic(), (Interest(room.0), role)).is_none());
    }

    pub(crate) fn set_own_room(&self, room: RoomId) {
        self.edit(|table| table.own_room.replace(room).is_none());
    }

    pub(crate) fn remove_room(&self, room: &Topic) {
        self.edit(|table| table.rooms.remove(room).is_some());
    }

    pub(crate) fn set_closed(&self, rooms: BTreeSet<Topic>) {
        self.edit(|table| {
            let before = std::mem::replace(&mut table.closed, rooms);
            before != table.closed
        });
    }

    pub(crate) fn set_teams(&self, teams: Vec<TeamId>) {
        self.edit(|table| {
            let before = std::mem::replace(&mut table.teams, teams);
            before != table.teams
        });
    }

    /// Begins a search, or sets anew how long it goes on.
    pub(crate) fn search(&self, search: Search, time: Duration) {
        let now = Instant::now();
        self.edit(|table| {
            table.end_searches(now);
            let is_new = !table.searches.contains_key(&search);
            // The others are repeated until they get a place.
            let can_wait = !matches!(search, Search::Device(_));
            if is_new && can_wait && table.searches.len() >= MAX_SEARCHES {
                return false;
            }
            table.searches.insert(search, now + time);
            is_new
        });
    }

    /// Waits until [`Self::take_changed`] may return true. Cancel safe.
    pub(crate) async fn changed(&self) {
        self.changed.notified().await;
    }

    /// Whether the list has changed since the last call.
    pub(crate) fn take_changed(&self, now: Instant) -> bool {
        let mut table = self.table();
        table.end_searches(now);
        std::mem::take(&mut table.has_changed)
    }

    pub(crate) fn list(&self) -> InterestList {
        let all = self.table().list();
        InterestList {
            roles: all.iter().map(|(interest, (role, _))| (*interest, *role)).collect(),
            entrances: all.iter().map(|(interest, (_, entrance))| (*interest, *entrance)).collect(),
        }
    }

    /// `change` returns whether the list is another one now.
    fn edit(&self, change: impl FnOnce(&mut Table) -> bool) {
        let mut table = self.table();
        let has_changed = change(&mut table);
        if has_changed {
            table.has_changed = true;
            self.changed.notify_one();
        }
    }

    // No change can panic half-way, so a poisoned lock can be used.
    fn table(&self) -> MutexGuard<'_, Table> {
        self.table.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Table {
    fn end_searches(&mut self, now: Instant) {
        let count = self.searches.len();
        self.searches.retain(|_, end| *end > now);
        self.has_changed |= self.searches.len() < count;
    }

    fn list(&self) -> BTreeMap<Interest, (Role, Entrance)> {
        let mut list = BTreeMap::new();
        if let Some(room) = self.own_room {
            list.insert(Interest(room.0), (Role::Partner, Entrance::Room(room.topic())));
        }
        for team in &self.teams {
            list.insert(Interest(team.0), (Role::Member, Entrance::Team(*team)));
        }
        for (topic, (interest, role)) in self.rooms.iter().filter(|(topic, _)| !self.closed.contains(topic)) {
            list.insert(*interest, (*role, Entrance::Room(*topic)));
            if *role == Role::Member
                && let Some(author) = self.author
            {
                list.insert(interest.call(&author.0), (Role::Called, Entrance::Nothing));
            }
        }
        for search in self.searches.keys() {
            match *search {
                Search::MoreMembers(topic) => {
                    if let Some(room) = self.open_room(topic) {
                        list.insert(room, (Role::Seeker, Entrance::Room(topic)));
                    }
                }
                Search::Author(topic, author) => {
                    // The user's other devices are connected anyway.
                    if let Some(room) = self.open_room(topic).filter(|_| Some(author) != self.author) {
                        list.insert(room.call(&author.0), (Role::Caller, Entrance::Nothing));
                    }
                }
                Search::Device(code) => {
                    list.insert(code, (Role::Seeker, Entrance::Nothing));
                }
            }
        }
        list
    }

    /// Returns the interest of a room that is open on this network, and no conversation.
    fn open_room(&self, topic: Topic) -> Option<Interest> {
        let (interest, role) = self.rooms.get(&topic)?;
        (*role == Role::Member && !self.closed.contains(&topic)).then_some(*interest)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ANN: AuthorId = AuthorId([1; 32]);
    const BOB: AuthorId = AuthorId([2; 32]);
    const ROOM: RoomId = RoomId([3; 32]);

    fn member(author: AuthorId) -> Interests {
        let interests = Interests::of(author);
        interests.add_room(&ROOM, false);
        interests
    }

    #[test]
    fn call_is_heard_only_by_its_author_and_ends_by_itself() {
        let [ann, bob] = [ANN, BOB].map(member);
        let time = Duration::from_secs(60);
        ann.search(Search::Author(ROOM.topic(), BOB), time);
        let call = Interest(ROOM.0).call(&BOB.0);
        assert_eq!(ann.list().roles.get(&call), Some(&Role::Caller));
        assert_eq!(bob.list().roles.get(&call), Some(&Role::Called));

        assert!(ann.take_changed(Instant::now()));
        assert!(ann.take_changed(Instant::now() + time));
        assert_eq!(ann.list().roles.get(&call), None);
    }

    #[test]
    fn closed_room_is_no_interest_even_in_a_search() {
        let ann = member(ANN);
        ann.search(Search::MoreMembers(ROOM.topic()), Duration::from_secs(60));
        ann.search(Search::Author(ROOM.topic(), BOB), Duration::from_secs(60));
        ann.set_closed([ROOM.topic()].into());
        assert!(ann.list().roles.is_empty());
    }
}
