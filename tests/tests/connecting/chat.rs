//! How nodes meet: on a LAN, on one machine, and by address.

use std::collections::BTreeSet;

use distchat_tests::{
    Machine, PATIENCE,
    converge::{converged, reported},
    helpers::{
        chats::{pair, texts},
        wait::ask_until,
    },
    is, skip,
};

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "skipped: needs Linux")]
fn two_hosts_of_a_lan_need_nothing_but_the_room() {
    let Some(lan) = skip::lan_or_skip(2) else {
        return;
    };
    let ann = lan.host(0).chat("ann").bare().room("general").start();
    let early = ann.say_and_wait("anybody here?");
    let bob = lan.host(1).chat("bob").bare().room("general").start();
    // Bob also gets what was said before he was there.
    assert_eq!(bob.wait_text("anybody here?").id, early.id);
    let answer = bob.say_and_wait("yes, me");
    assert_eq!(ann.wait_text("yes, me").id, answer.id);
    assert_eq!(early.author, ann.author());
    assert_eq!(answer.author, bob.author());
    let history = converged(&[&ann, &bob], &reported([&ann, &bob]), PATIENCE);
    assert_eq!(texts(&history), ["anybody here?", "yes, me"]);
    // A nick may arrive after its author's message, so whole messages are compared only now.
    assert_eq!(history, [early, answer]);
}

#[test]
#[ignore = "slow"]
fn hosts_on_a_direct_cable_meet_at_link_local_addresses() {
    let Some(lan) = skip::lan_or_skip(2) else { return };
    for host in 0..2 {
        lan.ip(host, &format!("addr flush dev eth0\naddr add 169.254.{}.7/16 dev eth0 scope link", host + 1));
    }
    let [ann, bob] = [0, 1].map(|host| lan.host(host).chat("user").room("general").start());
    let said = ann.say_and_wait("no router here");
    assert_eq!(bob.wait_text("no router here").id, said.id);
    // Her nick may arrive after the message.
    assert_eq!(converged(&[&bob, &ann], &reported([&ann]), PATIENCE), [said]);
}

#[test]
#[ignore = "slow"]
fn mdns_send_that_keeps_failing_is_reported() {
    let Some(lan) = skip::lan_or_skip(1) else { return };
    lan.firewall(0, "out", "udp dport { 5353, 7651 }");
    let ann = lan.host(0).chat("ann").room("general").start();
    let warning = ann.wait_for("a warning", PATIENCE, |event| event["code"] == "mdns-unsent");
    assert!(warning["message"].as_str().unwrap().contains("eth0 may not find this one (mDNS cannot send"), "{warning}");
}

#[test]
#[ignore = "slow"]
fn two_terminals_of_a_laptop_without_a_network_meet() {
    let Some(laptop) = skip::loopback_or_skip() else {
        return;
    };
    let start = |name| laptop.host(0).chat(name).bare().options(["--name", name]).room("general").start();
    let ann = start("ann");
    let bob = start("bob");
    ann.say("hello");
    bob.wait_text("hello");
    bob.say("hello yourself");
    ann.wait_text("hello yourself");
    assert_ne!(ann.author(), bob.author());
    converged(&[&ann, &bob], &reported([&ann, &bob]), PATIENCE);
}

#[test]
#[ignore = "slow"]
fn a_host_comes_back_to_a_lan() {
    let Some(lan) = skip::lan_or_skip(2) else {
        return;
    };
    let ann = lan.host(0).chat("ann").start();
    let mut bob = lan.host(1).chat("bob").start();
    ann.wait_peers(1);
    bob.kill9();
    ann.say_and_wait("are you still there?");
    bob.restart();
    bob.wait_text("are you still there?");
    bob.say("now I am");
    ann.wait_text("now I am");
}

