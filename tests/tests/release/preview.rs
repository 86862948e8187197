//! What the 0.5 preview wrote and answered, from `data/release-0.5-preview`, against this build. Its profile has one of
//! everything, so it also tests the backup recipe.

use std::{fs, path::PathBuf};

use distchat_tests::{
    Key, Launch, Machine,
    binary::workspace,
    helpers::{
        release::unpack,
        screen::{SIZE, sit, wait_room, wait_typed},
    },
};
use serde_json::json;

use super::files::{assert_covers, assert_replays, output, parse};

fn fixture(name: &str) -> PathBuf {
    workspace().join("tests/data/release-0.5-preview").join(name)
}

/// Returns a copy of the released profile.
pub(super) fn profile() -> Launch {
    let machine = Machine::loopback();
    unpack("release-0.5-preview", &machine);
    machine.chat("ann").options(["--linger", "0"])
}

#[track_caller]
fn assert_whole(ann: &Launch) {
    assert_replays(ann, &fixture("commands.txt"));
    for (room, name, content) in [("p/team", "plan.txt", "the plan\n"), ("general", "menu.txt", "the menu\n")] {
        let path = ann.profile_dir().with_extension(name);
        output(ann, &["get", room, name, "-o", path.to_str().unwrap()]);
        assert_eq!(fs::read_to_string(path).unwrap(), content);
    }
    assert_covers(&output(ann, &["search", "tea"]), &json!([{"messages": [{"text": "bring tea"}]}]), &[]);
    output(ann, &["verify"]);

    let chat = sit(ann.clone(), SIZE);
    wait_room(&chat, "p/team");
    wait_typed(&chat, "a draft");
    chat.key(Key::Up);
    wait_typed(&chat, "typed before");
}

#[test]
fn profile_opens_whole() {
    assert_whole(&profile());
}

#[test]
fn index_loses_what_was_deleted_before_the_upgrade() {
    let ann = profile();
    let index = || String::from_utf8_lossy(&fs::read(ann.profile_dir().join("search.sqlite3")).unwrap()).into_owned();
    assert!(index().contains("swordfish"));
    output(&ann, &["search", "plan"]);
    assert!(!index().contains("swordfish"));
}

#[cfg(target_os = "linux")]
#[test]
fn guests_and_their_code_stay_with_their_room() {
    use distchat_tests::helpers::page::{Server, parts, request};

    let ann = profile();
    let saved = parse(&fs::read_to_string(ann.profile_dir().join("web.json")).unwrap());
    let token = saved["token"].as_str();
    let code = saved["code"].as_str().unwrap();
    let cookie = saved["guests"][0]["cookie"].as_str().unwrap();
    for (room, status) in [("staff", 401), ("general", 204)] {
        let mut server = Server::with_guests(ann.clone(), room);
        let guests = parts(&server.guest_url).0;
        assert_eq!(Some(parts(&server.url).1), token);
        assert_eq!(request(guests, "GET /session", &[&format!("Authorization: Bearer {cookie}")]).0, status);
        assert_eq!(request(guests, &format!("POST /join?code={code}&name=Dee"), &[]).0, status);
        server.process.stop();
    }
}

#[cfg(target_os = "linux")]
#[test]
fn host_knows_the_guests_whom_the_preview_has_admitted() {
    let ann = profile();
    let saved = || parse(&fs::read_to_string(ann.profile_dir().join("web.json")).unwrap())["guests"].clone();
    let before = saved();
    distchat_tests::helpers::page::Server::with_guests(ann.clone(), "general").process.stop();
    assert_eq!(saved(), before, "the preview can still read them");
    let roster = fs::read_to_string(ann.profile_dir().join("guests.jsonl")).unwrap();
    assert_eq!(parse(roster.trim())["id"], before[0]["id"]);
}

#[test]
#[ignore = "slow"]
fn backup_and_restore_keep_the_version_of_the_history() {
    let ann = profile();
    let restored = Machine::loopback().chat("ann").options(["--linger", "0"]);
    let file = ann.profile_dir().with_extension("backup");
    output(&ann, &["backup", file.to_str().unwrap()]);
    output(&restored, &["restore", file.to_str().unwrap()]);
    for launch in [&ann, &restored] {
        let conn = rusqlite::Connection::open(launch.profile_dir().join("history.sqlite3")).unwrap();
        assert_eq!(conn.pragma_query_value(None, "user_version", |row| row.get(0)), Ok(8));
    }
    assert_whole(&restored);
}

#[test]
#[ignore = "slow"]
fn backup_recipe_restores_the_whole_profile() {
    let manual = fs::read_to_string(workspace().join("docs/reference/profile.md")).unwrap();
    let section = manual.split("## Backing up").nth(1).unwrap();
    let mut scripts = section.split("```sh\n").skip(1).map(|block| block.split("```").next().unwrap());
    let ann = profile();
    let other = Machine::loopback();
    let mut follow = |launch: &Launch| {
        let mut shell = launch.shell("sh");
        shell.args(["-ec", scripts.next().unwrap()]).current_dir(other.directory());
        assert!(shell.status().unwrap().success());
    };
    fs::write(ann.profile_dir().join("of-a-later-release"), "kept").unwrap();
    let daemon = ann.clone().options(["daemon"]).start();
    output(&ann, &["send", "kitchen", "still in the log", "--yes"]);
    follow(&ann);
    drop(daemon);

    let restored = other.chat("ann").options(["--linger", "0"]);
    follow(&restored);
    assert_whole(&restored);
    assert_eq!(output(&restored, &["history", "kitchen"])[0]["text"], "still in the log");
    for name in ["web.json", "of-a-later-release"] {
        assert_eq!(
            fs::read(restored.profile_dir().join(name)).unwrap(),
            fs::read(ann.profile_dir().join(name)).unwrap()
        );
    }
}
