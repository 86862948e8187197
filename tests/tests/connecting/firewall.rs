//! Firewalls that let in only mDNS and answers, as `ufw` does by default.

use std::collections::BTreeSet;

use distchat_tests::{Lan, PATIENCE, helpers::command::command, is, skip};

const CHAT: usize = 0;
const SENDER: usize = 1;

fn enable_ufw(lan: &Lan, host: usize) {
    lan.firewall(host, "in", "iif eth0 ct state new meta l4proto tcp");
    lan.firewall(host, "in", "iif eth0 ct state new udp dport != 5353");
}

/// Each start has a random peer id, so this sends until each side has had the higher one.
fn assert_delivered_in_both_orders(firewalled: &[usize]) {
    let Some(lan) = skip::lan_or_skip(2) else { return };
    for host in firewalled {
        enable_ufw(&lan, *host);
    }
    let mut orders = BTreeSet::new();
    let mut port = 4000;
    while orders.len() < 2 {
        // The firewalls still let in what goes between the ports of the last round.
        port += 1;
        let tcp = format!("/ip4/0.0.0.0/tcp/{port}");
        let quic = format!("/ip4/0.0.0.0/udp/{port}/quic-v1");
        let sender = lan.host(SENDER).chat("bob").listen(&tcp).listen(&quic);
        let mut ann = lan.host(CHAT).chat("ann").room("general").start();

        let text = format!("from port {port}");
        let sent = command(&sender, &["send", "general", &text, "--wait", "1", "--timeout", "3"]).run(b"");
        assert_eq!(sent.code, Some(0), "{sent:?}");
        ann.wait_text(&text);

        let met = ann.wait_for("the sender's peer id", PATIENCE, |event| is(event, "peer"));
        orders.insert(met["peer_id"].as_str() < ann.ready("peer_id").as_str());
        ann.stop();
    }
}

#[test]
#[ignore = "slow"]
fn send_reaches_a_chat_behind_a_firewall() {
    assert_delivered_in_both_orders(&[CHAT]);
}

#[test]
#[ignore = "slow"]
fn send_from_behind_a_firewall_reaches_a_chat() {
    assert_delivered_in_both_orders(&[SENDER]);
}

#[test]
#[ignore = "slow"]
fn send_passes_two_firewalls() {
    assert_delivered_in_both_orders(&[CHAT, SENDER]);
}
