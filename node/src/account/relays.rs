//! Which relay a private room uses.
//!
//! The invariant: only the user's own act makes a node dial a relay: creating a room, accepting an invitation, or the
//! command `via`. A message that names a relay, also called a *via*, is only a *proposal* to the other members.
//!
//! A relay's address has three parts: its *key* identifies the relay, its *place* is the host and port, and its *token*
//! permits the use.

use std::sync::Arc;

use distchat_crdt::{Key, Topic, relay::RelayAddress};

use super::{
    Account, DAY_MS, Step,
    intents::{self, IntentKind},
    names::SecretName,
    observed::Observed,
    rooms::RoomEntry,
};
use crate::model::error::Code;
use crate::model::private::{
    PrivateError,
    relay::{MAX_RELAYS, RelayProposal},
};

/// For how long a former relay that does not answer is tried.
const FORMER_RELAY_RETRY_MS: u64 = DAY_MS;

#[derive(Clone, Debug)]
pub(crate) enum RelayInput {
    /// The user chooses a relay or none, which is proposed to the members.
    Set(Option<RelayAddress>, Arc<Observed>),
    Answer {
        proposal: Key,
        yes: bool,
        observed: Arc<Observed>,
    },
    /// A former relay can be forgotten: it has the proposal of the new one, or does not answer.
    Parted(RelayAddress),
}

/// The relay in an invitation.
#[derive(Clone, Debug)]
pub(crate) struct Offer {
    pub(crate) relay: RelayAddress,
    /// Whether the room has an address of this relay with another token or key, which works, so that this one cannot.
    pub(crate) is_outdated: bool,
}

pub(super) fn handle(step: &mut Step<'_>, room: Topic, input: RelayInput) -> Result<(), PrivateError> {
    let Some(entry) = step.account.rooms.get(room).cloned() else { return Ok(()) };
    match input {
        RelayInput::Set(relay, observed) => {
            propose(step, &entry, relay, &observed);
            follow_host(step, &entry, &observed);
        }
        RelayInput::Answer { proposal, yes, observed } => {
            let proposed = proposed(&entry, proposal, &observed)?;
            let relay = if yes { proposed } else { entry.via.relay.clone() };
            choose(step, &entry, relay, Some(proposal));
            follow_host(step, &entry, &observed);
        }
        RelayInput::Parted(relay) => step.edit(room, |entry| entry.via.former.retain(|(former, _)| *former != relay)),
    }
    Ok(())
}

/// Returns the relay of a room's newest proposal, if that has this key.
pub(crate) fn proposed(room: &RoomEntry, key: Key, observed: &Observed) -> Result<Option<RelayAddress>, PrivateError> {
    match observed.proposal(&room.name) {
        Some(newest) if newest.key == key => Ok(newest.content.relay.clone()),
        _ => Err(PrivateError::NoProposal(room.alias.name())),
    }
}

/// Whether choosing this relay, or none, calls for a new proposal to the members.
fn is_news(room: &RoomEntry, relay: &Option<RelayAddress>, observed: &Observed) -> bool {
    match observed.proposal(&room.name) {
        Some(newest) => newest.content.relay != *relay,
        None => relay.is_some() || room.via.relay.is_some(),
    }
}

/// Whether proposing a relay would give its address to somebody who was removed.
pub(crate) fn would_leak(
    account: &Account,
    room: &RoomEntry,
    relay: &Option<RelayAddress>,
    observed: &Observed,
) -> bool {
    relay.is_some() && is_news(room, relay, observed) && intents::has_removed_reader(account, observed, room)
}

/// Sets a room's relay, and proposes it to the members unless that is needless or would leak the address.
fn propose(step: &mut Step<'_>, room: &RoomEntry, relay: Option<RelayAddress>, observed: &Observed) {
    // Even if nothing can be proposed, the choice holds on this device.
    if room.is_current() && is_news(room, &relay, observed) && !would_leak(&step.account, room, &relay, observed) {
        // Absent members still look at the present relay, so the proposal must be left there, too.
        let former = room.via.relay.clone().map(|former| (former, step.context.now_ms));
        step.edit(room.topic(), |entry| entry.via.former.extend(former));
        step.intend(IntentKind::Propose(room.name.clone()));
    }
    choose(step, room, relay, observed.proposal(&room.name).map(|newest| newest.key));
}

/// Sets a room's relay. Its earlier rooms with the same relay follow, or they would keep the node at the old one.
/// `answered` is the proposal about which the user is not to be asked any more.
fn choose(step: &mut Step<'_>, room: &RoomEntry, relay: Option<RelayAddress>, answered: Option<Key>) {
    for earlier in step.account.rooms.earlier(room) {
        if let Some(entry) = step.account.rooms.get_mut(earlier.full_name.topic)
            && entry.via.relay == room.via.relay
        {
            entry.via.relay.clone_from(&relay);
        }
    }
    let now_ms = step.context.now_ms;
    step.edit(room.topic(), |RoomEntry { via, .. }| {
        via.former.retain(|(former, at_ms)| {
            let is_chosen_again = Some(host(former)) == relay.as_ref().map(host);
            !is_chosen_again && now_ms < at_ms + FORMER_RELAY_RETRY_MS
        });
        via.former.truncate(MAX_RELAYS);
        via.relay = relay;
        via.answered = answered;
    });
}

