//! What release 0.8 wrote and answered, from `data/release-0.8`, against this build.

use std::fs;

use distchat_tests::{
    Chat, Lan, Launch, Terminal,
    binary::workspace,
    helpers::{
        command::{assert_has, attempt, first_of_kind, has_text, run, run_plain, texts},
        release::{later, unpack},
        screen::{WIDE, wait_typed},
        team::GENERAL,
        wait::{eventually, room_of, wait_event},
    },
    skip,
};
use serde_json::{Value, json};

use super::files::{assert_covers, assert_replays, output, stable_output};

/// The team's private rooms that Ann has moved on from, and the fresh room after the first.
const DEAL: &str = "acme/deal-0f56c3";
const PLAN: &str = "acme/plan-0e629a";
const FRESH_DEAL: &str = "acme/deal-8a2d24";
/// The rooms that have lapsed for Cyd.
const HR: &str = "acme/hr-71d0b1";
const OPS: &str = "acme/ops-21cb8c";
/// The group message from after Cyd's return.
const GROUP: &str = "acme/dm-group-ef4147";

/// Returns a host with the released files. It has the port of their relay to itself.
fn host() -> Option<Lan> {
    let lan = skip::loopback_or_skip()?;
    if !skip::clocks_or_skip() {
        return None;
    }
    unpack("release-0.8", lan.host(0));
    Some(lan)
}

fn next_day(lan: &Lan, profile: &str) -> Launch {
    later(lan.host(0), profile, 1)
}

fn start_relay(lan: &Lan) -> Chat {
    let relay = Chat::start(next_day(lan, "relay").options(["relay"]));
    wait_event(&relay, "relay");
    relay
}

/// Returns what a user is told about a room when they read it.
fn notices_of(launch: &Launch, room: &str) -> String {
    attempt(launch, &["tail", room, "-n", "1"]).stderr.concat()
}

#[track_caller]
fn private_room(launch: &Launch, name: &str) -> Value {
    let list = first_of_kind(&run(launch, &["team", "list"]), "teams");
    let rooms = list["teams"][0]["private_rooms"].as_array().unwrap();
    rooms.iter().find(|room| room["room"] == name).unwrap().clone()
}

#[test]
#[ignore = "slow"]
fn profiles_open_whole() {
    let Some(lan) = host() else { return };
    let commands = workspace().join("tests/data/release-0.8/commands.txt");
    assert_replays(&next_day(&lan, "ann"), &commands);
    for profile in ["ann", "laptop", "bob", "cyd", "dan", "eve", "fay"] {
        output(&next_day(&lan, profile), &["verify"]);
    }
}

#[test]
fn devices_mailbox_brings_direct_messages() {
    let Some(lan) = host() else { return };
    let _relay = start_relay(&lan);
    // The laptop and Bob stay off.
    let ann = next_day(&lan, "ann").start();
    eventually("Ann has them", || texts(ann.launch(), "dm/bob") == ["lunch?", "at noon", "coffee?", "at three"]);
}

#[test]
#[ignore = "slow"]
fn devices_mailbox_is_read_on_from_its_cursor() {
    let Some(lan) = host() else { return };
    let ann = next_day(&lan, "ann");
    // Without the cursor, the forgotten messages would come back.
    output(&ann, &["forget", "dm/dan", "--yes"]);
    let _relay = start_relay(&lan);
    let _chat = ann.clone().start();
    eventually("Ann has read the mailbox", || has_text(&texts(&ann, "dm/bob"), "at three"));
    let forgotten = attempt(&ann, &["history", "dm/dan"]).stdout.concat();
    assert!(!forgotten.contains("leaving"), "{forgotten}");
}

#[test]
#[ignore = "slow"]
fn move_in_a_team_is_shown_unless_dismissed() {
    let Some(lan) = host() else { return };
    let bob = next_day(&lan, "bob");
    assert_has(&notices_of(&bob, DEAL), &format!("the new room is {FRESH_DEAL}"));
    assert!(!notices_of(&bob, PLAN).contains("the new room is"));
    assert_covers(&private_room(&bob, FRESH_DEAL)["members"], &json!([{"nick": "ann"}, {"nick": "bob"}]), &[]);

    let bobs_chat = bob.start();
    let ann = next_day(&lan, "ann").start();
    output(bobs_chat.launch(), &["send", FRESH_DEAL, "after the upgrade"]);
    assert_eq!(room_of(&ann, "after the upgrade"), FRESH_DEAL);
}

