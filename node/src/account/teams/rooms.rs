//! Creating a team's rooms, and giving the account the rooms that the rosters name.
//!
//! The invariant: an alias never comes to mean another room. One that is brought into a team keeps its alias, and takes no posts.

use distchat_crdt::{
    AuthorId, RoomName, Topic,
    private::Lifetime,
    team::{Action, EarlierRoom, Role, TeamId, TeamRoom},
};

use super::{TeamRecord, commands, has_admin_rights, returning::why_lapsed, unlisted};
use crate::{
    account::{
        Account, Step,
        cut::FAREWELL,
        intents::IntentKind,
        names::{Alias, SecretName},
        rooms::{Membership, RoomEntry, Rooms},
    },
    model::{
        error::RoomError,
        private::{PrivateError, Standing},
        team::{MAX_ROOMS, TeamError, TeamStanding},
    },
};

/// How many earlier rooms of its own a room can bring along. With itself, these are the 64 that a successor shows.
const MAX_EARLIER: usize = 63;

pub(super) fn create(
    step: &mut Step<'_>,
    id: TeamId,
    label: &RoomName,
    lifetime: Option<Lifetime>,
    from: Option<&RoomName>,
) -> Result<(), PrivateError> {
    // The check for a free alias must see all rooms that the roster has so far.
    follow(step);
    let record = step.account.teams.get_or_add(id).clone();
    let source = check_new(&step.account, &record, label, from)?;
    let lifetime = lifetime.or(source.as_ref().and_then(|source| source.expose().lifetime()));
    let room = SecretName::from(id.room(label, lifetime, &step.random()).ok_or(PrivateError::Label)?);

    let at_ms = step.context.now_ms;
    let mut earlier = Vec::new();
    if let Some(source) = &source {
        earlier.push(EarlierRoom { name: source.expose().clone(), successor: room.topic, moved_ms: at_ms });
        earlier.extend(rooms_before(&step.account.rooms, source, id));
    }
    commands::append(step, id, &Action::Room(room.expose().clone(), earlier))?;
    // This gives the account the new room.
    follow(step);
    step.room = Some(room.topic);

    let Some(source) = source else { return Ok(()) };
    if source.expose().team_id().is_some() {
        step.intend(IntentKind::Hides { room: source.clone(), successor: room.clone() });
        step.intend(IntentKind::Title { room: source.clone(), successor: room.clone() });
    }
    step.intend(IntentKind::Cut { room: source.clone(), successor: room.clone(), at_ms });
    step.intend(IntentKind::Topic { room: source.clone(), successor: room });
    // Another team's room is archived, and a private one gets a farewell. A public room stays in use.
    if let Some(other) = source.expose().team_id() {
        let is_archived = true;
        // This fails if the user has left that team.
        commands::append(step, other, &Action::Archive(source.topic, is_archived)).ok();
    } else if source.expose().is_secret() {
        step.edit(source.topic, RoomEntry::begin_notice);
        let team = &record.team().label;
        let text = format!(
            "{FAREWELL}{team}/{label}. Everybody who is ever in the team {team} can read it. Its members no longer read new messages here."
        );
        step.intend(IntentKind::Farewell { room: source, text });
    }
    Ok(())
}

/// The earlier rooms that `source` brings along into a team.
fn rooms_before(rooms: &Rooms, source: &SecretName, team: TeamId) -> Vec<EarlierRoom> {
    let Some(entry) = rooms.get(source.topic) else { return Vec::new() };
    let outside_team = rooms.earlier(entry).into_iter().filter(|room| room.full_name.expose().team_id() != Some(team));
    outside_team
        .take(MAX_EARLIER)
        .map(|room| EarlierRoom {
            name: room.full_name.into(),
            successor: room.successor.topic,
            moved_ms: room.moved_ms,
        })
        .collect()
}

/// Fails if a team cannot get this room. Returns the full name of the room that it would continue.
pub(crate) fn check_new(
    account: &Account,
    record: &TeamRecord,
    label: &RoomName,
    from: Option<&RoomName>,
) -> Result<Option<SecretName>, PrivateError> {
    record.check_member(account.me)?;
    if !label.is_public() {
        return Err(PrivateError::Label);
    }
    let alias = Alias::parse(&format!("{}/{}", record.alias, label.as_str())).ok_or(PrivateError::Label)?;
    if account.rooms.is_taken(&alias) {
        return Err(TeamError::Taken(alias.to_string()).into());
    }
    if record.team().rooms.len() >= MAX_ROOMS {
        return Err(TeamError::TooManyRooms.into());
    }
    let Some(from) = from else { return Ok(None) };
    check_source(account, record.id(), from).map(Some)
}

