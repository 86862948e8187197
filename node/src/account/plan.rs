//! What should be open now, and to whom.

use std::collections::{BTreeMap, BTreeSet};

use distchat_crdt::{AuthorId, RoomName, Topic, relay::RelayAddress};

use super::{
    Account, DAY_MS, invitations, members, moves,
    observed::{Observed, People},
    planted::Bug,
    rooms::{Departure, Entry},
};
use crate::model::private::{Standing, Succession};

/// For how long a move is news: its room stays in the user's list, and those who stay behind can come to hear of it.
const RECENT_MS: u64 = 30 * DAY_MS;
/// How many of those are told. Anybody who has the room's name can come with any number of keys.
const MAX_TOLD: usize = 1024;
/// How many rooms with a relay get an envelope.
const MAX_CARRIERS: usize = 8;

pub(crate) fn is_recent(departure: &Departure, now_ms: u64) -> bool {
    now_ms.saturating_sub(departure.at_ms) <= RECENT_MS
}

/// Whether the node opens a room by itself. An earlier room is open for as long as the current one is.
pub(crate) fn is_open(account: &Account, room: &Entry, now_ms: u64) -> bool {
    let is_needed = |it| is_recent(it, now_ms) || account.rooms.current_after(room).is_some_and(Entry::is_joined);
    room.is_joined() && room.standing() != Some(Standing::Blocked) && room.departure().is_none_or(is_needed)
}

/// Whether a room that forgets has open periods. One lifetime after a move, all that was written before it has expired.
pub(crate) fn has_periods(room: &Entry, now_ms: u64) -> bool {
    let lifetime = room.name.expose().lifetime();
    lifetime.is_some_and(|lifetime| room.departure().is_none_or(|it| now_ms <= it.at_ms + lifetime.millis()))
}

/// What follows from an account and the messages that it has seen.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Plan {
    pub(crate) earlier: BTreeMap<Topic, EarlierPlan>,
    /// Who shares a team or a current private room with the user, and is not known to be removed from it.
    colleagues: BTreeSet<AuthorId>,
    /// The rooms that the user's own key has moved on from, to a successor that has not taken over here. They take no posts.
    /// Each comes with the alias of that successor, if it is here as a room of its own.
    pub(crate) frozen: BTreeMap<Topic, Option<RoomName>>,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct EarlierPlan {
    current: Option<Topic>,
    /// The user, the invitees and members of the current room, and whom the mover has overlooked.
    pub(crate) admitted: BTreeSet<AuthorId>,
    /// The invitees who have not followed. The move and their invitations are deposited again for them.
    pub(crate) awaited: BTreeSet<AuthorId>,
    /// Whether a device of the user has not been here since the move.
    awaits_device: bool,
    /// Whether the relay has yet to get the user's own move.
    pub(crate) is_undeposited: bool,
    /// While the others may come to hear of the move: those who have.
    told: Option<BTreeSet<AuthorId>>,
}

impl EarlierPlan {
    fn of(account: &Account, seen: &Observed, room: &Entry, departure: &Departure, now_ms: u64) -> Self {
        let current = account.rooms.current_after(room).map(Entry::topic);
        let mut admitted = current.map(|current| members::all(account, seen, current)).unwrap_or_default();
        let mut followed = current.map(|current| seen.people.in_room(current)).unwrap_or_default();
        followed
            .extend(seen.invitations.iter().filter(|it| Some(it.content.room.topic) == current).map(|it| it.author));
        let is_waiting = room.is_joined() && !room.dismissed.contains(&room.name.mark);
        let mut awaited = &admitted - &followed;
        awaited.retain(|author| is_waiting && members::is_reachable(account, seen, *author));
        if !awaited.is_empty() {
            // A newcomer never looks here. A member of a room before this one may pass through.
            let rooms = account.rooms.earlier(room).into_iter().map(|it| it.full_name.topic).chain([room.topic()]);
            awaited = &awaited & &rooms.flat_map(|room| members::all(account, seen, room)).collect();
        }
        admitted.insert(account.me);
        admitted.extend(members::overlooked(account, seen, room).unwrap_or_default());
        if let Some(team) = room.team {
            admitted = account.teams.get(team).map(|it| it.policy(account.me).admitted).unwrap_or_default();
            awaited.clear();
        }
        let notice = departure.notice.as_ref().filter(|it| is_recent(departure, now_ms) && it.told.len() < MAX_TOLD);
        let awaits_device = is_waiting && room.team.is_none() && account.devices.has_absent_since(departure.at_ms);
        let is_undeposited = room.via.relay.is_some() && notice.is_some_and(|it| !it.is_deposited);
        let removed = account.teams.state(room.team).into_iter().flat_map(|team| team.former.keys());
        let told = notice.map(|it| it.told.iter().chain(removed).copied().collect());
        Self { current, admitted, awaited, awaits_device, is_undeposited, told }
    }

