//! The key leaves only for the device that the user has agreed to.

use std::time::Duration;

use distchat_tests::{
    Chat, Launch, Machine, PATIENCE,
    helpers::{
        command::{author, command, run, texts},
        devices::{link, offer},
        random::Random,
        wait::wait_event,
    },
    skip,
};

use super::assert_fails;

fn device_count(launch: &Launch) -> usize {
    run(launch, &["--linger", "0", "devices"])[0]["devices"].as_array().unwrap().len()
}

#[test]
#[ignore = "slow"]
fn wrong_refused_and_used_codes_give_no_key() {
    let Some(lan) = skip::lan_or_skip(3) else { return };
    let [old, new, other] = [0, 1, 2].map(|host| lan.host(host).chat("ann"));
    run(&old, &["--linger", "0", "send", "general", "before"]);
    let (_, stale) = offer(&old, &[]);
    let (mut offering, code) = offer(&old, &[]);
    assert_fails(&command(&new, &["link", &code[..code.len() - 1]]).run(b""), 2, "has a typo");
    assert_fails(&command(&new, &["link", &stale, "--timeout", "2"]).run(b""), 8, "no device with this code");

    let mut asking = Chat::start(command(&new, &["link", &code]));
    assert!(wait_event(&offering, "link_asked")["name"].as_str().unwrap().starts_with("ann on "));
    assert_fails(&command(&other, &["link", &code]).run(b""), 2, "has been used");
    offering.send("n");
    assert_eq!(offering.wait_exit(PATIENCE).code(), Some(2));
    assert_eq!(asking.wait_exit(PATIENCE).code(), Some(2));
    asking.wait_told("has refused", PATIENCE);
    for launch in [&new, &other] {
        assert_ne!(author(launch), author(&old));
        assert_eq!(device_count(launch), 1);
    }

    let (mut offering, code) = offer(&old, &[]);
    offering.send("y");
    let linked = command(&new, &["link", "-"]).run(format!("\n{}\r\n", code.to_uppercase()).as_bytes());
    assert_eq!(linked.code, Some(0), "{linked:?}");
    assert!(offering.wait_exit(PATIENCE).success(), "{linked:?}");
    assert_eq!(author(&new), author(&old));
    assert_eq!(texts(&new, "general"), ["before"]);
    assert_eq!([device_count(&old), device_count(&new)], [2, 2]);
}

#[test]
#[ignore = "slow"]
fn used_profile_keeps_its_key() {
    let machine = Machine::loopback();
    let old = machine.chat("ann");
    let used = machine.chat("bob");
    run(&used, &["--linger", "0", "send", "general", "mine"]);
    let before = author(&used);
    let (_offering, code) = offer(&old, &["--yes"]);
    assert_fails(&command(&used, &["link", &code]).run(b""), 2, "already has a profile `bob`: add --set-aside");
    assert_eq!(author(&used), before);
    assert_eq!(texts(&used, "general"), ["mine"]);

    let without_lines = machine.chat("cem");
    without_lines.clone().room("general").options(["--linger", "0"]).run(b"/topic mine\n");
    assert_fails(&command(&without_lines, &["link", &code]).run(b""), 2, "already has a profile");
}

#[test]
#[ignore = "slow"]
fn kill_of_either_side_leaves_a_device_or_an_unused_profile() {
    let Some(lan) = skip::lan_or_skip(2) else { return };
    let old = lan.host(0).chat("ann");
    let mut rng = Random::seeded();
    run(&old, &["--linger", "0", "send", "general", "before"]);
    for round in 0..6 {
        let new = lan.host(1).chat(&format!("new{round}"));
        let (mut offering, code) = offer(&old, &[]);
        let mut asking = Chat::start(command(&new, &["link", &code]));
        wait_event(&offering, "link_asked");
        let is_allowed = round >= 2;
        if is_allowed {
            offering.send("y");
            asking.pause(asking.mark(), Duration::from_millis(rng.below(200) as u64));
        }
        let (first, second) = if round % 2 == 0 { (&mut offering, &mut asking) } else { (&mut asking, &mut offering) };
        first.kill9();
        second.kill9();
        if author(&new) == author(&old) {
            assert!(is_allowed && device_count(&new) >= 2);
        } else {
            assert_eq!(device_count(&new), 1);
            link(&old, &new);
        }
        let there = old.clone().room("general").start();
        let here = new.room("general").start();
        there.send(&format!("/msg me note {round}"));
        here.wait_text(&format!("note {round}"));
    }
}

#[test]
fn one_device_writes_nothing_new() {
    let ann = Machine::loopback().chat("ann");
    run(&ann, &["--linger", "0", "private", "team"]);
    run(&ann, &["--linger", "0", "send", "general", "hello", "--yes"]);
    drop(offer(&ann, &[]));
    assert_eq!(device_count(&ann), 1);
    assert!(run(&ann, &["--linger", "0", "devices"])[0]["devices"][0]["id"].is_null());
    assert_eq!(run(&ann, &["--linger", "0", "rooms"])[0]["rooms"].as_array().unwrap().len(), 2);
    run(&ann, &["send", "dm/me", "a note"]);
    assert_eq!(texts(&ann, "dm/me"), ["a note"]);
    assert_fails(&command(&ann, &["block", "me"]).run(b""), 2, "your own key");
    assert_eq!(run(&ann, &["contacts"])[0]["contacts"], serde_json::json!([]));
}
