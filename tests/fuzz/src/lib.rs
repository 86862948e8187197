//! Fuzzing: feeds arbitrary bytes to everything that reads bytes from others. The code must accept only what an
//! entitled author has written. It must not crash, hang, or exceed its memory limits.
//!
//! `.ci/fuzz SECONDS` looks for new inputs, guided by coverage. The inputs in `corpus/` were found in this way, or come
//! from PROTOCOL.md, and every `cargo test` runs them again.
//!
//! The library's decoders are private, so their files are included here.
// The files' own tests run in the library.
#![cfg(not(test))]
#![allow(dead_code, unreachable_pub, reason = "only the decoders of these files are used here")]

#[path = "../../../node/src/net/sync/buffer.rs"]
mod buffer;
#[path = "../../../node/src/net/sync/codec.rs"]
mod codec;
#[path = "../../../node/src/net/sync/long_reads.rs"]
mod long_reads;
mod targets;

pub use targets::{Target, rewritten_greeting, target};
