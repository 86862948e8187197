//! Gives the account the values that other devices have decided.
//!
//! The invariant: the alias of a private room never comes to mean another room, except the successor of the one that it meant.

use distchat_crdt::{RoomName, private::CONVERSATION};

use super::{TRUSTS, aliases};
use crate::{
    account::{
        Step,
        contacts::FORMER,
        names::SecretName,
        planted::Bug,
        rooms::{Entry, Membership, Partner},
    },
    model::{
        devices::{
            decision::{Field, Value},
            ledger::{Ledger, Wanted},
        },
        private::{Standing, Trust},
    },
};

pub(super) fn all(step: &mut Step<'_>, wanted: &Wanted<'_>, ledger: &Ledger) {
    // Successors of the rooms here come first, so that they take over the aliases.
    while replace(step, wanted, ledger).is_some() {}
    wanted.iter().for_each(|(field, value)| _ = add(step, field, *value, ledger));
    while replace(step, wanted, ledger).is_some() {}
    // This comes before a request is accepted, after which its alias counts as decided.
    aliases::follow(step, wanted, ledger);
    for (field, value) in wanted {
        step.account.devices.follow(field, *value);
        edit(step, field, *value);
    }
}

fn is_private(name: &RoomName) -> bool {
    name.is_secret() && name.label() != CONVERSATION && name.team_id().is_none()
}

/// Gives one room its successor, if any is due.
fn replace(step: &mut Step<'_>, wanted: &Wanted<'_>, ledger: &Ledger) -> Option<()> {
    let (rooms, now_ms) = (&mut step.account.rooms, step.context.now_ms);
    let (old, successor) = wanted.iter().filter(|_| !Bug::IgnoresMove.is_planted()).find_map(|wanted| {
        let (Field::Replaced(old), Some(Value::Name(successor))) = wanted else { return None };
        let is_due = rooms.get(*old)?.is_current() && is_private(successor.expose());
        is_due.then(|| (*old, SecretName::from(successor.expose().clone())))
    })?;
    let at_ms = if let Some(Value::Number(at_ms)) = ledger.get(&Field::MovedAt(old)) { *at_ms } else { now_ms };
    // The user has come back to a rival that they had abandoned.
    let is_back = |it: &Entry| it.successor().is_some() && ledger.get(&Field::Replaced(it.topic())).is_none();
    match rooms.get(successor.topic).cloned() {
        None => rooms.succeed(old, Entry::new(successor, Membership::Left, None), at_ms),
        Some(known) if is_back(&known) => rooms.succeed(old, Entry { membership: Membership::Joined, ..known }, at_ms),
        Some(_) => rooms.get_mut(old)?.depart(at_ms, Some(successor)),
    }
    rooms.get_mut(old).map(|old| old.followed_ms = Some(now_ms))
}

/// Adds a room or a contact, unless it is here, or the user has forgotten it.
fn add(step: &mut Step<'_>, field: &Field, value: Option<&Value>, ledger: &Ledger) -> Option<()> {
    let rooms = &mut step.account.rooms;
    let (name, partner, usual) = match (field, value?) {
        (Field::Room(_), Value::Name(name)) if is_private(name.expose()) => {
            (name.expose().clone().into(), None, name.expose().to_string())
        }
        (Field::Contact(author), _) => {
            let partner = Partner::new(*author, Standing::Request);
            (step.context.keys?.conversation_with(*author)?, Some(partner), format!("dm/{}", author.short()))
        }
        _ => return None,
    };
    let entry = Entry::new(name, Membership::Left, partner);
    let is_kept = [Field::Alias, Field::Member].iter().any(|field| ledger.get(&field(entry.topic())).is_some());
    if is_kept && rooms.get(entry.topic()).is_none() {
        let wanted = aliases::decided(&entry, ledger).into_iter().next();
        rooms.add(&wanted.map_or(usual, |alias| alias.to_string()), entry);
    }
    Some(())
}

pub(super) fn edit(step: &mut Step<'_>, field: &Field, value: Option<&Value>) -> Option<()> {
    let rooms = &mut step.account.rooms;
    match (field, value) {
        (Field::Team(team), Some(Value::Text(alias))) => _ = step.account.teams.add(*team, alias),
        (Field::Closed(room), _) => rooms.set_joined(rooms.get(*room)?.topic(), value.is_none()),
        (Field::Member(room) | Field::Relay(room) | Field::Dismissed(room, _) | Field::Continues(room, _), _)
            if rooms.get(*room)?.team.is_some() => {}
        (Field::Member(room), _) => rooms.set_joined(rooms.get(*room)?.topic(), value.is_some()),
        // Both devices have moved on by themselves. The later time holds.
        (Field::MovedAt(room), Some(Value::Number(at_ms))) => rooms.get_mut(*room)?.departure_mut()?.at_ms = *at_ms,
        (Field::Continues(room, public), Some(Value::Number(at_ms))) if public.is_public() => {
            let entry = rooms.get_mut(*room)?;
            (entry.continues, entry.followed_ms) = (Some((public.clone(), *at_ms)), Some(step.context.now_ms));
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
            edit_partner(rooms.partner_mut(*author).filter(|_| *author != step.account.me)?, field, value);
        }
        _ => {}
    }
    Some(())
}

fn edit_partner(partner: &mut Partner, field: &Field, value: Option<&Value>) {
    let trust = TRUSTS.iter().find(|(number, _)| value == Some(&Value::Number(*number)));
    match (field, value, partner.standing) {
        (Field::Former(_, key), Some(_), _) if partner.former.len() < FORMER => partner.former.push(*key),
        (Field::Former(_, key), ..) => partner.former.retain(|former| former != key),
        (Field::Trust(_), ..) => partner.trust = trust.map_or(Trust::Unverified, |(_, trust)| *trust),
        (Field::Contact(_), Some(Value::Number(1)), Standing::Accepted) => partner.is_by_team = false,
        (Field::Blocked(_), Some(_), _) => partner.standing = Standing::Blocked,
        (Field::Blocked(_), None, _) | (_, Some(Value::Number(1)), Standing::Request) => {
            partner.standing = Standing::Accepted;
        }
        _ => {}
    }
}
