//! Removing somebody from a private room. Ann removes Eve from `p/team`, and Bob stays.

mod devices;
mod earlier_rooms;
mod following;
mod interrupted;
mod refusing;
mod retiring;

use distchat_tests::{Launch, helpers::command::whole_history};

/// Returns the texts that `p/team` shows, with those of its earlier rooms.
fn shown(launch: &Launch) -> Vec<String> {
    whole_history(launch, "p/team").iter().map(|line| line["text"].as_str().unwrap().to_owned()).collect()
}