    fn uses_relay(&self) -> bool {
        self.is_undeposited || self.awaits_device || (!self.awaited.is_empty() && !Bug::StopsWaiting.is_planted())
    }
}

/// The rooms that can carry an envelope, by their full names.
#[derive(Debug, Default)]
pub(crate) struct Carriers {
    /// All of these get it, since the addressee may have left any one. They are known to have been in the first.
    pub(crate) relayed: Vec<RoomName>,
    pub(crate) others: Vec<RoomName>,
}

impl Plan {
    pub(crate) fn of(account: &Account, seen: &Observed, now_ms: u64) -> Self {
        let (mut plan, pending) = (Self::default(), invitations::pending(account, seen));
        plan.colleagues.insert(account.me);
        plan.colleagues.extend(account.teams.iter().flat_map(|team| team.policy(account.me).admitted));
        for room in account.rooms.iter().filter(|room| room.is_current() || room.departure().is_some()) {
            if let Some(departure) = room.departure() {
                plan.earlier.insert(room.topic(), EarlierPlan::of(account, seen, room, departure, now_ms));
                continue;
            }
            let moves = moves::of(account, seen, &pending, room);
            for (mark, moved) in moves.iter().filter(|(_, moved)| moved.by.author == account.me) {
                let members = members::all(account, seen, room.topic());
                if !moved.is_rival || moved.left_out.iter().any(|it| members.contains(&it.author)) {
                    let other = account.rooms.marked(mark).and_then(|it| account.rooms.current_after(it));
                    plan.frozen.insert(room.topic(), other.map(|it| it.alias.name()));
                }
            }
            if room.is_joined() {
                plan.colleagues
                    .extend(&seen.people.in_room(room.topic()) - &members::removed_by(&moves, account.me, &[]));
            }
        }
        plan
    }

    /// The relay under which a room's tag is used now.
    pub(crate) fn relay<'a>(&self, account: &Account, room: &'a Entry) -> Option<&'a RelayAddress> {
        // A room that has just become an earlier one keeps its tag until the next plan.
        let is_used = room.is_current() || self.earlier.get(&room.topic()).is_none_or(EarlierPlan::uses_relay);
        room.via.relay.as_ref().filter(|_| is_used && !account.thinned.contains(&room.topic()))
    }

    /// Whether an author may be in an earlier room. `None` if that is newer than this plan. A far peer gets the move from the relay.
    pub(crate) fn admits(&self, room: Topic, author: AuthorId, is_far: bool) -> Option<bool> {
        let EarlierPlan { admitted, told, .. } = self.earlier.get(&room)?;
        let is_untold = !is_far && told.as_ref().is_some_and(|told| !told.contains(&author));
        Some(admitted.contains(&author) || is_untold || Bug::AdmitsRemoved.is_planted())
    }

    /// Whether an author who was met through a relay may be in public rooms at all.
    pub(crate) fn admits_from_afar(&self, author: AuthorId) -> bool {
        self.colleagues.contains(&author)
    }

    pub(crate) fn carriers(&self, account: &Account, people: &People, to: AuthorId) -> Carriers {
        let (mut common, mut carriers) = (people.rooms_of(to), Carriers::default());
        // The rooms of a team carry envelopes only between its members, and two of them are enough.
        common.retain(|room| account.rooms.get(*room).is_none_or(|room| room.team.is_none()));
        for team in account.teams.with(account.me, to) {
            let lasting =
                team.team().rooms.iter().filter(|it| it.name.lifetime().is_none() && !account.rooms.is_left(it.topic));
            common.extend(lasting.map(|room| room.topic).take(2));
        }
        let awaiting = Vec::from_iter(self.earlier.iter().filter(|(_, it)| it.awaited.contains(&to)));
        // They may follow before the envelope comes.
        let ahead = awaiting.iter().flat_map(|(room, it)| it.current.into_iter().chain([**room]));
        let ahead = &ahead.collect::<BTreeSet<_>>() - &common;
        let mut rooms = Vec::from_iter(common.iter().chain(&ahead).filter_map(|room| account.rooms.get(*room)));
        // An envelope stays in the anchor of a room that forgets, which is worth it only for an invitee.
        rooms.retain(|room| match room.departure() {
            Some(_) => awaiting.iter().any(|(topic, _)| **topic == room.topic()),
            None => room.name.expose().lifetime().is_none(),
        });
        rooms.sort_by_key(|room| (ahead.contains(&room.topic()), room.is_current()));
        for room in rooms.into_iter().filter(|room| room.is_joined()) {
            match (self.relay(account, room), common.contains(&room.topic())) {
                (Some(_), false) if carriers.relayed.is_empty() => {}
                (Some(_), _) => carriers.relayed.push(room.name.expose().clone()),
                (None, is_common) => carriers.others.extend(is_common.then(|| room.name.expose().clone())),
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
                let awaited = self.earlier.get(&earlier.full_name.topic).into_iter().flat_map(|it| &it.awaited);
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
