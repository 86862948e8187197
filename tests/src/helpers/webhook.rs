//! Posting to a webhook.

use std::{
    io::{Read, Write},
    net::TcpStream,
};

use serde_json::json;

use super::command::run;
use crate::Launch;

pub fn add_hook(launch: &Launch, room: &str, name: &str) -> String {
    run(launch, &["hook", "add", room, name])[0]["url"].as_str().unwrap().to_owned()
}

pub fn hook_address(url: &str) -> &str {
    url.split('/').nth(2).unwrap()
}

/// Returns the whole response, from its status on.
pub fn post_json(url: &str, body: &str) -> String {
    post_as(url, "application/json", body.as_bytes())
}

pub fn post_as(url: &str, content_type: &str, body: &[u8]) -> String {
    let path = url.splitn(4, '/').last().unwrap();
    let length = body.len();
    let mut stream = TcpStream::connect(hook_address(url)).unwrap();
    let mut response = String::new();
    write!(stream, "POST /{path} HTTP/1.0\r\nContent-Type: {content_type}\r\nContent-Length: {length}\r\n\r\n")
        .unwrap();
    stream.write_all(body).unwrap();
    stream.read_to_string(&mut response).unwrap();
    response.split_off("HTTP/1.0 ".len())
}

#[track_caller]
pub fn expect_answer(url: &str, text: &str, status: &str, body: &str) {
    let response = post_json(url, &json!({"text": text}).to_string());
    assert!(response.starts_with(status), "{response}");
    assert!(response.contains(body), "{response}");
}

#[track_caller]
pub fn post_text(url: &str, text: &str) {
    expect_answer(url, text, "200", "\r\n\r\nok");
}
