//! Lets a name mean the same person on all devices.
//!
//! The invariant: a name that the user has given a key here goes to another one only by a decision that replaces theirs.

use std::collections::BTreeMap;

use distchat_crdt::Topic;

use crate::{
    account::{
        Step, contacts,
        names::Alias,
        rooms::{Entry, Rooms},
    },
    model::{
        devices::{
            decision::{Field, Value},
            ledger::{Ledger, Wanted},
        },
        private::Standing,
    },
};

/// Whether the node has chosen a conversation's alias, and the user has not used it.
pub(super) fn is_automatic(entry: &Entry) -> bool {
    entry.standing() == Some(Standing::Request)
}

/// Returns the aliases that devices have for a room, the best first.
pub(super) fn decided(entry: &Entry, ledger: &Ledger) -> Vec<Alias> {
    let alias = |value: &Value| if let Value::Text(text) = value { Alias::parse(text) } else { None };
    let mut all: Vec<Alias> = ledger.concurrent(&Field::Alias(entry.topic())).filter_map(alias).collect();
    all.retain(|alias| alias.is_conversation() == entry.partner.is_some());
    match &entry.partner {
        // A device that has not known the person's name has taken their key.
        Some(partner) => all.sort_by_key(|alias| alias.label() == partner.author.short()),
        None => all.reverse(),
    }
    all
}

/// Returns the alias that a conversation should have, if that is another one.
fn target(entry: &Entry, wanted: &Wanted<'_>, ledger: &Ledger) -> Option<Alias> {
    let (author, mut all) = (entry.partner.as_ref()?.author, decided(entry, ledger));
    let is_wanted = |field: Field| wanted.iter().any(|(wanted, _)| **wanted == field);
    if !is_automatic(entry) && (all.contains(&entry.alias) || !is_wanted(Field::Alias(entry.topic()))) {
        return None;
    }
    if is_wanted(Field::Contact(author)) {
        // The device that has accepted the request knows better, unless it knows only the key.
        all.sort_by_key(|alias| (alias.label() == author.short(), *alias == entry.alias));
    }
    all.into_iter().next().filter(|alias| *alias != entry.alias)
}

pub(super) fn follow(step: &mut Step<'_>, wanted: &Wanted<'_>, ledger: &Ledger) {
    let rooms = &mut step.account.rooms;
    let called = wanted.iter().filter_map(|(field, value)| match (field, value) {
        (Field::Called(author), Some(Value::Text(text))) => Some((*author, Alias::parse(text))),
        (Field::Called(author), _) => Some((*author, None)),
        _ => None,
    });
    for (author, _) in called.clone() {
        rooms.partner_mut(author).into_iter().for_each(|partner| partner.called = None);
    }
    rename(rooms, rooms.iter().filter_map(|it| Some((it.topic(), target(it, wanted, ledger)?))).collect(), ledger);
    for (author, alias) in called {
        if let Some(alias) = alias.filter(|it| it.is_conversation() && holder(rooms, it, ledger).is_none()) {
            contacts::displace(rooms, &alias);
            rooms.partner_mut(author).into_iter().for_each(|partner| partner.called = Some(alias.clone()));
        }
    }
    for (field, value) in wanted {
        let rooms = &step.account.rooms;
        if let (Field::Alias(room), Some(Value::Text(there))) = (field, value)
            && let Some(here) = rooms.get(*room).map(|entry| &entry.alias).filter(|here| here.as_str() != there)
            && rooms.iter().any(|entry| entry.alias.as_str() == there)
            && step.account.agreed.has_missed(field, ledger)
        {
            let message = format!("what another device of yours calls {there} is {here} here; {there} is another one");
            step.warn("alias-differs", message);
        }
    }
}

/// Whether the user has done nothing about a request, on any device.
fn is_unused(entry: &Entry, ledger: &Ledger) -> bool {
    let is_open = |author| ledger.get(&Field::Contact(author)) != Some(&Value::Number(1));
    is_automatic(entry) && entry.partner.as_ref().is_some_and(|it| it.called.is_none() && is_open(it.author))
}

/// Returns the conversation that the user means by an alias.
fn holder<'a>(rooms: &'a Rooms, alias: &Alias, ledger: &Ledger) -> Option<&'a Entry> {
    rooms.called(alias).filter(|entry| !is_unused(entry, ledger))
}

/// Renames conversations together, since a rebind exchanges their aliases.
fn rename(rooms: &mut Rooms, mut targets: BTreeMap<Topic, Alias>, ledger: &Ledger) {
    let is_blocked = |room: &Topic, alias: &Alias, targets: &BTreeMap<Topic, Alias>| {
        // One request does not displace another.
        let is_request = rooms.get(*room).is_some_and(|entry| is_unused(entry, ledger));
        let holder = if is_request { rooms.called(alias) } else { holder(rooms, alias, ledger) };
        let stays = |it: &Entry| it.topic() != *room && (it.alias != *alias || !targets.contains_key(&it.topic()));
        holder.is_some_and(stays) || targets.range(..room).any(|(_, other)| other == alias)
    };
    while let Some((&room, _)) = targets.iter().find(|(room, alias)| is_blocked(room, alias, &targets)) {
        targets.remove(&room);
    }
    let renamed = targets.into_iter().filter_map(|(room, alias)| Some(Entry { alias, ..rooms.remove(room)? }));
    for entry in Vec::from_iter(renamed) {
        contacts::displace(rooms, &entry.alias);
        rooms.insert(entry);
    }
}
