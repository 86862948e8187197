//! Gives the account the values that other devices have decided.
//!
//! The invariant: the alias of a private room never comes to mean another room, except the successor of the one that it meant.
//!
//! `wanted` always lists the fields that are to take the ledger's value. A value of `None` takes a decision back.

use distchat_crdt::{RoomName, Topic, private::CONVERSATION};

use super::{ACCEPTED, TRUSTS, aliases};
use crate::{
    account::{
        Step,
        contacts::MAX_FORMER_KEYS,
        names::SecretName,
        planted::Bug,
        rooms::{Membership, Partner, RoomEntry, Rooms},
        teams,
    },
    model::{
        devices::{
            decision::{Field, Value},
            ledger::{FieldChanges, Ledger},
        },
        private::{Standing, Trust},
    },
};

pub(super) fn all(step: &mut Step<'_>, wanted: &FieldChanges<'_>, ledger: &Ledger) {
    // Successors of the rooms here come first, so that they take over the aliases.
    follow_moves(step, wanted, ledger);
    for (field, value) in wanted {
        add(step, field, *value, ledger);
        if let (Field::Room(_), Some(Value::Name(name))) = (field, value) {
            add_unlisted(step, &name.expose().clone().into(), ledger);
        }
    }
    // The rooms that were just added may have successors, too.
    follow_moves(step, wanted, ledger);
    // This must precede `edit`: once that has accepted a request, the request's automatic alias counts as the user's
    // choice.
    aliases::follow(step, wanted, ledger);
    for (field, value) in wanted {
        step.account.devices.follow(field, *value);
        edit(step, field, *value);
    }
}

/// Whether this is the full name of a private room outside of teams.
fn is_private_room_secret(name: &RoomName) -> bool {
    name.is_secret() && name.label() != CONVERSATION && name.team_id().is_none()
}

fn follow_moves(step: &mut Step<'_>, wanted: &FieldChanges<'_>, ledger: &Ledger) {
    if Bug::IgnoresMove.is_planted() {
        return;
    }
    let rooms = &mut step.account.rooms;
    while let Some((old, successor)) = next_move(rooms, wanted) {
        replace(rooms, old, successor, ledger, step.context.now_ms);
    }
}

/// Finds a current room from which another device has moved on, and its successor.
fn next_move(rooms: &Rooms, wanted: &FieldChanges<'_>) -> Option<(Topic, SecretName)> {
    for (field, value) in wanted {
        if let Field::Replaced(old) = field
            && let Some(Value::Name(successor)) = value
            && rooms.get(*old).is_some_and(RoomEntry::is_current)
            && is_private_room_secret(successor.expose())
        {
            return Some((*old, SecretName::from(successor.expose().clone())));
        }
    }
    None
}

/// Gives the room `old` its successor.
fn replace(rooms: &mut Rooms, old: Topic, successor: SecretName, ledger: &Ledger, now_ms: u64) {
    let at_ms = if let Some(Value::Number(at_ms)) = ledger.get(&Field::MovedAt(old)) { *at_ms } else { now_ms };
    // Of two *rivals*, successors of the same room, the user has come back to the one that they had abandoned: it has a
    // successor here, but no longer in the ledger.
    let is_back =
        |rival: &RoomEntry| rival.successor().is_some() && ledger.get(&Field::Replaced(rival.topic())).is_none();
    match rooms.get(successor.topic).cloned() {
        // Whether the user is in the new room is a field of its own, which `edit` applies.
        None => rooms.succeed(old, RoomEntry::new(successor, Membership::Left, None), at_ms),
        Some(known) if is_back(&known) => {
            rooms.succeed(old, RoomEntry { membership: Membership::Joined, ..known }, at_ms)
        }
        // The successor is here under an alias of its own, and keeps that.
        Some(_) => {
            if let Some(entry) = rooms.get_mut(old) {
                entry.depart(at_ms, Some(successor));
            }
        }
    }
    if let Some(entry) = rooms.get_mut(old) {
        entry.followed_ms = Some(now_ms);
    }
}

/// Adds a room or a contact, unless it is here, or the user has forgotten it. It begins as left, or as a request:
/// [`edit`] applies its other fields. Returns `None` if the field names neither.
fn add(step: &mut Step<'_>, field: &Field, value: Option<&Value>, ledger: &Ledger) -> Option<()> {
    let rooms = &mut step.account.rooms;
    let (entry, default_alias) = match (field, value?) {
        (Field::Room(_), Value::Name(name)) if is_private_room_secret(name.expose()) => {
            let entry = RoomEntry::new(name.expose().clone().into(), Membership::Left, None);
            (entry, name.expose().to_string())
        }
        (Field::Contact(author), _) => {
            let partner = Partner::new(*author, Standing::Request);
            let name = step.context.keys?.conversation_with(*author)?;
            let entry = RoomEntry::new(name, Membership::Left, Some(partner));
            (entry, format!("dm/{}", author.short()))
        }
        _ => return None,
    };
    let topic = entry.topic();
    // A room that the user has forgotten has neither of these values.
    let is_kept = ledger.get(&Field::Alias(topic)).is_some() || ledger.get(&Field::Member(topic)).is_some();
    if is_kept && rooms.get(topic).is_none() {
        let alias = match aliases::decided(&entry, ledger).first() {
            Some(decided) => decided.to_string(),
            None => default_alias,
        };
        rooms.add(&alias, entry);
    }
    Some(())
}

