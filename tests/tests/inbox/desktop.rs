//! The daemon's notifications on a desktop that is late, or missing.

use std::{fs, time::Instant};

use distchat_tests::{
    Chat, Machine, PATIENCE,
    clock::Clock,
    helpers::{
        desktop::install_late_desktop,
        socket::ask_socket,
        wait::{eventually, greet, wait_event, wait_lines},
    },
    skip,
};
use serde_json::json;

#[test]
#[ignore = "slow"]
fn late_desktop_shows_once_what_is_still_unread() {
    let machine = Machine::loopback();
    let file = |name: &str| machine.directory().join(name);
    let path = install_late_desktop(&machine);
    let command = format!("cat >> {:?}", file("events"));
    let launch = machine.chat("ann").env("PATH", &path).env("DISTCHAT_NOTIFY_COMMAND", &command);
    let _daemon = launch.clone().options(["daemon"]).start();
    let ann = launch.clone().room("general").start();
    let [bob, cem] = ["bob", "cem"].map(|name| machine.chat(name).room("general").start());
    greet(&[&ann, &bob, &cem]);

    bob.say("@ann you will read this in time");
    wait_lines(&file("refused"), 1);
    ask_socket(&launch, "inbox-read", json!({}));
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
fn notification_outlasts_a_restart_and_the_senders_limit() {
    if !skip::clocks_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let file = |name: &str| machine.directory().join(name);
    let clock = Clock::new(machine.directory());
    let launch = machine.chat("ann").env("PATH", &install_late_desktop(&machine));
    let spooled = || -> Vec<String> {
        let entries = fs::read_dir(launch.profile_dir().join("notifications")).unwrap();
        entries.map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect()
    };
    let mut daemon = launch.clone().set_by(&clock).options(["daemon"]).start();
    let mut ann = launch.clone().room("general").start();
    let bob = machine.chat("bob").room("general").start();
    greet(&[&ann, &bob]);
    ask_socket(&launch, "change-state", json!({"change": {"joined": "general"}}));

    fs::write(file("go"), "").unwrap();
    bob.say("@ann number 1");
    wait_lines(&file("refused"), 1);
    ann.stop();
    daemon.stop();
    daemon.restart();
    fs::write(file("ready"), "").unwrap();
    assert_eq!(wait_lines(&file("shown"), 1), ["bob in general"]);

    // However long the steps take together, the daemon's clock stays within the minute of the first notification.
    let first_shown = Instant::now();
    let rewind_clock = || clock.set(&format!("-{}", first_shown.elapsed().as_secs()));
    for number in 2..=3 {
        rewind_clock();
        bob.say(&format!("@ann number {number}"));
        wait_lines(&file("shown"), number);
    }
    eventually("a restart would repeat nothing", || spooled().is_empty());

    let say_beyond_limit = |text: &str| {
        rewind_clock();
        let id = bob.say_and_wait(text).id;
        let waits_alone = || matches!(&spooled()[..], [key] if key.ends_with(id.as_str()));
        eventually("only the newest waits", waits_alone);
        id
    };
    say_beyond_limit("@ann number 4");
    let newest = say_beyond_limit("@ann number 5");
    ask_socket(&launch, "inbox-mark", json!({"room": "general", "key": newest, "unread": false}));
    clock.set("+1m");
    assert_eq!(wait_lines(&file("shown"), 4)[3..], ["bob in general (several messages)"]);
}

#[test]
#[ignore = "slow"]
fn notification_outlasts_its_program_while_the_node_runs_on() {
    let machine = Machine::loopback();
    let file = |name: &str| machine.directory().join(name);
    let [ann, bob] = ["ann", "bob"].map(|name| machine.chat(name).room("general").start());
    greet(&[&ann, &bob]);
    let launch = machine.chat("ann").room("general").env("PATH", &install_late_desktop(&machine));
    let serving = launch.options(["web", "--no-open", "--port", "0"]);
    let mut server = Chat::start(serving.clone());
    wait_event(&server, "web");

    fs::write(file("go"), "").unwrap();
    bob.say("@ann look");
    wait_lines(&file("refused"), 1);
    server.stop();
    let restarted = Chat::start(serving);
    wait_event(&restarted, "web");
    fs::write(file("ready"), "").unwrap();
    assert_eq!(wait_lines(&file("shown"), 1), ["bob in general"]);
}

#[test]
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
