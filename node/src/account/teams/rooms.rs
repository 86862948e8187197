//! Creating a team's rooms, and giving the account the rooms that the rosters name.
//!
//! The invariant: an alias never comes to mean another room. One that is brought into a team keeps its alias, and takes no posts.

use distchat_crdt::{
    RoomName, Topic,
    private::Lifetime,
    team::{Action, EarlierRoom, Role, TeamId, TeamRoom},
};

use super::{Record, commands};
use crate::{
    account::{
        Account, Step,
        cut::FAREWELL,
        intents::Task,
        names::{Alias, SecretName},
        rooms::{Entry, Membership, Notice},
    },
    model::{
        private::{PrivateError, Standing},
        team::{MAX_ROOMS, TeamError, TeamStanding},
    },
};

/// How many earlier rooms of its own a room can bring along.
const MAX_EARLIER: usize = 63;

pub(super) fn create(
    step: &mut Step<'_>,
    id: TeamId,
    label: &RoomName,
    lifetime: Option<Lifetime>,
    from: Option<&RoomName>,
) -> Result<(), PrivateError> {
    follow(step);
    let (record, at_ms) = (commands::record(step, id).clone(), step.context.now_ms);
    let source = check_new(&step.account, &record, label, from)?;
    let lifetime = lifetime.or(source.as_ref().and_then(|source| source.expose().lifetime()));
    let room = SecretName::from(id.room(label, lifetime, &step.random()).ok_or(PrivateError::Label)?);

    let (rooms, mut earlier) = (&step.account.rooms, Vec::new());
    if let Some(source) = &source {
        earlier.push(EarlierRoom { name: source.expose().clone(), successor: room.topic, moved_ms: at_ms });
        let before = rooms.get(source.topic).map(|entry| rooms.earlier(entry)).unwrap_or_default().into_iter();
        let before = before.filter(|it| it.full_name.expose().team_id() != Some(id)).take(MAX_EARLIER);
        earlier.extend(before.map(|it| EarlierRoom {
            name: it.full_name.into(),
            successor: it.successor.topic,
            moved_ms: it.moved_ms,
        }));
    }
    commands::append(step, id, &Action::Room(room.expose().clone(), earlier))?;
    follow(step);
    step.room = Some(room.topic);

    let Some(source) = source else { return Ok(()) };
    step.intend(Task::Cut { room: source.clone(), successor: room.clone(), at_ms });
    step.intend(Task::Topic { room: source.clone(), successor: room });
    if let Some(other) = source.expose().team_id() {
        // This fails if the user has left that team.
        commands::append(step, other, &Action::Archive(source.topic, true)).ok();
    } else if source.expose().is_secret() {
        step.edit(source.topic, |entry| {
            entry.departure_mut().into_iter().for_each(|it| it.notice = Some(Notice::default()))
        });
        let team = &record.team().label;
        let text = format!(
            "{FAREWELL}{team}/{label}. Everybody who is ever in the team {team} can read it. Its members no longer read new messages here."
        );
        step.intend(Task::Farewell { room: source, text });
    }
    Ok(())
}

/// Fails if a team cannot get this room. Returns the full name of the room that it would continue.
pub(crate) fn check_new(
    account: &Account,
    record: &Record,
    label: &RoomName,
    from: Option<&RoomName>,
) -> Result<Option<SecretName>, PrivateError> {
    record.check_member(account.me)?;
    let alias = Alias::parse(&format!("{}/{}", record.alias, label.as_str()))
        .filter(|_| label.is_public())
        .ok_or(PrivateError::Label)?;
    if account.rooms.is_taken(&alias) {
        return Err(TeamError::Taken(alias.to_string()).into());
    }
    if record.team().rooms.len() >= MAX_ROOMS {
        return Err(TeamError::TooManyRooms.into());
    }
    let can_come = |it: &&Entry| it.partner.is_none() && it.departure().is_none() && it.team != Some(record.id());
    let source = |from: &RoomName| match account.rooms.find(from).filter(can_come) {
        // The room would go on in its team without the user.
        Some(entry) if entry.team.and_then(|it| account.teams.get(it)?.role(account.me)) == Some(Role::Member) => {
            Err(TeamError::ForeignSource(from.clone()).into())
        }
        Some(entry) => Ok(entry.name.clone()),
        None if from.is_public() => Ok(from.clone().into()),
        None => Err(TeamError::Source(from.clone()).into()),
    };
    from.map(source).transpose()
}

/// Gives a room of a team an alias, whether or not a roster names it.
pub(in crate::account) fn add(account: &mut Account, id: TeamId, room: &SecretName) {
    if account.rooms.get(room.topic).is_none() {
        let alias = format!("{}/{}", account.teams.add(id, "").alias, room.expose().label());
        account.rooms.add(&alias, Entry { team: Some(id), ..Entry::new(room.clone(), Membership::Joined, None) });
    }
}

