//! Calls on the WebSocket, made by hand.

use std::fs;

use distchat_tests::{
    Browser, Machine,
    binary::workspace,
    helpers::{
        command::run,
        page::{DESKTOP, PHONE, Server},
    },
    skip,
};
use serde_json::{Value, json};

use super::{join, secret_of};

/// Opens a second WebSocket of the page. The step `calls.heard` returns all that has arrived on it.
pub(super) fn connect(browser: &mut Browser) {
    browser.run("calls.connect");
}

/// Returns the whole answer to a call. Waits while a guest asks too often.
#[track_caller]
pub(super) fn call(browser: &mut Browser, request: Value) -> Value {
    loop {
        let answer = browser.run_with("calls.call", json!([request]));
        if answer["problem"]["code"] != "rate-limit" {
            return answer;
        }
    }
}

/// Returns the verb of each operation of the node and of the page, and whether it is declared for guests.
fn declared() -> Vec<(String, bool)> {
    let folders = [
        "client/src/rpc/operations",
        "web/src",
        "web/src/desktop",
        "web/src/guests",
        "web/src/lists",
        "web/src/submit",
    ]
    .map(|folder| workspace().join("node").join(folder));
    let files = folders.iter().flat_map(|folder| fs::read_dir(folder).unwrap());
    let source: String = files.filter_map(|file| fs::read_to_string(file.unwrap().path()).ok()).collect();
    let attributes = source.lines().filter_map(|line| line.trim().strip_prefix("#[operation(\""));
    attributes.map(|line| (line.split('"').next().unwrap().to_owned(), line.contains("page = Guests"))).collect()
}

#[test]
#[ignore = "slow"]
fn guest_reaches_no_other_room_or_operation() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let launch = machine.chat("ann");
    let server = Server::on_loopback(launch.clone());
    run(&launch, &["send", "other", "before"]);
    run(&launch, &["private", "team"]);
    run(&launch, &["send", "general", "of the host"]);
    let mut cem = Browser::open(&machine, &server.guest_url, PHONE);
    join(&mut cem, "Cem");
    connect(&mut cem);
    let key = "0".repeat(80);
    let operations = declared();
    assert!(operations.len() > 70, "{operations:?}");
    for (verb, _) in &operations {
        let is_for_guests = operations.contains(&(verb.clone(), true));
        let mut forbidden_rooms = vec![json!("other"), json!("p/team"), Value::Null];
        if !is_for_guests {
            forbidden_rooms.push(json!("general"));
        }
        for room in &forbidden_rooms {
            let request = json!({
                "do": verb, "room": room, "key": key, "keys": [key], "words": "before", "line": "/crash",
                "author": "0".repeat(64), "draft": {"kind": "text", "text": "x"}, "input": {"line": "x"},
            });
            assert_eq!(call(&mut cem, request)["problem"]["code"], "forbidden", "{verb} in {room}");
        }
    }
    let lines = [
        "/rooms",
        "/join team",
        "/invite",
        "/search in:other x",
        "/topic x",
        "/delete",
        "/edit x",
        "/msg ann x",
        "/mute ann",
    ];
    let posts = [json!({"do": "set-nick", "nick": "Ann"}), json!({"do": "set-topic", "text": "x"})];
    let lines = lines.map(|line| json!({"line": line}));
    let posts = posts.map(|post| json!({"post": post}));
    for input in lines.into_iter().chain(posts) {
        let answer = call(&mut cem, json!({"do": "submit", "room": "general", "input": input}));
        assert_eq!(answer["problem"]["code"], "forbidden", "{input}");
    }

    let mut ann = Browser::open(&machine, &server.url, DESKTOP);

    cem.say("/me waves");
    ann.wait_line("waves");
    ann.say("/mute Cem (guest)");
    ann.wait_visible(".muted");
    for room in ["other", "p/team"] {
        run(&launch, &["send", room, "elsewhere"]);
    }
    cem.say("from the guest");
    cem.run_with("calls.waitToHear", json!(["from the guest"]));
    let lines = call(&mut cem, json!({"do": "lines", "room": "general"}))["answer"]["lines"].take();
    let keys: Vec<&Value> = lines.as_array().unwrap().iter().map(|line| &line["key"]).collect();
    call(&mut cem, json!({"do": "refresh", "room": "general", "keys": keys}));
    call(&mut cem, json!({"do": "about", "room": "general"}));
    let heard = cem.run("calls.heard").as_str().unwrap().to_owned();
    for secret in [
        "reload",
        "other",
        "team",
        "elsewhere",
        r#""muted":true"#,
        "stored",
        r#""settled":false"#,
        secret_of(&server.url),
    ] {
        assert!(!heard.contains(secret), "{secret}: {heard}");
    }
}

#[test]
#[ignore = "slow"]
fn command_whose_answer_was_lost_is_not_repeated() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let server = Server::on_loopback(machine.chat("ann"));
    let mut ann = Browser::open(&machine, &server.url, DESKTOP);
    ann.say("lunch?");
    ann.wait_line("lunch?");
    connect(&mut ann);

    // The user's latest line might be another one by now.
    let input = json!({"line": "/delete"});
    let again = json!({"do": "submit", "room": "general", "input": input, "token": "0".repeat(32), "again": true});
    assert_eq!(call(&mut ann, again)["problem"]["code"], "unconfirmed");
}

#[test]
#[ignore = "slow"]
fn last_room_that_the_page_shows_is_the_one_that_is_pushed() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let launch = machine.chat("ann");
    let server = Server::on_loopback(launch.clone());
    let mut ann = Browser::open(&machine, &server.url, DESKTOP);
    connect(&mut ann);
    call(&mut ann, json!({"do": "press", "room": null, "button": {"do": "join", "room": "other"}}));
    for (first, last) in [("general", "other"), ("other", "general")] {
        let calls = [first, last].map(|room| json!({"id": 2, "do": "show", "room": room, "visible": true}));
        ann.run_with("calls.sendAtOnce", json!([calls]));
        ann.expect("calls.lastPushedRoom", last);
    }
}
