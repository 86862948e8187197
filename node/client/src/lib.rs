//! What all front ends share: access to the node, commands, the outbox, and reports as text and JSON.
#![allow(missing_docs, reason = "only the program uses this crate, and a comment must say more than a name")]
#![allow(rustdoc::private_intra_doc_links, reason = "only maintainers read this documentation, with its private items")]

pub mod address;
pub mod backup;
pub mod catch_up;
pub mod clock;
pub mod command;
pub mod counts;
pub mod devices;
pub mod emoji;
pub mod escape;
pub mod execute;
pub mod exit;
pub mod files;
pub mod homes;
pub mod hooks;
pub mod http;
mod json;
pub mod markup;
pub mod memory;
pub mod nearby;
pub mod notify;
pub mod outbox;
pub mod policy;
pub mod printer;
pub mod private;
pub mod profile;
pub mod question;
pub mod report;
pub mod rpc;
pub mod search;
pub mod service;
pub mod session;
pub mod slash;
pub mod stdio;
pub mod system;
pub mod team;
pub mod text;
pub mod units;
pub mod view;
