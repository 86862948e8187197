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
mod lab;
mod media;
mod moderation;
mod photos;
mod presence;
mod proxy;
mod reading;
mod serving;
mod state;
mod teams;
mod text;
mod touch;
mod welcome;

use std::{
    fs,
    io::{Read, Write},
    net::TcpStream,
    path::PathBuf,
};

use distchat_tests::{Browser, Chat, Launch, PATIENCE, is};
use serde_json::Value;

const DESKTOP: (u32, u32) = (1280, 800);
const PHONE: (u32, u32) = (360, 700);

/// An image of one pixel.
const GIF: &[u8] = b"GIF89a\x01\0\x01\0\x80\0\0\xff\0\0\0\0\0,\0\0\0\0\x01\0\x01\0\0\x02\x02D\x01\0;";

/// A running `distchat web` in the room `general`.
pub(crate) struct Server {
    pub(crate) process: Chat,
    pub(crate) url: String,
    pub(crate) guest_url: String,
}

impl Server {
    pub(crate) fn start(launch: Launch, options: &[&str]) -> Self {
        let process = Chat::start(launch.room("general").options(["web", "--no-open"]).options(options));
        let event = process.wait_for("its URL", PATIENCE, |event| is(event, "web"));
        let [url, guest_url] = ["url", "guest_url"].map(|field| event[field].as_str().unwrap_or_default().to_owned());
        Self { process, url, guest_url }
    }

    fn on_loopback(launch: Launch) -> Self {
        Self::with_guests(launch, "general")
    }

    /// On loopback, with ports that no other test uses meanwhile.
    pub(crate) fn with_guests(launch: Launch, room: &str) -> Self {
        Self::start(launch, &["--port", "0", "--guests", room, "--guest-listen", "127.0.0.1:0"])
    }
}

/// Returns the address and the secret in a URL.
pub(crate) fn parts(url: &str) -> (&str, &str) {
    (url.split('/').nth(2).unwrap(), url.split_once('=').unwrap().1)
}

/// Returns the status and the whole response. A `Host` among the headers replaces the right one.
pub(crate) fn request(address: &str, target: &str, headers: &[&str]) -> (u16, String) {
    request_with(address, target, headers, b"")
}

fn request_with(address: &str, target: &str, headers: &[&str], body: &[u8]) -> (u16, String) {
    let host = format!("Host: {address}");
    let host = (!headers.iter().any(|header| header.starts_with("Host"))).then_some(&*host);
    let headers: Vec<&str> = headers.iter().copied().chain(host).collect();
    let mut stream = TcpStream::connect(address).unwrap();
    write!(stream, "{target} HTTP/1.0\r\n{}\r\n\r\n", headers.join("\r\n")).unwrap();
    stream.write_all(body).unwrap();
    let mut response = Vec::new();
    stream.read_to_end(&mut response).unwrap();
    let response = String::from_utf8_lossy(&response).into_owned();
    (response[9..12].parse().unwrap(), response)
}

fn cookie((_, response): (u16, String)) -> String {
    format!("Cookie: {}", response.split("set-cookie: ").nth(1).unwrap().split(';').next().unwrap())
}

/// Returns a text as a JavaScript literal.
fn js(text: &str) -> String {
    Value::from(text).to_string()
}

/// Writes a file beside the profile, and returns its path.
fn file(launch: &Launch, name: &str, content: &[u8]) -> PathBuf {
    let path = launch.profile_dir().with_extension("out").join(name);
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    fs::write(&path, content).unwrap();
    path
}

#[track_caller]
fn join(guest: &mut Browser, name: &str) {
    guest.run(&format!(
        "await page.fill('#name', {}); await click('Join'); await page.waitForSelector('#text')",
        js(name)
    ));
}

#[track_caller]
fn assert_accessible(browser: &mut Browser) {
    assert_eq!(browser.run("return violations()"), Value::Array(Vec::new()));
}
