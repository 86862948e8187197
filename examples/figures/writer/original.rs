//! The baseline of the row `writer`: the Elixir design, on a LAN of the same size.

use std::{
    io::{BufRead, BufReader, ErrorKind},
    path::Path,
    process::{Command, Stdio},
    time::Duration,
};

use anyhow::{Context, Result};
use distchat_tests::Lan;

use super::{HOSTS, Program};

/// Erlang uses a fixed port instead of its port mapper, and idle schedulers do not spin, since all hosts share the cores.
const ERLANG_FLAGS: &str = "-start_epmd false -erl_epmd_port 4370 +sbwt none +sbwtdcpu none +sbwtdio none";

/// Returns how long the lines of a file take to reach all hosts, or `None` if Elixir is not installed.
pub(super) fn run(lines: &Path) -> Result<Option<Duration>> {
    let lan = Lan::new(HOSTS);
    let script = lines.with_file_name("original.exs");
    std::fs::write(&script, include_str!("original.exs"))?;
    let name = |host| format!("room@{}", lan.address(host));
    let mut programs = Vec::new();
    let mut answer = String::new();
    // Host 0 writes, and starts last. So the last answer is its time.
    for host in (0..HOSTS).rev() {
        let mut command = Command::new("elixir");
        command.args(["--erl", ERLANG_FLAGS, "--cookie", "figures", "--name", &name(host)]).arg(&script);
        if host == 0 {
            command.arg(lines).args((1..HOSTS).map(name));
        }
        command.stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut program = match lan.on(host, || command.spawn()) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
            child => Program { child: child? },
        };
        answer.clear();
        BufReader::new(program.child.stdout.as_mut().context("no output")?).read_line(&mut answer)?;
        programs.push(program);
    }
    let micros = answer.trim().parse().with_context(|| format!("Elixir says: {answer}"))?;
    Ok(Some(Duration::from_micros(micros)))
}
