//! What waits for others at a relay or in an envelope is taken back, and nothing else is lost.

use std::collections::BTreeSet;

use distchat_tests::{
    Launch, Machine,
    helpers::{
        command::{patient, run},
        devices::link,
        disk::files_below,
        relay::{LocalRelay, remote},
        team::{GENERAL, create_remote_team, fetch},
    },
};
use rusqlite::Connection;

use super::{SECRET, assert_erased, send};

/// Sealed items are as long as their content. So only one that has this text is so long.
fn long_secret() -> String {
    format!("{SECRET} {}", "x".repeat(LONG))
}
const LONG: usize = 12_000;

/// Returns the relay's items that are long enough to have the text.
fn long_items(relay: &LocalRelay) -> BTreeSet<i64> {
    let files = files_below(relay.machine.directory());
    let mailbox = Connection::open(files.iter().find(|file| file.ends_with("mailbox.db")).unwrap()).unwrap();
    let mut query = mailbox.prepare("SELECT position FROM item WHERE length(sealed) > ?").unwrap();
    query.query_map([LONG as i64], |row| row.get(0)).unwrap().map(Result::unwrap).collect()
}

/// Whether the history has a message that is long enough to be an envelope with the text.
fn has_long_message(launch: &Launch) -> bool {
    let history = Connection::open(launch.profile_dir().join("history.sqlite3")).unwrap();
    history.prepare("SELECT 1 FROM message WHERE length(bytes) > ?").unwrap().exists([LONG as i64]).unwrap()
}

fn team<const N: usize>(relay: &LocalRelay, owner: &Launch, names: [&str; N]) -> [Launch; N] {
    let colleagues = names.map(|name| patient(&remote(name)));
    create_remote_team(&relay.address, owner, &colleagues.each_ref());
    colleagues
}

#[test]
fn relay_gives_the_rest_of_the_day_but_not_the_text() {
    let relay = LocalRelay::start();
    let ann = patient(&remote("ann"));
    let [bob] = team(&relay, &ann, ["bob"]);
    send(&ann, GENERAL, "before");
    let id = send(&ann, GENERAL, &long_secret());
    send(&ann, GENERAL, "after");
    assert_eq!(long_items(&relay).len(), 1);

    run(&ann, &["delete", GENERAL, "--id", &id]);
    assert_eq!(long_items(&relay), BTreeSet::new());
    assert_eq!(fetch(&bob, GENERAL), ["before", "", "after"]);
    assert_erased(&bob);
}

#[test]
#[ignore = "slow"]
fn direct_message_leaves_envelopes_and_the_devices_mailbox() {
    let relay = LocalRelay::start();
    let home = Machine::loopback();
    let desktop = patient(&home.chat("ann").nick("ann"));
    let laptop = patient(&home.chat("laptop"));
    let [bob, cyd] = team(&relay, &desktop, ["bob", "cyd"]);
    link(&desktop, &laptop);
    let lines = format!("before\n{}\nafter\n", long_secret());
    let sent = desktop.clone().options(["send", "dm/bob", "--lines"]).run(lines.as_bytes());
    assert_eq!(sent.code, Some(0), "{sent:?}");
    fetch(&cyd, GENERAL);
    assert!(has_long_message(&cyd), "cyd carries the envelope");

    let id = run(&desktop, &["history", "dm/bob"])[1]["id"].as_str().unwrap().to_owned();
    run(&desktop, &["delete", "dm/bob", "--id", &id]);
    assert_eq!(long_items(&relay), BTreeSet::new());
    fetch(&cyd, GENERAL);
    assert_eq!(fetch(&bob, "dm/ann"), ["before", "", "after"]);
    assert_eq!(fetch(&laptop, "dm/bob"), ["before", "", "after"]);
    for launch in [&desktop, &laptop, &bob, &cyd] {
        assert!(!has_long_message(launch), "{:?}", launch.profile_dir());
        assert_erased(launch);
    }
}

#[test]
#[ignore = "slow"]
fn device_that_erases_anothers_envelope_sends_the_rest_of_it() {
    let relay = LocalRelay::start();
    let home = Machine::loopback();
    let desktop = patient(&home.chat("ann").nick("ann"));
    let laptop = patient(&home.chat("laptop"));
    let [bob] = team(&relay, &desktop, ["bob"]);
    link(&desktop, &laptop);
    let lines = format!("before\n{}\nafter\n", long_secret());
    let sent = desktop.clone().options(["send", "dm/bob", "--lines"]).run(lines.as_bytes());
    assert_eq!(sent.code, Some(0), "{sent:?}");
    fetch(&laptop, GENERAL);
    fetch(&laptop, "dm/bob");

    let id = run(&laptop, &["history", "dm/bob"])[1]["id"].as_str().unwrap().to_owned();
    run(&laptop, &["delete", "dm/bob", "--id", &id]);
    assert_eq!(long_items(&relay), BTreeSet::new());
    assert_eq!(fetch(&bob, "dm/ann"), ["before", "", "after"]);
    assert_erased(&bob);
}

#[test]
#[ignore = "slow"]
fn devices_that_revise_apart_erase_what_the_other_has_written() {
    let relay = LocalRelay::start();
    let home = Machine::loopback();
    let desktop = patient(&home.chat("ann").nick("ann"));
    let laptop = patient(&home.chat("laptop"));
    let [bob] = team(&relay, &desktop, ["bob"]);
    link(&desktop, &laptop);
    let id = send(&desktop, GENERAL, "a draft");
    fetch(&laptop, GENERAL);

    // With `--id`, the laptop does not look for mail before it deletes.
    run(&desktop, &["edit", GENERAL, "--id", &id, &long_secret()]);
    run(&laptop, &["delete", GENERAL, "--id", &id]);
    for launch in [&laptop, &desktop, &bob] {
        assert_eq!(fetch(launch, GENERAL), [""]);
    }
    assert_eq!(long_items(&relay), BTreeSet::new());
    for launch in [&laptop, &desktop, &bob] {
        assert_erased(launch);
    }
}
