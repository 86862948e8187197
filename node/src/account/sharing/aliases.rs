//! Lets a name mean the same person on all devices.
//!
//! The invariant: once the user has given a name to a key on this device, only a later decision of theirs moves the
//! name to another key.
//!
//! Beside its alias, a conversation may have a second one, `called`: the nick by which the user has first addressed the
//! person. `wanted` always lists the fields that are to take the ledger's value.

use distchat_crdt::{AuthorId, Topic};

use super::ACCEPTED;
use crate::{
    account::{
        Step, contacts,
        names::Alias,
        rooms::{RoomEntry, Rooms},
    },
    model::error::Code,
    model::{
        devices::{
            decision::{Field, Value},
            ledger::{FieldChanges, Ledger},
        },
        private::Standing,
    },
    util::sorted_map::SortedMap,
};

/// Whether the node has chosen a conversation's alias, and the user has not used it.
pub(super) fn is_automatic(entry: &RoomEntry) -> bool {
    entry.standing() == Some(Standing::Request)
}

/// Returns the aliases that devices have for a room, the best first.
pub(super) fn decided(entry: &RoomEntry, ledger: &Ledger) -> Vec<Alias> {
    let alias = |value: &Value| if let Value::Text(text) = value { Alias::parse(text) } else { None };
    let mut all: Vec<Alias> = ledger.concurrent(&Field::Alias(entry.topic())).filter_map(alias).collect();
    all.retain(|alias| alias.is_conversation() == entry.partner.is_some());
    match &entry.partner {
        // Digits of the key come last: a device uses them only if it does not know the person's name.
        Some(partner) => all.sort_by_key(|alias| alias.label() == partner.author.short()),
        // The ledger lists the oldest decision first. For a private room, the newest is the best.
        None => all.reverse(),
    }
    all
}

/// Returns the alias that a conversation should have, if that is another one.
fn new_alias(entry: &RoomEntry, wanted: &FieldChanges<'_>, ledger: &Ledger) -> Option<Alias> {
    let author = entry.partner.as_ref()?.author;
    let mut all = decided(entry, ledger);
    let is_wanted = |field: Field| wanted.iter().any(|(wanted, _)| **wanted == field);
    let is_overruled = || !all.contains(&entry.alias) && is_wanted(Field::Alias(entry.topic()));
    let may_change = is_automatic(entry) || is_overruled();
    if !may_change {
        return None;
    }
    if is_wanted(Field::Contact(author)) {
        // Another device has accepted the request, so its alias goes before the one here. Digits of the key stay last.
        all.sort_by_key(|alias| (alias.label() == author.short(), *alias == entry.alias));
    }
    all.into_iter().next().filter(|alias| *alias != entry.alias)
}

pub(super) fn follow(step: &mut Step<'_>, wanted: &FieldChanges<'_>, ledger: &Ledger) {
    let rooms = &mut step.account.rooms;
    // The second aliases are freed first, because a conversation may be renamed to one of them.
    for (field, _) in wanted {
        if let Field::Called(author) = field {
            set_called(rooms, *author, None);
        }
    }

    let mut targets = SortedMap::new();
    for entry in rooms.iter() {
        if let Some(alias) = new_alias(entry, wanted, ledger) {
            targets.insert(entry.topic(), alias);
        }
    }
    rename(rooms, targets, ledger);

    for (field, value) in wanted {
        if let Field::Called(author) = field
            && let Some(Value::Text(text)) = value
            && let Some(alias) = Alias::parse(text)
            && alias.is_conversation()
            && meant_by(rooms, &alias, ledger).is_none()
        {
            contacts::displace(rooms, &alias);
            set_called(rooms, *author, Some(alias));
        }
    }
    warn_of_differences(step, wanted, ledger);
}

fn set_called(rooms: &mut Rooms, author: AuthorId, called: Option<Alias>) {
    if let Some(partner) = rooms.partner_mut(author) {
        partner.called = called;
    }
}

/// Warns of each alias that means one room here and another room on another device.
fn warn_of_differences(step: &mut Step<'_>, wanted: &FieldChanges<'_>, ledger: &Ledger) {
    for (field, value) in wanted {
        let rooms = &step.account.rooms;
        if let (Field::Alias(room), Some(Value::Text(there))) = (field, value)
            && let Some(here) = rooms.get(*room).map(|entry| &entry.alias).filter(|here| here.as_str() != there)
            && rooms.iter().any(|entry| entry.alias.as_str() == there)
            && step.account.agreed.has_missed(field, ledger)
        {
            let message = format!("what another device of yours calls {there} is {here} here; {there} is another one");
            step.warn(Code::AliasDiffers, message);
        }
    }
}

/// Whether the user has done nothing about a request, on any device.
fn is_unused(entry: &RoomEntry, ledger: &Ledger) -> bool {
    let is_unanswered = |author| ledger.get(&Field::Contact(author)) != Some(&Value::Number(ACCEPTED));
    is_automatic(entry)
        && entry.partner.as_ref().is_some_and(|partner| partner.called.is_none() && is_unanswered(partner.author))
}

/// Returns the conversation that the user means by an alias.
fn meant_by<'a>(rooms: &'a Rooms, alias: &Alias, ledger: &Ledger) -> Option<&'a RoomEntry> {
    rooms.called(alias).filter(|entry| !is_unused(entry, ledger))
}

/// Renames conversations together, since a rebind exchanges their aliases.
fn rename(rooms: &mut Rooms, mut targets: SortedMap<Topic, Alias>, ledger: &Ledger) {
    // A room that cannot be renamed keeps its alias, which may block another. So this repeats until none is blocked.
    while let Some((&room, _)) =
        targets.iter().find(|(room, alias)| is_alias_unavailable(rooms, **room, alias, &targets, ledger))
    {
        targets.remove(&room);
    }
    let mut renamed = Vec::new();
    for (room, alias) in targets {
        if let Some(entry) = rooms.remove(room) {
            renamed.push(RoomEntry { alias, ..entry });
        }
    }
    for entry in renamed {
        contacts::displace(rooms, &entry.alias);
        rooms.insert(entry);
    }
}

/// Whether a room cannot get an alias, because another room keeps it or gets it first.
fn is_alias_unavailable(
    rooms: &Rooms,
    room: Topic,
    alias: &Alias,
    targets: &SortedMap<Topic, Alias>,
    ledger: &Ledger,
) -> bool {
    // One request does not displace another.
    let is_request = rooms.get(room).is_some_and(|entry| is_unused(entry, ledger));
    let occupant = if is_request { rooms.called(alias) } else { meant_by(rooms, alias, ledger) };
    if let Some(occupant) = occupant {
        let gives_it_up = occupant.alias == *alias && targets.contains_key(&occupant.topic());
        if occupant.topic() != room && !gives_it_up {
            return true;
        }
    }
    // Of several rooms that want one alias, the one with the least topic gets it.
    targets.iter().any(|(topic, other)| *topic < room && other == alias)
}
