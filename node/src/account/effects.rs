//! How the open rooms follow a change of the account, whether it was made here or on another device.

use distchat_crdt::relay::RelayAddress;

use super::{
    Account,
    names::{Alias, SecretName},
    plan, relays,
    rooms::RoomEntry,
};
use crate::model::error::Code;
use crate::model::private::{Contact, Standing};

#[derive(Debug)]
pub(crate) enum Effect {
    /// These rooms must be closed together, and then opened again: their aliases may be exchanged.
    Rename(Vec<Renamed>),
    Open(Alias),
    Close(Alias),
    Standing(Alias, Standing),
    /// A room has left this relay, or its host. What was deposited there does not count any more.
    LeftRelay(SecretName, RelayAddress),
    /// Another device has got a contact request.
    Request(Contact),
    Warning(Code, String),
}

/// A room that has got another alias, or a successor.
#[derive(Debug)]
pub(crate) struct Renamed {
    pub(crate) from: Alias,
    pub(crate) to: Alias,
    /// Whether `from` means another room now.
    pub(crate) is_taken_over: bool,
}

/// Returns the effects of a change. `opens_rooms` is false if the command opens its room itself, to return it or the error.
pub(super) fn between(before: &Account, after: &Account, opens_rooms: bool, now_ms: u64) -> Vec<Effect> {
    let mut renamed = Vec::new();
    let mut effects = Vec::new();
    for new in affected_rooms(before, after) {
        let old = before.rooms.get(new.topic());
        let is_added = old.is_none();
        if let Some(old) = old
            && old != new
        {
            renamed.extend(renaming(old, new, after));
            if let Some(standing) = new.standing()
                && old.standing() != Some(standing)
            {
                effects.push(Effect::Standing(new.alias.clone(), standing));
            }
            effects.extend(left_relay(old, new));
        }

        // No command opens a room that the user has skipped on the way to its successor.
        let is_skipped = is_added && new.departure().is_some();
        if !opens_rooms && !is_skipped {
            continue;
        }
        if is_added
            && let Some(contact) = new.contact()
            && contact.standing == Standing::Request
        {
            effects.push(Effect::Request(contact));
        }
        let was_open = old.is_some_and(|old| plan::is_open(before, old, now_ms));
        let is_open = plan::is_open(after, new, now_ms);
        let is_conversation = new.partner.is_some();
        if is_open && !was_open {
            effects.push(Effect::Open(new.alias.clone()));
        } else if was_open && !is_open && is_conversation {
            // A conversation closes, as after a block. A private room stays open until the user leaves it here.
            effects.push(Effect::Close(new.alias.clone()));
        }
    }
    if !renamed.is_empty() {
        effects.insert(0, Effect::Rename(renamed));
    }
    effects
}

/// The rooms that have changed, and all earlier rooms, because whether those are open depends on their successors.
fn affected_rooms<'a>(before: &Account, after: &'a Account) -> Vec<&'a RoomEntry> {
    let has_changed = |room: &RoomEntry| before.rooms.get(room.topic()) != Some(room);
    let mut rooms: Vec<&RoomEntry> =
        after.rooms.iter().filter(|room| has_changed(room) || room.departure().is_some()).collect();
    // Rooms outside of teams have no position, and come first. A team's rooms follow in the roster's order, so that a
    // newcomer sees its first room first.
    let order: Vec<_> = after.teams.iter().flat_map(|record| &record.team().rooms).map(|room| room.topic).collect();
    rooms.sort_by_cached_key(|room| order.iter().position(|topic| *topic == room.topic()));
    rooms
}

fn renaming(old: &RoomEntry, new: &RoomEntry, after: &Account) -> Option<Renamed> {
    let has_new_alias = old.alias != new.alias;
    let has_moved = old.departure().is_some() != new.departure().is_some();
    if !has_new_alias && !has_moved {
        return None;
    }
    let is_taken_over = has_new_alias && after.rooms.find(&old.alias).is_some();
    Some(Renamed { from: old.alias.clone(), to: new.alias.clone(), is_taken_over })
}

fn left_relay(old: &RoomEntry, new: &RoomEntry) -> Option<Effect> {
    let old_relay = old.via.relay.as_ref()?;
    let new_host = new.via.relay.as_ref().map(relays::host);
    if new_host == Some(relays::host(old_relay)) {
        return None;
    }
    Some(Effect::LeftRelay(new.name.clone(), old_relay.clone()))
}
