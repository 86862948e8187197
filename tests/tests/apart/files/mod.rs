//! Files that wait at the relay. Once the team is made, only one profile runs at a time, unless a test says otherwise.

mod faults;
mod limits;
pub(crate) mod relay;
mod rooms;

use std::fs;

use distchat_tests::{Chat, Launch, Machine};
use serde_json::Value;

use crate::{
    common::eventually,
    team::{GENERAL, create_team},
    via::{assert_has, run_plain},
    years::{attempt, get},
};

pub(crate) const MB: usize = 1_000_000;
pub(crate) const STAY_ONLINE: &str = "stay online";
/// A word that is all over each file.
const PLAINTEXT: &str = "zqplaintext";

pub(crate) struct Sample {
    name: &'static str,
    content: Vec<u8>,
}

impl Sample {
    pub(crate) fn new(name: &'static str, size: usize) -> Self {
        let phrase = format!("{PLAINTEXT} of {name}\n");
        let mut content = phrase.repeat(size.div_ceil(phrase.len())).into_bytes();
        content.truncate(size);
        Self { name, content }
    }

    /// Writes the file beside a profile, and returns its path.
    fn write(&self, sender: &Launch) -> String {
        let path = sender.profile_dir().with_file_name(self.name);
        fs::write(&path, &self.content).unwrap();
        path.to_str().unwrap().to_owned()
    }

    /// Runs `share`, and returns what the sender is told.
    #[track_caller]
    pub(crate) fn share(&self, sender: &Launch, room: &str) -> String {
        run_plain(sender, &["share", room, &self.write(sender)], "", 0)
    }

    /// Runs `share`, which must say that the relay has the file.
    #[track_caller]
    pub(crate) fn deposit(&self, sender: &Launch, room: &str) {
        assert_has(&self.share(sender, room), &format!("{} is safe at the relay", self.name));
    }

    /// Starts a chat that shares the file in `acme/general`, and waits until the relay has at least `bytes` of it.
    fn begin_deposit(&self, sender: &Launch, bytes: usize) -> Chat {
        let chat = sender.clone().room(GENERAL).start();
        chat.send(&format!("/share {}", self.write(sender)));
        self.wait_listed(sender, GENERAL, |file| file["relay"]["done"].as_u64() >= Some(bytes as u64));
        chat
    }

    /// Waits until a running profile lists the file as wanted.
    #[track_caller]
    fn wait_listed(&self, member: &Launch, room: &str, wanted: impl Fn(&Value) -> bool) {
        eventually(&format!("{room} lists {} as wanted", self.name), || {
            let Some(line) = attempt(member, &["files", room]).stdout.pop() else { return false };
            let list: Value = serde_json::from_str(&line).unwrap();
            let Some(files) = list["files"].as_array() else { return false };
            files.iter().any(|file| file["name"] == self.name && wanted(file))
        });
    }

    /// Waits until a running sender says this about the file in `acme/general` and the relay.
    #[track_caller]
    pub(crate) fn wait_relay(&self, sender: &Launch, field: &str, value: &str) {
        self.wait_listed(sender, GENERAL, |file| file["relay"][field] == value);
    }

    /// Lets the sender be online until the relay has the file.
    #[track_caller]
    pub(crate) fn finish_deposit(&self, sender: &Launch) {
        let mut chat = sender.clone().start();
        self.wait_relay(sender, "state", "deposited");
        chat.kill9();
    }

    /// Runs `get`, and checks the content.
    #[track_caller]
    pub(crate) fn fetch(&self, reader: &Launch, room: &str) {
        let saved = get(reader, room, self.name);
        assert!(saved == self.content, "{} differs", self.name);
    }

    /// Like [`Self::fetch`], beside a chat, which may first have to learn of the room.
    #[track_caller]
    pub(crate) fn fetch_with_chat(&self, reader: &Launch, room: &str) {
        let mut chat = reader.clone().start();
        self.wait_listed(reader, room, |_| true);
        self.fetch(reader, room);
        chat.stop();
    }
}

pub(crate) fn server() -> Launch {
    Machine::loopback().chat("relay")
}

/// Lets the first person create `acme` with a relay, and the others join. All are offline afterwards.
pub(crate) fn offline_team<const N: usize>(address: &str, people: [Launch; N]) -> [Launch; N] {
    let mut chats = people.clone().map(Launch::start);
    create_team(&chats.each_ref(), &format!("--via {address}"));
    for chat in &mut chats {
        chat.stop();
    }
    people
}
