//! The web page, with the real program and a real browser.

mod access;
mod attention;
#[cfg(feature = "full")]
mod browsers;
mod calls;
mod chat;
#[cfg(target_os = "linux")]
mod desktop;
mod drafts;
mod guests;
mod link;
mod media;
mod mistakes;
mod moderation;
mod photos;
mod presence;
mod proxy;
mod reading;
mod serving;
mod state;
mod text;
mod touch;
mod transcript;
mod welcome;

use std::{fs, io::Write, os::unix::net::UnixStream, path::PathBuf, process::Command};

use distchat_tests::{
    Browser, Launch,
    helpers::page::{parts, request},
};
use serde_json::Value;

/// An image of one pixel.
const GIF: &[u8] = b"GIF89a\x01\0\x01\0\x80\0\0\xff\0\0\0\0\0,\0\0\0\0\x01\0\x01\0\0\x02\x02D\x01\0;";

fn address_of(url: &str) -> &str {
    let (address, _) = parts(url);
    address
}

fn secret_of(url: &str) -> &str {
    let (_, secret) = parts(url);
    secret
}

fn status_of(address: &str, target: &str, headers: &[&str]) -> u16 {
    let (status, _) = request(address, target, headers);
    status
}

fn response_to(address: &str, target: &str, headers: &[&str]) -> String {
    let (_, response) = request(address, target, headers);
    response
}

/// Returns the header that sends back the cookie which a response has set.
fn cookie((_, response): (u16, String)) -> String {
    let (_, rest) = response.split_once("set-cookie: ").unwrap();
    let cookie = rest.split(';').next().unwrap();
    format!("Cookie: {cookie}")
}

/// Returns the path and query with which the page downloads the newest file of a room.
fn newest_file_path(launch: &Launch, room: &str) -> String {
    let mut socket = UnixStream::connect(launch.profile_dir().join("socket")).unwrap();
    writeln!(socket, r#"{{"id":1,"do":"files","room":"{room}","count":1}}"#).unwrap();
    let mut received = serde_json::Deserializer::from_reader(socket).into_iter::<Value>();
    // The node's greeting comes first.
    let answer = received.nth(1).unwrap().unwrap();
    let key: distchat_node::Key = serde_json::from_value(answer["answer"]["files"][0]["key"].clone()).unwrap();
    let hex = key.to_bytes().map(|byte| format!("{byte:02x}")).concat();
    format!("/file?room={room}&key={hex}")
}

/// Writes a file beside the profile, and returns its path.
fn file(launch: &Launch, name: &str, content: &[u8]) -> PathBuf {
    let path = launch.profile_dir().with_extension("out").join(name);
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    fs::write(&path, content).unwrap();
    path
}

/// Returns the path of a shell script, alone in its folder.
fn script(launch: &Launch, name: &str, body: &str) -> PathBuf {
    let source = file(launch, name, format!("#!/bin/sh\n{body}\n").as_bytes());
    // Another test's child may have the file open for writing, and then it could not be run. A copy is closed.
    let copy = source.with_file_name("bin").join(name);
    let status = Command::new("install").arg("-D").args([&source, &copy]).status().unwrap();
    assert!(status.success());
    copy
}

#[track_caller]
fn join(guest: &mut Browser, name: &str) {
    guest.fill("#name", name);
    guest.click("Join");
    guest.wait_any("#text");
}
