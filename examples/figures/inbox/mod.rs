//! The inbox and a thread, through the socket of a daemon with a long history.

use std::{
    io::{BufRead, BufReader, Write},
    os::unix::net::UnixStream,
    time::{Duration, Instant},
};

use anyhow::{Context, Result, ensure};
use distchat_tests::{Chat, Machine, transcript};
use serde_json::{Value, json};

/// The history consists of stretches of this many lines. Each ends with a mention, and a reply in the only thread.
const STRETCH: usize = 500;

pub(crate) struct Socket(BufReader<UnixStream>);

impl Socket {
    pub(crate) fn of(daemon: &Chat) -> Result<Self> {
        Ok(Self(BufReader::new(UnixStream::connect(daemon.launch().profile_dir().join("socket"))?)))
    }

    pub(crate) fn ask(&mut self, verb: &str, mut request: Value) -> Result<Value> {
        request["id"] = 1.into();
        request["do"] = verb.into();
        request["room"] = "general".into();
        self.0.get_mut().write_all(format!("{request}\n").as_bytes())?;
        loop {
            let text = (&mut self.0).lines().next().context("the daemon has ended")??;
            let mut line: Value = serde_json::from_str(&text)?;
            ensure!(line["problem"].is_null(), "{line}");
            if line["id"] == 1 {
                return Ok(line["answer"].take());
            }
        }
    }
}

pub(crate) fn run(count: usize) -> Result<()> {
    let host = Machine::loopback();
    let [writer, mut reader] =
        ["writer", "reader"].map(|name| host.chat(name).room("general").options(["daemon"]).start());
    let mut socket = Socket::of(&writer)?;
    let mut lines = transcript::texts().iter().cycle();
    let root = socket.ask("say", json!({"text": "root"}))?["message"]["key"].take();
    for _ in 0..count / STRETCH {
        let texts: Vec<_> = lines.by_ref().take(STRETCH - 2).chain([&"@reader look"]).collect();
        socket.ask("post-texts", json!({"texts": texts}))?;
        socket.ask("reply", json!({"to": root, "text": "a reply"}))?;
    }
    while socket.ask("fingerprint", json!({}))? != Socket::of(&reader)?.ask("fingerprint", json!({}))? {
        std::thread::sleep(Duration::from_secs(1));
    }
    drop(writer);
    // Give the reader time to scan the new lines for its inbox.
    std::thread::sleep(Duration::from_secs(5));
    reader.stop();
    reader.restart();
    let mut socket = Socket::of(&reader)?;
    for (verb, list) in [("inbox", "/items"), ("thread", "/thread/replies")] {
        let mut times = Vec::new();
        let mut found = 0;
        for _ in 0..9 {
            let start = Instant::now();
            // Only `thread` uses the key.
            let answer = socket.ask(verb, json!({"at_most": 100, "key": root}))?;
            times.push(start.elapsed());
            found = answer.pointer(list).and_then(Value::as_array).context("no list")?.len();
        }
        let first = times[0];
        times.sort();
        println!(
            "  {verb}: {found} lines in {first:.1?} right after a start, and a median of {:.1?}",
            times[times.len() / 2]
        );
    }
    Ok(())
}
