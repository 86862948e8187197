//! Webhooks, with the real program.

mod tools;

use std::{
    net::{TcpListener, TcpStream},
    thread,
    time::{Duration, Instant},
};

use distchat_tests::{
    Browser, Chat, Machine, PATIENCE,
    helpers::{
        command::{attempt, run, run_plain, texts},
        disk::is_on_disk,
        page::Server,
        private::create_private_team,
        wait::{eventually, greet, wait_event},
        webhook::{add_hook, expect_answer, hook_address, post_as, post_json, post_text},
    },
    skip,
};
use serde_json::json;

#[track_caller]
fn wait_listening(url: &str) {
    let deadline = Instant::now() + PATIENCE;
    while TcpStream::connect(hook_address(url)).is_err() {
        assert!(Instant::now() < deadline, "nothing listens on {url}");
        thread::sleep(Duration::from_millis(20));
    }
}

#[test]
fn hook_reads_a_declared_charset_or_refuses_it() {
    let ann = Machine::loopback().chat("ann");
    let _daemon = ann.clone().options(["daemon"]).start();
    let url = add_hook(&ann, "builds", "ci");
    let body = b"{\"text\":\"\xc4\xe0\"}";
    let refusal = post_as(&url, "application/json; charset=cp437", body);
    assert!(refusal.starts_with("400"), "{refusal}");
    assert!(refusal.contains("\"cp437\" is not supported"), "{refusal}");
    let refusal = post_as(&url, "application/json", body);
    assert!(refusal.starts_with("400"), "{refusal}");
    assert!(refusal.contains("not valid UTF-8"), "{refusal}");
    assert!(post_as(&url, "application/json; charset=windows-1251", body).starts_with("200"));
    assert_eq!(texts(&ann, "builds"), ["[bot] ci: Да"]);
}

