//! Reads a scene. The first character of a line says what it is, and the rest is mostly a line for the shell.

use std::fs;

use distchat_tests::binary::workspace;

pub(super) enum Step {
    /// `$ LINE`: recorded to its end. Each `? ANSWER` below it answers one question.
    Run { line: String, answers: Vec<String> },
    /// `~ LINE`: recorded with its lines sorted, because a chat prints events and results as they come.
    RunChat(String),
    /// `& LINE`: recorded until it has printed the text of the `> TEXT` below it, and then ended with SIGTERM.
    Serve { line: String, until: String },
    /// `= LINE`: not recorded, and repeated until it succeeds.
    Prepare(String),
    /// `+ PROFILE`: that profile comes online.
    Online(String),
    /// `-`: all of those go offline.
    Offline,
}

impl Step {
    pub(super) fn recorded(&self) -> Option<&str> {
        match self {
            Self::Run { line, .. } | Self::RunChat(line) | Self::Serve { line, .. } => Some(line),
            _ => None,
        }
    }
}

pub(super) fn read(name: &str) -> Vec<Step> {
    let path = workspace().join("tests/tests/snapshots/scenes").join(name).with_extension("txt");
    let text = fs::read_to_string(path).unwrap();
    let mut steps = Vec::new();
    for line in text.lines().filter(|line| !line.is_empty()) {
        let (mark, rest) = line.split_at(1);
        let rest = rest.trim().to_owned();
        match (mark, steps.last_mut()) {
            ("#", _) => {}
            ("$", _) => steps.push(Step::Run { line: rest, answers: Vec::new() }),
            ("?", Some(Step::Run { answers, .. })) => answers.push(rest),
            ("~", _) => steps.push(Step::RunChat(rest)),
            ("&", _) => steps.push(Step::Serve { line: rest, until: String::new() }),
            (">", Some(Step::Serve { until, .. })) => *until = rest,
            ("=", _) => steps.push(Step::Prepare(rest)),
            ("+", _) => steps.push(Step::Online(rest)),
            ("-", _) => steps.push(Step::Offline),
            _ => panic!("the scene {name} has the line {line:?}"),
        }
    }
    steps
}
