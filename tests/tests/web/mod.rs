//! The web page, with the real program and a real browser.

mod access;
mod chat;
mod guests;

use std::{fs, path::PathBuf};

use distchat_tests::{Browser, Chat, Launch, PATIENCE, is};
use serde_json::Value;

const DESKTOP: (u32, u32) = (1280, 800);
const PHONE: (u32, u32) = (360, 700);

/// An image of one pixel.
const GIF: &[u8] = b"GIF89a\x01\0\x01\0\x80\0\0\xff\0\0\0\0\0,\0\0\0\0\x01\0\x01\0\0\x02\x02D\x01\0;";

/// A running `distchat web` in the room `general`.
struct Server {
    process: Chat,
    url: String,
    guest_url: String,
}

impl Server {
    fn start(launch: Launch, options: &[&str]) -> Self {
        let process = Chat::start(launch.room("general").options(["web", "--no-open"]).options(options));
        let event = process.wait_for("its URL", PATIENCE, |event| is(event, "web"));
        let [url, guest_url] = ["url", "guest_url"].map(|field| event[field].as_str().unwrap_or_default().to_owned());
        Self { process, url, guest_url }
    }

    /// With ports that no other test uses meanwhile.
    fn on_loopback(launch: Launch) -> Self {
        Self::start(launch, &["--port", "0", "--guests", "general", "--guest-listen", "127.0.0.1:0"])
    }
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
