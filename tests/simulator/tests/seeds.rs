//! The fixed seeds, which every change must pass.
#![allow(clippy::unwrap_used, clippy::panic, reason = "a test reports by panicking")]

mod hall;

use std::{thread::available_parallelism, time::Duration};

use distchat_simulator::{Batch, SimLink, scenario::catch_up};

#[test]
fn a_thousand_runs_keep_every_promise_and_every_fault_hits() {
    let threads = available_parallelism().map_or(1, usize::from);
    let batch = Batch::run(0..1000, threads, &|_| {}).unwrap_or_else(|failure| panic!("{failure}"));
    assert_eq!(batch.runs, 1000);
    assert_eq!(batch.missed(), [], "a fault that never hit has proven nothing");
}

/// A history that takes some `seconds` on this link, if it is not too long to write.
fn history(bits_per_second: u64, seconds: u64) -> usize {
    (bits_per_second * seconds / 8 / 150).min(40_000) as usize
}

#[test]
#[ignore = "slow"]
fn slow_link_catches_up_at_its_rate() {
    for (bits_per_second, joiners) in [(64_000, 1), (64_000, 10), (1_000_000, 1), (1_000_000, 10), (10_000_000, 10)] {
        for round_trip in [0, 50, 300].map(Duration::from_millis) {
            let link = SimLink { bits_per_second, round_trip };
            let run = catch_up(link, joiners, history(bits_per_second, 60 / joiners as u64).max(1000)).unwrap();
            assert!(run.share >= 0.85, "{link:?}, {joiners} joiners: {run:?}");
            if (bits_per_second, joiners) == (1_000_000, 1) {
                assert!(run.live > Duration::ZERO && run.live < Duration::from_secs(1), "{link:?}: {run:?}");
            }
        }
    }
}

#[test]
fn short_history_passes_a_crowded_slow_link_once() {
    for messages in [100, 300, 500] {
        let run = catch_up(SimLink { bits_per_second: 64_000, round_trip: Duration::ZERO }, 10, messages).unwrap();
        assert!(run.share >= 0.8, "{messages} messages: {run:?}");
    }
}