/// Returns the full name of a room, if the user may bring that room into a team.
fn check_source(account: &Account, team: TeamId, from: &RoomName) -> Result<SecretName, PrivateError> {
    if let Some(entry) = account.rooms.find(from)
        && account.is_unlisted(entry.topic())
    {
        return Err(TeamError::PrivateSource(entry.alias.name()).into());
    }
    let can_be_source =
        |entry: &&RoomEntry| entry.partner.is_none() && entry.departure().is_none() && entry.team != Some(team);
    let Some(entry) = account.rooms.find(from).filter(can_be_source) else {
        if from.is_public() {
            return Ok(from.clone().into());
        }
        return Err(TeamError::Source(from.clone()).into());
    };
    // A plain member of another team cannot archive its room, which would go on there without the user.
    let role_there = entry.team.and_then(|other| account.teams.get(other)?.role(account.me));
    if role_there == Some(Role::Member) {
        return Err(TeamError::ForeignSource(from.clone()).into());
    }
    Ok(entry.name.clone())
}

/// Gives a room of a team an alias, whether or not a roster names it.
pub(in crate::account) fn add(account: &mut Account, id: TeamId, room: &SecretName) {
    if account.rooms.get(room.topic).is_some() {
        return;
    }
    let entry = RoomEntry { team: Some(id), ..RoomEntry::new(room.clone(), Membership::Joined, None) };
    let record = account.teams.get_or_add(id);
    if room.looks_unlisted && !unlisted::is_in_roster(record.team(), room) {
        unlisted::insert(account, id, entry);
    } else {
        let alias = unlisted::listed_alias(&record.alias, room);
        account.rooms.add(&alias, entry);
    }
}

/// Lets rooms and conversations follow the rosters.
pub(in crate::account) fn follow(step: &mut Step<'_>) {
    let records: Vec<TeamRecord> = step.account.teams.iter().cloned().collect();
    for record in records {
        let id = record.id();
        let team = record.team();
        name_team(&mut step.account, id, &team.label);
        for room in &team.rooms {
            add(&mut step.account, id, &room.name.clone().into());
            bring_along(step, id, room);
        }
        // A room is void if its creator was being removed. Members may have written there, so it is created again.
        // An unlisted one is not, or a removed member could have it opened to the whole team.
        for entry in &team.void {
            if let Action::Room(name, _) = entry.action()
                && step.account.rooms.find(name).is_some_and(|known| !known.name.looks_unlisted)
                && team.rooms.iter().all(|room| room.name != *name)
            {
                // This fails if the user is out of the team, or the roster is incomplete. Another member then does it.
                commands::append(step, id, entry.action()).ok();
            }
        }
    }
    follow_relays(&mut step.account);
    accept_teammates(&mut step.account);
}

/// The current rooms of a team use its relay, as long as the user is a member and they are not lapsed.
pub(super) fn follow_relays(account: &mut Account) {
    let lapsed = account.lapsed_rooms();
    let Account { me, rooms, teams, .. } = account;
    for entry in rooms.iter_mut() {
        let Some(id) = entry.name.expose().team_id() else { continue };
        let is_exchanged = entry.departure().is_none() && !lapsed.contains(&entry.topic());
        entry.via.relay = match teams.get(id) {
            Some(record) if record.standing(*me) == TeamStanding::Member && is_exchanged => record.mail.relay.clone(),
            _ => None,
        };
    }
}

/// A contact request counts as accepted for as long as its author shares a team with the user.
fn accept_teammates(Account { me, rooms, teams, .. }: &mut Account) {
    for partner in rooms.iter_mut().filter_map(|entry| entry.partner.as_mut()) {
        let is_accepted_by_team = partner.standing == Standing::Accepted && partner.is_by_team;
        if partner.standing == Standing::Request || is_accepted_by_team {
            partner.is_by_team = teams.shared_with(*me, partner.author).next().is_some();
            partner.standing = if partner.is_by_team { Standing::Accepted } else { Standing::Request };
        }
    }
}

/// Names a team that was known only by its id, and its rooms after it.
fn name_team(account: &mut Account, id: TeamId, label: &str) {
    let alias = account.teams.add(id, label).alias.clone();
    unlisted::correct_aliases(account, id);
    let rooms = &mut account.rooms;
    let digits = id.short();
    if alias == digits {
        return;
    }
    let is_unnamed = |entry: &&RoomEntry| entry.team == Some(id) && entry.alias.team() == Some(&digits);
    let unnamed: Vec<RoomEntry> = rooms.iter().filter(is_unnamed).cloned().collect();
    for entry in unnamed {
        rooms.add(&format!("{alias}/{}", entry.alias.label()), entry);
    }
}

/// Whether an author may make a room read-only for the user, by bringing it into a team. If the room belongs to a team
/// that the user is in, only the user and that team's admins may.
fn may_end_room(account: &Account, author: AuthorId, room: &RoomEntry) -> bool {
    let Some(record) = room.team.and_then(|team| account.teams.get(team)) else { return true };
    author == account.me || record.role(account.me).is_none() || has_admin_rights(record.team().role(author))
}

