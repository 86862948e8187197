//! Removals, devices, relays and backups in combination. Ann removes Eve from `p/team`, and Bob stays.

mod devices;
mod relays;
mod removal;
mod retiring;

use distchat_tests::{Chat, Launch};

use crate::{private::wait_event, years::whole_history};

/// Lets Ann remove Eve, and Bob follow.
fn remove_eve(ann: &Chat, bob: &Chat) {
    ann.ask("/remove eve yes", "moved");
    wait_event(bob, "invited");
    bob.ask("/accept", "joined");
    crate::common::talk(ann, bob, "without eve");
}

/// Returns the texts that `p/team` shows, with those of its earlier rooms.
fn shown(launch: &Launch) -> Vec<String> {
    whole_history(launch, "p/team").iter().map(|line| line["text"].as_str().unwrap().to_owned()).collect()
}

fn has(texts: &[String], text: &str) -> bool {
    texts.iter().any(|candidate| candidate == text)
}
