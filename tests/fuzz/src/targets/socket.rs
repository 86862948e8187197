//! Lines on the socket of a running node, in both directions.

#[path = "../../../../node/app/client/rpc/base64.rs"]
mod base64;
#[path = "../../../../node/app/client/rpc/files"]
mod files {
    use super::base64::Bytes;

    pub(super) mod wire;
}
#[path = "../../../../node/app/client/rpc/homes"]
mod homes {
    pub(super) mod wire;
}
#[path = "../../../../node/app/client/rpc/private_wire.rs"]
mod private_wire;
#[path = "../../../../node/app/client/rpc/problem.rs"]
mod problem;
#[path = "../../../../node/app/client/rpc/verified.rs"]
mod verified;
#[path = "../../../../node/app/client/rpc/wire.rs"]
mod wire;

use std::fmt::Debug;

use serde::{Serialize, de::DeserializeOwned};

/// What can be parsed must be written as something that parses to the same value.
pub(super) fn run(bytes: &[u8]) {
    let Ok(line) = std::str::from_utf8(bytes) else { return };
    understand::<wire::Asked>(line);
    understand::<wire::FromNode>(line);
    understand::<wire::Hello>(line);
    let _ = serde_json::from_str::<wire::AnyHello>(line);
}

fn understand<T: Serialize + DeserializeOwned + Debug>(line: &str) {
    let Ok(understood) = serde_json::from_str::<T>(line) else { return };
    let said = serde_json::to_string(&understood).expect("it can be said");
    assert!(!said.contains('\n'));
    let again: T = serde_json::from_str(&said).expect("what is said is understood");
    assert_eq!(format!("{again:?}"), format!("{understood:?}"));
}
