//! Files, with the real program.

mod archives;
mod batches;
mod choosing;
mod commands;
mod faults;
mod liars;
mod mistakes;
mod photos;
mod saving;
mod screen;
mod secrets;
mod transfers;

use std::{
    fs,
    path::{Path, PathBuf},
    sync::Arc,
};

use distchat_tests::{
    Chat, Finished, Launch, PATIENCE,
    helpers::{
        command::run,
        files::{folder, getting, path_text},
    },
    is,
};
use serde_json::Value;

/// More than is fetched unasked.
const LARGE: usize = 6_000_000;

/// Returns content in which no two blocks are equal, and which differs with the size.
fn content(size: usize) -> Vec<u8> {
    let mut bytes = vec![0x5a; size];
    let (parts, _) = bytes.as_chunks_mut::<512>();
    for (number, part) in parts.iter_mut().enumerate() {
        part[..8].copy_from_slice(&((number + size) as u64).to_le_bytes());
    }
    bytes
}

/// Makes a folder of this user. Each file has its path as its content.
fn tree(launch: &Launch, name: &str, files: &[&str]) -> PathBuf {
    let top = folder(launch, "out").join(name);
    for file in files {
        fs::create_dir_all(top.join(file).parent().unwrap()).unwrap();
        fs::write(top.join(file), file).unwrap();
    }
    top
}

fn names(folder: &Path) -> Vec<String> {
    let mut names: Vec<_> =
        fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect();
    names.sort();
    names
}

/// Shares a new file, and returns its description.
#[track_caller]
fn share(launch: &Launch, room: &str, name: &str, size: usize) -> Value {
    let path = folder(launch, "out").join(name);
    fs::write(&path, content(size)).unwrap();
    let shared = run(launch, &["share", room, path_text(&path)]).remove(0);
    fs::remove_file(path).unwrap();
    shared
}

#[track_caller]
fn get(launch: &Launch, room: &str, name: &str, size: usize) {
    let finished = getting(launch, room, name).run(b"");
    assert_eq!(finished.code, Some(0), "{finished:?}");
    assert_saved(&serde_json::from_str(finished.stdout.last().unwrap()).unwrap(), size);
}

#[track_caller]
fn assert_saved(saved: &Value, size: usize) {
    assert!(fs::read(saved["path"].as_str().unwrap()).unwrap() == content(size), "{saved}");
}

/// Checks a command's exit code, and that its stderr has these words.
#[track_caller]
fn assert_exit(finished: &Finished, code: i32, words: &str) {
    assert_eq!(finished.code, Some(code), "{finished:?}");
    assert!(finished.stderr.concat().contains(words), "{finished:?}");
}

fn wait_file(chat: &Chat, name: &str) -> Arc<Value> {
    chat.wait_for(name, PATIENCE, |event| is(event, "file") && event["name"] == name)
}

fn wait_state(chat: &Chat, name: &str, state: &str) -> Arc<Value> {
    chat.wait_for(state, PATIENCE, |event| is(event, "transfer") && event["name"] == name && event["state"] == state)
}

/// Returns the names and states of a room's files, the oldest first.
fn states(launch: &Launch, room: &str) -> Vec<String> {
    let listed = run(launch, &["files", room]).remove(0);
    let state = |file: &Value| format!("{} {}", file["name"].as_str().unwrap(), file["state"].as_str().unwrap());
    listed["files"].as_array().unwrap().iter().map(state).collect()
}

/// Returns everything below a profile's folder `files`.
fn copies(launch: &Launch) -> Vec<PathBuf> {
    let Ok(rooms) = fs::read_dir(launch.profile_dir().join("files")) else { return Vec::new() };
    let mut paths = Vec::new();
    for room in rooms {
        for copy in fs::read_dir(room.unwrap().path()).unwrap() {
            paths.push(copy.unwrap().path());
        }
    }
    paths
}
