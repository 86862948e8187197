//! `distchat doctor` with a relay. It sends multicasts, so it runs on a virtual LAN.

use distchat_tests::{
    Chat, Launch,
    helpers::{
        command::string_of,
        relay::LocalRelay,
        wait::{ask_until, wait_event},
    },
    skip,
};
use serde_json::Value;

/// Returns the severity of each finding, by its code.
fn diagnose(launch: &Launch, options: &[&str]) -> Value {
    let finished = launch.clone().options(["doctor"]).options(options).run(b"");
    let findings = finished.stdout.iter().map(|line| serde_json::from_str::<Value>(line).unwrap());
    findings.map(|finding| (string_of(&finding["code"]), finding["severity"].clone())).collect()
}

#[test]
#[ignore = "slow"]
fn doctor_tests_the_relay_with_and_without_a_node() {
    let Some(lan) = skip::lan_or_skip(2) else { return };
    let machine = lan.host(0).clone();
    let ann = lan.host(1).chat("ann");
    let process = Chat::start(machine.chat("relay").options(["relay", "--public", &lan.address(0)]));
    let mut relay = LocalRelay { address: string_of(&wait_event(&process, "relay")["address"]), process, machine };
    relay.team(&ann);
    let found = diagnose(&ann, &[]);
    assert!(found["relay-ok"] == "ok", "{found}");
    assert!(found.as_object().unwrap().values().all(|severity| severity == "ok"), "{found}");

    // With an address, it does not listen for half a minute.
    let quick = [&*lan.address(0)];
    let mut chat = ann.clone().start();
    relay.new_token();
    ask_until(&chat, "/via p/team", "via", |via| via["state"] == "wrong_token");
    assert_eq!(diagnose(&ann, &quick)["relay-refused"], "apart");
    chat.stop();
    relay.process.kill9();
    assert_eq!(diagnose(&ann, &quick)["relay-unreachable"], "apart");
}
