//! What release 0.4 wrote and answered, from `data/release-0.4`, against this build.

use std::{
    fs,
    mem::discriminant,
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
};

use distchat_tests::{
    Key, Launch, Machine,
    binary::workspace,
    helpers::screen::{SIZE, sit, wait_room, wait_typed},
};
use serde_json::{Value, json};

fn fixture(name: &str) -> PathBuf {
    workspace().join("tests/data/release-0.4").join(name)
}

fn read(name: &str) -> String {
    fs::read_to_string(fixture(name)).unwrap()
}

pub(super) fn parse(line: &str) -> Value {
    serde_json::from_str(line).unwrap()
}

/// Returns a copy of the released profile.
pub(super) fn profile() -> Launch {
    let launch = Machine::loopback().chat("ann").options(["--linger", "0"]);
    let directory = launch.profile_dir();
    fs::set_permissions(directory.parent().unwrap(), PermissionsExt::from_mode(0o700)).unwrap();
    copy_privately(&fixture("profile"), &directory);
    launch
}

pub(super) fn copy_privately(from: &Path, to: &Path) {
    if from.is_dir() {
        fs::create_dir(to).unwrap();
        for entry in fs::read_dir(from).unwrap().map(Result::unwrap) {
            copy_privately(&entry.path(), &to.join(entry.file_name()));
        }
    } else {
        fs::copy(from, to).unwrap();
    }
    let mode = if from.is_dir() { 0o700 } else { 0o600 };
    fs::set_permissions(to, PermissionsExt::from_mode(mode)).unwrap();
}

#[track_caller]
pub(super) fn output(launch: &Launch, command: &[&str]) -> Value {
    let finished = launch.clone().options(command).run(b"");
    assert_eq!(finished.code, Some(0), "{command:?}: {finished:?}");
    finished.stdout.iter().map(|line| parse(line)).collect()
}

/// Like [`output`], but without the warning that a relay is down. Whether that is known yet depends on timing.
#[track_caller]
pub(super) fn stable_output(launch: &Launch, command: &[&str]) -> Value {
    let mut printed = output(launch, command);
    printed.as_array_mut().unwrap().retain(|object| object["event"] != "relay_doubt");
    printed
}

/// Runs the commands that a file has after `>`, and compares what they print with the lines that follow.
#[track_caller]
pub(super) fn assert_replays(launch: &Launch, commands: &Path) {
    let commands = format!("\n{}", fs::read_to_string(commands).unwrap());
    for mut lines in commands.split("\n> ").skip(1).map(str::lines) {
        let command: Vec<&str> = lines.next().unwrap().split(' ').collect();
        let then: Vec<Value> = lines.map(parse).collect();
        let mut printed = stable_output(launch, &command);
        // Outside of a team, a release printed the earlier rooms only on request.
        let is_earlier = |line: &Value| line["earlier"].is_string();
        if !then.iter().any(is_earlier) {
            printed.as_array_mut().unwrap().retain(|line| !is_earlier(line));
        }
        assert_covers(&printed, &then.into(), &[]);
    }
}

/// Whether `now` says all that `then` said. Objects may have gained fields. Of `varying` fields only the type counts.
fn covers(now: &Value, then: &Value, varying: &[&str], exact: bool) -> bool {
    match (now, then) {
        (Value::Object(now), Value::Object(then)) => then.iter().all(|(name, then)| {
            now.get(name).is_some_and(|now| covers(now, then, varying, !varying.contains(&name.as_str())))
        }),
        (Value::Array(now), Value::Array(then)) => {
            now.len() == then.len() && now.iter().zip(then).all(|(now, then)| covers(now, then, varying, exact))
        }
        _ if exact => now == then,
        _ => discriminant(now) == discriminant(then),
    }
}

#[track_caller]
pub(super) fn assert_covers(now: &Value, then: &Value, varying: &[&str]) {
    assert!(covers(now, then, varying, true), "\n now: {now}\nthen: {then}");
}

#[test]
fn profile_opens_whole() {
    let ann = profile();
    for (room, file) in [("general", "general.jsonl"), ("küche", "kitchen.jsonl")] {
        assert_covers(&output(&ann, &["history", room]), &read(file).lines().map(parse).collect(), &[]);
    }
    assert_covers(&output(&ann, &["search", "kettle"]), &json!([{"messages": [{"text": "kettle is on"}]}]), &[]);
    output(&ann, &["verify"]);

    let history = rusqlite::Connection::open(ann.profile_dir().join("history.sqlite3")).unwrap();
    let mut view = history.prepare("SELECT * FROM chat").unwrap();
    let columns: Vec<String> = view.column_names().map(str::to_owned).collect();
    let rows = view.query_map([], |row| {
        Ok(columns.iter().map(|name| (name, row.get_unwrap::<_, String>(name.as_str()))).collect::<Value>())
    });
    assert_covers(&rows.unwrap().map(Result::unwrap).collect(), &parse(&read("chat-view.json")), &[]);
}

#[test]
fn export_imports_whole() {
    let bob = Machine::loopback().chat("bob").options(["--linger", "0"]);
    output(&bob, &["import", fixture("general.bundle").to_str().unwrap()]);
    assert_covers(
        &output(&bob, &["history", "general"]),
        &read("general.jsonl").lines().map(parse).collect(),
        &["own"],
    );
    assert_eq!(bob.room("general").start().fingerprint(), profile().room("general").start().fingerprint());
}

#[test]
fn chat_state_restores_room_draft_and_input_history() {
    let ann = sit(profile(), SIZE);
    wait_room(&ann, "general");
    wait_typed(&ann, "a draft");
    ann.key(Key::Up);
    wait_typed(&ann, "typed before");
}

#[test]
fn config_file_sets_the_same_options() {
    let launch = Machine::loopback().chat("ann").plain().options(["config", "--config"]);
    let shown = launch.options([fixture("config.toml")]).run(b"");
    let file = read("config.toml");
    let options: Vec<&str> = file.lines().filter_map(|line| line.strip_suffix("# flag")).collect();
    assert_eq!(options.len(), 7);
    for option in options {
        assert!(shown.stdout.iter().any(|line| line.starts_with(option)), "{option}: {shown:?}");
    }
}
