//! What a command in a shell says of its room once it has acted. A chat shows these things as alerts.

use distchat_node::{RoomName, TeamError, TeamStanding};

use crate::base::hints::Hints;
use crate::base::room_kind::RoomKind;
use crate::features::homes::held_in;
use crate::features::homes::report::HomeReport;
use crate::features::hooks::left_behind;
use crate::features::private::report::PrivateReport;
use crate::features::private::via::report::RelayReport;
use crate::features::private::{retired_reader, via};
use crate::features::team::departures::{self, Consequence};
use crate::features::team::{groups, titles};
use crate::rpc::{Client, Problem};

pub fn new_room(room: &RoomName) -> String {
    format!("{room} is a new room, which anybody on the network can read")
}

/// Says who is held back from a room, has moved on from it, proposes a relay, or reads it with a retired key.
pub async fn of_alerts(node: &Client, room: &RoomName) -> Vec<String> {
    let mut warnings = Vec::new();
    if let Some(team) = room.team()
        && let Some(retired) = retired_reader(node, room).await
    {
        let key = retired.short();
        warnings.push(format!(
            "the replaced key {key} can still read {room}: `distchat team remove {team} {key}` removes it"
        ));
    }
    if let Some(twins) = titles::twins_of(node, room).await {
        warnings.push(twins.to_string());
    }
    warnings.extend(Box::pin(groups::twin_notices(node, room)).await);
    for consequence in Box::pin(departures::consequences(node, room)).await {
        warnings.push(of_departure(room, &consequence));
    }
    if RoomKind::of(room).is_unlisted() {
        warnings.extend(Box::pin(left_behind::warnings(node, Some(room))).await);
    }
    if room.is_alias() {
        for news in undecided_in(node, room).await {
            let (_rows, notice) = news.text(Hints::Shell);
            warnings.extend(notice);
        }
    } else if let Some(peer) = held_in(node, room).await.unwrap_or_default().into_iter().next() {
        let (_rows, notice) = HomeReport::Held(peer.into()).text(Hints::Shell);
        warnings.extend(notice);
    }
    warnings
}

fn of_departure(room: &RoomName, consequence: &Consequence) -> String {
    let facts = format!("{room}: {}: {}", consequence.summary(), consequence.details());
    let dismiss = format!("`distchat dismiss {room}` ends this warning");
    match consequence {
        Consequence::Lapsed { .. } => facts,
        Consequence::Returned(person) => {
            format!("{facts}; `distchat remove {room} {}` makes a new room, and {dismiss}", person.author.short())
        }
        Consequence::GroupIsOver(_) | Consequence::LacksFiles(..) => format!("{facts}; {dismiss}"),
    }
}

/// Returns the moves and the proposed relays of a private room.
async fn undecided_in(node: &Client, room: &RoomName) -> Vec<PrivateReport> {
    let mut undecided = Vec::new();
    for moved in node.moves().await.unwrap_or_default() {
        if moved.room == *room {
            undecided.push(PrivateReport::MovedOn(moved.into()));
        }
    }
    for proposal in via::open_proposals(node).await {
        if proposal.room == *room {
            undecided.push(PrivateReport::Relay(RelayReport::Proposed(proposal.into())));
        }
    }
    undecided
}

/// Fails if the user is no longer in the room's team. A node that has just started may hear of that only after a post.
pub async fn check_membership(node: &Client, room: &RoomName) -> Result<(), Problem> {
    let Some(team) = room.team() else { return Ok(()) };
    // A node that was running before knows of a removal, and has refused the post itself.
    if node.is_attached() {
        return Ok(());
    }
    let standing = node.team(team.to_owned()).await?.standing;
    if matches!(standing, TeamStanding::Removed | TeamStanding::Left) {
        let problem = Problem::from(TeamError::Outside(team.to_owned()));
        return Err(Problem { message: format!("this was not delivered: {problem}"), ..problem });
    }
    Ok(())
}
