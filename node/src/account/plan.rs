//! What should be open now, and to whom.
//!
//! A *notice* records who has heard of a move that this device has made. A room is *current* if it is private, has no
//! successor, and belongs to no team.

use std::collections::BTreeSet;

use distchat_crdt::{AuthorId, RoomName, Topic, relay::RelayAddress, team::Team};

use super::{
    Account, DAY_MS, invitations, members, moves,
    observed::{Observed, People},
    planted::Bug,
    rooms::{Departure, RoomEntry},
};
use crate::model::private::{Move, Person, Standing, Succession};
use crate::util::sorted_map::SortedMap;

/// For how long a move is news: its room stays in the user's list, and those who stay behind can come to hear of it.
const RECENT_MS: u64 = 30 * DAY_MS;
/// How many authors who stay behind are told of a move. Anybody who has the room's name can come with any number of keys.
const MAX_TOLD: usize = 1024;
/// How many rooms with a relay get an envelope.
const MAX_CARRIERS: usize = 8;
/// How many rooms of one team get an envelope.
const CARRIERS_PER_TEAM: usize = 2;

pub(crate) fn is_recent(departure: &Departure, now_ms: u64) -> bool {
    now_ms.saturating_sub(departure.at_ms) <= RECENT_MS
}

/// Whether the node opens a room by itself. An earlier room is open while the move is recent, and after that while the
/// user is in its last successor.
pub(crate) fn is_open(account: &Account, room: &RoomEntry, now_ms: u64) -> bool {
    if !room.is_joined() || room.standing() == Some(Standing::Blocked) {
        return false;
    }
    let Some(departure) = room.departure() else { return true };
    is_recent(departure, now_ms) || account.rooms.current_after(room).is_some_and(RoomEntry::is_joined)
}

/// Whether a room that forgets has open periods. One lifetime after a move, all that was written before it has expired.
pub(crate) fn has_periods(room: &RoomEntry, now_ms: u64) -> bool {
    let Some(lifetime) = room.name.expose().lifetime() else { return false };
    room.departure().is_none_or(|departure| now_ms <= departure.at_ms + lifetime.millis())
}

/// What follows from an account and its history.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct AccessPlan {
    pub(crate) earlier: SortedMap<Topic, EarlierPlan>,
    /// Who shares a team or a current private room with the user, and is not known to be removed from it.
    colleagues: BTreeSet<AuthorId>,
    pub(crate) current: SortedMap<Topic, CurrentPlan>,
}

/// What decides whether a current room takes posts.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct CurrentPlan {
    /// The other members. What speaks against one is looked up for each post, so that a removal from a team counts at once.
    pub(crate) readers: Vec<Person>,
    /// The latest move that [stops posts](Move::stops_posts). The user's own comes first.
    pub(crate) stopped_by: Option<Move>,
    /// The alias of that move's successor, if the account has it as a separate room.
    pub(crate) successor: Option<RoomName>,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct EarlierPlan {
    /// The last successor, unless the user has forgotten it.
    current: Option<Topic>,
    /// The user, the invitees and members of the current room, and the authors of whom the mover had not heard.
    pub(crate) admitted: BTreeSet<AuthorId>,
    /// The invitees who have not followed. The move and their invitations are deposited again for them.
    pub(crate) awaited: BTreeSet<AuthorId>,
    /// Whether a device of the user has not been here since the move.
    awaits_device: bool,
    /// Whether the relay has yet to get the user's own move.
    pub(crate) is_undeposited: bool,
    /// Who has stayed behind and has heard of the move. Any other author may enter to hear of it. `None` if this device
    /// lets nobody in for that.
    told: Option<BTreeSet<AuthorId>>,
}

impl EarlierPlan {
    fn of(account: &Account, observed: &Observed, room: &RoomEntry, departure: &Departure, now_ms: u64) -> Self {
        let current = account.rooms.current_after(room).map(RoomEntry::topic);
        let is_waiting = room.is_joined() && !room.has_stopped_waiting();

        let mut admitted = BTreeSet::new();
        let mut awaited = BTreeSet::new();
        if let Some(team) = room.team {
            if let Some(record) = account.teams.get(team) {
                admitted = record.policy(account.me).admitted;
            }
        } else {
            if let Some(current) = current {
                admitted = members::all(account, observed, current);
                if is_waiting {
                    awaited = yet_to_follow(account, observed, room, current, &admitted);
                }
            }
            admitted.insert(account.me);
            admitted.extend(members::overlooked(account, observed, room));
        }

        // The move is no longer spread once it is old, or too many have been told.
        let notice =
            departure.notice.as_ref().filter(|notice| is_recent(departure, now_ms) && notice.told.len() < MAX_TOLD);
        let awaits_device = is_waiting && room.team.is_none() && account.devices.has_absent_since(departure.at_ms);
        let is_undeposited = room.via.relay.is_some() && notice.is_some_and(|notice| !notice.is_deposited);
        // A team's former members count as told, so that they cannot enter.
        let removed = account.teams.state(room.team).into_iter().flat_map(|team| team.former.keys());
        let told = notice.map(|notice| notice.told.iter().chain(removed).copied().collect());
        Self { current, admitted, awaited, awaits_device, is_undeposited, told }
    }

