//! Files that wait at the relay. Once the team is made, only one profile runs at a time, unless a test says otherwise.

mod faults;
mod limits;
pub(super) mod relay;
mod rooms;
mod screens;

use std::fs;

use distchat_tests::{
    Chat, Launch, Machine,
    helpers::{
        command::{assert_has, attempt, run_plain},
        files::get,
        team::{GENERAL, create_team},
        wait::eventually,
    },
};
use serde_json::Value;

pub(super) const MB: usize = 1_000_000;
pub(super) const STAY_ONLINE: &str = "stay online";
/// A word that is all over each file.
const PLAINTEXT: &str = "zqplaintext";

pub(super) struct Sample {
    pub(super) name: &'static str,
    pub(super) content: Vec<u8>,
}

impl Sample {
    pub(super) fn new(name: &'static str, size: usize) -> Self {
        let phrase = format!("{PLAINTEXT} of {name}\n");
        let mut content = phrase.repeat(size.div_ceil(phrase.len())).into_bytes();
        content.truncate(size);
        Self { name, content }
    }

    /// Writes the file beside a profile, and returns its path.
    pub(super) fn write(&self, sender: &Launch) -> String {
        let path = sender.profile_dir().with_file_name(self.name);
        fs::write(&path, &self.content).unwrap();
        path.to_str().unwrap().to_owned()
    }

    /// Runs `share`, and returns what the sender is told.
    #[track_caller]
    pub(super) fn share(&self, sender: &Launch, room: &str) -> String {
        run_plain(sender, &["share", room, &self.write(sender)], "", 0)
    }

    /// Runs `share`, which must fail because the file stays on this computer.
    #[track_caller]
    pub(super) fn share_in_vain(&self, sender: &Launch, room: &str) -> String {
        run_plain(sender, &["share", room, &self.write(sender)], "", 7)
    }

    /// Runs `share`, which must say that the relay has the file.
    #[track_caller]
    pub(super) fn deposit(&self, sender: &Launch, room: &str) {
        assert_has(&self.share(sender, room), &format!("{} is safe at the relay", self.name));
    }

    /// Starts a chat that shares the file in `acme/general`, and waits until the relay has at least `bytes` of it.
    pub(super) fn begin_deposit(&self, sender: &Launch, bytes: usize) -> Chat {
        let chat = sender.clone().room(GENERAL).start();
        chat.send(&format!("/share {}", self.write(sender)));
        self.wait_listed(sender, GENERAL, |file| file["relay"]["done"].as_u64() >= Some(bytes as u64));
        chat
    }

    /// Waits until a running profile lists the file as wanted.
    #[track_caller]
    pub(super) fn wait_listed(&self, member: &Launch, room: &str, wanted: impl Fn(&Value) -> bool) {
        eventually(&format!("{room} lists {} as wanted", self.name), || {
            let Some(line) = attempt(member, &["files", room]).stdout.pop() else { return false };
            let list: Value = serde_json::from_str(&line).unwrap();
            let Some(files) = list["files"].as_array() else { return false };
            files.iter().any(|file| file["name"] == self.name && wanted(file))
        });
    }

    /// Waits until a running sender says this about the file in `acme/general` and the relay.
    #[track_caller]
    pub(super) fn wait_relay(&self, sender: &Launch, field: &str, value: &str) {
        self.wait_listed(sender, GENERAL, |file| file["relay"][field] == value);
    }

    /// Lets the sender be online until the relay has the file.
    #[track_caller]
    pub(super) fn finish_deposit(&self, sender: &Launch) {
        let mut chat = sender.clone().start();
        self.wait_relay(sender, "state", "deposited");
        chat.kill9();
    }

    /// Runs `get`, and checks the content.
    #[track_caller]
    pub(super) fn fetch(&self, reader: &Launch, room: &str) {
        let saved = get(reader, room, self.name);
        assert!(saved == self.content, "{} differs", self.name);
    }

    /// Like [`Self::fetch`], beside a chat, which may first have to learn of the room.
    #[track_caller]
    pub(super) fn fetch_with_chat(&self, reader: &Launch, room: &str) {
        let mut chat = reader.clone().start();
        self.wait_listed(reader, room, |_| true);
        self.fetch(reader, room);
        chat.stop();
    }
}

pub(super) fn server() -> Launch {
    Machine::loopback().chat("relay")
}

/// Lets the first person create `acme` with a relay, and the others join. All are offline afterwards.
pub(super) fn offline_team<const N: usize>(address: &str, people: [Launch; N]) -> [Launch; N] {
    let mut chats = people.clone().map(Launch::start);
    create_team(&chats.each_ref(), &format!("--via {address}"));
    for chat in &mut chats {
        chat.stop();
    }
    people
}
