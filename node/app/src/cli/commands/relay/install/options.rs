//! The service's options: the variable `OPTIONS`, in a file that people may edit, too.

use std::ffi::OsString;

use clap::{ArgMatches, Args as _, Command};
use distchat_node::{Builder, Lifetime, Multiaddr};

use crate::cli::args::{self, EarlyExit};
use crate::cli::commands::relay::{Relay, sockets};
use distchat_client::rpc::Problem;

pub(super) const FILE: &str = "/etc/default/distchat-relay";
const ASSIGNMENT: &str = "OPTIONS=";

/// Options with their values, each as `--flag value` or `--flag=value`.
#[derive(Default)]
pub(super) struct Options(Vec<String>);

impl Options {
    /// Returns where to listen, and all options of `relay` that have a value, as they were typed.
    pub(super) fn given(config: &Builder) -> Result<Self, Problem> {
        let mut options = Self::listening_on(&config.listen)?;
        let line: Vec<OsString> = std::env::args_os().collect();
        let typed =
            args::parse(&line).map_err(|(EarlyExit::Asked(why) | EarlyExit::Wrong(why))| Problem::usage(why))?;
        let Some((_, typed)) = typed.subcommand() else { return Ok(options) };
        let command = Relay::augment_args(Command::new("relay"));
        for argument in command.get_arguments().filter(|argument| argument.get_action().takes_values()) {
            let Some(name) = argument.get_long() else { continue };
            let id = argument.get_id().as_str();
            for value in typed.get_raw(id).into_iter().flatten() {
                let value = value.to_string_lossy();
                match plain_amount(typed, id) {
                    Some(amount) if !is_plain(&value) => options.add(name, &amount)?,
                    _ => options.add(name, value.trim())?,
                }
            }
        }
        Ok(options)
    }

    pub(super) fn listening_on(addresses: &[Multiaddr]) -> Result<Self, Problem> {
        let mut options = Self::default();
        for socket in sockets(addresses)? {
            options.add("listen", &socket.to_string())?;
        }
        Ok(options)
    }

    /// Refuses a value that systemd would split or interpret.
    fn add(&mut self, name: &str, value: &str) -> Result<(), Problem> {
        if !is_plain(value) {
            return Err(Problem::usage(format!("write the value of --{name} without spaces or special characters")));
        }
        self.0.push(format!("--{name}={value}"));
        Ok(())
    }

    /// Reads the text of the file. As for systemd, the last assignment counts.
    pub(super) fn read(file: &str) -> Self {
        let file = join_continued_lines(file);
        let value = file.lines().rev().find_map(assigned_value).unwrap_or_default();
        let mut options: Vec<String> = Vec::new();
        for word in unquoted(value).split_whitespace() {
            if !word.starts_with("--")
                && let Some(option) = options.last_mut()
            {
                option.push(' ');
                option.push_str(word);
            } else {
                options.push(word.to_owned());
            }
        }
        Self(options)
    }

    /// Returns the text of the file with these options. Its other lines stay.
    pub(super) fn written_into(&self, file: &str) -> String {
        let file = join_continued_lines(file);
        let assignment = format!("{ASSIGNMENT}{}\n", self.line());
        let mut lines: Vec<&str> = file.lines().filter(|line| assigned_value(line).is_none()).collect();
        lines.push(&assignment);
        lines.join("\n")
    }

    /// A given option replaces all its earlier values.
    pub(super) fn merge(&mut self, given: Self) {
        self.0.retain(|option| !given.has(flag_of(option)));
        self.0.extend(given.0);
    }

    pub(super) fn remove(&mut self, flag: &str) {
        self.0.retain(|option| flag_of(option) != flag);
    }

    pub(super) fn has(&self, flag: &str) -> bool {
        self.0.iter().any(|option| flag_of(option) == flag)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn line(&self) -> String {
        self.0.join(" ")
    }
}

fn is_plain(value: &str) -> bool {
    value.chars().all(|character| character.is_ascii_alphanumeric() || ".:-_/[]%".contains(character))
}

/// Returns a size or a time, such as `4 GB` or `a week`, as one word. `None` for other options.
fn plain_amount(typed: &ArgMatches, id: &str) -> Option<String> {
    if let Ok(Some(bytes)) = typed.try_get_one::<u64>(id) {
        return Some(bytes.to_string());
    }
    let time = typed.try_get_one::<Lifetime>(id).ok()?;
    time.map(Lifetime::to_string)
}

fn flag_of(option: &str) -> &str {
    option.split([' ', '=']).next().unwrap_or(option)
}

fn join_continued_lines(file: &str) -> String {
    file.replace("\\\n", "")
}

fn assigned_value(line: &str) -> Option<&str> {
    line.trim().strip_prefix(ASSIGNMENT)
}

fn unquoted(value: &str) -> &str {
    let within = |quote: char| value.strip_prefix(quote)?.strip_suffix(quote);
    within('"').or_else(|| within('\'')).unwrap_or(value)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn given_option_replaces_only_itself_in_an_edited_file() {
        for (file, expected) in [
            ("", "OPTIONS=--max-stored=1G\n"),
            ("OPTIONS=--max-stored 2G --max-stored-per-room 1M", "OPTIONS=--max-stored-per-room 1M --max-stored=1G\n"),
            (
                "# mine\nOPTIONS=\"--keep 7d \\\n --max-stored=2G\"\nA=b\n",
                "# mine\nA=b\nOPTIONS=--keep 7d --max-stored=1G\n",
            ),
            ("OPTIONS=--keep 1d\nOPTIONS='--keep 2d'\n", "OPTIONS=--keep 2d --max-stored=1G\n"),
        ] {
            let mut options = Options::read(file);
            options.merge(Options::read("OPTIONS=--max-stored=1G"));
            assert_eq!(options.written_into(file), expected);
        }
    }

    #[test]
    fn value_cannot_add_an_option_or_a_variable() {
        for value in ["a --keep 1h", "a\nB=c", "a\\", "\"a", "$A"] {
            assert!(Options::default().add("public", value).is_err(), "{value}");
        }
        Options::default().add("public", "[2001:db8::1]:443").unwrap();
    }
}
