//! Property tests of the laws that every room obeys, checked against definitions that are as simple as possible.
//!
//! - `merging`: the same messages make the same room in any order, repetition and batching; a room is restored from
//!   what it committed; fingerprints are equal exactly when the sets are; branches converge
//! - `authenticity`: the accepted set is the least fixpoint of signatures and vouching
//! - `erasing`: only its author erases a text, in any order; equal fingerprints mean equal texts
//! - `zip215`: how signatures are verified
//! - `encoding`: a message has exactly one encoding, and any other bytes are another message or none
//! - `malformed`: CBOR that is not well-formed or not deterministic by RFC 8949 is refused wherever it occurs
//! - `writing`: what a correct writer signs, whatever its clock says
//! - `wire`: frames survive encoding and decoding, and arbitrary bytes cause an error at worst
//! - `history` and `model`: the generated test data, and the definitions

use proptest::test_runner::Config;

mod authenticity;
mod encoding;
mod erasing;
mod history;
mod malformed;
mod merging;
mod model;
mod wire;
mod writing;
mod zip215;

/// A configuration with this many cases. Failures are printed, and no file is written beside the sources.
pub fn cases(cases: u32) -> Config {
    Config { failure_persistence: None, ..Config::with_cases(cases) }
}
