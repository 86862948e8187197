//! Linked and copied profiles.

use std::fs;

use serde_json::Value;

use super::{
    command::command,
    wait::{ask_until, wait_event},
};
use crate::{Chat, Launch, PATIENCE};

pub fn wait_clone(chat: &Chat) -> String {
    let warning = chat.wait_for("the warning", PATIENCE, |event| event["code"] == "clone");
    assert!(warning["message"].as_str().unwrap().contains("distchat retire"), "{warning}");
    let list = chat.ask("/devices", "devices");
    let clone = list["devices"].as_array().unwrap().iter().find(|device| device["kind"] == "clone").unwrap();
    clone["id"].as_str().unwrap()[..8].to_owned()
}

/// Starts `distchat link`, and returns it with its code.
pub fn offer(old: &Launch, options: &[&str]) -> (Chat, String) {
    let offering = Chat::start(command(old, &["link"]).options(options));
    let code = wait_event(&offering, "link_code")["code"].as_str().unwrap().to_owned();
    assert_eq!(offering.events()[0]["code"], code, "the first object has the code");
    (offering, code)
}

/// Makes a profile a device of another one's user.
pub fn link(old: &Launch, new: &Launch) {
    let (mut offering, code) = offer(old, &["--yes"]);
    let mut linking = Chat::start(command(new, &["link", &code]));
    linking.close_input();
    wait_event(&linking, "linked");
    assert_eq!(linking.events()[0]["event"], "linked");
    // It then copies every room, and a test may have a hundred.
    assert!(linking.wait_exit(5 * PATIENCE).success(), "{}", linking.report());
    assert!(offering.wait_exit(PATIENCE).success(), "{}", offering.report());
}

/// Waits until a chat's contact with this key has a standing.
pub fn wait_standing(chat: &Chat, author: &str, standing: &str) {
    let is_it = |contact: &Value| contact["author"] == author && contact["standing"] == standing;
    ask_until(chat, "/contacts", "contacts", |list| list["contacts"].as_array().unwrap().iter().any(is_it));
}

/// Copies a profile that is not running, as a disk image would.
pub fn copy_profile(from: &Launch, to: &Launch) {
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
