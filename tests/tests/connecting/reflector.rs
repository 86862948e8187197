//! Two VLANs, with a router that forwards between them and reflects mDNS.

use distchat_tests::{
    Lan, Launch, PATIENCE, Reflector,
    helpers::{
        chats::{talk, texts},
        wait::ask_until,
    },
    is, skip,
};

use super::doctor::{APART, Diagnosis, WARNINGS, WELL};

const ROUTER: usize = 0;
const PRIVATE: [&str; 2] = ["10.1.0", "192.168.2"];

/// Puts hosts 1 and 3 on the first subnet and host 2 on the second.
fn vlans(subnets: [&str; 2], passes: fn(&[u8]) -> bool) -> Option<(Lan, Reflector)> {
    let lan = skip::lan_or_skip(4)?;
    lan.plug(ROUTER, 0);
    lan.add_cable(ROUTER, 1);
    lan.ip(ROUTER, &format!("addr add {}.1/24 dev eth0\naddr add {}.1/24 dev eth1", subnets[0], subnets[1]));
    lan.forward(ROUTER);
    for (host, site) in [(1, 0), (2, 1), (3, 0)] {
        join(&lan, host, site, subnets[site]);
    }
    let reflector = lan.reflect(ROUTER, subnets.map(|subnet| format!("{subnet}.1").parse().unwrap()), passes);
    Some((lan, reflector))
}

fn join(lan: &Lan, host: usize, site: usize, subnet: &str) {
    lan.plug(host, site);
    lan.ip(host, &format!("addr add {subnet}.1{host}/24 dev eth0\nroute add default via {subnet}.1"));
}

fn user(lan: &Lan, host: usize) -> Launch {
    lan.host(host).chat("user").room("general")
}

#[test]
fn nodes_meet_and_each_vlan_becomes_a_home() {
    let Some((lan, _reflector)) = vlans(PRIVATE, |_| true) else { return };
    let mut ann = user(&lan, 1).start();
    let bob = user(&lan, 2).start();
    talk(&ann, &bob, "across");
    for chat in [&ann, &bob] {
        ask_until(chat, "/here list", "homes", |list| list["homes"].as_array().unwrap().len() == 1);
    }
    // Nobody on the newcomer's own VLAN vouches for them.
    ann.stop();
    let newcomer = user(&lan, 3).start();
    newcomer.wait_text("across?");
    talk(&newcomer, &bob, "welcome");
    assert!(!bob.events().iter().any(|event| is(event, "held")), "{}", bob.report());
}

#[test]
#[ignore = "slow"]
fn stranger_behind_a_reflector_is_held_away_from_home() {
    let Some((lan, _reflector)) = vlans(PRIVATE, |_| true) else { return };
    for host in [1, 3] {
        join(&lan, host, 2, "10.9.0");
    }
    let ann = user(&lan, 1).start();
    let bob = user(&lan, 3).start();
    talk(&ann, &bob, "secret");
    ask_until(&ann, "/here list", "homes", |list| list["homes"].as_array().unwrap().len() == 1);
    let eve = user(&lan, 2).start();
    join(&lan, 1, 0, PRIVATE[0]);
    ann.wait_for("a held stranger", PATIENCE, |event| is(event, "held") && event["author"] == eve.author());
    assert!(!texts(&eve.history()).contains(&"secret?"));
}

#[test]
#[ignore = "slow"]
fn doctor_finds_the_node_and_names_a_router_that_does_not_forward() {
    let Some((lan, _reflector)) = vlans(PRIVATE, |_| true) else { return };
    let _bob = user(&lan, 2).start();
    let found = Diagnosis::of(user(&lan, 1));
    found.assert_problems(WELL, &[]);
    assert_eq!(found.expect_finding("peer")["peer"], "192.168.2.12");

    lan.nft(
        ROUTER,
        "add table inet vlans; add chain inet vlans between { type filter hook forward priority 0; policy drop; }\n",
    );
    let found = Diagnosis::of(user(&lan, 1));
    found.assert_problems(APART, &["peer-unreachable"]);
    found.assert_explains("peer-unreachable", "eth0", "out", "does not forward between the two networks");
}

#[test]
#[ignore = "slow"]
fn doctor_finds_a_node_behind_a_caching_reflector() {
    // Like Avahi, once it has the pointers: the usual query gets no answer from the nodes.
    let is_uncached = |packet: &[u8]| !packet.ends_with(b"_udp\x05local\0\0\x0c\0\x01");
    let Some((lan, _reflector)) = vlans(PRIVATE, is_uncached) else { return };
    let mut ann = user(&lan, 3).start();
    let bob = user(&lan, 2).start();
    talk(&ann, &bob, "by announcements alone");
    ann.stop();
    let found = Diagnosis::of(user(&lan, 1));
    found.assert_problems(WELL, &[]);
    assert_eq!(found.expect_finding("peer")["peer"], "192.168.2.12");
}

#[test]
#[ignore = "slow"]
fn public_address_is_not_dialled_on_a_reflectors_word() {
    let Some((lan, _reflector)) = vlans(["198.51.100", "203.0.113"], |_| true) else { return };
    lan.count(1, "ip daddr 203.0.113.12");
    let ann = user(&lan, 1).start();
    let bob = user(&lan, 2).start();
    let found = Diagnosis::of(user(&lan, 2));
    found.assert_problems(WARNINGS, &["reflected-public"]);
    assert!(found.expect_finding("reflected-public")["fix"].as_str().unwrap().contains("/connect 198.51.100.11"));
    assert_eq!(lan.counted(1), 0);
    bob.send("/connect 198.51.100.11");
    talk(&ann, &bob, "by address");
}

#[test]
#[ignore = "slow"]
fn router_that_reflects_only_queries_is_not_taken_for_a_deaf_node() {
    let is_query = |packet: &[u8]| packet[2] & 0x80 == 0;
    let Some((lan, _reflector)) = vlans(PRIVATE, is_query) else { return };
    let _bob = user(&lan, 2).start();
    Diagnosis::of(user(&lan, 1)).assert_problems(WARNINGS, &["reflector-silent"]);
}
