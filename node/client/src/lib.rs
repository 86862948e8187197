//! What all front ends share: access to the node, commands, the outbox, and reports as text and JSON.
//!
//! The modules are layers: `output`, `execute`, `model`, `features`, `rpc`, `base`. Each imports only from those after it.
#![allow(missing_docs, reason = "only the program uses this crate, and a comment must say more than a name")]
#![allow(rustdoc::private_intra_doc_links, reason = "only maintainers read this documentation, with its private items")]

pub mod base;
pub mod execute;
pub mod features;
pub mod model;
pub mod output;
pub mod rpc;
