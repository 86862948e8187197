//! Runs the command of `--notify-command`. What others have written reaches it only on stdin.

use std::io::{self, Write};
use std::path::Path;
use std::process::{Command, ExitStatus, Stdio};
use std::time::{Duration, Instant};

/// After how long a command is ended, and how often it is looked at.
const TIMEOUT: Duration = Duration::from_secs(30);
const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// The exit code of a shell that cannot find the program.
const NOT_FOUND: i32 = 127;

/// Runs a command line with `input` on its stdin. The error lacks its subject, as in "could not be started".
pub(super) async fn run(line: String, input: String) -> Result<(), String> {
    let finished = tokio::task::spawn_blocking(move || run_blocking(&line, &input)).await;
    match finished.unwrap_or_else(|error| Err(error.into())) {
        Ok(Some(status)) if status.success() => Ok(()),
        Ok(Some(status)) if status.code() == Some(NOT_FOUND) => Err("names a program that was not found".to_owned()),
        Ok(Some(status)) => Err(format!("failed ({status})")),
        Ok(None) => Err(format!("was stopped after {} seconds", TIMEOUT.as_secs())),
        Err(error) => Err(format!("could not be started: {error}")),
    }
}

/// Returns `None` if the command has timed out. Blocks.
fn run_blocking(line: &str, input: &str) -> io::Result<Option<ExitStatus>> {
    // The path of a program is run without a shell, which would split it at its spaces.
    let mut command =
        if Path::new(line).is_absolute() && Path::new(line).is_file() { Command::new(line) } else { shell(line) };
    // The command's output is discarded: it would garble a chat's screen, or the data that a script reads.
    let mut child = command.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null()).spawn()?;
    // A command need not read its input, so a failed write is no error.
    if let Some(mut stdin) = child.stdin.take() {
        let _ = stdin.write_all(input.as_bytes());
    }
    let started = Instant::now();
    while started.elapsed() < TIMEOUT {
        if let Some(status) = child.try_wait()? {
            return Ok(Some(status));
        }
        std::thread::sleep(POLL_INTERVAL);
    }
    // Only a shell has a process group of its own. For any other program this fails, and `kill` ends it.
    #[cfg(unix)]
    rustix::process::kill_process_group(rustix::process::Pid::from_child(&child), rustix::process::Signal::KILL).ok();
    child.kill()?;
    child.wait()?;
    Ok(None)
}

/// The command gets its own process group, so that a whole pipeline can be killed.
#[cfg(unix)]
fn shell(line: &str) -> Command {
    let mut command = Command::new("sh");
    std::os::unix::process::CommandExt::process_group(&mut command, 0).args(["-c", line]);
    command
}

#[cfg(windows)]
fn shell(line: &str) -> Command {
    let mut command = Command::new("cmd.exe");
    std::os::windows::process::CommandExt::raw_arg(&mut command, format!("/S /C \"{line}\""));
    command
}
