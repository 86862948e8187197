//! The words for traces. Each takes the name of the peer, if its author is known.

use distchat_node::Transfer;

use crate::base::plural::count;

const UNKNOWN_PEER: &str = "another computer";

/// Says how a line has come.
pub fn route(by: Transfer, from: Option<&str>) -> String {
    let from = from.unwrap_or(UNKNOWN_PEER);
    match by {
        Transfer::Gossip => format!("by gossip from {from}"),
        Transfer::AntiEntropy => format!("by anti-entropy from {from}"),
        _ => "from a relay, a carrier or an import".to_owned(),
    }
}

/// Says what a round of anti-entropy has found.
pub fn repair(with: Option<&str>, received: u64, sent: u64) -> String {
    let with = with.unwrap_or(UNKNOWN_PEER);
    let moved = match (received, sent) {
        (_, 0) => format!("got {}", count(received, "message")),
        (0, _) => format!("sent {}", count(sent, "message")),
        _ => format!("got {}, sent {sent}", count(received, "message")),
    };
    format!("anti-entropy with {with}: {moved}")
}
