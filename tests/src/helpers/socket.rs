//! The node's socket, as a bot uses it.

use std::{
    io::{BufRead, BufReader, Write},
    os::unix::net::{UnixListener, UnixStream},
    time::Instant,
};

use serde_json::{Value, json};

use crate::{Launch, PATIENCE};

/// The `level` in the first line of this release.
pub const LEVEL: u32 = 5;

/// One end of a connection on a profile's socket. It speaks the protocol without any of our code.
pub struct RawSocket(pub BufReader<UnixStream>);

impl RawSocket {
    pub fn attach(launch: &Launch) -> (Self, Value) {
        let stream = UnixStream::connect(launch.profile_dir().join("socket")).unwrap();
        stream.set_read_timeout(Some(PATIENCE)).unwrap();
        let mut raw = Self(BufReader::new(stream));
        let hello = raw.line().unwrap();
        (raw, hello)
    }

    /// Accepts a client, as a node without rooms.
    pub fn serve(listener: &UnixListener) -> Self {
        Self::serve_at_level(listener, LEVEL)
    }

    pub fn serve_at_level(listener: &UnixListener, level: u32) -> Self {
        let (stream, _) = listener.accept().unwrap();
        let mut raw = Self(BufReader::new(stream));
        let state = json!({"peer_id": "", "rooms": [], "peers": [], "listen": []});
        let hello = json!({
            "distchat": 1, "version": "", "face": "daemon", "pid": 4711, "author": "0".repeat(64), "profile": "ann",
            "directory": null, "level": level, "warnings": [], "state": state,
        });
        raw.say(&hello.to_string());
        raw
    }

    pub fn answer(&mut self, asked: &Value, kind: &str, answer: Value) {
        self.say(&json!({"id": asked["id"], kind: answer}).to_string());
    }

    pub fn line(&mut self) -> Option<Value> {
        let mut line = String::new();
        self.0.read_line(&mut line).unwrap();
        if line.is_empty() {
            return None;
        }
        Some(serde_json::from_str(&line).unwrap())
    }

    pub fn say(&mut self, line: &str) {
        self.0.get_mut().write_all(format!("{line}\n").as_bytes()).unwrap();
    }

    pub fn ask(&mut self, question: Value) -> Value {
        self.say(&question.to_string());
        self.until(|line| line["id"] == question["id"])
    }

    /// Reads lines up to the first one that `wanted` accepts, and returns it.
    #[track_caller]
    pub fn until(&mut self, wanted: impl Fn(&Value) -> bool) -> Value {
        let start = Instant::now();
        let mut last = Value::Null;
        while start.elapsed() < PATIENCE {
            last = self.line().expect("more to read");
            if wanted(&last) {
                return last;
            }
        }
        panic!("it does not come; the last: {last}");
    }
}

pub fn ask_socket(launch: &Launch, verb: &str, mut request: Value) -> Value {
    request["id"] = 1.into();
    request["do"] = verb.into();
    let (mut raw, _) = RawSocket::attach(launch);
    let answer = raw.ask(request);
    assert!(answer["problem"].is_null(), "{answer}");
    answer["answer"].clone()
}

/// Posts something, such as `{"do": "reply", …}`, and returns the answer.
pub fn post_on_socket(launch: &Launch, room: &str, post: Value) -> Value {
    let mut request = json!({"room": room});
    request["post"] = post;
    ask_socket(launch, "post", request)
}
