//! The frames between a node and a relay, the relay's address, and the message that names it.

#[path = "../../../../node/src/net/relay/wire.rs"]
mod wire;

use distchat_crdt::relay::{RelayAddress, Via};
use serde::{Serialize, de::DeserializeOwned};

use crate::codec::{decode, encode};

/// Whatever is read means the same when it is written again.
pub(super) fn run(bytes: &[u8]) {
    frame::<wire::Request>(bytes);
    frame::<wire::Response>(bytes);
    assert!(Via::read(bytes).is_none_or(|via| via.body() == bytes));
    let text = String::from_utf8_lossy(bytes);
    assert!(RelayAddress::find(&text).is_none_or(|address| address.expose().parse() == Ok(address)));
    assert!(RelayAddress::secret_in(&text).is_none_or(|code| text.get(code).is_some_and(|code| !code.is_empty())));
}

fn frame<T: Serialize + DeserializeOwned + PartialEq>(bytes: &[u8]) {
    let Ok(frame) = decode::<T>(bytes) else { return };
    let again = encode(&frame).expect("what came in can go out");
    assert!(decode::<T>(&again[4..]).expect("an own frame") == frame);
}
