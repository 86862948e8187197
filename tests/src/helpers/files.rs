//! Files to share and to fetch.

use std::{
    fs,
    path::{Path, PathBuf},
};

use super::command::{command, run};
use crate::{Launch, Machine};

/// The start of a video in a format that the program cannot look into.
pub const AVI: &[u8] = b"RIFF\0\0\0\0AVI LIST";

/// Returns a folder of this user, for what they share or save.
pub fn folder(launch: &Launch, name: &str) -> PathBuf {
    let folder = launch.profile_dir().with_extension(name);
    fs::create_dir_all(&folder).unwrap();
    folder
}

pub fn path_text(path: &Path) -> &str {
    path.to_str().unwrap()
}

/// Returns the command that saves a file in the user's folder `in`.
pub fn getting(launch: &Launch, room: &str, name: &str) -> Launch {
    command(launch, &["get", room, "-o", path_text(&folder(launch, "in")), "--", name])
}

/// Returns a JPEG with an orientation and a latitude, and the same without the latitude.
pub fn photo() -> [Vec<u8>; 2] {
    let orientation = b"\x01\x12\0\x03\0\0\0\x01\0\x06\0\0";
    let gps =
        b"\x88\x25\0\x04\0\0\0\x01\0\0\0\x26\0\0\0\0\0\x01\0\x02\0\x05\0\0\0\x01\0\0\0\x38\0\0\0\0\0\0\0\x30\0\0\0\x01";
    [(2, *gps), (1, gps.map(|_| 0))].map(|(tags, gps)| {
        let start = b"\xff\xd8\xff\xe1\0\x48Exif\0\0MM\0\x2a\0\0\0\x08\0";
        [&start[..], &[tags], orientation, &gps, b"\xff\xda\0\x02", &[7; 300_000], b"\xff\xd9"].concat()
    })
}

/// Fetches a file of the room `general`, and returns its content.
#[track_caller]
pub fn fetched(launch: &Launch, name: &str) -> Vec<u8> {
    let finished = getting(launch, "general", name).run(b"");
    assert_eq!(finished.code, Some(0), "{finished:?}");
    fs::read(folder(launch, "in").join(name)).unwrap()
}

/// Writes a file of the user, and returns its path.
pub fn user_file(machine: &Machine, name: &str, content: &[u8]) -> PathBuf {
    let path = machine.directory().join("mine").join(name);
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    fs::write(&path, content).unwrap();
    path
}

#[track_caller]
pub fn share(launch: &Launch, room: &str, name: &str, content: &[u8]) {
    let shared = launch.clone().without_rooms().options(["share", room, "--as", name]).run(content);
    assert_eq!(shared.code, Some(0), "{shared:?}");
}

#[track_caller]
pub fn get(launch: &Launch, room: &str, name: &str) -> Vec<u8> {
    let saved = launch.profile_dir().with_extension(name);
    run(launch, &["get", room, name, "-o", saved.to_str().unwrap()]);
    fs::read(saved).unwrap()
}
