//! Entering private rooms, inviting to them, and moving on to a successor.
//!
//! The invariant: however a successor is joined, it takes over its predecessor's alias. So nothing is written to the old
//! room out of habit.
//!
//! Two successors of the same room are *rivals*. A *mark* is a hash that names a room without giving away its secret.

use distchat_crdt::{
    AuthorId, RoomName, Topic,
    private::{self, Lifetime, MAX_INVITED, SECRET_LEN},
    relay::RelayAddress,
};

use super::{
    Account, Step, contacts,
    intents::IntentKind,
    invitations::{self, Relation},
    members::{self, Presumed},
    names::{Alias, Label, Mark, SecretName},
    objections,
    observed::Observed,
    rooms::{Membership, RoomEntry, Rooms},
    teams,
};
use crate::model::{error::RoomError, private::PrivateError};

/// Why nothing is written in an earlier room.
pub(crate) const HAS_SUCCESSOR: &str =
    "it has moved to a new room, and removed members would read this; write in the new room";
pub(super) const MEMBERS_UNKNOWN: &str =
    "this device does not know its members yet; connect to your other device, or to a member";

pub(super) fn create(
    step: &mut Step<'_>,
    label: &Label,
    lifetime: Option<Lifetime>,
    relay: Option<RelayAddress>,
) -> Result<(), PrivateError> {
    let name = private::name_with(&label.0, lifetime, &step.random()).ok_or(PrivateError::Label)?;
    let room = SecretName::from(name);
    add_unrelated(step, &room, None);
    step.intend(IntentKind::Introduce(room.clone()));
    if relay.is_some() {
        step.edit(room.topic, |entry| entry.via.relay = relay);
        step.intend(IntentKind::Propose(room));
    }
    Ok(())
}

/// Joins a private room. A newcomer writes their name, so that they are invited to a successor even if they only read.
pub(super) fn enter(step: &mut Step<'_>, room: &SecretName, observed: &Observed) {
    let was_abandoned = invitations::abandoned_ms(&step.account.rooms, room).is_some();
    if was_abandoned {
        // It is added anew, so that it takes the alias back from its rival.
        step.account.rooms.remove(room.topic);
    }
    let is_new = step.account.rooms.get(room.topic).is_none();
    for between in skipped_rooms(&step.account, room, observed).iter().rev() {
        adopt(step, between, observed);
    }
    adopt(step, room, observed);
    step.account.rooms.set_joined(room.topic, true);
    if is_new && step.account.rooms.get(room.topic).is_some_and(RoomEntry::is_current) {
        step.edit(room.topic, |entry| entry.is_by_invitation = true);
        step.intend(IntentKind::Introduce(room.clone()));
    }
}

/// Returns the rooms between a successor and the user's room, the latest first. The user needs them for their messages,
/// and for the cuts of the rooms before them.
fn skipped_rooms(account: &Account, room: &SecretName, observed: &Observed) -> Vec<SecretName> {
    let mut pending = invitations::pending(account, observed);
    pending.retain(|invitation| matches!(invitation.relation, Some(Relation::Successor(_))));
    let predecessor_of = |room: &SecretName| {
        let mark = pending
            .iter()
            .filter(|invitation| invitation.content.room == *room)
            .find_map(|invitation| invitation.content.replaces)?;
        pending.iter().map(|invitation| &invitation.content.room).find(|room| room.mark == mark).cloned()
    };
    // The limit ends the walk if invitations form a cycle.
    std::iter::successors(predecessor_of(room), predecessor_of).take(pending.len()).collect()
}

/// Gives a private room an alias, unless it has one.
pub(super) fn adopt(step: &mut Step<'_>, room: &SecretName, observed: &Observed) {
    step.room = Some(room.topic);
    if step.account.rooms.get(room.topic).is_some() {
        return;
    }
    if let Some(team) = room.expose().team_id() {
        teams::rooms::add(&mut step.account, team, room);
        return;
    }

    let replaces = predecessor_mark(&step.account, room, observed);
    let now_ms = step.context.now_ms;
    let rooms = &mut step.account.rooms;
    match Relation::of(rooms, room, replaces) {
        None => add_unrelated(step, room, replaces.and_then(|mark| observed.people.public_marked(&mark))),
        Some(Relation::Predecessor(later)) => {
            // The user has a later room already, so this one begins as an earlier room.
            let mut entry = RoomEntry::new(room.clone(), Membership::Joined, None);
            entry.depart(now_ms, None);
            let alias = format!("{}-old", rooms.get(later).unwrap_or(&entry).alias);
            rooms.add(&alias, entry);
        }
        Some(Relation::Successor(old)) => succeed(rooms, old, room, now_ms),
        Some(Relation::Rival(old)) => {
            succeed(rooms, old, room, now_ms);
            // Others may have chosen the room that the user now abandons, so a move there tells them.
            if let Some(old) = rooms.get(old).filter(|old| old.is_joined()).map(|old| old.name.clone()) {
                announce(step, old, room, Vec::new());
            }
        }
    }
}

