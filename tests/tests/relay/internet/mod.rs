//! Private rooms across the internet: the real program and its relay, behind NAT routers.

mod hosts;
mod mailbox;
mod offices;
mod punching;
mod removal;
mod roaming;
mod secrecy;

use std::fs;

use distchat_tests::{Chat, Internet, Launch, PATIENCE, Relay, helpers::command::run, is};
use rusqlite::Connection;
use serde_json::Value;

/// Starts a chat on each of the first two hosts, both in `p/team`.
fn pair(net: &Internet, relay: &Relay) -> (Chat, Chat) {
    let ann = net.host(0).chat("ann").start();
    let bob = net.host(1).chat("bob").start();
    relay.team(&[&ann, &bob]);
    (ann, bob)
}

fn wait_routes(one: &Chat, other: &Chat, route: &str) {
    one.wait_route(other, route);
    other.wait_route(one, route);
}

fn wait_warning(chat: &Chat, code: &str) {
    chat.wait_for(code, PATIENCE, |event| event["code"] == code);
}

/// Checks that a direct message passes each way.
fn converse(one: &Chat, other: &Chat, about: &str) {
    for (from, to, text) in [(one, other, format!("{about}?")), (other, one, format!("{about}!"))] {
        from.send(&format!("/msg {} {text}", to.author()));
        to.wait_text(&text);
    }
}

/// Checks that a file passes in the conversation of the two.
fn pass_file(from: &Chat, to: &Chat, name: &str, content: &[u8]) {
    let source = from.launch().profile_dir().with_file_name(name);
    let saved = to.launch().profile_dir().with_file_name("saved");
    fs::write(&source, content).unwrap();
    run(from.launch(), &["share", &format!("dm/{}", to.author()), source.to_str().unwrap()]);
    to.wait_for(name, PATIENCE, |event| is(event, "file") && event["name"] == name);
    run(to.launch(), &["get", &format!("dm/{}", from.author()), name, "-o", saved.to_str().unwrap()]);
    assert!(fs::read(saved).unwrap() == content, "{name} has changed on its way");
}

/// Runs the doctor, and returns its finding with this code.
fn finding(launch: &Launch, code: &str) -> Option<Value> {
    // Without an address to test, it would listen for neighbours for half a minute. Nobody is at this one.
    let finished = launch.clone().without_rooms().options(["doctor", "127.0.0.1:9"]).run(b"");
    // Shown if the test fails.
    eprintln!("{finished:#?}");
    finished.stdout.iter().map(|line| serde_json::from_str::<Value>(line).unwrap()).find(|found| found["code"] == code)
}

/// Opens the mailbox of a stopped relay.
fn database(relay: &Relay) -> Connection {
    Connection::open(relay.files().iter().find(|file| file.ends_with("mailbox.db")).unwrap()).unwrap()
}

fn items(relay: &Relay) -> i64 {
    database(relay).query_row("SELECT count(*) FROM item", [], |row| row.get(0)).unwrap()
}
