//! Members that discovery cannot find: behind routers and NATs.

use distchat_tests::{
    Chat, Lan,
    helpers::{chats::talk, wait::ask_until},
    is, skip,
};
use serde_json::Value;

/// Takes `host` off the switch, and puts it on a network of its own behind `router`.
pub(super) fn behind(lan: &Lan, host: usize, router: usize) {
    lan.wire(host, router);
    lan.ip(host, &format!("link del eth0\nroute add default via 10.78.0.{}", router + 1));
    lan.forward(router);
}

fn member<'a>(members: &'a Value, nick: &str) -> Option<&'a Value> {
    members["members"].as_array().unwrap().iter().find(|member| member["nick"] == nick)
}

fn wait_presence(chat: &Chat, nick: &str, online: bool) {
    ask_until(chat, "/who", "members", |members| {
        member(members, nick).is_some_and(|member| member["online"] == online)
    });
}

#[test]
#[ignore = "slow"]
fn room_on_two_subnets_outlives_the_node_that_joined_them() {
    let Some(lan) = skip::lan_or_skip(4) else { return };
    behind(&lan, 3, 2);
    for host in 0..2 {
        lan.ip(host, &format!("route add 10.78.0.0/24 via {}", lan.address(2)));
    }
    let mut ann = lan.host(0).chat("ann").start();
    let mut far = lan.host(3).chat("far").start();
    let mut bridge = lan.host(1).chat("bridge").options(["--connect", "10.78.0.4"]).start();
    ann.wait_peers(2);
    bridge.stop();
    talk(&ann, &far, "without the bridge");
    // The one that dialled has remembered the other's address.
    ann.stop();
    far.stop();
    ann.restart();
    far.restart();
    talk(&ann, &far, "after a restart");
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "skipped: needs Linux")]
fn partner_behind_another_nat_is_present_through_a_daemon() {
    let Some(lan) = skip::lan_or_skip(5) else { return };
    for (host, router) in [(3, 1), (4, 2)] {
        behind(&lan, host, router);
        let chain = "add table ip nat; add chain ip nat out { type nat hook postrouting priority 100; }";
        lan.nft(router, &format!("{chain}; add rule ip nat out oif eth0 masquerade\n"));
    }
    let _daemon = lan.host(0).chat("server").options(["daemon"]).start();
    let start = |host, nick| lan.host(host).chat("user").nick(nick).options(["--connect", &lan.address(0)]).start();
    let ann = start(3, "ann");
    let mut bob = start(4, "bob");
    talk(&ann, &bob, "two NATs");
    wait_presence(&ann, "bob", true);
    wait_presence(&bob, "ann", true);
    assert_eq!(ann.ask("/peers", "peers")["peers"].as_array().unwrap().len(), 1);
    bob.stop();
    wait_presence(&ann, "bob", false);
    assert!(!ann.events().iter().any(|event| is(event, "error")), "{}", ann.report());
}

#[test]
#[ignore = "slow"]
fn member_who_has_not_written_is_shown_by_nick() {
    let Some(lan) = skip::lan_or_skip(2) else { return };
    let ann = lan.host(0).chat("user").nick("ann").start();
    let bob = lan.host(1).chat("user").nick("小明").start();
    wait_presence(&ann, "小明", true);
    wait_presence(&bob, "ann", true);
    assert_eq!(ann.fingerprint().messages, 0, "a nick that is only announced is not in the history");
}
