//! Who is in an earlier room, and who is in a public room through a relay. This holds whatever the options.
//!
//! Two teams that share a private room must not merge their `general`. So a far peer also has to be known in the room. Nobody is
//! asked about the others: they have not come for this room.

use distchat_crdt::AuthorId;

use crate::{
    model::error::RoomError,
    net::{Gate, Visit},
    node::{Node, open_slots},
    room::Slot,
};

pub(super) async fn review(node: &Node, gate: &Gate) -> Result<(), RoomError> {
    let (network, mut visits) = (&node.0.shared.network, gate.visits());
    if visits.is_empty() {
        return Ok(());
    }
    let (ready, plan) = (network.peers(), node.0.shared.plan());
    visits.retain(|visit| ready.iter().any(|(peer, _)| *peer == visit.peer));
    for slot in open_slots(&node.0.rooms) {
        let (topic, room) = (slot.id.topic(), slot.access.lineage.topic);
        for &Visit { peer, author, is_far, is_waiting, is_inside, .. } in visits.iter().filter(|it| it.topic == topic) {
            let may_be_in = match author {
                _ if slot.access.is_replaced => author.and_then(|author| plan.admits(room, author, is_far)),
                _ if !is_far => Some(true),
                Some(author) if !plan.admits_from_afar(author) => Some(false),
                Some(author) if is_waiting => is_known(node, &slot, author).await?.then_some(true),
                _ => None,
            };
            match may_be_in {
                Some(true) if is_waiting => network.admit(peer, topic, false).await,
                Some(false) if is_inside => network.revoke(peer).await,
                _ => {}
            }
        }
    }
    Ok(())
}

async fn is_known(node: &Node, slot: &Slot, author: AuthorId) -> Result<bool, RoomError> {
    let entry = node.0.homes.room(&slot.id.topic());
    // The user's devices may stand in both offices.
    let may_be = author != node.author() && !entry.strangers.contains(&author);
    Ok(may_be && (entry.authors.contains(&author) || slot.store.has_author(slot.number, author).await?))
}
