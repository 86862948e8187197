//! How the open rooms follow a change of the account, whether it was made here or on another device.

use distchat_crdt::relay::RelayAddress;

use super::{
    Account,
    names::{Alias, SecretName},
    plan, relays,
    rooms::Entry,
};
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
    /// Another device has got a request.
    Request(Contact),
    Warning(&'static str, String),
}

/// A room that has got another alias, or a successor.
#[derive(Debug)]
pub(crate) struct Renamed {
    pub(crate) from: Alias,
    pub(crate) to: Alias,
    /// Whether `from` means another room now.
    pub(crate) is_taken_over: bool,
}

/// Unless the change `opens` rooms, its command does that, to return the room or the error.
pub(super) fn between(before: &Account, after: &Account, opens: bool, now_ms: u64) -> Vec<Effect> {
    let (mut renamed, mut effects) = (Vec::new(), Vec::new());
    // A newcomer to a team sees its first room first.
    let order = Vec::from_iter(after.teams.iter().flat_map(|it| &it.team().rooms).map(|room| room.topic));
    let mut rooms = Vec::from_iter(
        after.rooms.iter().filter(|new| before.rooms.get(new.topic()) != Some(new) || new.departure().is_some()),
    );
    rooms.sort_by_cached_key(|new| order.iter().position(|room| *room == new.topic()));
    for new in rooms {
        let (old, alias) = (before.rooms.get(new.topic()), || new.alias.clone());
        if let Some(old) = old.filter(|old| *old != new) {
            if old.alias != new.alias || old.departure().is_some() != new.departure().is_some() {
                let is_taken_over = old.alias != new.alias && after.rooms.find(&old.alias).is_some();
                renamed.push(Renamed { from: old.alias.clone(), to: alias(), is_taken_over });
            }
            let standing = new.standing().filter(|_| new.standing() != old.standing());
            effects.extend(standing.map(|standing| Effect::Standing(alias(), standing)));
            effects.extend(left_relay(old, new));
        }
        // No command opens a room that the user has skipped.
        if !opens && (old.is_some() || new.departure().is_none()) {
            continue;
        }
        if old.is_none() {
            effects.extend(new.contact().filter(|it| it.standing == Standing::Request).map(Effect::Request));
        }
        match (old.is_some_and(|old| plan::is_open(before, old, now_ms)), plan::is_open(after, new, now_ms)) {
            (false, true) => effects.push(Effect::Open(alias())),
            (true, false) if new.partner.is_some() => effects.push(Effect::Close(alias())),
            _ => {}
        }
    }
    (!renamed.is_empty()).then_some(Effect::Rename(renamed)).into_iter().chain(effects).collect()
}

fn left_relay(old: &Entry, new: &Entry) -> Option<Effect> {
    let left =
        old.via.relay.clone().filter(|old| Some(relays::host(old)) != new.via.relay.as_ref().map(relays::host))?;
    Some(Effect::LeftRelay(new.name.clone(), left))
}
