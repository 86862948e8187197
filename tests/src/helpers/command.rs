//! Commands that run to their end, and what they print.

use serde_json::Value;

use crate::{Chat, Finished, Launch, is};

pub fn has_text(texts: &[String], text: &str) -> bool {
    texts.iter().any(|candidate| candidate == text)
}

/// Gives commands time to reach the relay on a busy machine.
pub fn patient(launch: &Launch) -> Launch {
    launch.clone().options(["--linger", "30"])
}

/// Runs a command that must succeed, and returns the objects that it prints.
#[track_caller]
pub fn run(launch: &Launch, command: &[&str]) -> Vec<Value> {
    objects(&launch.clone().without_rooms().options(command).run(b""))
}

#[track_caller]
pub fn objects(finished: &Finished) -> Vec<Value> {
    assert_eq!(finished.code, Some(0), "{finished:?}");
    finished.stdout.iter().map(|line| serde_json::from_str(line).unwrap()).collect()
}

pub fn command(launch: &Launch, words: &[&str]) -> Launch {
    launch.clone().without_rooms().options(words)
}

/// Returns the texts of a room's history.
#[track_caller]
pub fn texts(launch: &Launch, room: &str) -> Vec<String> {
    let messages = run(launch, &["history", room, "-n", "10000"]);
    messages.iter().map(|message| message["text"].as_str().unwrap().to_owned()).collect()
}

/// Returns the id of the profile's latest message in a room that is not deleted.
#[track_caller]
pub fn latest_own_id(launch: &Launch, room: &str) -> String {
    let messages = run(launch, &["history", room, "-n", "10000"]);
    let latest = messages.iter().rfind(|message| message["own"] == true && message["deleted"] != true);
    string_of(&latest.unwrap()["id"])
}

pub fn author(launch: &Launch) -> String {
    run(launch, &["id"])[0]["author"].as_str().unwrap().to_owned()
}

/// The same profile, where it finds nobody.
pub fn offline(chat: &Chat) -> Launch {
    let run_dir = chat.launch().profile_dir().with_extension("alone");
    chat.launch().clone().without_rooms().options(["--linger", "0", "--run-dir"]).options([run_dir])
}

pub fn string_of(value: &Value) -> String {
    value.as_str().unwrap().to_owned()
}

/// Returns the first object of this kind, which must be there.
#[track_caller]
pub fn first_of_kind(objects: &[Value], kind: &str) -> Value {
    let Some(object) = objects.iter().find(|object| is(object, kind)) else { panic!("no {kind} in {objects:#?}") };
    object.clone()
}

/// Runs a command as a person does, checks its exit code, and returns all that it says.
#[track_caller]
pub fn run_plain(launch: &Launch, command: &[&str], input: &str, exit: i32) -> String {
    let Finished { code, stdout, stderr } =
        launch.clone().without_rooms().plain().options(command).run(input.as_bytes());
    let said = [stdout, stderr].concat().join("\n");
    assert_eq!(code, Some(exit), "{said}");
    said
}

#[track_caller]
pub fn assert_has(text: &str, part: &str) {
    assert!(text.contains(part), "no {part:?} in {text:?}");
}

pub fn attempt(launch: &Launch, words: &[&str]) -> Finished {
    launch.clone().without_rooms().options(words).run(b"")
}

#[track_caller]
pub fn assert_refused(launch: &Launch, words: &[&str], why: &str) {
    let finished = attempt(launch, words);
    assert_ne!(finished.code, Some(0), "{finished:?}");
    assert!(finished.stderr.concat().contains(why), "{finished:?}");
}

/// Returns the lines of a room with those of its earlier rooms.
#[track_caller]
pub fn whole_history(launch: &Launch, room: &str) -> Vec<Value> {
    run(launch, &["history", room, "-n", "10000"])
}

#[track_caller]
pub fn find_line(launch: &Launch, room: &str, text: &str) -> Option<Value> {
    whole_history(launch, room).into_iter().find(|line| line["text"] == text)
}
