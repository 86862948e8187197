//! Lets the open rooms follow a change of the account. All of this runs in turn.

use distchat_crdt::{RoomName, relay::RelayAddress};

use crate::{
    account::{
        effects::{Effect, Renamed},
        marks,
        names::SecretName,
    },
    model::{error::RoomError, private::Standing, update::Update},
    node::Node,
};

/// The account has changed for good, so one failure must not hold up the rest.
pub(super) async fn perform(node: &Node, effects: Vec<Effect>) {
    for effect in effects {
        match effect {
            Effect::Rename(renamed) => {
                for alias in rename(node, &renamed).await {
                    report(node, &alias, node.clone().open(alias.clone()).await);
                }
            }
            Effect::Open(alias) => report(node, &alias, node.clone().open(alias.name()).await),
            Effect::Close(alias) => {
                let slot = node.0.rooms().remove(&alias);
                if let Some(slot) = slot {
                    node.0.leave(&slot).await;
                }
            }
            Effect::Standing(alias, standing) => report(node, &alias, set_standing(node, &alias, standing).await),
            Effect::LeftRelay(room, relay) => report(node, room.expose(), leave_relay(node, &room, &relay).await),
            Effect::Request(contact) => node.hub().emit(Update::Request(contact)),
            Effect::Warning(code, message) => node.warn(code, message),
        }
    }
}

fn report<T>(node: &Node, room: &RoomName, result: Result<T, RoomError>) {
    if let Some(error) = result.err().filter(|error| *error != RoomError::Closed) {
        node.warn("decision-failed", format!("{room} follows your decision only at the next start: {error}"));
    }
}

/// Closes the rooms, and returns the aliases that are to be opened again.
async fn rename(node: &Node, renamed: &[Renamed]) -> Vec<RoomName> {
    let slots = Vec::from_iter(renamed.iter().map(|it| node.0.rooms().remove(&it.from)));
    for slot in slots.iter().flatten() {
        node.0.leave_unreported(slot).await;
    }
    for change in marks::after_renaming(&node.state(), renamed) {
        if let Err(error) = node.0.change_state(change) {
            tracing::warn!(%error, "a renamed room has lost a mute or its reading position");
        }
    }
    let (account, mut open) = (node.0.account.read(), Vec::new());
    for (Renamed { from, to, is_taken_over }, slot) in renamed.iter().zip(slots) {
        drop(node.0.rooms().recall(from));
        let is_earlier = account.rooms.find(to).is_some_and(|entry| entry.departure().is_some());
        if *is_taken_over && (is_earlier || (from.is_conversation() && slot.is_some())) {
            node.hub().emit(Update::Replaced { room: from.name(), old: to.name() });
            open.extend(slot.iter().flat_map(|_| [to.name(), from.name()]));
        } else if let Some(slot) = slot {
            node.hub().emit(slot.event());
            open.push(to.name());
        }
    }
    open
}

async fn set_standing(node: &Node, alias: &RoomName, standing: Standing) -> Result<(), RoomError> {
    node.0.shared.mail.notify_one();
    let Some(room) = node.room(alias) else { return Ok(()) };
    room.slot().access.set_standing(standing);
    node.0.files.watch(room.slot());
    room.greet(false).await
}

async fn leave_relay(node: &Node, room: &SecretName, left: &RelayAddress) -> Result<(), RoomError> {
    let new = node.0.account.read().rooms.get(room.topic).and_then(|entry| entry.via.relay.clone());
    // Another relay that answers replaces the mailbox by itself. A copy on another host has the same one, with other content.
    let links = node.0.shared.network.links();
    let answers =
        new.zip(links).is_some_and(|(new, links)| new.key() != left.key() && links.status(&new).welcome.is_some());
    if let Some(room) = node.room(room.expose()).filter(|_| !answers) {
        for slot in room.slot().periods().iter().chain([room.slot()]) {
            slot.store.end_mailbox(slot.number).await?;
        }
    }
    node.0.shared.relay_work.notify_one();
    Ok(())
}
