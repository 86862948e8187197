//! A team's rooms that a person has closed.
//!
//! Colleagues expect to reach every member in every room of a team. So such a room only leaves the person's list, while the node
//! goes on receiving it.

use distchat_node::{RoomInfo, StateChange, TeamStanding};

use super::run::Run;
use crate::rpc::{Client, Problem};

/// Takes a room off the user's list. Returns false if the node is too old to remember that.
pub(super) async fn close(run: &mut Run, info: RoomInfo) -> Result<bool, Problem> {
    let node = run.node();
    let room = info.name;
    // A count of 0 would not close an empty room.
    let messages = info.messages.max(1);
    node.change_state(StateChange::Left { room: room.clone(), messages }).await?;

    let state = node.profile_state().await?;
    // A mention may have brought the room back already.
    let is_remembered = state.is_closed(&room) || state.joined.contains(&room);
    let effect = if is_remembered {
        "mentions there still reach you"
    } else {
        "mentions there do not reach you, because an older distchat is running"
    };
    let way_back =
        if run.policy().has_buttons() { "“Browse all rooms”".to_owned() } else { format!("/join {room}") };
    run.notice(format!("{room} is closed; {effect}; {way_back} opens it")).await;
    Ok(is_remembered)
}

/// Receives those rooms of teams again that release 0.6 or a script has left, and keeps them off the person's list.
pub async fn receive_left_rooms(node: &Client) -> Result<(), Problem> {
    // Another process may not have opened its rooms yet, so they would seem to be left.
    if node.attached_to().is_some() {
        return Ok(());
    }
    let mut left = Vec::new();
    for team in node.teams().await? {
        if team.standing == TeamStanding::Member {
            left.extend(team.rooms.into_iter().filter(|room| node.room_info(room).is_none()));
        }
    }
    if left.is_empty() {
        return Ok(());
    }
    for stored in node.stored_rooms().await? {
        // A forgotten room has no messages, and must not be fetched again.
        if left.contains(&stored.name) && stored.messages > 0 {
            node.change_state(StateChange::Left { room: stored.name.clone(), messages: stored.messages }).await?;
            node.open_room(&stored.name).await?;
        }
    }
    Ok(())
}

/// Tells people which rooms they have closed, and how to open one.
pub(super) async fn list(run: &mut Run) -> Result<(), Problem> {
    let node = run.node();
    if !run.policy().is_for_people() || !node.capabilities().teams {
        return Ok(());
    }
    let state = node.profile_state().await?;
    let teams = node.teams().await?;
    let mut closed = Vec::new();
    for team in &teams {
        for room in &team.rooms {
            if state.is_closed(room) {
                closed.push(room.as_str());
            }
        }
    }
    if closed.is_empty() {
        return Ok(());
    }
    let names = closed.join(", ");
    let command = if run.policy().is_shell() { "distchat --room" } else { "/join" };
    run.notice(format!("you have closed {names}; `{command} ROOM` opens a room again")).await;
    Ok(())
}