#[test]
fn hook_takes_the_capitalised_names_that_mattermost_takes() {
    let ann = Machine::loopback().chat("ann");
    let _daemon = ann.clone().options(["daemon"]).start();
    let response = post_json(&add_hook(&ann, "builds", "ci"), r#"{"Text": "build 1 is green"}"#);
    assert!(response.starts_with("200"), "{response}");
    assert_eq!(texts(&ann, "builds"), ["[bot] ci: build 1 is green"]);
}

#[test]
fn hook_stores_before_ok_and_refuses_with_a_cause() {
    let ann = Machine::loopback().chat("ann");
    let mut daemon = ann.clone().options(["daemon"]).start();
    let [url, other] = ["builds", "other"].map(|room| add_hook(&ann, room, "ci"));
    assert!(url.starts_with("http://127.0.0.1:"));
    assert_eq!(url, add_hook(&ann, "builds", "ci"));
    let long = "é€".repeat(40_000);
    post_text(&url, &long);
    daemon.kill9();
    daemon.restart();
    post_text(&url, "!");
    expect_answer(&url, "", "400", "no text");
    expect_answer(&url, &"x".repeat(8 << 20), "413", "204800");
    let parts = texts(&ann, "builds");
    let joined: String = parts.iter().map(|part| part.strip_prefix("[bot] ci: ").unwrap()).collect();
    assert!(joined == long + "!");

    let mut refusal = None;
    for _ in 0..1000 {
        let response = post_json(&url, &"x".repeat(200_000));
        if response.starts_with("429") {
            refusal = Some(response);
            break;
        }
    }
    assert!(refusal.unwrap().contains("retry-after: "));
    post_text(&other, "not slowed");
    run_plain(&ann, &["hook", "remove", "ci"], "", 2);
    run(&ann, &["hook", "remove", "builds", "ci"]);
    expect_answer(&url, "late", "404", "no such");
    run(&ann, &["hook", "remove", "ci"]);
    assert!(TcpStream::connect(hook_address(&url)).is_err());
    run_plain(&ann, &["hook", "remove", "ci"], "", 8);
}

#[test]
#[ignore = "slow"]
fn only_explicit_room_mentions_reach_the_inbox() {
    let machine = Machine::loopback();
    let ann = machine.chat("ann").room("builds").start();
    let url = add_hook(ann.launch(), "builds", "ci");
    post_text(&url, "fix @all and `@channel`");
    post_text(&url, "down\n> <!channel>");

    let inbox = || ann.ask("/inbox", "inbox")["messages"].as_array().unwrap().clone();
    let has_alert = || inbox().iter().any(|item| item["text"].as_str().unwrap().contains("down"));
    eventually("the alert is in the inbox", has_alert);
    assert_eq!(inbox().len(), 1);
}

#[test]
#[ignore = "slow"]
fn url_outlasts_a_taken_port_and_a_handover() {
    let machine = Machine::loopback();
    let ann = machine.chat("ann");
    let added = run_plain(&ann, &["hook", "add", "builds", "ci"], "", 0);
    assert!(added.contains("distchat is not running"), "{added}");
    let url = added.lines().next().unwrap();
    let taken = TcpListener::bind(hook_address(url)).unwrap();
    let mut daemon = ann.clone().options(["daemon"]).start();
    daemon.wait_told("cannot be served", PATIENCE);
    run_plain(&ann, &["hook", "add", "builds", "second"], "", 6);
    drop(taken);
    wait_listening(url);
    post_text(url, "one");

    daemon.stop();
    let tail = Chat::start(ann.clone().options(["tail", "builds", "-f"]));
    tail.wait_text("[bot] ci: one");
    wait_listening(url);
    post_text(url, "two");
    daemon.restart();
    drop(tail);
    post_text(url, "three");

    let taken = TcpListener::bind("127.0.0.1:0").unwrap();
    run_plain(&ann, &["hook", "listen", &taken.local_addr().unwrap().to_string()], "", 6);
    post_text(url, "four");
    post_text(run(&ann, &["hook", "listen", "0"])[0]["url"].as_str().unwrap(), "five");
    assert_eq!(texts(&ann, "builds").len(), 5);

    daemon.stop();
    let backup = machine.directory().join("backup").display().to_string();
    run(&ann, &["backup", &backup]);
    assert!(run_plain(&machine.chat("copy"), &["restore", &backup], "", 0).contains("ci in builds"));
    assert!(run_plain(&ann, &["retire"], "n\n", 2).contains("ci in builds"));
}

#[test]
#[ignore = "slow"]
fn hook_follows_its_room_and_never_its_alias() {
    let ann = Machine::loopback().chat("ann").options(["--linger", "0"]);
    let chat = ann.clone().start();
    let url = add_hook(&ann, "builds", "ci");
    chat.send("/leave builds");
    chat.wait_for("the leave", PATIENCE, |event| event["state"] == "left");
    expect_answer(&url, "left", "410", "join it");
    assert_eq!(add_hook(&ann, "builds", "ci"), url);
    post_text(&url, "public");
    run(&ann, &["move", "builds", "ops", "--yes"]);
    post_text(&url, "private");
    post_text(&add_hook(&ann, "builds", "open"), "on purpose");
    let public = texts(&ann, "builds").into_iter().filter(|text| text.starts_with("[bot]"));
    assert_eq!(public.collect::<Vec<_>>(), ["[bot] ci: public", "[bot] open: on purpose"]);
    run(&ann, &["move", "p/ops", "ops", "--yes"]);
    run(&ann, &["forget", "p/ops-old", "--yes"]);
    post_text(&url, "moved");
    assert_eq!(texts(&ann, "p/ops").last().unwrap(), "[bot] ci: moved");
    run(&ann, &["forget", "p/ops", "--yes"]);
    run(&ann, &["private", "ops", "--keep", "1d"]);
    expect_answer(&url, "astray", "410", "no longer");
    let new = add_hook(&ann, "p/ops", "ci");
    expect_answer(&url, "astray", "404", "no such");
    post_text(&new, "mayfly");
    post_text(&add_hook(&ann, "dm/me", "notes"), &"x".repeat(40_000));

    run(&ann, &["team", "create", "acme"]);
    run(&ann, &["team", "room", "acme/ops", "--from", "p/ops", "--yes"]);
    post_text(&new, "in the team");
    run(&ann, &["team", "archive", "acme/ops"]);
    expect_answer(&new, "late", "410", "archived");
    assert!(run_plain(&ann, &["hook", "list"], "", 0).contains("archived"));
}

#[test]
#[ignore = "slow"]
fn hook_does_not_post_to_the_removed() {
    let machine = Machine::loopback();
    let [ann, bob, eve] = ["ann", "bob", "eve"].map(|name| machine.chat(name).start());
    create_private_team(&[&ann, &bob, &eve]);
    // Ann must know Eve by name to remove her, and Bob to invite him.
    greet(&[&ann, &bob, &eve]);
    assert!(run_plain(bob.launch(), &["hook", "add", "ci", "p/team"], "", 2).contains("ci would be a new public room"));
    let url = add_hook(bob.launch(), "p/team", "ci");
    run(ann.launch(), &["remove", "p/team", "eve", "--yes"]);
    wait_event(&bob, "moved_on");
    expect_answer(&url, "secret", "503", "accept p/team");
    eventually("bob follows", || attempt(bob.launch(), &["accept", "p/team"]).code == Some(0));
    post_text(&url, "secret");
    ann.wait_text("[bot] ci: secret");
    assert!(!is_on_disk(eve.launch(), "ci: secret"));
}

#[test]
#[ignore = "slow"]
fn hook_is_added_and_removed_by_mouse() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let server = Server::start(machine.chat("ann").nick("Ann"), &["--port", "0"]);
    let mut page = Browser::open(&machine, &server.url, (1280, 800));

    page.say("hi");
    page.click_on("#show-settings");
    page.click("Webhooks");
    page.fill_labelled("Name beside", "<b>ci");
    page.click("Add a webhook");
    let url = page.run("hooks.urlOfWebhook");
    assert_eq!(page.violations(), json!([]));
    post_text(url.as_str().unwrap(), "green");
    page.wait_line("green");
    page.click("Remove <b>ci in general");
    page.click("Remove");
    page.run_with("common.waitLabelled", json!(["Name beside"]));
    assert!(run(&machine.chat("ann"), &["hook", "list"]).is_empty());
}