/// Returns the alias that a room has, or would take over.
pub(crate) fn alias_for(account: &Account, room: &SecretName, observed: &Observed) -> Option<RoomName> {
    if let Some(known) = account.rooms.get(room.topic) {
        return Some(known.alias.name());
    }
    let relation = Relation::of(&account.rooms, room, predecessor_mark(account, room, observed))?;
    let replaced_topic = relation.replaced()?;
    let replaced = account.rooms.get(replaced_topic)?;
    Some(replaced.alias.name())
}

/// Returns the mark of the room that this one continues. A pending invitation tells it, or else a move that leads here.
fn predecessor_mark(account: &Account, room: &SecretName, observed: &Observed) -> Option<Mark> {
    let pending = invitations::pending(account, observed);
    let mut to_room = pending.iter().filter(|invitation| invitation.content.room == *room);
    if let Some(mark) = to_room.find_map(|invitation| invitation.replaces) {
        return Some(mark);
    }

    let may_lead_here = |old: Topic| match account.rooms.get(old) {
        Some(old) => private::may_follow(old.name.expose(), room.expose()).then_some(old.name.mark),
        None => observed.people.public.get(&old).map(|old| old.mark),
    };
    let mut moves_here = observed.moves.iter().filter(|moved| moved.content.successor == room.mark);
    moves_here.find_map(|moved| may_lead_here(moved.room))
}

/// Adds a room under an alias of its own. `public` is the public room that it continues, if any.
fn add_unrelated(step: &mut Step<'_>, room: &SecretName, public: Option<&RoomName>) {
    let continues = public.map(|public| (public.clone(), step.context.now_ms));
    let entry = RoomEntry { continues, ..RoomEntry::new(room.clone(), Membership::Joined, None) };
    step.account.rooms.add(&room.expose().to_string(), entry);
    step.room = Some(room.topic);
}

fn succeed(rooms: &mut Rooms, old: Topic, room: &SecretName, at_ms: u64) {
    let mut entry = RoomEntry::new(room.clone(), Membership::Joined, None);
    entry.via.relay = rooms.get(old).and_then(|old| old.via.relay.clone());
    rooms.succeed(old, entry, at_ms);
}

fn announce(step: &mut Step<'_>, room: SecretName, successor: &SecretName, left_out: Vec<AuthorId>) {
    step.edit(room.topic, RoomEntry::begin_notice);
    step.intend(IntentKind::Announce { room, successor: successor.mark, left_out });
}

/// Follows the moves that the user has made on another device, which may be off or lost. A move has only the
/// successor's mark, so this waits for an invitation with the full name. Moves after the key's retirement are a
/// thief's, and are ignored.
pub(super) fn follow_own_moves(step: &mut Step<'_>, observed: &Observed) {
    let me = step.account.me;
    let mut own_moves: Vec<_> = observed.moves.iter().filter(|moved| moved.author == me).collect();
    if let Some(retirement) = observed.retirements.iter().find(|retirement| retirement.author == me) {
        own_moves.retain(|moved| moved.key.time < retirement.time);
    }
    own_moves.sort_by_key(|moved| moved.key);

    for moved in own_moves {
        let rooms = &mut step.account.rooms;
        let Some(old) = rooms.get(moved.room) else { continue };
        let mark = moved.content.successor;
        let is_due =
            old.membership == Membership::Joined && !old.dismissed.contains(&mark) && rooms.marked(&mark).is_none();
        if !is_due {
            continue;
        }
        let mut named = observed.invitations.iter().map(|invitation| &invitation.content.room);
        let successor = named.find(|room| room.mark == mark && private::may_follow(old.name.expose(), room.expose()));
        if let Some(room) = successor {
            let now_ms = step.context.now_ms;
            succeed(rooms, moved.room, room, moved.key.time.millis().min(now_ms));
            step.edit(moved.room, |old| old.followed_ms = Some(now_ms));
        }
    }
}

