//! The node's helpers that [`crate::net`] needs.

#![allow(dead_code, unused_imports, unreachable_pub, reason = "the simulator uses only a part of these files")]

#[path = "../../../node/src/util/sorted_map.rs"]
pub(crate) mod sorted_map;
#[path = "../../../node/src/util/token_bucket.rs"]
pub(crate) mod token_bucket;
