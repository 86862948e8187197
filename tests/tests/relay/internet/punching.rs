//! Everything works through any two routers, and directly wherever plain sockets get through.

use std::time::{Duration, Instant};

use distchat_tests::{
    Chat, Mark,
    Nat::{self, Changing, Preserving, Public, Symmetric},
    helpers::{chats::talk, wait::eventually},
    is, skip,
};

use super::{converse, finding, pair, pass_file, wait_routes};

/// Longer than a first packet waits for its answer, and than a circuit stays after a punch. Part of the scenario.
const A_WHILE: Duration = Duration::from_secs(4);

fn talk_for_a_while(ann: &Chat, bob: &Chat) {
    let start = Instant::now();
    while start.elapsed() < A_WHILE {
        talk(ann, bob, &format!("{:?}", ann.mark()));
        ann.pause(ann.mark(), Duration::from_millis(300));
    }
}

fn assert_stayed_connected(chat: &Chat, since: Mark) {
    let was_cut = chat.events_from(since).iter().any(|event| is(event, "peer") && event["state"] == "disconnected");
    assert!(!was_cut, "the connection has ended: {}", chat.report());
}

fn everything_works(one: Nat, other: Nat) {
    let Some(net) = skip::internet_or_skip(&[(one, 1), (other, 1)]) else { return };
    let can_punch = net.can_punch(0, 1);
    let mut relay = net.relay(&[]);
    let route = if can_punch { "direct" } else { "relayed" };
    let (ann, bob) = pair(&net, &relay);
    talk(&ann, &bob, "hello");
    wait_routes(&ann, &bob, route);
    let mark = ann.mark();
    if can_punch {
        relay.process.kill9();
    }
    converse(&ann, &bob, "psst");
    // Far more than libp2p lets through a circuit by default.
    pass_file(&ann, &bob, "plan", &(0..250_000_u32).flat_map(u32::to_le_bytes).collect::<Vec<_>>());
    talk(&ann, &bob, "still there");
    wait_routes(&ann, &bob, route);
    assert_stayed_connected(&ann, mark);
}

macro_rules! pairs {
    ($($(#[$tier:meta])? $name:ident: $one:ident, $other:ident;)+) => {$(
        #[test]
        $(#[$tier])?
        fn $name() {
            everything_works($one, $other);
        }
    )+};
}

pairs! {
    #[ignore = "slow"] public_and_public: Public, Public;
    #[ignore = "slow"] public_and_preserving: Public, Preserving;
    #[ignore = "slow"] public_and_changing: Public, Changing;
    #[ignore = "slow"] public_and_symmetric: Public, Symmetric;
    #[ignore = "slow"] preserving_and_preserving: Preserving, Preserving;
    #[ignore = "slow"] preserving_and_changing: Preserving, Changing;
    #[ignore = "slow"] preserving_and_symmetric: Preserving, Symmetric;
    changing_and_changing: Changing, Changing;
    #[ignore = "slow"] changing_and_symmetric: Changing, Symmetric;
    #[ignore = "slow"] symmetric_and_symmetric: Symmetric, Symmetric;
}

#[test]
#[ignore = "slow"]
fn late_punch_succeeds_and_outlives_the_circuit() {
    let Some(net) = skip::internet_or_skip(&[(Preserving, 1), (Changing, 1)]) else { return };
    net.block(0, &format!("ip saddr != {0} ip daddr != {0}", net.server_address()));
    let mut relay = net.relay(&[]);
    let (ann, bob) = pair(&net, &relay);
    wait_routes(&ann, &bob, "relayed");
    let mark = ann.mark();
    talk_for_a_while(&ann, &bob);
    wait_routes(&ann, &bob, "relayed");

    net.lan().heal();
    wait_routes(&ann, &bob, "direct");
    talk_for_a_while(&ann, &bob);
    relay.process.kill9();
    talk(&ann, &bob, "without the relay");
    assert_stayed_connected(&ann, mark);
}

#[test]
#[ignore = "slow"]
fn tcp_punches_where_udp_is_blocked() {
    let Some(net) = skip::internet_or_skip(&[(Preserving, 1), (Changing, 1)]) else { return };
    net.block(0, "meta l4proto udp");
    let mut relay = net.relay(&[]);
    let (ann, bob) = pair(&net, &relay);
    wait_routes(&ann, &bob, "direct");
    relay.process.kill9();
    talk(&ann, &bob, "without the relay");
}

#[test]
#[ignore = "slow"]
fn doctor_tests_the_relay_and_says_whose_nat_is_symmetric() {
    let Some(net) = skip::internet_or_skip(&[(Symmetric, 1), (Preserving, 1)]) else { return };
    let mut relay = net.relay(&[]);
    let (ann, bob) = pair(&net, &relay);
    wait_routes(&ann, &bob, "relayed");
    assert!(finding(ann.launch(), "relay-ok").is_some());
    for (chat, whose) in [(&ann, "the router here"), (&bob, "the peer's router")] {
        eventually(whose, || {
            let said = finding(chat.launch(), "punch-failed").unwrap_or_default().to_string();
            said.contains(whose) && said.contains("symmetric NAT")
        });
    }
    relay.process.kill9();
    eventually("the relay is missed", || finding(ann.launch(), "relay-unreachable").is_some());
}
