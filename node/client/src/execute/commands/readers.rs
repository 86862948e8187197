//! Learning who reads a room, before a command writes there.

use std::time::Duration;

use distchat_node::RoomName;
use futures::future::try_join_all;

use super::run::Run;
use crate::base::room_kind::RoomKind;
use crate::features::catch_up;
use crate::features::team::sync;
use crate::rpc::Problem;

/// How long a command waits for others on the LAN, who may know of a removal.
const FIND_OTHERS: Duration = Duration::from_secs(1);

/// Lets a node that was started for this command hear who was removed meanwhile, so that it can refuse a post that they would
/// read. A team's room needs none of this: its roster comes first anyway.
pub(super) async fn catch_up(run: &Run, room: &RoomName) -> Result<(), Problem> {
    let node = run.node();
    let kind = RoomKind::of(room);
    let Some(linger) = run.policy().waiting.for_own_node(&node) else { return Ok(()) };
    if linger.is_zero() || !matches!(kind, RoomKind::Private | RoomKind::Conversation) {
        return Ok(());
    }
    let mut teams = node.teams().await?;
    teams.retain(|team| team.role.is_some());
    let rosters = try_join_all(teams.iter().map(|team| {
        // Only a relay is sure to answer.
        let patience = if team.relay.is_some() { linger } else { linger.min(FIND_OTHERS) };
        sync::wait(&node, &team.name, patience)
    }));
    if kind == RoomKind::Conversation {
        return rosters.await.map(drop);
    }
    node.visit_room(room).await?;
    let moves = catch_up::wait(&node, room, linger.min(FIND_OTHERS));
    // If nobody answers, what this computer knows must do.
    let (rosters, _answered) = tokio::join!(rosters, moves);
    rosters?;
    // The node answers this once it has taken in what has arrived.
    node.receive_invitations().await
}
