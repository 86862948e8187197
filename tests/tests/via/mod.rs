//! Running a relay, and choosing one for a room, in every front end.

mod chats;
mod commands;
mod doctor;
mod files;
mod invitations;
mod serving;

use distchat_tests::{Chat, Finished, Launch, Machine, is};
use serde_json::Value;

use crate::private::{run, wait_event};

/// A running `distchat relay` on loopback.
pub(crate) struct Relay {
    process: Chat,
    pub(crate) address: String,
    pub(crate) machine: Machine,
}

impl Relay {
    pub(crate) fn start() -> Self {
        Self::with(&[])
    }

    fn with(options: &[&str]) -> Self {
        let machine = Machine::loopback();
        let process = Chat::start(machine.chat("relay").options(["relay", "--public", "127.0.0.1"]).options(options));
        Self { address: text(&wait_event(&process, "relay")["address"]), process, machine }
    }

    fn place(&self) -> &str {
        let (place, _) = self.address.rsplit_once(':').unwrap();
        place
    }

    /// The part of the address that has the token.
    fn secret(&self) -> &str {
        &self.address[self.address.len() - 30..self.address.len() - 5]
    }

    fn new_token(&self) -> String {
        text(&run(&self.machine.chat("relay"), &["relay", "--new-token"])[0]["address"])
    }

    /// Makes `p/team`, and returns its invitation.
    pub(crate) fn team(&self, launch: &Launch) -> String {
        assert_eq!(
            first_of_kind(&run(launch, &["private", "team", "--via", &self.address]), "via")["state"],
            "connected"
        );
        invitation(launch)
    }
}

/// Returns a person on a machine of their own, who meets others only through a relay.
pub(crate) fn remote(name: &str) -> Launch {
    Machine::loopback().chat(name).nick(name)
}

fn invitation(launch: &Launch) -> String {
    text(&run(launch, &["invite", "p/team"])[0]["invitation"])
}

fn text(value: &Value) -> String {
    value.as_str().unwrap().to_owned()
}

/// Returns the first object of this kind, which must be there.
#[track_caller]
pub(crate) fn first_of_kind(objects: &[Value], kind: &str) -> Value {
    let Some(object) = objects.iter().find(|object| is(object, kind)) else { panic!("no {kind} in {objects:#?}") };
    object.clone()
}

/// Runs a command as a person does, checks its exit code, and returns all that it says.
#[track_caller]
pub(crate) fn run_plain(launch: &Launch, command: &[&str], input: &str, exit: i32) -> String {
    let Finished { code, stdout, stderr } =
        launch.clone().without_rooms().plain().options(command).run(input.as_bytes());
    let said = [stdout, stderr].concat().join("\n");
    assert_eq!(code, Some(exit), "{said}");
    said
}

#[track_caller]
pub(crate) fn assert_has(text: &str, part: &str) {
    assert!(text.contains(part), "no {part:?} in {text:?}");
}
