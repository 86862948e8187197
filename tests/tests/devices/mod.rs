//! One person with several devices, with the real program on a virtual LAN.

mod clones;
mod front_ends;
mod linking;
mod relayed;
mod retiring;
mod sharing;

use distchat_tests::Finished;

#[track_caller]
fn assert_fails(finished: &Finished, code: i32, words: &str) {
    assert_eq!(finished.code, Some(code), "{finished:?}");
    assert!(finished.stderr.concat().contains(words), "{finished:?}");
}
