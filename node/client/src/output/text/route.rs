//! The way that a peer's packets take.

use distchat_node::{FarPeer, PeerInfo};

/// Returns `relayed` or `direct`.
pub fn name(peer: &PeerInfo, far: &[FarPeer]) -> &'static str {
    if far.iter().any(|far| far.peer_id == peer.peer_id && far.is_relayed) { "relayed" } else { "direct" }
}

/// Describes the route in words, for a peer that was met through a relay.
pub fn describe(peer: &PeerInfo, far: &[FarPeer]) -> Option<String> {
    let far = far.iter().find(|far| far.peer_id == peer.peer_id)?;
    Some(match (far.is_relayed, far.punch_failure) {
        (false, _) => "direct, across the internet".to_owned(),
        (true, None) => "relayed so far".to_owned(),
        (true, Some(why)) => format!("relayed: {why}"),
    })
}
