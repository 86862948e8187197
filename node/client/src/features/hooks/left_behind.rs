//! The user's webhooks in a team's private room whose members have gone on to a fresh one.

use distchat_node::{Move, RoomName};

use crate::rpc::Client;

/// Returns the names of the webhooks in a room. A node of an older release has none.
pub(crate) async fn names_in(node: &Client, room: &RoomName) -> Vec<String> {
    let hooks = node.hooks().await.unwrap_or_default();
    hooks.into_iter().filter(|hook| hook.room == *room).map(|hook| hook.name).collect()
}

/// Returns a warning for each such room, or only for this one.
pub async fn warnings(node: &Client, only: Option<&RoomName>) -> Vec<String> {
    let mut moves = node.moves().await.unwrap_or_default();
    moves.retain(|moved| moved.room.team().is_some() && only.is_none_or(|room| moved.room == *room));
    moves.dedup_by(|later, earlier| later.room == earlier.room);
    let mut warnings = Vec::new();
    for moved in &moves {
        warnings.extend(warning(node, moved).await);
    }
    warnings
}

pub(crate) async fn warning(node: &Client, moved: &Move) -> Option<String> {
    let old = &moved.room;
    let names = names_in(node, old).await;
    if names.is_empty() {
        return None;
    }
    let names = names.join(", ");
    let new = moved.fresh_room.as_ref().map_or("NEW_ROOM", RoomName::as_str);
    Some(format!("your webhooks still post in the old room: {names}; `distchat hook move {old} {new}` moves them"))
}
