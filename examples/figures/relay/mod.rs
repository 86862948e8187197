//! Private rooms across a virtual internet, with the real relay. Baselines are plain sockets on the same path.
//!
//! A *site* is a LAN behind a NAT. A *punch* replaces a circuit with a direct connection through both NATs.

mod chat;
mod deposit;
mod file;
mod idle;
mod raw;

use std::path::Path;

use anyhow::{Error, Result, bail};
use distchat_tests::{Chat, Internet, Relay, binary, skip};

/// The rows that `relay` stands for.
pub(crate) const ROWS: [&str; 7] =
    ["relay-accept", "relay-message", "relay-file", "relay-files", "relay-idle", "relay-team", "relay-roam"];

/// The one slow link of each network.
const KILOBITS: u64 = 100_000;
const ROUND_TRIP_MS: u64 = 50;

pub(crate) fn run(row: &str, scratch: &Path) -> Result<()> {
    skip::namespaces_available().map_err(Error::msg)?;
    // This may build the program, which must not be timed.
    binary::distchat();
    match row {
        "relay-accept" => chat::accept(),
        "relay-message" => chat::message(),
        "relay-file" => file::run(scratch),
        "relay-files" => deposit::run(scratch),
        "relay-idle" => idle::run(),
        "relay-team" => idle::team(),
        "relay-roam" => chat::roam(),
        other => bail!("{other} is no row"),
    }
}

/// Starts a chat on each of the first two hosts, and waits until they share a room by this route.
fn pair(net: &Internet, relay: &Relay, route: &str) -> [Chat; 2] {
    let [ann, bob] = [(0, "ann"), (1, "bob")].map(|(host, name)| net.host(host).chat(name).start());
    relay.team(&[&ann, &bob]);
    ann.wait_route(&bob, route);
    bob.wait_route(&ann, route);
    [ann, bob]
}