    fn uses_relay(&self) -> bool {
        self.is_undeposited || self.awaits_device || (!self.awaited.is_empty() && !Bug::StopsWaiting.is_planted())
    }
}

/// Those `invitees` of the room `current` who are still expected to come over from the earlier `room`.
fn yet_to_follow(
    account: &Account,
    observed: &Observed,
    room: &RoomEntry,
    current: Topic,
    invitees: &BTreeSet<AuthorId>,
) -> BTreeSet<AuthorId> {
    let mut followed = observed.people.in_room(current);
    // Whoever invites to a room is in it, even if none of their messages there has arrived.
    for invitation in &observed.invitations {
        if invitation.content.room.topic == current {
            followed.insert(invitation.author);
        }
    }
    let mut awaited = invitees - &followed;
    awaited.retain(|author| members::may_be_invited(account, observed, *author));
    if awaited.is_empty() {
        return awaited;
    }

    // Only those who were in this room, or in one before it, will look for the move here.
    let mut old_members = members::all(account, observed, room.topic());
    for earlier in account.rooms.earlier(room) {
        old_members.extend(members::all(account, observed, earlier.full_name.topic));
    }
    awaited.retain(|author| old_members.contains(author));
    awaited
}

/// The rooms that the user shares with the addressee of an envelope. Those of a team count only between its members.
fn common_rooms(account: &Account, people: &People, to: AuthorId) -> BTreeSet<Topic> {
    let mut common = people.rooms_of(to);
    common.retain(|room| account.rooms.get(*room).is_none_or(|room| room.team.is_none()));
    for record in account.teams.shared_with(account.me, to) {
        common.extend(team_carriers(account, record.team()));
    }
    common
}

fn team_carriers(account: &Account, team: &Team) -> Vec<Topic> {
    // A room that forgets carries no envelope: see `AccessPlan::carriers`.
    let lasting = team.rooms.iter().filter(|room| room.name.lifetime().is_none() && !account.rooms.is_left(room.topic));
    lasting.map(|room| room.topic).take(CARRIERS_PER_TEAM).collect()
}

/// Whether others may leave envelopes for the user in a room, or did so before it got a successor.
pub(crate) fn carries_envelopes(account: &Account, room: &RoomEntry) -> bool {
    match account.teams.state(room.team) {
        Some(team) if room.departure().is_none() => team_carriers(account, team).contains(&room.topic()),
        _ => room.name.expose().lifetime().is_none(),
    }
}

/// The rooms that can carry an envelope, by their full names.
#[derive(Debug, Default)]
pub(crate) struct Carriers {
    /// The rooms with a relay. All get the envelope, since the addressee may have left any one of them.
    /// The addressee is known to have been in the first.
    pub(crate) relayed: Vec<RoomName>,
    pub(crate) others: Vec<RoomName>,
}

impl AccessPlan {
    pub(crate) fn of(account: &Account, observed: &Observed, now_ms: u64) -> Self {
        let mut plan = Self::default();
        plan.colleagues.insert(account.me);
        plan.colleagues.extend(account.teams.iter().flat_map(|team| team.policy(account.me).admitted));

        let pending = invitations::pending(account, observed);
        for room in account.rooms.iter() {
            if let Some(departure) = room.departure() {
                plan.earlier.insert(room.topic(), EarlierPlan::of(account, observed, room, departure, now_ms));
            } else if room.is_current() {
                plan.add_current(account, observed, &pending, room);
            }
        }
        plan
    }

