//! How a client identifies itself.

use libp2p::identity::PublicKey;

use crate::varint::{field, with_length};

// The field numbers of libp2p's `Identify` message.
const PUBLIC_KEY: u64 = 1;
const PROTOCOLS: u64 = 3;
const PROTOCOL_VERSION: u64 = 5;
const AGENT_VERSION: u64 = 6;

/// Returns the answer to `/ipfs/id/1.0.0` of a program that speaks these protocols.
pub(crate) fn identify(key: &PublicKey, agent: &str, protocols: &[String]) -> Vec<u8> {
    let mut message = Vec::new();
    field(&mut message, PUBLIC_KEY, &key.encode_protobuf());
    for protocol in protocols {
        field(&mut message, PROTOCOLS, protocol.as_bytes());
    }
    field(&mut message, PROTOCOL_VERSION, b"/distchat/1");
    field(&mut message, AGENT_VERSION, agent.as_bytes());
    with_length(&message)
}
