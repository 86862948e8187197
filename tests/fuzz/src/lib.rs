//! Fuzzing: feeds arbitrary bytes to everything that reads bytes from others. The code must accept only what an
//! entitled author has written. It must not crash, hang, or exceed its memory limits.
//!
//! `.ci/fuzz SECONDS` looks for new inputs, guided by coverage. The inputs in `corpus/` were found in this way, or come
//! from PROTOCOL.md, and every `cargo test` runs them again.
//!
//! The program's own modules are included here as in `node/app/main.rs`, because no other crate can depend on that.
// The modules' own tests run in their own crate.
#![cfg(not(test))]
#![allow(dead_code, unreachable_pub, reason = "the program's modules are not all used here")]
#![allow(clippy::duplicate_mod, reason = "a target that needs what is private to a module is beside it")]

#[path = "../../../node/src/net/sync/buffer.rs"]
mod buffer;
#[path = "../../../node/app/cli/mod.rs"]
mod cli;
#[path = "../../../node/app/client/mod.rs"]
mod client;
#[path = "../../../node/src/net/sync/codec.rs"]
mod codec;
#[path = "../../../node/app/doctor/mod.rs"]
mod doctor;
#[path = "../../../node/app/lab/mod.rs"]
mod lab;
#[path = "../../../node/app/lines/mod.rs"]
mod lines;
#[path = "../../../node/src/net/sync/long_reads.rs"]
mod long_reads;
#[path = "../../../node/app/markup/mod.rs"]
mod markup;
#[path = "../../../node/app/photo/mod.rs"]
mod photo;
#[path = "../../../node/app/process/mod.rs"]
mod process;
mod targets;
#[path = "../../../node/app/tui/mod.rs"]
mod tui;
#[path = "../../../node/app/web/mod.rs"]
mod web;

pub use targets::{Target, rewritten_greeting, target};
