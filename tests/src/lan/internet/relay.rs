//! `distchat relay` on the server of an [`Internet`].

use std::{
    fs,
    path::{Path, PathBuf},
    time::{Duration, Instant},
};

use super::Internet;
use crate::{Chat, PATIENCE};

/// A running relay. Dropping it kills it.
pub struct Relay {
    /// The program.
    pub process: Chat,
    /// What it printed at its first start, for `--via`.
    pub address: String,
    directory: PathBuf,
}

impl Internet {
    /// Starts a relay with these further options, and waits for its address.
    pub fn relay(&self, options: &[&str]) -> Relay {
        let server = self.host(self.server());
        let launch = server.chat("server").options(["relay", "--public", &self.server_address()]).options(options);
        let process = Chat::start(launch);
        Relay { address: address(&process), process, directory: server.directory().to_owned() }
    }
}

impl Relay {
    /// Starts it again, and checks that its address is the same. Kills it first if it is running.
    pub fn restart(&mut self) {
        self.process.begin_again();
        assert_eq!(address(&self.process), self.address, "a restart has changed the relay's address");
    }

    /// Like [`Relay::restart`], with a clock that is wrong by `offset`, such as `+40d`.
    pub fn restart_at(&mut self, offset: &str) {
        self.process.kill9();
        self.process = Chat::start(self.process.launch().clone().clock(offset));
        assert_eq!(address(&self.process), self.address, "a restart has changed the relay's address");
    }

    /// Returns all files on its machine.
    pub fn files(&self) -> Vec<PathBuf> {
        files(&self.directory)
    }

    /// Creates `p/team` with this relay on the first chat, and lets the others accept it. Returns the invitation.
    pub fn team(&self, chats: &[&Chat]) -> String {
        chats[0].ask(&format!("/private team --via {}", self.address), "joined");
        let inviting = Chat::start(chats[0].launch().clone().without_rooms().options(["invite", "p/team"]));
        let invitation = first(&inviting, "invitation");
        for chat in &chats[1..] {
            chat.ask(&format!("/accept {invitation}"), "joined");
        }
        invitation
    }
}

impl Chat {
    /// Waits until `/peers` shows the other chat with this route: `direct` or `relayed`.
    pub fn wait_route(&self, other: &Self, route: &str) {
        let author = other.author();
        let start = Instant::now();
        let is_wanted = |peer: &serde_json::Value| peer["author"] == author && peer["route"] == route;
        while !self.ask("/peers", "peers")["peers"].as_array().expect("a list").iter().any(is_wanted) {
            if start.elapsed() > PATIENCE {
                self.fail(&format!("its route to this peer is never {route}:{}", other.report()));
            }
            self.pause(self.mark(), Duration::from_millis(200));
        }
    }
}

fn address(relay: &Chat) -> String {
    first(relay, "address")
}

/// Returns a field of the first object that a program prints.
fn first(program: &Chat, field: &str) -> String {
    let object = program.wait_for(field, PATIENCE, |_| true);
    object[field].as_str().unwrap_or_else(|| program.fail(&format!("its first object has no {field}"))).to_owned()
}

fn files(folder: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(folder).expect("the folder exists").flatten().map(|entry| entry.path());
    entries
        .flat_map(|path| if path.is_dir() { files(&path) } else { vec![path] })
        .filter(|path| path.is_file())
        .collect()
}
