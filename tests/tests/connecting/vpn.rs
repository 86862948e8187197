//! Colleagues who share a VPN without multicast, in which each host has a single address.

use distchat_tests::{
    Chat, Lan,
    helpers::{chats::talk, wait::ask_until},
    is, skip,
};
use serde_json::Value;

use super::doctor::{APART, Diagnosis, WELL};

/// The switch that stands in for the VPN.
const VPN: usize = 9;

fn join_vpn(lan: &Lan, host: usize, address: &str, range: &str) {
    lan.firewall(host, "in", "iifname eth1 udp dport { 5353, 7651 }");
    lan.add_cable(host, VPN);
    lan.ip(host, &format!("addr add {address}/32 dev eth1\nroute add {range} dev eth1"));
}

fn office() -> Option<Lan> {
    let lan = skip::lan_or_skip(3)?;
    for host in 0..2 {
        join_vpn(&lan, host, &format!("100.64.0.{}", host + 1), "100.64.0.0/10");
    }
    Some(lan)
}

fn go_home(lan: &Lan, host: usize) {
    lan.plug(host, 1);
    lan.ip(host, &format!("addr add 192.168.1.1{host}/24 dev eth0\nroute add default dev eth0"));
}

fn remembered(event: &Value) -> Vec<&str> {
    event["addresses"].as_array().unwrap().iter().map(|known| known["address"].as_str().unwrap()).collect()
}

fn wait_remembered(chat: &Chat, host: &str) {
    ask_until(chat, "/addresses", "addresses", |event| remembered(event) == [format!("/ip4/{host}/tcp/7650")]);
}

#[test]
#[ignore = "slow"]
fn colleagues_meet_again_after_one_has_gone_home() {
    let Some(lan) = office() else { return };
    let [mut ann, mut bob, cid] = [0, 1, 2].map(|host| lan.host(host).chat("user").start());
    talk(&ann, &bob, "in the office");
    talk(&ann, &cid, "without a VPN");
    wait_remembered(&ann, "100.64.0.2");
    wait_remembered(&bob, "100.64.0.1");
    assert_eq!(remembered(&cid.ask("/addresses", "addresses")), [""; 0]);

    go_home(&lan, 1);
    talk(&ann, &bob, "with the chat open");
    ann.stop();
    bob.stop();
    ann.restart();
    bob.restart();
    talk(&ann, &bob, "the next morning");
    talk(&cid, &bob, "through a colleague");
    assert!(!bob.events().iter().any(|event| is(event, "held") || is(event, "error")), "{}", bob.report());
}

#[test]
#[ignore = "slow"]
fn vpn_that_comes_up_later_is_used() {
    let Some(lan) = skip::lan_or_skip(2) else { return };
    let [ann, mut bob] = [0, 1].map(|host| lan.host(host).chat("user").start());
    talk(&ann, &bob, "before");
    for host in 0..2 {
        join_vpn(&lan, host, &format!("10.8.{host}.1"), "10.8.0.0/16");
    }
    wait_remembered(&ann, "10.8.1.1");
    wait_remembered(&bob, "10.8.0.1");
    bob.stop();
    go_home(&lan, 1);
    bob.restart();
    talk(&ann, &bob, "from home");
}

#[test]
#[ignore = "slow"]
fn doctor_explains_the_vpn() {
    let Some(lan) = office() else { return };
    go_home(&lan, 1);
    let _ann = lan.host(0).chat("ann").start();
    let doctor = |address| Diagnosis::of(lan.host(1).chat("bob").options(["--connect", address]));
    let found = doctor("100.64.0.1");
    found.assert_problems(WELL, &[]);
    assert!(found.expect_finding("vpn")["fix"].as_str().unwrap().contains("/connect 100.64.0.2"));

    let found = doctor("100.64.0.7");
    found.assert_problems(APART, &["peer-unreachable"]);
    found.assert_explains("peer-unreachable", "eth1", "out", "that machine is not in the VPN now");

    lan.ip(1, "link del eth1");
    doctor("100.64.0.1").assert_explains(
        "peer-unreachable",
        "eth0",
        "out",
        "no VPN interface of this machine leads there",
    );
}
