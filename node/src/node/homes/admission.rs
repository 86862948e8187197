//! Admits peers to earlier rooms, and far peers to public rooms. This applies with or without home networks.
//!
//! Two offices that share a private room through a relay must not merge their `general`. So a far peer enters a public
//! room only if it is already known there. The user is not asked about unknown ones, which have come for another room.
//!
//! A peer is *far* if this node has met it through a relay.

use distchat_crdt::AuthorId;

use super::HomeNetworks;
use crate::{
    account::plan::AccessPlan,
    model::error::RoomError,
    net::{Gate, Visit},
    room::Slot,
};

pub(super) async fn review(homes: &HomeNetworks, gate: &Gate) -> Result<(), RoomError> {
    let mut visits = gate.visits();
    if visits.is_empty() {
        return Ok(());
    }
    let connected = homes.network.peers();
    let plan = homes.plan.borrow().clone();
    visits.retain(|visit| connected.iter().any(|(peer, _)| *peer == visit.peer));
    for slot in homes.open_rooms.slots() {
        let topic = slot.id.topic();
        for visit in &visits {
            if visit.topic != topic {
                continue;
            }
            match may_be_in(homes, &plan, &slot, visit).await? {
                Some(true) if visit.is_waiting => homes.network.admit(visit.peer, topic, false).await,
                Some(false) if visit.is_inside => homes.network.revoke(visit.peer).await,
                _ => {}
            }
        }
    }
    Ok(())
}

/// Whether a peer may be in a room. Returns `None` if it is neither admitted nor sent away.
async fn may_be_in(
    homes: &HomeNetworks,
    plan: &AccessPlan,
    slot: &Slot,
    visit: &Visit,
) -> Result<Option<bool>, RoomError> {
    if slot.access.is_replaced {
        let room = slot.access.lineage.topic;
        return Ok(visit.author.and_then(|author| plan.admits(room, author, visit.is_far)));
    }
    if !visit.is_far {
        return Ok(Some(true));
    }
    let Some(author) = visit.author else { return Ok(None) };
    if !plan.admits_from_afar(author) {
        return Ok(Some(false));
    }
    let may_enter = visit.is_waiting && is_known(homes, slot, author).await?;
    Ok(may_enter.then_some(true))
}

async fn is_known(homes: &HomeNetworks, slot: &Slot, author: AuthorId) -> Result<bool, RoomError> {
    let entry = homes.room(&slot.id.topic());
    // The user may have a device in each of the two offices, and these must not connect the offices' rooms.
    if author == homes.account.me() || entry.strangers.contains(&author) {
        return Ok(false);
    }
    Ok(entry.authors.contains(&author) || slot.store.has_author(slot.number, author).await?)
}