#[test]
#[ignore = "slow"]
fn return_is_shown_unless_dismissed() {
    let Some(lan) = host() else { return };
    let ann = next_day(&lan, "ann");
    assert_has(&notices_of(&ann, HR), "cyd is back in the team");
    assert!(!notices_of(&ann, OPS).contains("cyd is back in the team"));
    assert_covers(&private_room(&ann, OPS)["former"], &json!([{"nick": "cyd"}]), &[]);
}

#[test]
#[ignore = "slow"]
fn lapsed_room_gets_nothing_new() {
    let Some(lan) = host() else { return };
    let ann = next_day(&lan, "ann").start();
    let cyd = next_day(&lan, "cyd").start();
    output(cyd.launch(), &["send", "dm/ann,bob", "after the upgrade"]);
    assert_eq!(room_of(&ann, "after the upgrade"), GROUP);

    assert_eq!(texts(cyd.launch(), HR), ["welcome to hr", "cyd was here"]);
    assert_ne!(attempt(cyd.launch(), &["send", HR, "still here?"]).code, Some(0));
}

#[test]
#[ignore = "slow"]
fn rooms_are_kept_after_a_return_from_before_they_could_lapse() {
    let Some(lan) = host() else { return };
    let cyd = next_day(&lan, "cyd");
    // An account from that time lacks this field, so it gets a name that means nothing.
    let field = b"lets_rooms_lapse";
    let path = cyd.profile_dir().join("account.cbor");
    let mut account = fs::read(&path).unwrap();
    let position = account.windows(field.len()).position(|bytes| bytes == field).unwrap();
    account[position] = b'_';
    fs::write(&path, account).unwrap();

    // The first start migrates the account, and the next ones read the result.
    output(&cyd, &["contacts"]);
    attempt(&cyd, &["send", HR, "still here", "--yes"]);
    assert!(has_text(&texts(&cyd, HR), "still here"));
}

#[test]
#[ignore = "slow"]
fn move_outside_a_team_waits_unless_dismissed() {
    let Some(lan) = host() else { return };
    let ann = next_day(&lan, "ann");
    assert_has(&notices_of(&ann, "p/board"), "removed eve");
    assert!(!notices_of(&ann, "p/club").contains("removed eve"));

    let _bobs_chat = next_day(&lan, "bob").start();
    let anns_chat = ann.clone().start();
    anns_chat.send("/accept board");
    assert_eq!(room_of(&anns_chat, "without eve"), "p/board");
    assert!(has_text(&texts(&ann, "p/board-old"), "eve is in board"));
}

#[test]
fn file_stays_in_its_thread() {
    let Some(lan) = host() else { return };
    let eve = next_day(&lan, "eve");
    let history = run(&eve, &["history", GENERAL]);
    let line_with = |text: &str| history.iter().find(|line| line["text"] == text).unwrap();
    assert_eq!(line_with("shared plan.txt")["reply_to"], line_with("who has the plan?")["id"]);

    let fetched = eve.plain().options(["get", GENERAL, "plan.txt", "-o", "-"]).run(b"");
    let plan: Vec<String> = (1..=200).map(|step| format!("step {step} of the plan")).collect();
    assert_eq!(fetched.stdout, plan, "{fetched:?}");
}

#[test]
fn removed_colleague_stays_known() {
    let Some(lan) = host() else { return };
    let said = run_plain(&next_day(&lan, "ann"), &["contacts"], "", 0);
    assert_has(&said, "dan (4361d26a) has left the team acme");
}

#[test]
fn network_without_a_gateway_stays_trusted() {
    let Some(lan) = host() else { return };
    let list = first_of_kind(&run(&next_day(&lan, "fay"), &["here", "general", "--list"]), "homes");
    assert_eq!(list["homes"], json!([{"gateway": null, "subnets": ["10.0.0.0/24"]}]));
}

#[test]
fn draft_is_kept() {
    let Some(lan) = host() else { return };
    let window = Terminal::start(next_day(&lan, "ann").room(GENERAL), WIDE);
    wait_typed(&window, "half a thought");
}

#[test]
#[ignore = "slow"]
fn backup_is_restored() {
    let Some(lan) = host() else { return };
    let ann = next_day(&lan, "ann");
    let rooms = [GENERAL, FRESH_DEAL, HR, GROUP, "p/board", "dm/dan"];
    let read_all = || rooms.map(|room| stable_output(&ann, &["history", room]));
    let before = read_all();

    let backup = ann.profile_dir().with_extension("backup");
    fs::remove_dir_all(ann.profile_dir()).unwrap();
    output(&ann, &["restore", backup.to_str().unwrap()]);
    assert_eq!(read_all(), before);
    assert_has(&notices_of(&ann, "p/board"), "removed eve");
    assert!(!notices_of(&ann, "p/club").contains("removed eve"));
}
