//! Addresses as people write them, and the ports and addresses that a profile remembers.

use std::collections::BTreeSet;

use distchat_tests::{
    Chat, Lan, Launch, Machine, PATIENCE,
    helpers::{chats::talk, wait::ask_until},
    is, skip,
};
use serde_json::Value;

/// A chat that meets others only by address.
fn unannounced(lan: &Lan, host: usize, profile: &str) -> Launch {
    lan.host(host).chat(profile).options(["--no-mdns"])
}

fn ports(chat: &Chat) -> BTreeSet<u16> {
    let port = |address: &Value| address.as_str().unwrap().split('/').nth(4).unwrap().parse().unwrap();
    chat.ready("listen").as_array().unwrap().iter().map(port).collect()
}

fn remembered(event: &Value) -> Vec<&str> {
    event["addresses"].as_array().unwrap().iter().map(|known| known["address"].as_str().unwrap()).collect()
}

#[test]
#[ignore = "slow"]
fn every_usual_spelling_connects() {
    let Some(lan) = skip::lan_or_skip(2) else { return };
    for host in 0..2 {
        lan.ip(host, &format!("addr add fd00::{}/64 dev eth0 nodad", host + 1));
        lan.names(host, "10.77.0.1 nas.local");
    }
    let ann = unannounced(&lan, 0, "ann").listen("7650").listen("nas.local:4001").listen("[fd00::1]:4002").start();
    assert_eq!(ports(&ann), BTreeSet::from([4001, 4002, 7650]));
    let spellings = ["10.77.0.1", "10.77.0.1:4001", "nas.local", "[fd00::1]:4002", "/dns4/nas.local/tcp/4001"];
    for (n, address) in spellings.into_iter().enumerate() {
        let by_option = unannounced(&lan, 1, &format!("option{n}")).options(["--connect", address]).start();
        talk(&ann, &by_option, &format!("--connect {address}"));
        drop(by_option);
        let by_command = unannounced(&lan, 1, &format!("command{n}")).start();
        by_command.send(&format!("/connect {address}"));
        talk(&ann, &by_command, &format!("connect {address}"));
    }
    let doctor = lan.host(1).chat("doctor").options(["doctor", "nas.local:4001"]).run(b"");
    assert!(doctor.stdout.iter().any(|line| line.contains(r#""code":"transfer""#)), "{doctor:#?}");
}

#[test]
#[ignore = "slow"]
fn name_is_resolved_anew_at_each_redial() {
    let Some(lan) = skip::lan_or_skip(3) else { return };
    lan.names(0, "");
    let ann = unannounced(&lan, 0, "ann").options(["--connect", "nas.local"]).start();
    ann.wait_told("nas.local", PATIENCE);
    for host in [1, 2] {
        let mut nas = unannounced(&lan, host, "nas").start();
        lan.names(0, &format!("{} nas.local", lan.address(host)));
        talk(&ann, &nas, &format!("on host {host}"));
        nas.stop();
    }
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "skipped: needs Linux")]
fn profiles_keep_their_ports_across_restarts() {
    let Some(lan) = skip::lan_or_skip(1) else { return };
    let [mut first, mut second] = ["first", "second"].map(|profile| lan.host(0).chat(profile).start());
    let chosen = ports(&second);
    assert_eq!(ports(&first), BTreeSet::from([7650]));
    assert!(chosen.len() == 1 && chosen.iter().all(|port| (7700..7800).contains(port)), "{chosen:?}");
    // Each keeps its port, even if they start in the other order.
    first.stop();
    second.stop();
    second.restart();
    first.restart();
    assert_eq!(ports(&first), BTreeSet::from([7650]));
    assert_eq!(ports(&second), chosen);
}

#[test]
#[ignore = "slow"]
fn address_that_worked_is_remembered_until_it_is_forgotten() {
    let Some(lan) = skip::lan_or_skip(2) else { return };
    let ann = unannounced(&lan, 0, "ann").start();
    let mut bob = unannounced(&lan, 1, "bob").start();
    bob.send("/connect 10.77.0.1:9");
    bob.send("/connect 10.77.0.1");
    ask_until(&bob, "/addresses", "addresses", |event| remembered(event) == ["/ip4/10.77.0.1/tcp/7650"]);
    bob.stop();
    bob.restart();
    talk(&ann, &bob, "after a restart");

    let addresses = |options: &[&str]| bob.launch().clone().options(["addresses"]).options(options).run(b"");
    assert_eq!(addresses(&["--forget", "10.77.0.1"]).code, Some(0));
    assert_eq!(addresses(&["--forget", "10.77.0.1"]).code, Some(8));
    bob.stop();
    bob.restart();
    assert_eq!(remembered(&bob.ask("/addresses", "addresses")), [""; 0]);
}

#[test]
#[ignore = "slow"]
fn remembered_address_expires_after_thirty_days() {
    let Some(lan) = skip::lan_or_skip(2) else { return };
    if !skip::clocks_or_skip() {
        return;
    }
    let ann = unannounced(&lan, 0, "ann").start();
    let mut bob = unannounced(&lan, 1, "bob").start();
    bob.send("/connect 10.77.0.1");
    ask_until(&bob, "/addresses", "addresses", |event| remembered(event).len() == 1);
    drop(ann);
    for (later, left) in [("+29d", 1), ("+31d", 0)] {
        bob.stop();
        bob.restart_as(|launch| launch.clock(later));
        assert_eq!(remembered(&bob.ask("/addresses", "addresses")).len(), left, "{later}");
    }
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "skipped: needs Linux")]
fn closed_port_is_reported_at_every_start() {
    let Some(lan) = skip::loopback_or_skip() else { return };
    for _ in 0..10 {
        let ann = lan.host(0).chat("ann").options(["--connect", "127.0.0.1:9"]).start();
        ann.wait_for("a warning", PATIENCE, |event| is(event, "error") && event.to_string().contains("tcp/9"));
    }
}

#[test]
#[ignore = "slow"]
fn tail_says_that_it_may_be_stale_and_sync_catches_up() {
    let Some(lan) = skip::lan_or_skip(2) else { return };
    let mut ann = lan.host(0).chat("ann").start();
    let mut bob = lan.host(1).chat("bob").start();
    talk(&ann, &bob, "old");
    bob.stop();
    ann.say_and_wait("news");
    let tail = |options: &[&str]| lan.host(1).chat("bob").plain().options(["tail", "lobby"]).options(options).run(b"");
    let stale = tail(&["--linger", "0"]);
    assert!(stale.stdout.last().unwrap().ends_with("old!") && stale.stderr[0].contains("--sync"), "{stale:#?}");
    let fresh = tail(&["--sync"]);
    assert!(fresh.stdout.last().unwrap().ends_with("news") && fresh.stderr.is_empty(), "{fresh:#?}");
    assert_eq!(stale.code, Some(0));
    assert_eq!(fresh.code, Some(0));

    ann.stop();
    let alone = tail(&["--sync", "--linger", "1"]);
    assert_eq!(alone.code, Some(7), "{alone:#?}");
    assert_eq!(alone.stdout, fresh.stdout, "{alone:#?}");
}

#[test]
fn mistyped_address_is_refused_with_its_cause() {
    let refused = Machine::loopback().chat("ann").options(["--connect", "192.168.1:4001"]).refused();
    assert_eq!(refused.code, Some(2));
    assert!(refused.stderr.concat().contains("neither an IP address nor a host name"), "{refused:#?}");
}
