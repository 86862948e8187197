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
    net::{AdmissionCase, Gate},
    room::Slot,
};

/// What to do about a peer that is in a room, or waits to enter it.
enum Admission {
    Admit,
    SendAway,
    /// It stays where it is, inside or outside.
    Undecided,
}

pub(super) async fn review(homes: &HomeNetworks, gate: &Gate) -> Result<(), RoomError> {
    let mut cases = gate.admission_cases();
    if cases.is_empty() {
        return Ok(());
    }
    let connected = homes.network.peers();
    let plan = homes.plan.borrow().clone();
    cases.retain(|case| connected.iter().any(|(peer, _)| *peer == case.peer));
    for slot in homes.open_rooms.slots() {
        let topic = slot.id.topic();
        for case in &cases {
            if case.topic != topic {
                continue;
            }
            match judge(homes, &plan, &slot, case).await? {
                Admission::Admit if case.is_waiting => {
                    // Home networks play no part here, so the peer is not told that this network is no home.
                    let is_away = false;
                    homes.network.admit(case.peer, topic, is_away).await;
                }
                Admission::SendAway if case.is_inside => homes.network.revoke(case.peer).await,
                _ => {}
            }
        }
    }
    Ok(())
}

async fn judge(
    homes: &HomeNetworks,
    plan: &AccessPlan,
    slot: &Slot,
    case: &AdmissionCase,
) -> Result<Admission, RoomError> {
    if slot.access.is_replaced {
        // An earlier room. There is no verdict while the peer's author is unknown, or the plan lacks the room.
        let room = slot.access.lineage.topic;
        return Ok(match case.author.and_then(|author| plan.admits(room, author, case.is_far)) {
            Some(true) => Admission::Admit,
            Some(false) => Admission::SendAway,
            None => Admission::Undecided,
        });
    }
    // The gate lists a near peer here only on a node without home networks, where anybody may enter.
    if !case.is_far {
        return Ok(Admission::Admit);
    }
    let Some(author) = case.author else { return Ok(Admission::Undecided) };
    if !plan.admits_from_afar(author) {
        return Ok(Admission::SendAway);
    }
    let may_enter = case.is_waiting && is_known(homes, slot, author).await?;
    Ok(if may_enter { Admission::Admit } else { Admission::Undecided })
}

async fn is_known(homes: &HomeNetworks, slot: &Slot, author: AuthorId) -> Result<bool, RoomError> {
    let entry = homes.room(&slot.id.topic());
    // The user may have a device in each of the two offices, and these must not connect the offices' rooms.
    if author == homes.account.me() || entry.strangers.contains(&author) {
        return Ok(false);
    }
    Ok(entry.authors.contains(&author) || slot.store.has_author(slot.number, author).await?)
}
