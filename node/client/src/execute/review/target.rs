//! The room that a command writes to. Unlike a chat, a shell has shown the user nothing about it.

use distchat_node::RoomName;

use super::lookalike;
use crate::base::hints::Hints;
use crate::base::room_kind::RoomKind;
use crate::features::team::lookup;
use crate::model::question::alert;
use crate::rpc::{Client, Problem};

/// Says why a post in this room may have more readers than the user means, if it may.
pub async fn doubt(node: &Client, room: &RoomName, is_person: bool) -> Result<Option<String>, Problem> {
    if let Some(namesake) = Box::pin(namesake(node, room)).await? {
        return Ok(Some(namesake));
    }
    if is_new_public_room(node, room).await? && has_closed_rooms(node).await? {
        let advice = "`distchat rooms` lists yours";
        return Ok(Some(format!(
            "{room} would be a new public room for you, which anybody on the network can read; {advice}"
        )));
    }
    // Outside of a team, the node refuses a post in a room that others have moved on from.
    if is_person && room.team().is_some() {
        let moved = Box::pin(alert::of_move_from(node, room)).await;
        return Ok(moved.and_then(|alert| alert.move_warning(Hints::Shell)));
    }
    Ok(None)
}

/// Points to the room or the person with fewer readers that a name may mean.
async fn namesake(node: &Client, room: &RoomName) -> Result<Option<String>, Problem> {
    if !is_new_public_room(node, room).await? {
        return Ok(lookup::clash_warning(node, room).await);
    }
    let hint = lookalike::hint(node, room).await?;
    Ok(hint.map(|hint| format!("{room} is a public room, which anybody on the network can read; {hint}")))
}

/// Says how a script goes on whose line mode has met this doubt. Line mode has no `--yes`.
pub(crate) fn refusal_in_pipe(doubt: &str, room: &RoomName) -> String {
    format!("{doubt}; if you do mean {room}, post with `distchat send {room} --lines --yes`")
}

/// Whether a room is public, and the user is not in it, and has neither joined it nor written there.
async fn is_new_public_room(node: &Client, room: &RoomName) -> Result<bool, Problem> {
    if !room.is_public() {
        return Ok(false);
    }
    let stored = node.stored_rooms().await?;
    if stored.iter().all(|stored| stored.name != *room) {
        return Ok(true);
    }
    // Others' messages do not count: a look into the room fetches them, even that of a refused pipe.
    let is_open = node.room(room).is_some();
    let is_joined = node.profile_state().await?.joined.contains(room);
    let counts = node.line_counts(Some(room.clone())).await?;
    let has_written = counts.iter().any(|count| count.author == node.author());
    Ok(!is_open && !is_joined && !has_written)
}

/// Whether the user has a team or a private room, and so cannot be taken to write in public.
async fn has_closed_rooms(node: &Client) -> Result<bool, Problem> {
    let has_team = !node.teams().await?.is_empty();
    let stored = node.stored_rooms().await?;
    let has_private_room = stored.iter().any(|stored| RoomKind::of(&stored.name) == RoomKind::Private);
    Ok(has_team || has_private_room)
}
