//! Observes the profile's relays. That takes its node, since only a member of a room meets peers there.
//!
//! To *punch a hole* is to replace a circuit with a direct connection through both routers.

use std::time::Duration;

use distchat_client::features::private::report::person;
use distchat_client::rpc::{Client, FrontEnd};
use distchat_node::{Builder, FarPeer, Nat, inspect::History};

use super::observed::{Files, KeyFile, Relays};

/// How long peers may take to connect, and to end their first attempt to punch.
const HOLE_PUNCH_TIMEOUT: Duration = Duration::from_secs(10);
/// How much later than TCP the connection by QUIC may come.
const QUIC_DELAY: Duration = Duration::from_secs(2);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Whether there is anything to test. A node is not started on damaged files, which it would repair. Blocks.
pub(super) fn can_be_tested(files: &Files) -> bool {
    // A node would also change the mode of an exposed key, and so outdate the finding about it.
    let is_sound = files.key == KeyFile::Good && matches!(files.history, History::Sound | History::Unfinished);
    is_sound && distchat_node::inspect::has_relays(&files.dir)
}

/// Asks the running node, or else runs one meanwhile.
pub(super) async fn observe(node: Builder) -> Result<Relays, String> {
    let node = Client::open(node, FrontEnd::Command).await.map_err(|error| error.to_string())?;
    let observed = ask(&node).await;
    node.shutdown().await;
    observed
}

async fn ask(node: &Client) -> Result<Relays, String> {
    let mut rooms = node.exchange_mail(Vec::new()).await.map_err(|problem| problem.message)?;
    // "No UDP" may only mean that QUIC has not connected yet, so ask again.
    if rooms.iter().any(|relay| relay.nat == Some(Nat::NoUdp)) {
        tokio::time::sleep(QUIC_DELAY).await;
        rooms = node.relays().await.map_err(|problem| problem.message)?;
    }

    let expected = rooms.iter().map(|relay| relay.peers).max().unwrap_or(0);
    let is_punching = |peer: &FarPeer| peer.is_relayed && peer.punch_failure.is_none();
    let far_peers = async || node.far_peers().await.unwrap_or_default();
    let settled = async {
        // If another process runs the node, its list of peers stays current only during a subscription.
        let _notices = node.notices().await;
        while node.peers().len() < expected || far_peers().await.iter().any(is_punching) {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    };
    // A timeout is no error: what is known by then is reported.
    let _ = tokio::time::timeout(HOLE_PUNCH_TIMEOUT, settled).await;
    let peers = node.peers();
    let mut named = Vec::new();
    for far in far_peers().await {
        let name = match peers.iter().find(|peer| peer.peer_id == far.peer_id).and_then(|peer| peer.author) {
            Some(author) => match node.find_person(author.to_string()).await {
                Ok(found) => person(&found),
                Err(_) => author.short(),
            },
            None => far.peer_id.to_string(),
        };
        named.push((name, far));
    }
    Ok(Relays { rooms, far: named, moves: node.moves().await.unwrap_or_default() })
}
