//! Commands that a shell or a script starts.

use super::files::{folder, path_text};
use crate::{Launch, Terminal};

/// A script that replaces itself with the command.
pub const EXEC: &str = r#"sh -c 'exec "$@"' sh "$@""#;

/// Starts the program through another one, which replaces itself with it.
pub fn wrapped(launch: &Launch, wrapper: &str) -> Launch {
    let script = folder(launch, "bin").join("distchat");
    let program = crate::binary::distchat();
    let lines = format!("#!/bin/sh\nexec {wrapper} '{}' \"$@\"\n", program.display());
    // A file cannot be run while a child of this process has inherited it open for writing.
    let mut write = std::process::Command::new("sh");
    write.args(["-c", r#"printf %s "$1" >"$0" && chmod +x "$0""#, path_text(&script), &lines]);
    assert!(write.status().unwrap().success());
    launch.clone().program(script)
}

pub fn start_as_job(launch: &Launch, script: &str, command: &[&str]) -> Terminal {
    let mut shell = launch.shell("sh");
    shell.args(["-mc", &format!("{script}; echo code $?"), "sh", "distchat", "--linger", "0"]).args(command);
    Terminal::run(launch.clone(), shell, (300, 30))
}
