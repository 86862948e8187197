//! `distchat open` and `distchat service`. A program that a failed test leaves ends when its folder is deleted.

#[cfg(feature = "full")]
mod library;
mod profiles;
mod relay;
#[cfg(feature = "full")]
mod systemd;
mod upgrade;

use std::{fs, net::TcpListener, path::PathBuf, process::Command, thread};

use distchat_tests::{
    Launch, Machine,
    helpers::{
        page::{Server, parts, request},
        wait::eventually,
    },
};
use serde_json::Value;

/// Writes a script into the machine's folder `bin`.
fn script(machine: &Machine, name: &str, body: &str) -> PathBuf {
    let source = machine.directory().join(name);
    let copy = machine.directory().join("bin").join(name);
    fs::write(&source, format!("#!/bin/sh\n{body}\n")).unwrap();
    // Another test's child may have the file open for writing, and then it could not be run. A copy is closed.
    assert!(Command::new("install").arg("-D").args([&source, &copy]).status().unwrap().success());
    copy
}

/// Returns a user whose only programs are a browser and notifications, which note what they get.
fn desktop(machine: &Machine) -> Launch {
    for name in ["xdg-open", "notify-send"] {
        script(machine, name, r#"printf '%s\n' "$*" >> "$0.got""#);
    }
    machine.chat("ann").env("PATH", machine.directory().join("bin").to_str().unwrap())
}

/// Returns the arguments of each call of one of the desktop's programs.
fn calls_of(machine: &Machine, name: &str) -> Vec<String> {
    let text = fs::read_to_string(machine.directory().join(format!("bin/{name}.got"))).unwrap_or_default();
    text.lines().map(str::to_owned).collect()
}

/// Returns the last object that a command prints.
#[track_caller]
fn run(launch: &Launch, line: &str) -> Value {
    let finished = launch.clone().options(line.split(' ')).run(b"");
    assert_eq!(finished.code, Some(0), "{line}: {finished:?}");
    serde_json::from_str(finished.stdout.last().unwrap()).unwrap()
}

#[track_caller]
fn fails(launch: &Launch, line: &str, code: i32, why: &str) {
    let finished = launch.clone().plain().options(line.split(' ')).run(b"");
    assert!(finished.code == Some(code) && finished.stderr.concat().contains(why), "{line}: {finished:?}");
}

#[track_caller]
fn assert_signs_in_once(url: &str) {
    let (address, ticket) = parts(url);
    let sign_in = || request(address, &format!("POST /login?token={ticket}"), &[]).0;
    assert_eq!(sign_in(), 204);
    assert_eq!(sign_in(), 401);
}

#[test]
fn double_click_starts_one_program_which_stays_until_it_is_stopped() {
    let machine = Machine::loopback();
    let ann = desktop(&machine);
    let click = || run(&ann, "open --port 0");
    let [first, second] = thread::scope(|scope| {
        let clicks = [scope.spawn(click), scope.spawn(click)];
        clicks.map(|thread| thread.join().unwrap())
    });
    assert!(first["process"].is_u64() && first == second, "{first} {second}");
    let urls: [String; 2] = calls_of(&machine, "xdg-open").try_into().unwrap();
    for url in &urls {
        assert_signs_in_once(url);
    }
    let (address, _) = parts(&urls[0]);
    assert_eq!(request(address, "POST /ticket", &[]).0, 401);
    assert_eq!(run(&ann, "id")["process"], first["process"]);

    for line in ["retire --yes", "web --no-open"] {
        fails(&ann, line, 3, "`distchat service stop --name ann --data-dir ");
    }
    let stopped = run(&ann, "service stop");
    assert!(stopped["process"].is_null() && stopped["url"].is_null());
    assert!(run(&ann, "id")["process"].is_null());
    assert_eq!(calls_of(&machine, "notify-send"), [""; 0]);
}

#[test]
#[ignore = "slow"]
fn open_uses_a_page_or_chat_and_gives_way_to_a_daemon() {
    let machine = Machine::loopback();
    let ann = desktop(&machine);
    let server = Server::start(ann.clone(), &["--port", "0"]);
    assert!(run(&ann, "open")["process"].is_null());
    assert_signs_in_once(&calls_of(&machine, "xdg-open")[0]);
    fails(&ann, "service stop", 3, "still serves the page");
    drop(server);

    let mut chat = ann.clone().start();
    let process = run(&ann, "service start --port 0")["process"].clone();
    assert_eq!(run(&ann, "id")["process"], chat.pid());
    chat.stop();
    eventually("it takes the node over", || run(&ann, "id")["process"] == process);
    run(&ann, "service stop");

    let process = run(&ann, "service start --port 0 --nick Anna --room attic")["process"].clone();
    let bob = machine.chat("bob");
    run(&bob, "send attic --wait 1 hello");
    let daemon = ann.clone().options(["daemon"]).start();
    assert_eq!(run(&ann, "id")["process"], daemon.pid());
    assert_eq!(run(&ann, "send attic --linger 0 hello")["nick"], "Anna");
    assert_eq!(run(&ann, "open")["process"], process);
    assert_signs_in_once(&calls_of(&machine, "xdg-open")[1]);
    fails(&ann, "service stop", 3, &format!("`kill {}`", daemon.pid()));
}

#[test]
fn moved_profile_is_reported_and_not_recreated() {
    let machine = Machine::loopback();
    let data = machine.directory().join("profiles");
    let ann = desktop(&machine).data_dir(&data);
    run(&ann, "service start --port 0");
    fs::rename(data.join("ann"), data.join("moved")).unwrap();
    fails(&ann, "open", 1, "is gone");
    run(&ann, "service stop");
    fs::write(data.join(".ann.background/installed.json"), r#"{"program": "distchat", "options": []}"#).unwrap();
    fails(&ann, "service login", 1, "is gone");
    assert!(!data.join("ann").exists());
}

#[test]
fn failures_reach_the_desktop_and_install_nothing() {
    let machine = Machine::loopback();
    let ann = desktop(&machine);
    let taken = TcpListener::bind("127.0.0.1:0").unwrap();
    fails(&ann, "service install", 1, "no systemd session");
    fails(&ann, "service install --memory", 2, "--memory");
    assert!(run(&ann, "service status")["entry"].is_null());

    script(&machine, "xdg-open", "exit 3");
    let cases = [
        ("service login", 1, "is gone"),
        ("open --config missing.toml", 2, "missing.toml"),
        (&format!("open --port {}", taken.local_addr().unwrap().port()), 6, "cannot listen"),
        ("open --port 0", 1, "no browser could be opened"),
    ];
    for (before, (line, code, why)) in cases.into_iter().enumerate() {
        fails(&ann, line, code, why);
        let shown = calls_of(&machine, "notify-send");
        assert!(matches!(&shown[before..], [one] if one.contains(why)), "{shown:?}");
    }
    assert_signs_in_once(calls_of(&machine, "notify-send")[3].rsplit(' ').next().unwrap());
    assert!(run(&ann, "service remove")["process"].is_null());
}
