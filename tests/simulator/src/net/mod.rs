//! The node's own dialler and mDNS core. They are not public, so their files are included under the same module paths.

#![allow(dead_code, unused_imports, unreachable_pub, reason = "the simulator uses only a part of these files")]

#[path = "../../../../node/src/net/address.rs"]
mod address;
pub(crate) mod discovery;
#[path = "../../../../node/src/net/error.rs"]
mod error;
mod limits;
