//! Going on in a *fresh* unlisted room, without some members of the old one.
//!
//! The invariant: a move in an unlisted room only marks that room. Whoever is left out can post one, too, so no name,
//! webhook or history passes on.

use distchat_crdt::{AuthorId, RoomName, Topic, team::TeamId};

use super::{TeamRecord, adding, colleagues::joined_ms, rooms};
use crate::{
    account::{Account, Step, intents::IntentKind, names::Mark, observed::Observed, rooms::RoomEntry},
    model::{
        private::{Move, PrivateError},
        team::TeamError,
    },
};

pub(super) fn create(
    step: &mut Step<'_>,
    team: TeamId,
    old: Topic,
    with: &[AuthorId],
    left_out: Vec<AuthorId>,
    observed: &Observed,
) -> Result<(), PrivateError> {
    if step.account.is_group(old) {
        return Err(TeamError::FixedGroup.into());
    }
    rooms::check_not_lapsed(&step.account, old)?;
    let old = step.account.rooms.get(old).ok_or(PrivateError::NoInvitation)?.name.clone();
    let label = RoomName::parse(old.expose().label()).map_err(|_| PrivateError::Label)?;
    let lifetime = old.expose().lifetime();
    let fresh = adding::create(step, team, &label, lifetime, with, observed)?;
    step.intend(IntentKind::Announce { room: old, successor: fresh.mark, left_out });
    Ok(())
}

/// Returns the moves in the user's unlisted rooms that they have not dismissed, also their own.
pub(in crate::account) fn open_moves(account: &Account, observed: &Observed) -> Vec<(Mark, Move)> {
    let mut posted: Vec<_> = observed.moves.iter().collect();
    posted.sort_by_key(|moved| moved.key);
    let mut moves = Vec::new();
    for moved in posted {
        let mark = moved.content.successor;
        let Some(room) = account.rooms.get(moved.room) else { continue };
        let Some(record) = room.team.and_then(|team| account.teams.get(team)) else { continue };
        let is_in_use = room.is_joined() && account.is_unlisted(moved.room) && !account.is_lapsed(moved.room);
        if !is_in_use || room.has_spent(mark) {
            continue;
        }
        let is_usable = |fresh: &&RoomEntry| fresh.team == room.team && account.is_unlisted(fresh.topic());
        let fresh = account.rooms.marked(&mark).filter(is_usable);
        let still_reading = current_keys(record, observed, &moved.content.left_out, moved.key.time.millis());
        let described = Move {
            room: room.alias.name(),
            by: observed.people.person(moved.author),
            left_out: observed.people.persons(&still_reading),
            invitation: None,
            is_rival: false,
            is_earlier: false,
            kept: Vec::new(),
            relay: None,
            fresh_room: fresh.map(|fresh| fresh.alias.name()),
            stops_posts: false,
        };
        moves.push((mark, described));
    }
    moves
}

/// Returns the keys that these people have in a team now. Whoever has left it has none.
fn current_keys(record: &TeamRecord, observed: &Observed, people: &[AuthorId], moved_ms: u64) -> Vec<AuthorId> {
    let team = record.team();
    let keys = observed.with_later_keys(people);
    // An admin lets a new key in under the old name, and its retirement may come later.
    let former = keys.iter().filter(|key| team.former.contains_key(key));
    let former_nicks: Vec<&String> = former.filter_map(|key| team.nicks.get(key)).collect();
    let has_former_nick = |member: &AuthorId| team.nicks.get(member).is_some_and(|nick| former_nicks.contains(&nick));
    // Whoever was in the team at the move is only a namesake.
    let has_joined_since = |member: &AuthorId| joined_ms(record, *member).is_some_and(|joined_ms| joined_ms > moved_ms);
    let is_new_key = |member: &AuthorId| has_former_nick(member) && has_joined_since(member);
    team.members.keys().filter(|member| keys.contains(member) || is_new_key(member)).copied().collect()
}

pub(super) fn dismiss(account: &mut Account, team: TeamId, room: Topic, former: &[AuthorId], observed: &Observed) {
    let record = account.teams.get_or_add(team);
    let mut ids: Vec<[u8; 32]> = former.iter().map(|author| record.last_change(*author)).collect();
    ids.extend(observed.moves_in(room).map(|moved| moved.content.successor));
    let Some(entry) = account.rooms.get_mut(room) else { return };
    for id in ids {
        entry.spend(id);
    }
}
