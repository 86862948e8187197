//! Nodes find each other on the LANs that people have.

use distchat_tests::{
    Chat, Lan,
    helpers::{chats::talk, wait::ask_until},
    skip,
};

/// The packets of discovery: mDNS and its broadcast.
const DISCOVERY: &str = "udp dport { 5353, 7651 }";

fn pair(lan: &Lan) -> [Chat; 2] {
    [0, 1].map(|host| lan.host(host).chat("user").start())
}

#[test]
#[ignore = "slow"]
fn hosts_meet_by_broadcast_if_the_switch_drops_multicast() {
    let Some(lan) = skip::lan_or_skip(2) else { return };
    lan.drop_multicast();
    let [ann, bob] = pair(&lan);
    talk(&ann, &bob, "no multicast");
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "skipped: needs Linux")]
fn no_mdns_sends_no_discovery_packet() {
    let Some(lan) = skip::lan_or_skip(2) else { return };
    for host in 0..2 {
        lan.count(host, DISCOVERY);
    }
    let ann = lan.host(0).chat("ann").options(["--no-mdns", "--connect", &lan.address(1)]).start();
    let bob = lan.host(1).chat("bob").start();
    talk(&ann, &bob, "by address");
    assert!(lan.counted(1) > 0, "the other host has asked");
    assert_eq!(lan.counted(0), 0);
}

#[test]
#[ignore = "slow"]
fn hosts_meet_on_a_lan_without_ipv4() {
    // Only link-local addresses, and a network with a router's prefix.
    for prefix in [None, Some("fd00:")] {
        let Some(lan) = skip::lan_or_skip(2) else { return };
        for host in 0..2 {
            lan.ip(host, &format!("addr del {}/24 dev eth0", lan.address(host)));
            if let Some(prefix) = prefix {
                lan.ip(host, &format!("addr add {prefix}:{}/64 dev eth0", host + 1));
            }
        }
        let [ann, bob] = pair(&lan);
        talk(&ann, &bob, "IPv6");
    }
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "skipped: needs Linux")]
fn two_subnets_on_one_link_meet() {
    let Some(lan) = skip::lan_or_skip(2) else { return };
    for host in 0..2 {
        lan.move_to(host, &format!("10.77.{}.1", host + 1));
        lan.firewall(host, "in", "meta nfproto ipv6");
    }
    let [ann, bob] = pair(&lan);
    talk(&ann, &bob, "another subnet");
}

/// How few packets an idle crowd sends is a figure: see `examples/figures`.
#[test]
#[ignore = "slow"]
fn newcomer_meets_a_crowd_of_which_only_some_answer() {
    const HOSTS: usize = 20;
    let Some(lan) = skip::lan_or_skip(HOSTS + 1) else { return };
    let crowd: Vec<Chat> = (0..HOSTS).map(|host| lan.host(host).chat("user").start()).collect();
    for chat in &crowd {
        chat.wait_peers(HOSTS - 1);
    }
    let newcomer = lan.host(HOSTS).chat("new").start();
    talk(&crowd[0], &newcomer, "welcome");
    ask_until(&newcomer, "/who", "members", |who| {
        who["members"].as_array().unwrap().iter().filter(|member| member["online"] == true).count() == HOSTS + 1
    });
}
