//! Updates of member records, which every member of a room can send.

#[path = "../../../../node/src/net/discovery/members/wire.rs"]
mod wire;

use distchat_crdt::{AuthorId, RoomId, Signature, Verifier};
use wire::{Record, Updates};

use crate::codec::{decode, encode};

/// Accepts every signature, so that the fuzzer reaches what lies behind the check.
struct Credulous;

impl Verifier for Credulous {
    fn verify(&self, _: &AuthorId, _: &[u8], _: &Signature) -> bool {
        true
    }
}

/// A frame is relayed as the same frame, and its records stay within their limits.
pub(super) fn run(bytes: &[u8]) {
    let Ok(updates) = decode::<Updates>(bytes) else { return };
    let again = encode(&updates).expect("what came in can go out");
    assert_eq!(decode::<Updates>(&again[4..]).expect("an own frame"), updates);
    for signed in updates.iter().flat_map(|update| update.records.iter()) {
        let Some(record) = Record::verify(&RoomId([7; 32]), &Credulous, signed.clone()) else { continue };
        assert!(record.addresses.len() <= wire::MAX_ADDRESSES && record.signed == *signed);
        // Addresses are printed in logs and lists.
        for address in &record.addresses {
            drop(address.to_string());
        }
    }
}
