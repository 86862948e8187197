//! One person with several devices, with the real program on a virtual LAN.

pub(crate) mod clones;
mod front_ends;
mod linking;
mod retiring;
mod sharing;

use std::fs;

use distchat_tests::{Chat, Finished, Launch, PATIENCE};
use serde_json::Value;

use crate::{common::ask_until, private::wait_event};

fn command(launch: &Launch, words: &[&str]) -> Launch {
    launch.clone().without_rooms().options(words)
}

/// Starts `distchat link`, and returns it with its code.
pub(crate) fn offer(old: &Launch, options: &[&str]) -> (Chat, String) {
    let offering = Chat::start(command(old, &["link"]).options(options));
    let code = wait_event(&offering, "link_code")["code"].as_str().unwrap().to_owned();
    assert_eq!(offering.events()[0]["code"], code, "the first object has the code");
    (offering, code)
}

/// Makes a profile a device of another one's user.
pub(crate) fn link(old: &Launch, new: &Launch) {
    let (mut offering, code) = offer(old, &["--yes"]);
    let mut linking = Chat::start(command(new, &["link", &code]));
    linking.close_input();
    wait_event(&linking, "linked");
    assert_eq!(linking.events()[0]["event"], "linked");
    // It then copies every room, and a test may have a hundred.
    assert!(linking.wait_exit(5 * PATIENCE).success(), "{}", linking.report());
    assert!(offering.wait_exit(PATIENCE).success(), "{}", offering.report());
}

#[track_caller]
fn assert_fails(finished: &Finished, code: i32, words: &str) {
    assert_eq!(finished.code, Some(code), "{finished:?}");
    assert!(finished.stderr.concat().contains(words), "{finished:?}");
}

/// Waits until a chat's contact with this key has a standing.
pub(crate) fn wait_standing(chat: &Chat, author: &str, standing: &str) {
    let is_it = |contact: &Value| contact["author"] == author && contact["standing"] == standing;
    ask_until(chat, "/contacts", "contacts", |list| list["contacts"].as_array().unwrap().iter().any(is_it));
}

pub(crate) fn wait_open(chat: &Chat, room: &str) {
    ask_until(chat, "/rooms", "rooms", |list| {
        list["rooms"].as_array().unwrap().iter().any(|open| open["room"] == room)
    });
}

/// Copies a profile that is not running, as a disk image would.
pub(crate) fn copy_profile(from: &Launch, to: &Launch) {
    let from = from.profile_dir();
    let to = to.profile_dir();
    fs::create_dir_all(&to).unwrap();
    fs::set_permissions(&to, from.metadata().unwrap().permissions()).unwrap();
    for entry in fs::read_dir(from).unwrap() {
        let entry = entry.unwrap();
        if entry.file_type().unwrap().is_file() {
            fs::copy(entry.path(), to.join(entry.file_name())).unwrap();
        }
    }
}
