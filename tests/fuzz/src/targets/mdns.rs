//! mDNS packets, which anybody on the network can send.

#[path = "../../../../node/src/net/discovery/mdns/wire.rs"]
mod wire;

use wire::Packet;

/// A packet may announce only a limited number of addresses. What it says must be read as the same when it is sent
/// again.
pub(super) fn run(bytes: &[u8]) {
    match wire::parse(bytes, "name") {
        Some(Packet::Asks(id)) => assert_eq!(wire::parse(&wire::question(id), "name"), Some(Packet::Asks(id))),
        Some(Packet::Announces(announced)) => {
            assert!(!announced.is_empty() && announced.len() <= wire::MAX_ADDRESSES);
            for announcement in announced {
                let addresses = std::slice::from_ref(&announcement.address);
                let marks = announcement.marks.as_deref();
                assert!(marks.is_none_or(|marks| marks.len() <= wire::MAX_MARKS));
                // An address that contains a peer id, or is too long for one text record, cannot be dialled.
                let Some(packet) = wire::answer("name", announcement.peer, addresses, marks, false) else { continue };
                if let Some(Packet::Announces(again)) = wire::parse(&packet, "name") {
                    assert_eq!(again, [announcement]);
                }
            }
        }
        Some(Packet::Browses | Packet::Resolves | Packet::Enumerates) | None => {}
    }
}
