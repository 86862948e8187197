//! What release 0.5 wrote and answered, from `data/release-0.5`, against this build.

use std::{fs, path::PathBuf};

use distchat_tests::{
    Chat, Lan, Launch,
    binary::workspace,
    helpers::{
        command::texts,
        release::{later, unpack},
        wait::{ask_until, room_of, wait_event},
    },
    skip,
};

use super::files::{assert_replays, output};

fn fixture(name: &str) -> PathBuf {
    workspace().join("tests/data/release-0.5").join(name)
}

/// Returns a host with the released files. It has their home network, and the port of their relay, to itself.
fn host() -> Option<Lan> {
    let lan = skip::lan_or_skip(1)?;
    if !skip::clocks_or_skip() {
        return None;
    }
    lan.move_to(0, "192.168.1.5");
    unpack("release-0.5", lan.host(0));
    Some(lan)
}

#[test]
#[ignore = "slow"]
fn profile_opens_whole_and_forgets_in_time() {
    let Some(lan) = host() else { return };
    let ann = later(lan.host(0), "ann", 1);
    assert_replays(&ann, &fixture("commands.txt"));
    assert_eq!(ann.clone().plain().options(["get", "p/team", "plan.txt", "-o", "-"]).run(b"").stdout, ["the plan"]);
    output(&ann, &["verify"]);
    let expired = later(lan.host(0), "ann", 40).options(["history", "p/ops"]).run(b"");
    assert!(!expired.stdout.concat().contains("gone in a month"));
}

#[test]
#[ignore = "slow"]
fn backup_is_restored() {
    let Some(lan) = host() else { return };
    let ann = later(lan.host(0), "ann", 1);
    let commands: [&[&str]; 7] = [
        &["history", "general"],
        &["history", "p/team"],
        &["history", "dm/bob"],
        &["pins", "p/team"],
        &["files", "p/team"],
        &["invite", "p/ops"],
        &["contacts"],
    ];
    let before = commands.map(|command| output(&ann, command));
    fs::remove_dir_all(ann.profile_dir()).unwrap();
    output(&ann, &["restore", ann.profile_dir().with_extension("backup").to_str().unwrap()]);
    assert_eq!(commands.map(|command| output(&ann, command)), before);
}

#[test]
fn relay_delivers_its_mail_and_devices_still_agree() {
    let Some(lan) = host() else { return };
    let [relay, ann, laptop] = ["relay", "ann", "laptop"].map(|profile| later(lan.host(0), profile, 1));
    assert_eq!(texts(&laptop, "p/ops"), ["gone in a month"]);
    let relay = Chat::start(relay.options(["relay"]));
    wait_event(&relay, "relay");
    let [ann, laptop] = [ann, laptop].map(Launch::start);
    assert_eq!([&ann, &laptop].map(|device| room_of(device, "kept by the relay")), ["p/team"; 2]);
    ann.ask("/block bob", "contact");
    ask_until(&laptop, "/contacts", "contacts", |list| {
        let contacts = &list["contacts"];
        contacts[0]["standing"] == "blocked" && contacts[1]["standing"] == "blocked"
    });
}
