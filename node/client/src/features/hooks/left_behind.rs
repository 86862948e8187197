//! The user's webhooks in a team's private room whose members have gone on to a fresh one, or in a group message that is over.

use std::collections::BTreeSet;

use distchat_node::{AuthorId, Move, RoomName};

use crate::features::team::departures::{self, Consequence};
use crate::features::team::report::name;
use crate::rpc::{Client, OrLog};

/// Returns the names of the webhooks in a room.
pub(crate) async fn names_in(node: &Client, room: &RoomName) -> Vec<String> {
    let hooks = node.hooks().await.or_log();
    hooks.into_iter().filter(|hook| hook.room == *room).map(|hook| hook.name).collect()
}

/// Returns a warning for each such room, or only for this one.
pub async fn warnings(node: &Client, only: Option<&RoomName>) -> Vec<String> {
    let mut moves = node.moves().await.unwrap_or_default();
    moves.retain(|moved| moved.room.team().is_some());
    let hooks = node.hooks().await.or_log();
    let mut rooms: BTreeSet<&RoomName> = hooks.iter().map(|hook| &hook.room).collect();
    rooms.retain(|room| only.is_none_or(|only| *room == only));
    let mut warnings = Vec::new();
    for old in rooms {
        let advice = if moves.iter().any(|moved| moved.room == *old) {
            advice(old, &moves, node.author())
        } else if is_group_over(node, old).await {
            format!(
                "once one of you has written in the new group message, `distchat hook move {old} NEW_ROOM` moves them"
            )
        } else {
            continue;
        };
        let hooks_there = hooks.iter().filter(|hook| hook.room == *old);
        let names: Vec<&str> = hooks_there.map(|hook| hook.name.as_str()).collect();
        let names = names.join(", ");
        warnings.push(format!("your webhooks still post in the old room: {names}; {advice}"));
    }
    warnings
}

/// Whether a room is a group message without a colleague who has returned, and the user has not dismissed that.
async fn is_group_over(node: &Client, room: &RoomName) -> bool {
    let consequences = Box::pin(departures::consequences(node, room)).await;
    consequences.iter().any(Consequence::ends_group)
}

/// Whoever was left out can make a new room, too. So a room is named only with its creator, and only if it has no rival.
fn advice(old: &RoomName, moves: &[Move], me: AuthorId) -> String {
    let mut candidates: Vec<&Move> = moves.iter().filter(|moved| moved.room == *old).collect();
    if candidates.iter().any(|moved| moved.by.author == me) {
        candidates.retain(|moved| moved.by.author == me);
    }
    match candidates[..] {
        [Move { fresh_room: Some(new), by, .. }] => {
            format!("`distchat hook move {old} {new}` moves them to the one that {} has made", name(by))
        }
        _ => format!("`distchat hook move {old} NEW_ROOM` moves them"),
    }
}
