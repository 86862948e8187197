//! A relay on loopback, and people who meet only through it.

use super::{
    command::{first_of_kind, run, string_of},
    private::invitation,
    wait::wait_event,
};
use crate::{Chat, Launch, Machine};

/// A running `distchat relay` on loopback.
pub struct LocalRelay {
    pub process: Chat,
    pub address: String,
    pub machine: Machine,
}

impl LocalRelay {
    pub fn start() -> Self {
        Self::with(&[])
    }

    pub fn with(options: &[&str]) -> Self {
        let machine = Machine::loopback();
        let process = Chat::start(machine.chat("relay").options(["relay", "--public", "127.0.0.1"]).options(options));
        Self { address: string_of(&wait_event(&process, "relay")["address"]), process, machine }
    }

    pub fn place(&self) -> &str {
        let (place, _) = self.address.rsplit_once(':').unwrap();
        place
    }

    /// The part of the address that has the token.
    pub fn secret(&self) -> &str {
        &self.address[self.address.len() - 30..self.address.len() - 5]
    }

    pub fn new_token(&self) -> String {
        string_of(&run(&self.machine.chat("relay"), &["relay", "--new-token"])[0]["address"])
    }

    /// Makes `p/team`, and returns its invitation.
    pub fn team(&self, launch: &Launch) -> String {
        assert_eq!(
            first_of_kind(&run(launch, &["private", "team", "--via", &self.address]), "via")["state"],
            "connected"
        );
        invitation(launch)
    }
}

/// Returns a person on a machine of their own, who meets others only through a relay.
pub fn remote(name: &str) -> Launch {
    Machine::loopback().chat(name).nick(name)
}
