//! Who enters a public room through a relay.
//!
//! Two teams that share a private room must not merge their `general`. So whatever the options, a far peer enters only if its
//! author is known in the room. Nobody is asked about the others: they have not come for this room.

use crate::{
    model::error::RoomError,
    net::{Candidate, Gate},
    node::{Node, open_slots},
};

/// Admits the far peers that are known. Without home networks, it also admits those that have become near.
pub(super) async fn review(node: &Node, gate: &Gate) -> Result<(), RoomError> {
    let (shared, mut candidates) = (&node.0.shared, gate.candidates());
    candidates.retain(|candidate| candidate.route.is_far || !gate.has_homes());
    if candidates.is_empty() {
        return Ok(());
    }
    let ready = shared.network.peers();
    candidates.retain(|candidate| ready.iter().any(|(peer, _)| *peer == candidate.peer));
    for slot in open_slots(&node.0.rooms) {
        let topic = slot.id.topic();
        let entry = node.0.homes.book.room(&topic);
        for Candidate { peer, route, author, .. } in candidates.iter().filter(|it| it.waits_for.contains(&topic)) {
            // The user's devices may stand in both offices.
            let is_admitted = match author
                .filter(|author| *author != node.author() && !entry.strangers.contains(author))
            {
                _ if !route.is_far => true,
                Some(author) => entry.authors.contains(&author) || shared.store.has_author(slot.number, author).await?,
                None => false,
            };
            if is_admitted {
                shared.network.admit(*peer, topic, false).await;
            }
        }
    }
    Ok(())
}
