//! A deleted or edited text leaves every disk, and does not come back.

mod disks;
mod mail;
mod returning;

use distchat_tests::{
    Launch,
    helpers::{
        command::{run, string_of},
        disk::is_on_disk,
        wait::eventually,
    },
};

/// One word in lower case, so that the search index has the same bytes.
const SECRET: &str = "qzhunter2password";

/// Posts a text, and returns its id.
#[track_caller]
fn send(launch: &Launch, room: &str, text: &str) -> String {
    string_of(&run(launch, &["send", room, text])[0]["id"])
}

#[track_caller]
fn wait_erased(launch: &Launch) {
    eventually(&format!("{:?} has no byte of the text", launch.profile_dir()), || !is_on_disk(launch, SECRET));
}

/// Checks a profile whose program has ended.
#[track_caller]
fn assert_erased(launch: &Launch) {
    assert!(!is_on_disk(launch, SECRET), "{:?} has the text", launch.profile_dir());
    run(launch, &["verify"]);
}