/// The key and the place of a relay: its address without the token.
pub(crate) fn host(relay: &RelayAddress) -> ([u8; 32], String) {
    (relay.key(), relay.place())
}

/// A node has one link to a relay's key. So if a room follows its relay to another host, the user's other rooms there do, too.
fn follow_host(step: &mut Step<'_>, before: &RoomEntry, observed: &Observed) {
    let Some(old) = &before.via.relay else { return };
    let Some(after) = step.account.rooms.get(before.topic()) else { return };
    let Some(new) = after.via.relay.clone() else { return };
    let has_new_place = old.key() == new.key() && old.place() != new.place();
    if !has_new_place {
        return;
    }

    let is_at_old_host = |room: &&RoomEntry| room.is_joined() && room.via.relay.as_ref().map(host) == Some(host(old));
    let followers: Vec<RoomEntry> = step.account.rooms.current().filter(is_at_old_host).cloned().collect();
    for room in followers {
        let mut message = format!("{} uses the same relay, and follows it to {}", room.alias, new.place());
        let has_same_token = room.via.relay.as_ref().is_some_and(|relay| relay.token() == new.token());
        if has_same_token {
            propose(step, &room, Some(new.clone()), observed);
        } else {
            // A token is replaced to shut somebody out, who may be a member of this room. So nothing is proposed.
            choose(step, &room, Some(new.clone()), observed.proposal(&room.name).map(|newest| newest.key));
            message += "; its members are not told the new address: `via` with the address does that";
        }
        step.warn(Code::HostChanged, message);
    }
}

/// Gives a room the relay of its invitation. The room keeps its present relay in two cases:
///
/// - The offer is outdated.
/// - The room's proposals show that the members have changed from the offered relay to the present one.
pub(super) fn accept(step: &mut Step<'_>, room: &SecretName, offer: Offer, observed: &Observed) {
    let Some(entry) = step.account.rooms.get(room.topic).cloned() else { return };
    let relay = Some(offer.relay);
    if offer.is_outdated {
        step.edit(room.topic, |entry| entry.via.outdated = relay);
        return;
    }

    let current = &entry.via.relay;
    let vias = observed.vias(room, room.topic);
    let newest = vias.first();
    let was_proposed = vias.iter().any(|via| via.content.relay == relay);
    let is_superseded = was_proposed && newest.is_some_and(|via| via.content.relay == *current);
    if relay == *current || is_superseded {
        return;
    }
    // An offer that the room has never proposed is taken to be newer than all proposals, and overrules them.
    let answered = if was_proposed { None } else { newest.map(|via| via.key) };
    choose(step, &entry, relay, answered);
    follow_host(step, &entry, observed);
}

/// The newest proposal in each private room, unless it names the relay that the room has here.
pub(crate) fn proposals(account: &Account, observed: &Observed) -> Vec<RelayProposal> {
    account.rooms.current().filter_map(|entry| proposal_in(entry, observed)).collect()
}

fn proposal_in(entry: &RoomEntry, observed: &Observed) -> Option<RelayProposal> {
    let newest = observed.proposal(&entry.name)?;
    let relay = newest.content.relay.as_ref();
    let current = entry.via.relay.as_ref();
    if !entry.is_joined() || relay == current {
        return None;
    }
    let is_outdated = relay.is_some() && relay == entry.via.outdated.as_ref();
    Some(RelayProposal {
        room: entry.alias.name(),
        key: newest.key,
        by: observed.people.person(newest.author),
        relay: relay.map(RelayAddress::place),
        current: current.map(RelayAddress::place),
        is_new_token: relay.map(host) == current.map(host),
        is_declined: entry.via.answered == Some(newest.key) || is_outdated,
    })
}

/// The relays that rooms have left, and that are to get the proposal of the new one. A room is left out while it has
/// intents, because its proposal may not be posted yet.
pub(crate) fn former(account: &Account, now_ms: u64) -> Vec<(&RoomEntry, &RelayAddress)> {
    let is_posted = |entry: &&RoomEntry| account.intents.iter().all(|intent| *intent.room() != entry.name);
    let mut all = Vec::new();
    for entry in account.rooms.current().filter(is_posted) {
        for (relay, left_ms) in &entry.via.former {
            if now_ms < left_ms + FORMER_RELAY_RETRY_MS {
                all.push((entry, relay));
            }
        }
    }
    all
}