/// Lets rooms and conversations follow the rosters.
pub(in crate::account) fn follow(step: &mut Step<'_>) {
    let me = step.account.me;
    for Record { roster, .. } in Vec::from_iter(step.account.teams.iter().cloned()) {
        let (id, team) = (roster.id(), roster.team());
        name(&mut step.account, id, &team.label);
        for room in &team.rooms {
            add(&mut step.account, id, &room.name.clone().into());
            bring_along(step, id, room);
        }
        // Its creator was removed at the same time, but members may have written there.
        for entry in &team.void {
            if let Action::Room(name, _) = entry.action()
                && step.account.rooms.find(name).is_some()
                && team.rooms.iter().all(|room| room.name != *name)
            {
                commands::append(step, id, entry.action()).ok();
            }
        }
    }
    let Account { rooms, teams, .. } = &mut step.account;
    for entry in rooms.iter_mut() {
        if let Some(id) = entry.name.expose().team_id() {
            let record =
                teams.get(id).filter(|it| it.standing(me) == TeamStanding::Member && entry.departure().is_none());
            entry.via.relay = record.and_then(|record| record.mail.relay.clone());
        }
        if let Some(partner) = &mut entry.partner
            && (partner.standing == Standing::Request || (partner.standing == Standing::Accepted && partner.is_by_team))
        {
            partner.is_by_team = teams.with(me, partner.author).next().is_some();
            partner.standing = if partner.is_by_team { Standing::Accepted } else { Standing::Request };
        }
    }
}

/// Names a team that was known only by its id, and its rooms after it.
fn name(Account { teams, rooms, .. }: &mut Account, id: TeamId, label: &str) {
    let (alias, digits) = (&teams.add(id, label).alias, id.short());
    let is_unnamed = |it: &&Entry| it.team == Some(id) && it.alias.team() == Some(&digits) && *alias != digits;
    for entry in Vec::from_iter(rooms.iter().filter(is_unnamed).cloned()) {
        rooms.add(&format!("{alias}/{}", entry.alias.label()), entry);
    }
}

fn bring_along(step: &mut Step<'_>, id: TeamId, room: &TeamRoom) -> Option<()> {
    for EarlierRoom { name, successor, moved_ms } in &room.earlier {
        let (rooms, now_ms) = (&mut step.account.rooms, step.context.now_ms);
        let Some(next) = rooms.get_mut(*successor).filter(|it| it.team == Some(id)) else { continue };
        if name.is_public() {
            next.continues = Some((name.clone(), *moved_ms));
            continue;
        }
        let (next, name) = (next.name.clone(), SecretName::from(name.clone()));
        let known = rooms.get(name.topic).cloned();
        // A room that has gone elsewhere here, or is this team's already, stays as it is.
        if known.as_ref().is_some_and(|it| it.team == Some(id) || it.successor().is_some_and(|other| *other != next)) {
            continue;
        }
        // Only an admin of another team ends one of its rooms for others.
        let (me, other) = (step.account.me, known.as_ref().and_then(|it| step.account.teams.get(it.team?)));
        if room.by != me && other.is_some_and(|it| it.role(me).is_some() && it.team().role(room.by) < Some(Role::Admin))
        {
            continue;
        }
        let mut entry = known.clone().unwrap_or_else(|| Entry::new(name, Membership::Joined, None));
        let was_written_in = known.is_some() && entry.departure().is_none();
        if entry.successor().is_none() {
            entry.depart(*moved_ms, Some(next));
            entry.followed_ms = Some(now_ms);
        }
        (entry.team, entry.departure_mut()?.is_kept) = (Some(id), true);
        match known {
            Some(_) => rooms.insert(entry),
            None => rooms.add(&format!("{}-old", rooms.get(room.topic)?.alias), entry),
        }
        if was_written_in && step.account.teams.get(id)?.role(step.account.me).is_some() {
            // What the user wrote there before they heard of this counts up to that name.
            step.intend(Task::Introduce(room.name.clone().into()));
        }
    }
    Some(())
}

/// A forgotten room stays known, or the roster would bring it back. A team that the user is out of goes with its last room.
pub(in crate::account) fn forget(Account { me, rooms, teams, .. }: &mut Account, id: TeamId, room: Topic) {
    rooms.set_joined(room, false);
    let record = teams.add(id, "");
    record.forgotten.insert(room);
    record.forgotten.retain(|room| rooms.is_left(*room));
    record.awaited.remove(&room);
    let own = Vec::from_iter(rooms.iter().filter(|it| it.team == Some(id)).map(Entry::topic));
    if record.role(*me).is_none() && !record.is_joining && own.iter().all(|room| record.forgotten.contains(room)) {
        own.into_iter().for_each(|room| drop(rooms.remove(room)));
        teams.0.remove(&id);
    }
}

/// Why the user must not write in a room, as far as a team decides that.
pub(crate) fn refusal(account: &Account, room: Topic) -> Option<String> {
    let entry = account.rooms.get(room)?;
    let record = account.teams.get(entry.team?)?;
    if entry.departure().is_some() {
        return Some(format!("it continues as {}; write there", account.rooms.current_after(entry)?.alias));
    }
    match (record.standing(account.me), record.check_member(account.me)) {
        (TeamStanding::Removed, _) => {
            Some(format!("you were removed from the team {}; you can still read what you have", record.alias))
        }
        (TeamStanding::Left, _) => {
            Some(format!("you have left the team {}; you can still read what you have", record.alias))
        }
        (_, Err(error)) => Some(error.to_string()),
        _ => record
            .team()
            .rooms
            .iter()
            .any(|it| it.topic == room && it.is_archived)
            .then(|| "it is archived; an admin can undo that".to_owned()),
    }
}
