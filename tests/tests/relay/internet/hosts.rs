//! Computers with a wrong clock, dead name servers, or the sandbox of a service.

use std::{fs, net::TcpStream};

use distchat_tests::{
    Chat,
    Nat::Symmetric,
    binary::workspace,
    helpers::{
        chats::talk,
        command::run,
        shell::wrapped,
        wait::{ask_until, eventually, wait_event},
    },
    skip,
};

use super::wait_routes;

#[test]
#[ignore = "slow"]
fn wrong_clock_has_no_effect_on_connections() {
    let clocks = ["+1h", "+2h", "+3650d"];
    let Some(net) = skip::internet_or_skip(&[(Symmetric, 1); 3]) else { return };
    if !skip::clocks_or_skip() {
        return;
    }
    let relay = net.relay(&[]);
    let start =
        |host: usize| net.host(host).chat("ann").clock(clocks[host]).options(["--log", "libp2p_swarm=debug"]).start();
    let chats = [0, 1, 2].map(start);
    relay.team(&chats.each_ref());
    for (one, other) in [(0, 1), (1, 2), (2, 0)] {
        wait_routes(&chats[one], &chats[other], "relayed");
    }
    // Each reservation, and each renewal, is logged as a new address.
    let is_reservation = |line: &&String| line.contains("New listener address") && line.contains("p2p-circuit");
    // A chat may reach the others through their reservations before it has logged its own.
    for chat in &chats {
        eventually("a reservation is logged", || chat.stderr().iter().any(|line| is_reservation(&line)));
    }
    let reservations = chats.map(|chat| chat.stderr().iter().filter(is_reservation).count());
    assert!(reservations.iter().all(|count| (1..20).contains(count)), "{reservations:?}");
}

#[test]
#[ignore = "slow"]
fn relay_is_reached_behind_two_dead_name_servers() {
    let Some(net) = skip::internet_or_skip(&[(Symmetric, 1); 2]) else { return };
    let relay = Chat::start(net.host(net.server()).chat("server").options(["relay", "--public", "relay.example.org"]));
    let address = wait_event(&relay, "relay")["address"].as_str().unwrap().to_owned();
    net.lan().names(0, &format!("{} relay.example.org", net.server_address()));
    net.lan().slow_names(1, net.server_address().parse().unwrap());
    let ann = net.host(0).chat("ann").start();
    let mut bob = net.host(1).chat("bob").start();
    ann.ask(&format!("/private team --via {address}"), "joined");
    let printed = run(ann.launch(), &["invite", "p/team"]);
    bob.ask(&format!("/accept {}", printed[0]["invitation"]), "joined");
    ask_until(&bob, "/via", "via", |via| via["state"] == "connected");
    talk(&ann, &bob, "at last");
    assert!(bob.events().iter().all(|event| event["code"] != "relay-unreachable"), "{}", bob.report());

    bob.stop();
    run(bob.launch(), &["history", "p/team", "--sync", "--linger", "1"]);
    run(bob.launch(), &["send", "p/team", "--linger", "0.5", "from a script"]);
    ann.wait_text("from a script");
}

/// Returns the capabilities that a systemd unit lists under a key, in the syntax of `setpriv`.
fn capabilities(unit: &str, key: &str) -> String {
    let values = unit.lines().filter_map(|line| line.strip_prefix(key));
    let mut list = "-all".to_owned();
    for name in values.flat_map(str::split_whitespace) {
        list += &name.to_lowercase().replace("cap_", ",+");
    }
    list
}

#[test]
fn capabilities_of_the_systemd_unit_allow_port_443() {
    let Some(lan) = skip::loopback_or_skip() else { return };
    if !skip::program_or_skip("setpriv", "util-linux") {
        return;
    }
    let unit = fs::read_to_string(workspace().join("node/systemd/distchat-relay.service")).unwrap();
    let bounding = capabilities(&unit, "CapabilityBoundingSet=");
    let ambient = capabilities(&unit, "AmbientCapabilities=");
    // With `noroot`, root has no more capabilities than the service's user.
    let as_service = |ambient: &str| {
        let sets = format!("--bounding-set {bounding} --inh-caps {ambient} --ambient-caps {ambient}");
        let launch = wrapped(&lan.host(0).chat("server"), &format!("setpriv --nnp --securebits +noroot {sets}"));
        launch.options(["relay", "--public", "127.0.0.1:443"])
    };
    let refused = as_service("-all").refused();
    assert!(refused.stderr.concat().contains("not permitted"), "{refused:?}");
    let relay = Chat::start(as_service(&ambient));
    wait_event(&relay, "relay");
    lan.on(0, || TcpStream::connect("127.0.0.1:443")).unwrap();
}
