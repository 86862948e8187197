//! What relays keep for a room while its members are away.

use std::time::Duration;

use distchat_node::{Code, RelayState, RoomName, RoomRelay};

use crate::rpc::{Client, MEMBERS};

/// Returns the relay of a private room. For a conversation, returns those of the rooms that can carry its envelopes.
pub async fn of(node: &Client, room: &RoomName) -> Vec<RoomRelay> {
    let mut relays = if room.is_alias() { node.relays().await.unwrap_or_default() } else { Vec::new() };
    if relays.is_empty() || !room.is_conversation() {
        relays.retain(|relay| relay.room == *room);
        return relays;
    }
    let contacts = node.contacts().await.unwrap_or_default();
    let partner = contacts.iter().find(|contact| contact.room == *room).map(|contact| contact.author);
    let mut common = Vec::new();
    for relay in relays {
        let Some(room) = node.room(&relay.room) else { continue };
        let members = room.members(MEMBERS).await.unwrap_or_default();
        let has_partner = members.iter().any(|member| !member.own && Some(member.author) == partner);
        if has_partner {
            common.push(relay);
        }
    }
    common
}

/// Deposits and fetches mail if the room has a relay, and then returns the same as [`of`].
pub async fn exchange(node: &Client, room: &RoomName) -> Vec<RoomRelay> {
    let rooms: Vec<RoomName> = of(node, room).await.into_iter().map(|relay| relay.room).collect();
    if rooms.is_empty() {
        return Vec::new();
    }
    // An error is ignored, because the returned states tell what has failed.
    let _ = node.exchange_mail(rooms).await;
    of(node, room).await
}

/// Deposits and fetches the mail of all rooms. The node gives up by itself after some seconds.
pub(crate) async fn exchange_within(node: &Client, patience: Duration) {
    let all_rooms = Vec::new();
    // An error is ignored: the relays' states tell what has failed, and the node warns of it.
    let _ = tokio::time::timeout(patience, node.exchange_mail(all_rooms)).await;
}

/// Fetches the mail if a conversation is with somebody unknown, who may have joined while this profile was away.
pub async fn look_for(node: &Client, room: &RoomName) {
    let may_have_mail = room.is_conversation() && node.relays().await.is_ok_and(|relays| !relays.is_empty());
    if !may_have_mail || room.is_notes() {
        return;
    }
    let found = node.find_person(room.to_string()).await;
    if found.is_err_and(|problem| problem.code == Code::UnknownPerson) {
        exchange_within(node, Duration::MAX).await;
    }
}

/// Whether any relay serves this node, so that others need not be on its LAN.
pub async fn is_served(node: &Client) -> bool {
    node.relays().await.unwrap_or_default().iter().any(is_connected)
}

pub fn is_connected(relay: &RoomRelay) -> bool {
    relay.state == RelayState::Connected
}

/// Whether the relay has more for this node, and delivers it.
pub(crate) fn is_fetching(relay: &RoomRelay) -> bool {
    !relay.is_fetched && relay.problem.is_none() && is_connected(relay)
}

/// Whether the relay lacks own messages, and can be expected to take them soon.
pub(crate) fn is_depositing(relay: &RoomRelay) -> bool {
    !relay.is_deposited && relay.problem.is_none() && (is_connected(relay) || relay.state == RelayState::Connecting)
}
