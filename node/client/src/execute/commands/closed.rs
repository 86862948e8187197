//! A team's rooms that a person has closed.
//!
//! Colleagues expect to reach every member in every room of a team. So such a room only leaves the person's list, while the node
//! goes on receiving it. A room that is *left*, in contrast, is received only during a visit.

use distchat_node::{DeviceKind, NotifyLevel, RoomName, StateChange, TeamStanding};

use super::run::Run;
use crate::base::hints::Step;
use crate::model::report::Report;
use crate::rpc::{Client, Problem};

/// Takes a room off the user's list.
pub(super) async fn close(run: &mut Run, room: &RoomName) -> Result<(), Problem> {
    let node = run.node();
    node.change_state(StateChange::Closed { room: room.clone(), closed: true }).await?;
    let level = node.profile_state().await?.notify_level(room);
    let effect = if level == NotifyLevel::None {
        "is closed; mentions there go only to your inbox"
    } else {
        "is closed; mentions there still reach you"
    };
    let way_back = run.policy().hints.word(Step::Reopen { room: room.as_str() });
    run.notice(format!("{room} {effect}; {way_back} opens it")).await;
    Ok(())
}

/// Receives the team rooms again that were left, as by a script, and marks them as closed on all devices.
///
/// A node in another process may serve a bot that has left them on purpose. Then this only returns a notice that names them.
pub async fn receive_left_rooms(node: &Client) -> Result<Option<Report>, Problem> {
    let left = left_rooms(node).await?;
    if left.is_empty() {
        return Ok(None);
    }
    if node.is_attached() {
        return Ok(Some(left_notice(&left)));
    }
    let has_linked_devices = node.devices().await?.iter().any(|device| device.kind == DeviceKind::Linked);
    for room in &left {
        node.change_state(StateChange::Closed { room: room.clone(), closed: true }).await?;
        node.visit_room(room).await?;
        // A linked device would join, too, and fetch a room that the person may have forgotten there. So with one, the room
        // stays left, and is received only until this program ends.
        if !has_linked_devices {
            node.open_room(room).await?;
        }
    }
    Ok(None)
}

fn left_notice(left: &[RoomName]) -> Report {
    let names: Vec<&str> = left.iter().map(RoomName::as_str).collect();
    let names = names.join(", ");
    Report::Notice(format!("you have left {names}; mentions there do not reach you; `/join ROOM` opens a room again"))
}

/// Returns the rooms of the person's teams that the node stores, but does not receive.
async fn left_rooms(node: &Client) -> Result<Vec<RoomName>, Problem> {
    let mut left = Vec::new();
    for team in node.teams().await? {
        if team.standing == TeamStanding::Member {
            left.extend(team.rooms.into_iter().filter(|room| node.room_info(room).is_none()));
        }
    }
    if left.is_empty() {
        return Ok(left);
    }
    // A forgotten room has no messages, and must not be fetched again.
    let stored_rooms = node.stored_rooms().await?;
    left.retain(|room| stored_rooms.iter().any(|stored| stored.name == *room && stored.messages > 0));
    Ok(left)
}

/// Tells people which rooms they have closed, and how to open one.
pub(super) async fn list(run: &mut Run) -> Result<(), Problem> {
    let node = run.node();
    if !run.policy().is_for_people() {
        return Ok(());
    }
    let state = node.profile_state().await?;
    let teams = node.teams().await?;
    let mut closed = Vec::new();
    for team in &teams {
        for room in &team.rooms {
            let is_received = node.room_info(room).is_some();
            if is_received && state.is_closed(room) {
                closed.push(room.as_str());
            }
        }
    }
    if closed.is_empty() {
        return Ok(());
    }
    let names = closed.join(", ");
    let way_back = run.policy().hints.word(Step::ReopenAny);
    run.notice(format!("you have closed {names}; {way_back} opens a room again")).await;
    Ok(())
}
