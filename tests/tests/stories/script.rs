//! What a story has done, as a shell script for one computer. Each place is a run directory there.

use std::fmt;

const PREAMBLE: &str = r#"cd "$(mktemp -d)"; days=0
program() { FAKETIME_DONT_FAKE_MONOTONIC=1 faketime -f "+${days}d" \
    sh -c 'echo $$ >process; exec distchat --json --data-dir data --no-mdns "$@"' - "$@"; }
at() { place=$1 name=$2; shift 2; program --name "$name" --run-dir "$PWD/$place" --listen /ip4/127.0.0.1/tcp/0 "$@"; }
field() { jq -r ".$1 // empty" | head -1; }
signal() { kill "-$1" "$(at nowhere "$2" id | field process)"; sleep 3; }
start_relay() { program --listen /ip4/127.0.0.1/tcp/7652 relay --public 127.0.0.1 >relay.json & sleep 2; relay_process=$(cat process); }
stop_relay() { kill "$relay_process"; sleep 1; }
start_relay; relay=$(field address <relay.json)"#;

#[derive(Clone, Default)]
pub(super) struct Script {
    lines: Vec<String>,
    /// The values that differ in each run, each with the name of its variable.
    variables: Vec<(String, String)>,
}

impl Script {
    pub(super) fn line(&mut self, line: String) {
        self.lines.push(line);
    }

    pub(super) fn comment(&mut self, text: &str) {
        for line in text.lines() {
            self.line(format!("# {line}"));
        }
    }

    /// Returns words as a shell reads them.
    pub(super) fn quote(&self, words: &[&str]) -> String {
        let mut quoted = Vec::new();
        for word in words {
            let mut word = (*word).to_owned();
            // The newest come first, since an invitation contains the relay's address.
            for (value, name) in self.variables.iter().rev() {
                word = word.replace(value, &format!("${{{name}}}"));
            }
            quoted.push(if word.contains([' ', '$']) { format!("\"{word}\"") } else { word });
        }
        quoted.join(" ")
    }

    /// Lets a variable stand for a value from now on.
    pub(super) fn define(&mut self, name: &str, value: &str) {
        self.variables.push((value.to_owned(), name.to_owned()));
    }

    /// Defines a variable by a field of what the last command has printed.
    pub(super) fn capture(&mut self, name: &str, field: &str, value: &str) {
        let command = self.lines.pop().unwrap();
        self.lines.push(format!("{name}=$({command} | field {field})"));
        self.define(name, value);
    }
}

impl fmt::Display for Script {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{PREAMBLE}\n{}", self.lines.join("\n"))
    }
}
