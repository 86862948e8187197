//! The frames between a node and a relay, the relay's address, the message that names it, and a peer's gaps.

#[path = "../../../../node/src/model/private/gap.rs"]
mod gap;
#[path = "../../../../node/src/net/relay/wire.rs"]
mod wire;

use distchat_crdt::relay::{RelayAddress, Via};
use serde::{Serialize, de::DeserializeOwned};

use crate::codec::{decode, encode};

/// Whatever is read means the same when it is written again.
pub(super) fn run(bytes: &[u8]) {
    frame::<wire::Request>(bytes);
    frame::<wire::Response>(bytes);
    frame::<gap::Lacked>(bytes);
    part_numbers(bytes);
    assert!(Via::read(bytes).is_none_or(|via| via.body() == bytes));
    let text = String::from_utf8_lossy(bytes);
    assert!(RelayAddress::find(&text).is_none_or(|address| address.expose().parse() == Ok(address)));
    assert!(RelayAddress::secret_in(&text).is_none_or(|code| text.get(code).is_some_and(|code| !code.is_empty())));
}

/// No size or number overflows, and a file's parts add up to its size.
fn part_numbers(bytes: &[u8]) {
    let Ok(wire::Request::File { size, request, .. }) = decode::<wire::Request>(bytes) else { return };
    let last = wire::part_count(size) - 1;
    let last_len = wire::part_len(size, last).expect("the last part");
    assert_eq!(last * wire::PART_LEN as u64 + last_len as u64, size);
    if let wire::FileRequest::Deposit { number, .. } | wire::FileRequest::Fetch { number } = request {
        assert_eq!(wire::part_len(size, number).is_some(), number <= last);
    }
}

fn frame<T: Serialize + DeserializeOwned + PartialEq>(bytes: &[u8]) {
    let Ok(frame) = decode::<T>(bytes) else { return };
    let again = encode(&frame).expect("what came in can go out");
    assert!(decode::<T>(&again[4..]).expect("an own frame") == frame);
}
