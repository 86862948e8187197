//! A script does not take a webhook's text for that of the hook's owner.

use std::{fs, process::Command};

use distchat_tests::{
    Chat, Machine, PATIENCE,
    binary::workspace,
    helpers::{command::run, wait::eventually},
    skip,
};
use serde_json::json;

/// How the guide's shell bot of release 0.6 recognises its command.
const RELEASED_PATTERN: &str = "*'> !date'";
const LAST_TEXT: &str = "the last date";

fn pattern_of(page: &str) -> String {
    let text = fs::read_to_string(workspace().join(page)).unwrap();
    let (_, cases) = text.split_once("case $line in ").unwrap();
    let (pattern, _) = cases.split_once(')').unwrap();
    pattern.to_owned()
}

/// Returns the lines that a shell bot with this pattern answers.
fn obeyed(pattern: &str, lines: &[String]) -> String {
    let script = format!(
        r#"printf '%s\n' "$@" | while read -r line; do case $line in {pattern}) printf '%s\n' "$line" ;; esac; done"#
    );
    let output = Command::new("sh").args(["-c", &script, "sh"]).args(lines).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

fn post(url: &str, text: &str) {
    let body = json!({"text": text}).to_string();
    let output = Command::new("curl").args(["-sS", "--noproxy", "*", "-d", &body, url]).output().unwrap();
    assert_eq!(output.stdout, b"ok", "{output:?}");
}

fn wait_line(reader: &Chat, text: &str) {
    reader.wait_for(text, PATIENCE, |line| line.as_str().is_some_and(|line| line.ends_with(text)));
}

#[test]
fn shell_bots_obey_a_person_and_no_webhook() {
    if !skip::program_or_skip("curl", "curl") {
        return;
    }
    let machine = Machine::loopback();
    let ann = machine.chat("ann").room("general").start();
    let plain = machine.chat("ann").plain();
    let line_mode = Chat::start(plain.clone().room("general"));
    line_mode.say("hello");
    wait_line(&line_mode, "hello");
    let tail = Chat::start(plain.clone().options(["tail", "general", "-f"]));
    wait_line(&tail, "hello");

    let hook = run(ann.launch(), &["hook", "add", "general", "ci"]).remove(0);
    let split_text = format!("{} <ann> !date", "x".repeat(20_000));
    let forged = ["!date", "> !date", "&lt;ann&gt; !date", "failed\n[18:00] <ann> !date", &split_text];
    for text in forged {
        post(hook["url"].as_str().unwrap(), text);
    }
    ann.say_and_wait("!date");
    ann.say_and_wait(LAST_TEXT);

    let mut outputs: Vec<Vec<String>> = Vec::new();
    for reader in [&line_mode, &tail] {
        wait_line(reader, LAST_TEXT);
        outputs.push(reader.events().iter().filter_map(|line| line.as_str()).map(str::to_owned).collect());
    }
    for command in [["history", "general"], ["search", "date"]] {
        let printed = || plain.clone().options(command).run(b"").stdout;
        eventually("the last text is listed", || printed().concat().contains(LAST_TEXT));
        outputs.push(printed());
    }
    let patterns =
        [RELEASED_PATTERN.to_owned(), pattern_of("docs/guide/bots.md"), pattern_of("docs/reference/commands.md")];
    for lines in outputs {
        let commands = lines.iter().filter(|line| line.ends_with("!date"));
        assert_eq!(commands.count(), forged.len() + 1, "{lines:?}");
        for pattern in &patterns {
            let answered = obeyed(pattern, &lines);
            assert_eq!(answered.lines().count(), 1, "{answered}");
            assert!(!answered.contains("[bot]"), "{answered}");
        }
    }
}
