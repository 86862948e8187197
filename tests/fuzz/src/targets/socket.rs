//! Lines on the socket of a running node, in both directions.

use std::fmt::Debug;

use distchat_client::rpc::{requests, wire};
use serde::{Serialize, de::DeserializeOwned};

/// What can be parsed must be written as something that parses to the same value.
pub(super) fn run(bytes: &[u8]) {
    let Ok(line) = std::str::from_utf8(bytes) else { return };
    if let Ok(request) = serde_json::from_str::<serde_json::Value>(line) {
        let again = serde_json::from_str(&request.to_string()).expect("it is JSON");
        assert_eq!(requests::parse(&again).is_ok(), requests::parse(&request).is_ok());
    }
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
