//! Pins, in every front end.

use distchat_tests::{
    Browser, Key, Launch, Machine, Modifier,
    helpers::{
        command::run,
        page::Server,
        screen::{SIZE, enter, sit, wait_company, wait_gone},
    },
    skip,
};
use serde_json::{Value, json};

fn texts(pins: &Value) -> Vec<&str> {
    pins["messages"].as_array().unwrap().iter().map(|message| message["text"].as_str().unwrap()).collect()
}

fn command(launch: &Launch, words: &[&str]) -> Vec<Value> {
    run(&launch.clone().options(["--linger", "0"]), words)
}

#[test]
#[ignore = "slow"]
fn commands_pin_any_line_and_list_them() {
    let machine = Machine::loopback();
    let ann = machine.chat("ann");
    for text in ["wifi", "lunch", "rota"] {
        command(&ann, &["send", "general", text]);
    }
    let pins = || command(&ann, &["pins", "general"]).pop().unwrap();
    let unpin = || ann.clone().options(["--linger", "0", "unpin", "general"]).run(b"");
    assert_eq!(pins(), json!({"event": "pins", "room": "general", "messages": []}));
    assert_eq!(unpin().code, Some(8));

    let history = command(&ann, &["history", "general"]);
    command(&ann, &["pin", "general"]);
    command(&ann, &["pin", "general", "--id", &history[0]["id"].as_str().unwrap()[..8]]);
    assert_eq!(texts(&pins()), ["wifi", "rota"]);
    let marks: Vec<Value> = command(&ann, &["history", "general"]).iter().map(|line| line["pinned"].clone()).collect();
    assert_eq!(marks, [json!(true), Value::Null, json!(true)]);

    let rota = history[2]["id"].as_str().unwrap();
    command(&ann, &["edit", "general", "--id", rota, "new rota"]);
    assert_eq!(texts(&pins()), ["wifi", "new rota"]);
    command(&ann, &["delete", "general", "--id", rota]);
    assert_eq!(texts(&pins()), ["wifi"]);
    assert_eq!(unpin().code, Some(0));
    assert_eq!(texts(&pins()), [""; 0]);
}

#[test]
fn chat_pins_and_another_member_unpins() {
    let machine = Machine::loopback();
    let ann = sit(machine.chat("ann").room("general"), SIZE);
    let bob = machine.chat("bob").room("general").start();
    wait_company(&ann);
    bob.say("the rota");
    bob.say("small talk");
    ann.wait_text("small talk");
    for _ in 0..2 {
        ann.key(Key::With(Modifier::Ctrl, &Key::Up));
    }
    enter(&ann, "/pin");
    ann.wait_text("the rota (pinned)");
    ann.type_text("marker");
    ann.key(Key::Enter);
    bob.wait_text("marker");
    assert_eq!(texts(&bob.ask("/pins", "pins")), ["the rota"]);

    bob.send("/unpin");
    wait_gone(&ann, "(pinned)");
    enter(&ann, "/pins");
    ann.wait_text("general has no pinned messages");
    bob.send("/pin");
    ann.wait_text("marker (pinned)");
    enter(&ann, "/unpin");
    ann.wait_text("is unpinned: <ann> marker");
    wait_gone(&ann, "(pinned)");
    enter(&ann, "/pin");
    ann.wait_text("marker (pinned)");

    // The list selects a line.
    bob.say("more talk");
    ann.wait_text("more talk");
    enter(&ann, "/pins");
    ann.wait_text("Enter goes to the message");
    ann.key(Key::Enter);
    wait_gone(&ann, "Enter goes to the message");
    enter(&ann, "/react :+1:");
    ann.wait("the reaction below the pinned line", |screen| {
        let screen = screen.to_string();
        screen.find("👍").is_some_and(|at| screen.find("marker") < Some(at) && Some(at) < screen.find("more talk"))
    });
}

#[test]
#[ignore = "slow"]
fn page_and_guest_pin_and_list() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let server = Server::with_guests(machine.chat("ann"), "general");
    let mut ann = Browser::open(&machine, &server.url, (1280, 800));
    let mut cem = Browser::open(&machine, &server.guest_url, (1280, 800));

    cem.fill("#name", "Cem");
    cem.click("Join");
    cem.wait_any("#text");
    ann.say("the rota");
    ann.wait_line("the rota");
    ann.say("/pin");
    cem.wait_in_line("the rota", "Pinned");
    cem.say("my slides");
    cem.act_on("my slides", "Pin");

    for page in [&mut ann, &mut cem] {
        page.wait_in_line("my slides", "Pinned");
        page.say("/pins");
        page.expect_with("common.textsOf", json!([".hit > span > bdi"]), json!(["the rota", "my slides"]));
        assert_eq!(page.violations(), json!([]));
        page.click_on(".hit");
    }
    cem.act_on("the rota", "Unpin");
    ann.run("pins.waitUntilRotaIsUnpinned");
    ann.say("/unpin");
    cem.run("pins.waitUntilNothingIsPinned");
}