    fn add_current(
        &mut self,
        account: &Account,
        observed: &Observed,
        pending: &[invitations::Pending<'_>],
        room: &RoomEntry,
    ) {
        let moves = moves::of(account, observed, pending, room);
        let stopping = moves.iter().filter(|(_, moved)| moved.stops_posts);
        let stopped_by = stopping.max_by_key(|(_, moved)| moved.by.author == account.me);
        let successor = stopped_by.and_then(|(mark, _)| account.rooms.marked(mark));
        let last_successor = successor.and_then(|successor| account.rooms.current_after(successor));
        let plan = CurrentPlan {
            readers: observed.people.persons(&members::readers(account, observed, room.topic())),
            stopped_by: stopped_by.map(|(_, moved)| moved.clone()),
            successor: last_successor.map(|entry| entry.alias.name()),
        };
        self.current.insert(room.topic(), plan);
        if room.is_joined() {
            let removed = members::removed_by(&moves, account.me, &[]);
            self.colleagues.extend(observed.people.in_room(room.topic()).difference(&removed));
        }
    }

    /// Whether the user has moved on from a room elsewhere, and this device has not followed.
    pub(crate) fn has_own_move(&self, room: Topic, me: AuthorId) -> bool {
        let stopped_by = self.current.get(&room).and_then(|plan| plan.stopped_by.as_ref());
        stopped_by.is_some_and(|moved| moved.by.author == me)
    }

    /// The relay that a room uses now. A thinned room uses none, or the deleted messages would come back.
    pub(crate) fn relay<'a>(&self, account: &Account, room: &'a RoomEntry) -> Option<&'a RelayAddress> {
        // A room that has just become an earlier one is not in `earlier` yet, and keeps its relay until the next plan.
        let is_used = room.is_current() || self.earlier.get(&room.topic()).is_none_or(EarlierPlan::uses_relay);
        if is_used && !account.thinned.contains(&room.topic()) { room.via.relay.as_ref() } else { None }
    }

    /// Whether an author may be in an earlier room. Returns `None` if the room has become an earlier one since this
    /// plan was made.
    pub(crate) fn admits(&self, room: Topic, author: AuthorId, is_far: bool) -> Option<bool> {
        let EarlierPlan { admitted, told, .. } = self.earlier.get(&room)?;
        // A far peer need not enter to hear of the move: it gets that from the relay.
        let is_untold = !is_far && told.as_ref().is_some_and(|told| !told.contains(&author));
        Some(admitted.contains(&author) || is_untold || Bug::AdmitsRemoved.is_planted())
    }

    /// Whether an author who was met through a relay may be in public rooms at all.
    pub(crate) fn admits_from_afar(&self, author: AuthorId) -> bool {
        self.colleagues.contains(&author)
    }

    /// The earlier rooms that await an author, and their last successors, to which the author may follow at any time.
    fn rooms_awaiting(&self, author: AuthorId) -> BTreeSet<Topic> {
        let mut rooms = BTreeSet::new();
        for (room, earlier) in &self.earlier {
            if earlier.awaited.contains(&author) {
                rooms.insert(*room);
                rooms.extend(earlier.current);
            }
        }
        rooms
    }

    /// Returns the rooms that can carry an envelope to an author.
    pub(crate) fn carriers(&self, account: &Account, people: &People, to: AuthorId) -> Carriers {
        let common = common_rooms(account, people, to);
        let mut not_yet_entered = self.rooms_awaiting(to);
        not_yet_entered.retain(|room| !common.contains(room));

        let mut rooms: Vec<&RoomEntry> =
            common.iter().chain(&not_yet_entered).filter_map(|room| account.rooms.get(*room)).collect();
        // An earlier room carries only for its invitees. A current room that forgets carries nothing, because the
        // envelope would stay in its anchor for good.
        rooms.retain(|room| match room.departure() {
            Some(_) => self.earlier.get(&room.topic()).is_some_and(|earlier| earlier.awaited.contains(&to)),
            None => room.name.expose().lifetime().is_none(),
        });
        // Common rooms come first. Within each group, current private rooms come last.
        rooms.sort_by_key(|room| (not_yet_entered.contains(&room.topic()), room.is_current()));

        let mut carriers = Carriers::default();
        for room in rooms.into_iter().filter(|room| room.is_joined()) {
            let is_common = common.contains(&room.topic());
            let has_relay = self.relay(account, room).is_some();
            // The first of `relayed` must be a common room.
            if has_relay && (is_common || !carriers.relayed.is_empty()) {
                carriers.relayed.push(room.name.expose().clone());
            } else if is_common {
                carriers.others.push(room.name.expose().clone());
            }
        }
        carriers.relayed.truncate(MAX_CARRIERS);
        carriers.others.extend(common.iter().filter_map(|room| Some(people.public.get(room)?.expose().clone())));
        carriers
    }

    /// Describes each earlier room, the nearest to its current one first.
    pub(crate) fn successions(&self, account: &Account, people: &People) -> Vec<Succession> {
        let mut all = Vec::new();
        for room in account.rooms.sorted().into_iter().filter(|room| room.departure().is_none()) {
            for earlier in account.rooms.earlier(room) {
                let awaited = self.earlier.get(&earlier.full_name.topic).into_iter().flat_map(|plan| &plan.awaited);
                all.push(Succession {
                    room: room.alias.name(),
                    earlier: earlier.name,
                    awaited: people.persons(awaited),
                });
            }
        }
        all
    }
}
