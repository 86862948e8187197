//! What release 0.5 wrote and answered, from `data/release-0.5`, against this build.

use std::{fs, path::PathBuf, process::Command, time::UNIX_EPOCH};

use distchat_tests::{Chat, Lan, Launch, binary::workspace, skip};
use serde_json::json;

use super::files::{assert_replays, output};
use crate::{
    common::ask_until,
    private::{room_of, texts, wait_event},
};

/// When the files were written, in seconds since 1970.
const WRITTEN: i64 = 1_764_590_400;

fn fixture(name: &str) -> PathBuf {
    workspace().join("tests/data/release-0.5").join(name)
}

/// Returns a host with the released files. It has their home network, and the port of their relay, to itself.
fn host() -> Option<Lan> {
    let lan = skip::lan_or_skip(1).filter(|_| skip::clocks_or_skip())?;
    lan.move_to(0, "192.168.1.5");
    let mut tar = Command::new("tar");
    assert!(
        tar.arg("-xzf").arg(fixture("data.tar.gz")).current_dir(lan.host(0).data_dir()).status().unwrap().success()
    );
    Some(lan)
}

/// Returns a profile so many days after it was written.
fn later(lan: &Lan, profile: &str, days: i64) -> Launch {
    let offset = WRITTEN + days * 86_400 - UNIX_EPOCH.elapsed().unwrap().as_secs().cast_signed();
    lan.host(0).chat(profile).clock(&format!("{offset:+}")).options(["--linger", "0"])
}

#[test]
fn profile_opens_whole_and_forgets_in_time() {
    let Some(lan) = host() else { return };
    let ann = later(&lan, "ann", 1);
    assert_replays(&ann, &fixture("commands.txt"));
    assert_eq!(ann.clone().plain().options(["get", "p/team", "plan.txt", "-o", "-"]).run(b"").stdout, ["the plan"]);
    output(&ann, &["verify"]);
    assert!(!later(&lan, "ann", 40).options(["history", "p/ops"]).run(b"").stdout.concat().contains("gone in a month"));
}

#[test]
#[ignore = "slow"]
fn backup_is_restored() {
    let Some(lan) = host() else { return };
    let ann = later(&lan, "ann", 1);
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
    let [relay, ann, laptop] = ["relay", "ann", "laptop"].map(|profile| later(&lan, profile, 1));
    assert_eq!(texts(&laptop, "p/ops"), ["gone in a month"]);
    let relay = Chat::start(relay.options(["relay"]));
    wait_event(&relay, "relay");
    let [ann, laptop] = [ann, laptop].map(Launch::start);
    assert_eq!([&ann, &laptop].map(|device| room_of(device, "kept by the relay")), ["p/team"; 2]);
    ann.ask("/block bob", "contact");
    ask_until(&laptop, "/contacts", "contacts", |list| {
        json!([0, 1].map(|at| &list["contacts"][at]["standing"])) == json!(["blocked", "blocked"])
    });
}