/// Returns the full names of a room, and of a new successor.
pub(crate) fn names(
    account: &Account,
    room: &RoomName,
    label: &Label,
    random: [u8; SECRET_LEN],
) -> Result<(SecretName, SecretName), PrivateError> {
    let old: SecretName = if room.is_public() { room.clone().into() } else { account.private_room(room)?.name.clone() };
    let new = if room.is_public() {
        private::name(&label.0, &random)
    } else {
        // Three bytes of a successor's secret are derived from its predecessor.
        let [_, _, _, random_part @ ..] = random;
        private::successor_as(old.expose(), &label.0, &random_part)
    };
    let new = new.ok_or(PrivateError::Label)?;
    let alias = Alias::redacting(&new);
    let keeps_label = *alias == *room || (room.is_private() && old.expose().label() == new.label());
    if !keeps_label && account.rooms.is_taken(&alias) {
        return Err(PrivateError::LabelTaken(alias.name()));
    }
    Ok((old, new.into()))
}

pub(super) fn move_on(
    step: &mut Step<'_>,
    room: &RoomName,
    label: &Label,
    members: &[AuthorId],
    observed: &Observed,
) -> Result<(), PrivateError> {
    let random = step.random();
    let (old, new) = names(&step.account, room, label, random)?;
    if members.len() > MAX_INVITED {
        return Err(PrivateError::TooManyMembers);
    }
    if step.account.rooms.get(old.topic).is_some_and(|old| !old.is_current()) {
        return Err(RoomError::Paused { room: room.clone(), why: HAS_SUCCESSOR.to_owned() }.into());
    }

    let mut known = members::all(&step.account, observed, old.topic);
    match members::presumed(&step.account, observed, old.topic) {
        Presumed::Members(presumed) => known.extend(presumed),
        // The user would move on alone without meaning to.
        Presumed::MoveMissing if known.is_empty() && members.is_empty() => {
            return Err(RoomError::Paused { room: room.clone(), why: MEMBERS_UNKNOWN.to_owned() }.into());
        }
        Presumed::MoveMissing => {}
    }
    let invited: Vec<AuthorId> = members.iter().copied().filter(|author| *author != step.account.me).collect();
    for author in &invited {
        open_conversation(step, *author, observed)?;
    }
    let left_out = known.into_iter().filter(|author| !invited.contains(author)).collect();

    let at_ms = step.context.now_ms;
    // Even a room that the user had left must be open, so that its members get the move.
    step.account.rooms.set_joined(old.topic, true);
    if room.is_public() {
        add_unrelated(step, &new, Some(room));
    } else {
        succeed(&mut step.account.rooms, old.topic, &new, at_ms);
    }
    step.room = Some(new.topic);
    objections::dismiss(step, new.topic, &invited, observed);

    step.intend(IntentKind::Introduce(new.clone()));
    step.intend(IntentKind::Cut { room: old.clone(), successor: new.clone(), at_ms });
    announce(step, old.clone(), &new, left_out);
    step.intend(IntentKind::Invite { room: new.clone(), replaces: Some(old.mark), to: invited.clone(), invited });
    step.intend(IntentKind::Topic { room: old, successor: new.clone() });
    // Whoever joins by the room's name alone learns of the relay from this proposal.
    if step.account.rooms.get(new.topic).is_some_and(|entry| entry.via.relay.is_some()) {
        step.intend(IntentKind::Propose(new));
    }
    Ok(())
}

pub(super) fn open_conversation(step: &mut Step<'_>, with: AuthorId, observed: &Observed) -> Result<(), PrivateError> {
    contacts::add_invitee(step, with, observed)?;
    step.set_room_joined(true);
    Ok(())
}

pub(super) fn invite(step: &mut Step<'_>, room: Topic, to: AuthorId, observed: &Observed) -> Result<(), PrivateError> {
    open_conversation(step, to, observed)?;
    // Whoever invites a key means it to read the room.
    objections::dismiss(step, room, &[to], observed);
    let account = &step.account;
    let entry = account.rooms.get(room).ok_or(PrivateError::NoInvitation)?;
    // Older releases recognise a successor only by its predecessor's mark.
    let private_predecessor = account.rooms.predecessors(&entry.name).next().map(|old| old.name.mark);
    let public_predecessor = entry.continues.as_ref().map(|(public, _)| private::Invitation::mark(public));
    let mut invited = Vec::new();
    if private_predecessor.is_some() {
        // The newcomer learns only from this list who has yet to follow. A move by the newcomer would otherwise leave
        // them out.
        invited.push(to);
        invited.extend(members::all(account, observed, room).into_iter().filter(|member| *member != to));
        invited.truncate(MAX_INVITED);
    }
    let replaces = public_predecessor.or(private_predecessor);
    step.intend(IntentKind::Invite { room: entry.name.clone(), replaces, invited, to: vec![to] });
    Ok(())
}