/// Adds a room if it is an unlisted one, unless the user has forgotten its team.
fn add_unlisted(step: &mut Step<'_>, room: &SecretName, ledger: &Ledger) {
    let Some(team) = room.expose().team_id() else { return };
    // The room's alias begins with the team's name, which may be as new here as the room.
    if room.looks_unlisted
        && let Some(Value::Text(alias)) = ledger.get(&Field::Team(team))
    {
        step.account.teams.add(team, alias);
        teams::rooms::add(&mut step.account, team, room);
    }
}

/// Gives one field its value. Returns `None`, and changes nothing, if the account lacks the field's room or contact.
pub(super) fn edit(step: &mut Step<'_>, field: &Field, value: Option<&Value>) -> Option<()> {
    let rooms = &mut step.account.rooms;
    match (field, value) {
        (Field::Team(team), Some(Value::Text(alias))) => {
            step.account.teams.add(*team, alias);
        }
        // A team's room is joined unless it has `Left`. Any other is joined only if it has `Member`.
        (Field::Left(room), _) => {
            let topic = rooms.get(*room)?.topic();
            rooms.set_joined(topic, value.is_none());
        }
        (Field::Dismissed(room, invitation), Some(_)) if rooms.get(*room)?.name.looks_unlisted => {
            rooms.get_mut(*room)?.spend(invitation.0);
        }
        // These decisions apply neither to an unknown room, nor to a team's room, which follows the roster.
        (Field::Member(room) | Field::Relay(room) | Field::Dismissed(room, _) | Field::Continues(room, _), _)
            if rooms.get(*room)?.team.is_some() => {}
        (Field::Member(room), _) => rooms.set_joined(*room, value.is_some()),
        // The times differ if both devices have followed the move by themselves. That of the ledger holds.
        (Field::MovedAt(room), Some(Value::Number(at_ms))) => rooms.get_mut(*room)?.departure_mut()?.at_ms = *at_ms,
        (Field::Continues(room, public), Some(Value::Number(at_ms))) if public.is_public() => {
            let entry = rooms.get_mut(*room)?;
            entry.continues = Some((public.clone(), *at_ms));
            entry.followed_ms = Some(step.context.now_ms);
        }
        (Field::Relay(room), _) => {
            let entry = rooms.get_mut(*room).filter(|entry| entry.partner.is_none())?;
            entry.via.relay = if let Some(Value::Relay(relay)) = value { Some(relay.clone()) } else { None };
        }
        (Field::Answered(room), _) => {
            rooms.get_mut(*room)?.via.answered = if let Some(Value::Key(key)) = value { Some(*key) } else { None };
        }
        (Field::Declined(room, key), Some(_)) => rooms.get_mut(*room)?.declined.push(*key),
        (Field::Dismissed(room, mark), Some(_)) => rooms.get_mut(*room)?.dismissed.push(mark.0),
        (Field::Called(author), None) => rooms.partner_mut(*author)?.called = None,
        (Field::Contact(author) | Field::Blocked(author) | Field::Trust(author) | Field::Former(author, _), _) => {
            if *author == step.account.me {
                return None;
            }
            edit_partner(rooms.partner_mut(*author)?, field, value);
        }
        _ => {}
    }
    Some(())
}

fn edit_partner(partner: &mut Partner, field: &Field, value: Option<&Value>) {
    match field {
        Field::Former(_, key) if value.is_some() && partner.former.len() < MAX_FORMER_KEYS => partner.former.push(*key),
        Field::Former(_, key) => partner.former.retain(|former| former != key),
        Field::Trust(_) => {
            let known = TRUSTS.iter().find(|(number, _)| value == Some(&Value::Number(*number)));
            partner.trust = match known {
                Some((_, trust)) => *trust,
                None => Trust::Unverified,
            };
        }
        Field::Blocked(_) if value.is_some() => partner.standing = Standing::Blocked,
        Field::Blocked(_) => partner.standing = Standing::Accepted,
        Field::Contact(_) if value == Some(&Value::Number(ACCEPTED)) => {
            if partner.standing == Standing::Accepted {
                // The contact now stays accepted without a common team, too.
                partner.is_by_team = false;
            } else if partner.standing == Standing::Request {
                partner.standing = Standing::Accepted;
            }
        }
        _ => {}
    }
}