#[test]
fn two_machines_meet_by_address() {
    // Two run directories and no mDNS, so nothing but the address can bring them together.
    let here = Machine::loopback();
    let there = Machine::loopback();
    let ann = here.chat("ann").start();
    let address = ann.ready("listen")[0].as_str().expect("it listens somewhere").to_owned();
    assert!(address.ends_with(&format!("/p2p/{}", ann.ready("peer_id").as_str().unwrap())), "{address}");

    let bob = there.chat("bob").options(["--connect", &address]).start();
    bob.say("by option");
    ann.wait_text("by option");

    let eve = Machine::loopback().chat("eve").start();
    eve.send(&format!("/connect {address}"));
    eve.say("by command");
    ann.wait_text("by command");
    // Ann passes on what Eve says. Bob and Eve have never heard of each other.
    bob.wait_text("by command");

    // Gossip may arrive before its sender has proven who it is.
    ask_until(&ann, "/peers", "peers", |answer| {
        let peers = answer["peers"].as_array().unwrap();
        peers.iter().filter(|peer| peer["author"].is_string()).count() >= 2
    });
    let peers = ann.ask("/peers", "peers");
    let authors: BTreeSet<_> =
        peers["peers"].as_array().unwrap().iter().filter_map(|peer| peer["author"].as_str()).collect();
    assert_eq!(authors, BTreeSet::from([bob.author().as_str(), eve.author().as_str()]));
}

#[test]
fn a_lost_peer_is_dialled_again() {
    let here = Machine::loopback();
    let there = Machine::loopback();
    let mut ann = here.chat("ann").start();
    let address = ann.ready("listen")[0].as_str().expect("it listens somewhere").to_owned();
    let (port, _) = address.split_once("/p2p/").unwrap();
    let bob = there.chat("bob").options(["--connect", port]).start();
    bob.wait_peers(1);
    // The same port with another peer id, because every process has its own.
    let port = port.to_owned();
    ann.restart_as(|launch| launch.listen(&port));
    ann.say("I am back");
    bob.wait_text("I am back");
}

#[test]
fn identical_posts_are_two_messages() {
    let machine = Machine::loopback();
    let (ann, bob) = pair(&machine, &["general"]);
    for line in ["ok", "ok", "ok"] {
        ann.say(line);
        bob.say(line);
    }
    let mut heard = BTreeSet::new();
    bob.wait_for("six times ok", PATIENCE, |event| {
        if is(event, "message") && event["text"] == "ok" {
            heard.insert(event["id"].to_string());
        }
        heard.len() == 6
    });
    assert_eq!(converged(&[&ann, &bob], &reported([&ann, &bob]), PATIENCE).len(), 6);
}

#[test]
fn message_shows_the_nick_it_was_posted_under() {
    let machine = Machine::loopback();
    let ann = machine.chat("ann").nick("Ann of Green Gables").start();
    let bob = machine.chat("bob").start();
    ann.say_and_wait("one");
    ann.send("/nick Anne with an e");
    ann.say_and_wait("two");
    bob.wait_text("two");
    let history = converged(&[&ann, &bob], &reported([&ann]), PATIENCE);
    let nicks: Vec<_> = history.iter().map(|message| message.nick.as_str()).collect();
    assert_eq!(nicks, ["Ann of Green Gables", "Anne with an e"]);
}

#[test]
#[ignore = "slow"]
fn crowd_forwards_gossip_to_a_member_that_the_author_no_longer_reaches() {
    const HOSTS: usize = 11;
    let Some(lan) = skip::lan_or_skip(HOSTS) else { return };
    let chats: Vec<_> = (0..HOSTS).map(|host| lan.host(host).chat("user").start()).collect();
    for chat in &chats {
        chat.wait_peers(HOSTS - 1);
    }
    chats[0].say("before");
    for chat in &chats {
        chat.wait_text("before");
    }
    let frames = || chats[1].ask("/counters", "counters")["gossip_received"].as_u64().unwrap();

    // For some seconds, everybody still takes the two to be connected.
    lan.split(&[0], &[1]);
    let before = frames();
    for n in 0..20 {
        chats[0].say(&format!("after {n}"));
        chats[1].wait_text(&format!("after {n}"));
    }
    // Anti-entropy would bring the messages, too, but no frames.
    assert!(frames() >= before + 15);
}