/// Gives the account the earlier rooms whose lines a room of a team shows.
fn bring_along(step: &mut Step<'_>, id: TeamId, room: &TeamRoom) {
    for earlier in &room.earlier {
        let Some(successor) = step.account.rooms.get_mut(earlier.successor) else { continue };
        if successor.team != Some(id) {
            continue;
        }
        if earlier.name.is_public() {
            successor.continues = Some((earlier.name.clone(), earlier.moved_ms));
        } else {
            let successor = successor.name.clone();
            bring_along_private(step, id, room, earlier, successor);
        }
    }
}

/// Makes a private room an earlier one of a team's `room`. Its `successor` is `room` itself, or a room in between.
fn bring_along_private(step: &mut Step<'_>, id: TeamId, room: &TeamRoom, earlier: &EarlierRoom, successor: SecretName) {
    let name = SecretName::from(earlier.name.clone());
    let known = step.account.rooms.get(name.topic).cloned();
    if let Some(known) = &known {
        let is_done = known.team == Some(id);
        let has_moved_elsewhere = known.successor().is_some_and(|other| *other != successor);
        if is_done || has_moved_elsewhere || !may_end_room(&step.account, room.by, known) {
            return;
        }
    }
    let has_alias = known.is_some();
    let was_writable = known.as_ref().is_some_and(|known| known.departure().is_none());

    let mut entry = known.unwrap_or_else(|| RoomEntry::new(name, Membership::Joined, None));
    if entry.successor().is_none() {
        entry.depart(earlier.moved_ms, Some(successor));
        entry.followed_ms = Some(step.context.now_ms);
    }
    entry.team = Some(id);
    // The team's room shows its lines, so it stays in sync even if the user had left it.
    if let Some(departure) = entry.departure_mut() {
        departure.is_kept = true;
    }
    let rooms = &mut step.account.rooms;
    if has_alias {
        rooms.insert(entry);
    } else if let Some(team_room) = rooms.get(room.topic) {
        let alias = format!("{}-old", team_room.alias);
        rooms.add(&alias, entry);
    }

    let is_member = step.account.teams.get(id).is_some_and(|record| record.role(step.account.me).is_some());
    if was_writable && is_member {
        // The user's name in the new room marks when they have followed. What they wrote in the old room until then
        // is shown in the new one.
        step.intend(IntentKind::Introduce(room.name.clone().into()));
    }
}

/// Notes that a team's room was erased. It keeps its entry, or the roster would bring it back. Once the user is out of
/// the team and has erased all its rooms, the team is forgotten, too.
pub(in crate::account) fn forget(Account { me, rooms, teams, .. }: &mut Account, id: TeamId, room: Topic) {
    rooms.set_joined(room, false);
    let record = teams.get_or_add(id);
    record.forgotten.insert(room);
    // A room that the user has joined again no longer counts as forgotten.
    record.forgotten.retain(|room| rooms.is_left(*room));
    record.awaited.remove(&room);

    let team_rooms: Vec<Topic> = rooms.iter().filter(|entry| entry.team == Some(id)).map(RoomEntry::topic).collect();
    let is_out = record.role(*me).is_none() && !record.is_joining;
    if is_out && team_rooms.iter().all(|room| record.forgotten.contains(room)) {
        for room in team_rooms {
            rooms.remove(room);
        }
        teams.0.remove(&id);
    }
}

/// Why the user must not write in a room, as far as a team decides that.
pub(crate) fn refusal(account: &Account, room: Topic) -> Option<String> {
    let entry = account.rooms.get(room)?;
    let team = entry.team?;
    let record = account.teams.get(team)?;
    if entry.departure().is_some() {
        return Some(format!("it continues as {}; write there", account.rooms.current_after(entry)?.alias));
    }
    match (record.standing(account.me), record.check_member(account.me)) {
        (TeamStanding::Removed, _) => {
            Some(format!("you were removed from the team {}; you can still read what you have", record.alias))
        }
        (TeamStanding::Left, _) if record.is_inherited(account.me) => {
            Some(format!("your new key is not in the team {} yet; you can still read what you have", record.alias))
        }
        (TeamStanding::Left, _) => {
            Some(format!("you have left the team {}; you can still read what you have", record.alias))
        }
        (_, Err(error)) => Some(error.to_string()),
        _ if account.is_lapsed(room) => Some(why_lapsed(account, room)),
        _ => {
            let is_archived = record.team().rooms.iter().any(|listed| listed.topic == room && listed.is_archived);
            is_archived.then(|| "it is archived; an admin can undo that".to_owned())
        }
    }
}

pub(super) fn check_not_lapsed(account: &Account, room: Topic) -> Result<(), RoomError> {
    match account.rooms.get(room) {
        Some(entry) if account.is_lapsed(room) => {
            Err(RoomError::Paused { room: entry.alias.name(), why: why_lapsed(account, room) })
        }
        _ => Ok(()),
    }
}
