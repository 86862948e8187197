//! The daemon's notifications on a desktop that is late, or missing.

use std::{env, fs, process::Command};

use distchat_tests::{Machine, PATIENCE};
use serde_json::json;

use super::{ask, wait_lines};
use crate::private::greet;

/// Stands for `notify-send`. It fails until the file `ready` exists. Its first call lasts until the file `go` does.
const LATE_DESKTOP: &str = r#"#!/bin/sh
cd "${0%/*}"
if [ -e ready ]; then echo "$3" >> shown; exit 0; fi
echo "$3" >> refused
while [ ! -e go ] && kill -0 $PPID; do sleep 0.05; done
exit 1
"#;

#[test]
#[ignore = "slow"]
fn late_desktop_shows_once_what_is_still_unread() {
    let machine = Machine::loopback();
    let file = |name: &str| machine.directory().join(name);
    // A shell writes the stand-in: a file that a child of another test has open for writing cannot be executed.
    let mut write = Command::new("sh");
    write.args(["-c", "printf %s \"$0\" > notify-send && chmod +x notify-send", LATE_DESKTOP]);
    assert!(write.current_dir(machine.directory()).status().unwrap().success());
    let path = format!("{}:{}", machine.directory().display(), env::var("PATH").unwrap());
    let command = format!("cat >> {:?}", file("events"));
    let launch = machine.chat("ann").env("PATH", &path).env("DISTCHAT_NOTIFY_COMMAND", &command);
    let _daemon = launch.clone().options(["daemon"]).start();
    let ann = launch.clone().room("general").start();
    let [bob, cem] = ["bob", "cem"].map(|name| machine.chat(name).room("general").start());
    greet(&[&ann, &bob, &cem]);

    bob.say("@ann you will read this in time");
    wait_lines(&file("refused"), 1);
    ask(&launch, "inbox-read", json!({}));
    cem.wait_text("@ann you will read this in time");
    cem.say("@ann this stays unread");
    // The command does not wait for the desktop.
    wait_lines(&file("events"), 2);

    fs::write(file("go"), "").unwrap();
    assert_eq!(wait_lines(&file("refused"), 2)[..2], ["bob in general", "cem in general"]);
    fs::write(file("ready"), "").unwrap();
    wait_lines(&file("shown"), 1);
    bob.say("@ann the last one");
    assert_eq!(wait_lines(&file("shown"), 2), ["cem in general", "bob in general"]);
}

#[test]
#[ignore = "slow"]
fn daemon_says_that_it_gives_up_on_a_notification() {
    let machine = Machine::loopback();
    let launch = machine.chat("ann").env("PATH", "/nowhere");
    let daemon = launch.clone().options(["daemon", "--notify", "desktop"]).start();
    let ann = launch.room("general").start();
    let bob = machine.chat("bob").room("general").start();
    greet(&[&ann, &bob]);

    bob.say("@ann there?");
    daemon.wait_told("giving up on it", PATIENCE);
}
