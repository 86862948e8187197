//! An access point that passes nothing between its clients.

use distchat_tests::{
    Terminal,
    helpers::screen::{SIZE, sit, wait_gone},
    skip,
};

use super::doctor::{APART, Diagnosis};

const HINT: &str = "run `distchat doctor`";

#[test]
#[ignore = "slow"]
fn doctor_names_isolation_and_tells_it_from_a_firewall() {
    let Some(lan) = skip::lan_or_skip(3) else { return };
    let _bob = lan.host(1).chat("bob").start();
    let doctor = |host| Diagnosis::of(lan.host(host).chat("ann").options(["--connect", &lan.address(1)]));
    lan.isolate(&[0, 1], true);
    lan.ip(0, "neigh flush all");
    let found = doctor(0);
    found.assert_problems(APART, &["peer-unreachable"]);
    found.assert_explains(
        "peer-unreachable",
        "eth0",
        "out",
        "the network keeps its clients apart (\"client isolation\"",
    );

    let _cid = lan.host(0).chat("cid").start();
    let mixed_up = Diagnosis::of(lan.host(0).chat("ann").options(["--connect", &lan.address(0)]));
    assert!(mixed_up.expect_finding("address-own").to_string().contains(&lan.address(0)));

    // This firewall causes the same error of the system: no route to host.
    let chain = "add table inet filter; add chain inet filter in { type filter hook input priority 0; }";
    lan.nft(1, &format!("{chain}; add rule inet filter in th dport 7650 reject with icmpx type host-unreachable\n"));
    let found = doctor(2);
    assert!(!found.expect_finding("peer-unreachable").to_string().contains("isolation"), "{found:#?}");
}

#[test]
#[ignore = "slow"]
fn chat_that_stays_alone_suggests_the_doctor_to_people_only() {
    let Some(lan) = skip::lan_or_skip(4) else { return };
    lan.isolate(&[0, 1, 2, 3], true);
    let scripts = [lan.host(0).chat("json").start(), lan.host(1).chat("text").plain().start()];
    let lines = Terminal::start(lan.host(2).chat("ann").env("TERM", "dumb"), SIZE);
    let screen = sit(lan.host(3).chat("bob"), SIZE);
    lines.wait_text(HINT);
    screen.wait_text(HINT);

    lan.isolate(&[3], false);
    wait_gone(&screen, HINT);
    for script in scripts {
        assert!(!script.report().contains("doctor"), "{}", script.report());
    }
}
