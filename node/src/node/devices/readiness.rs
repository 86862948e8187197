//! A node that has just started waits for the user's other devices: one may have removed somebody meanwhile. A restored profile
//! waits for the members of its private rooms instead.

use std::time::Duration;

use distchat_crdt::sync::SyncState;
use tokio::time::{Instant, sleep};

use crate::{
    model::private::relay::{RelayState, RoomRelay},
    node::{Node, account::upkeep},
    room::Readiness,
};

/// How long a device may take to be found, and how long the node waits in all while it is catching up.
const FINDING: Duration = Duration::from_millis(2500);
const CATCHING_UP: Duration = Duration::from_secs(10);
const POLL: Duration = Duration::from_millis(20);

pub(super) async fn run(node: Node) {
    let (own_peers, start) = (&node.0.shared.own_peers, Instant::now());
    // Posts must not wait for ever if this is cancelled.
    let _release = Release(&node);
    let readiness = loop {
        if !own_peers.are_several() {
            if has_heard_members(&node).await {
                break Readiness::Ready;
            }
        } else if node.own_room().await.is_ok_and(|room| room.info().sync == SyncState::InSync) {
            node.agree_now().await;
            if !node.0.account.read().is_behind() {
                break Readiness::Ready;
            }
        }
        if start.elapsed() >= FINDING && (start.elapsed() >= CATCHING_UP || !is_catching_up(&node).await) {
            break Readiness::Unanswered;
        }
        sleep(POLL).await;
    };
    // A member or a relay may have brought the move.
    if let Err(error) = upkeep::refresh(&node).await {
        tracing::warn!(%error, "it is not known whether another device has moved on");
    }
    own_peers.readiness.send_replace(readiness);
}

struct Release<'a>(&'a Node);

impl Drop for Release<'_> {
    fn drop(&mut self) {
        self.0.0.shared.own_peers.advance(Readiness::Waiting, Readiness::Unanswered);
    }
}

async fn has_heard_members(node: &Node) -> bool {
    let (relays, account) = (node.relays().await, node.0.account.read());
    account.teams.iter().all(|team| team.role(account.me).is_none() || crate::node::teams::has_heard(node, team))
        && account.rooms.current().filter(|entry| entry.is_joined()).all(|entry| {
            node.room(&entry.alias).is_some_and(|room| room.info().sync == SyncState::InSync)
                || relays.iter().any(|relay| relay.room == *entry.alias && relay.is_fetched)
        })
}

async fn is_catching_up(node: &Node) -> bool {
    let is_fetching = |relay: &RoomRelay| {
        matches!(relay.state, RelayState::Connecting | RelayState::Connected)
            && !relay.is_fetched
            && relay.problem.is_none()
    };
    let is_syncing = |sync| matches!(sync, SyncState::Comparing | SyncState::CatchingUp { .. });
    !node.0.shared.own_peers.devices().is_empty()
        || node.rooms().iter().any(|room| room.name.is_private() && is_syncing(room.sync))
        || node.relays().await.iter().any(is_fetching)
}
