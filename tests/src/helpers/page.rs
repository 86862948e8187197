//! `distchat web`, its routes and its page.

use std::{
    io::{Read, Write},
    net::TcpStream,
};

use serde_json::Value;

use crate::{Browser, Chat, Launch, Machine, PATIENCE, is};

pub const DESKTOP: (u32, u32) = (1280, 800);
pub const PHONE: (u32, u32) = (360, 700);

/// Starts `distchat web` without `--room`, and opens its page.
pub fn open_page(machine: &Machine, launch: Launch) -> (Chat, Browser) {
    let server = Chat::start(launch.options(["web", "--no-open", "--port", "0"]));
    let event = server.wait_for("its URL", PATIENCE, |event| is(event, "web"));
    let mut browser = Browser::open(machine, event["url"].as_str().unwrap(), (1280, 800));

    browser.wait_any("#rooms .entry");
    (server, browser)
}

/// A running `distchat web` in the room `general`.
pub struct Server {
    pub process: Chat,
    pub url: String,
    pub guest_url: String,
}

impl Server {
    pub fn start(launch: Launch, options: &[&str]) -> Self {
        let process = Chat::start(launch.room("general").options(["web", "--no-open"]).options(options));
        let event = process.wait_for("its URL", PATIENCE, |event| is(event, "web"));
        let [url, guest_url] = ["url", "guest_url"].map(|field| event[field].as_str().unwrap_or_default().to_owned());
        Self { process, url, guest_url }
    }

    pub fn on_loopback(launch: Launch) -> Self {
        Self::with_guests(launch, "general")
    }

    /// On loopback, with ports that no other test uses meanwhile.
    pub fn with_guests(launch: Launch, room: &str) -> Self {
        Self::start(launch, &["--port", "0", "--guests", room, "--guest-listen", "127.0.0.1:0"])
    }
}

/// Returns the address and the secret in a URL.
pub fn parts(url: &str) -> (&str, &str) {
    let address = url.split('/').nth(2).unwrap();
    let (_, secret) = url.split_once('=').unwrap();
    (address, secret)
}

/// Returns the status and the whole response. A `Host` among the headers replaces the right one.
pub fn request(address: &str, target: &str, headers: &[&str]) -> (u16, String) {
    request_with(address, target, headers, b"")
}

pub fn request_with(address: &str, target: &str, headers: &[&str], body: &[u8]) -> (u16, String) {
    let host = format!("Host: {address}");
    let mut headers = headers.to_vec();
    let has_host = headers.iter().any(|header| header.starts_with("Host"));
    if !has_host {
        headers.push(&host);
    }

    let mut stream = TcpStream::connect(address).unwrap();
    write!(stream, "{target} HTTP/1.0\r\n{}\r\n\r\n", headers.join("\r\n")).unwrap();
    stream.write_all(body).unwrap();
    let mut response = Vec::new();
    stream.read_to_end(&mut response).unwrap();
    let response = String::from_utf8_lossy(&response).into_owned();
    let status = response.split(' ').nth(1).unwrap().parse().unwrap();
    (status, response)
}

#[track_caller]
pub fn assert_accessible(browser: &mut Browser) {
    assert_eq!(browser.violations(), Value::Array(Vec::new()));
}
