//! mDNS packets, which anybody on the network can send.

#[path = "../../../../node/src/net/discovery/mdns/wire.rs"]
mod wire;

use wire::Said;

/// A packet may announce only a limited number of addresses. What it says must be read as the same when it is sent
/// again.
pub(super) fn run(bytes: &[u8]) {
    match wire::understand(bytes, "name") {
        Some(Said::Asks(id)) => assert_eq!(wire::understand(&wire::question(id), "name"), Some(Said::Asks(id))),
        Some(Said::Tells(told)) => {
            assert!(!told.is_empty() && told.len() <= wire::MAX_ADDRESSES);
            for (peer, address) in told {
                // An address that contains a peer id, or is too long for one text record, cannot be dialled.
                let Some(packet) = wire::answer("name", peer, std::slice::from_ref(&address), false) else { continue };
                if let Some(Said::Tells(again)) = wire::understand(&packet, "name") {
                    assert_eq!(again, [(peer, address)]);
                }
            }
        }
        Some(Said::Browses | Said::Resolves | Said::Enumerates) | None => {}
    }
}
