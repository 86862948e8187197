//! The host deletes what guests have written.

use std::fs;

use distchat_tests::{
    Browser, Machine,
    helpers::{
        page::{DESKTOP, Server, assert_accessible, parts, request},
        screen::{SIZE, sit},
    },
    skip,
};
use serde_json::{Value, json};

use super::{
    GIF,
    calls::{call, connect},
    file, join,
};

#[test]
#[ignore = "slow"]
fn host_deletes_one_line_and_then_all_of_a_guest_who_has_gone() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let launch = machine.chat("ann");
    let mut server = Server::on_loopback(launch.clone());
    let bob = sit(machine.chat("bob").room("general"), SIZE);
    let mut ann = Browser::open(&machine, &server.url, DESKTOP);
    let mut cem = Browser::open(&machine, &server.guest_url, DESKTOP);

    ann.say("agenda");
    ann.say("rules");
    ann.act_on("rules", "Pin");
    join(&mut cem, "<i>Cem</i>");
    let image = file(&launch, "spam.gif", GIF);
    cem.act_on("agenda", "Pin");
    cem.act_on("rules", "Thumbs up");
    cem.say("spam one");
    cem.say("spam two");
    cem.wait_line("spam two");
    cem.pick_files(&[&image]);
    cem.click("Share");
    bob.wait("all of it", |screen| ["spam one", "spam two", "spam.gif", "👍"].iter().all(|text| screen.contains(text)));
    ann.wait_any(".picture img");
    ann.act_on("spam one", "Delete");
    ann.wait_text_in("dialog", "<i>Cem</i>");
    assert_accessible(&mut ann);

    ann.click("Delete");
    bob.wait("one deletion", |screen| !screen.contains("spam one") && screen.contains("spam two"));
    cem.wait_text_detached("spam one");
    cem.click("Settings");
    cem.click("Sign out");
    cem.run("moderation.confirmSignOut");
    cem.wait_text("You have signed out");

    // Neither a new token nor a line that a crash has cut short loses the guest.
    server.process.stop();
    fs::remove_file(launch.profile_dir().join("web.json")).unwrap();
    let roster = launch.profile_dir().join("guests.jsonl");
    fs::write(&roster, fs::read_to_string(&roster).unwrap() + "\n{\"id\":").unwrap();
    let server = Server::start(launch, &["--port", "0"]);
    ann.goto(&server.url);
    ann.act_on("spam two", "Delete");
    ann.click("Delete all their messages…");
    ann.wait_text("Delete all messages of");
    ann.click("Delete");
    ann.wait_hidden("dialog");
    bob.wait("no trace", |screen| !screen.contains("spam") && !screen.contains("👍") && screen.contains("agenda"));
    connect(&mut ann);
    let lines = call(&mut ann, json!({"do": "lines", "room": "general"}))["answer"]["lines"].take();
    let shown = lines.as_array().unwrap().iter().map(|line| json!([line["text"], line["pinned"], line["file"]]));
    let gone = json!(["", false, null]);
    assert_eq!(shown.collect::<Value>(), json!([["agenda", false, null], ["rules", true, null], gone, gone, gone]));
    for request in [
        json!({"do": "delete-guest-lines", "author": lines[0]["author"]}),
        json!({"do": "delete-guest-line", "room": "general", "key": lines[0]["key"]}),
    ] {
        assert_eq!(call(&mut ann, request)["problem"]["code"], "unknown-person");
    }
}

#[test]
#[ignore = "slow"]
fn host_deletes_thousands_of_lines_once() {
    const LINES: usize = 2_000;
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let launch = machine.chat("ann");
    let mut server = Server::on_loopback(launch.clone());
    let (address, code) = parts(&server.guest_url);
    request(address, &format!("POST /join?code={code}&name=Cem"), &[]);
    server.process.stop();

    // The page would take a second for each.
    let saved: Value = serde_json::from_slice(&fs::read(launch.profile_dir().join("web.json")).unwrap()).unwrap();
    let id = serde_json::from_value(saved["guests"][0]["id"].clone()).unwrap();
    let author = &saved["guests"][0]["author"];
    let data_dir = machine.data_dir();
    tokio::runtime::Runtime::new().unwrap().block_on(async {
        let config = distchat_node::Node::builder().profile("ann").data_dir(data_dir).offline(true);
        let node = config.start().await.unwrap();
        let room = node.open_room(&"general".parse().unwrap()).await.unwrap();
        for number in 0..LINES {
            room.post_as(id, &distchat_node::Post::text(format!("spam {number:01000}")), None).await.unwrap();
        }
        room.post(&distchat_node::Post::text("stop that")).await.unwrap();
        node.shutdown().await;
    });

    let server = Server::on_loopback(launch.clone());
    let mut ann = Browser::open(&machine, &server.url, DESKTOP);
    connect(&mut ann);
    let count =
        |ann: &mut Browser| call(ann, json!({"do": "network", "room": "general"}))["answer"]["messages"].as_u64();
    let before = count(&mut ann).unwrap();
    for verb in ["delete-guest-lines", "remove-guest", "delete-guest-lines"] {
        assert_eq!(call(&mut ann, json!({"do": verb, "author": author})), json!({"id": 1, "answer": null}));
    }
    // Each line has one retraction and one erasure.
    assert_eq!(count(&mut ann), Some(before + 2 * LINES as u64));
    ann.run("moderation.waitUntilSpamIsGone");
    ann.wait_line("stop that");
}
