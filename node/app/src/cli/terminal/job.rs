//! Tells a command that somebody typed from one that a script runs.

use std::io::{self, IsTerminal};

/// Whether the command seems to be typed at a terminal. Some scripts pass for that, so a question
/// that depends on this must give up by itself.
pub(crate) fn is_typed() -> bool {
    io::stdin().is_terminal() && io::stderr().is_terminal() && is_shell_job()
}

/// An interactive shell gives each job a process group. A script's commands inherit its terminal, but stay in its group.
/// What `ssh -t` or `docker run -t` starts on a terminal of its own leads the whole session.
#[cfg(unix)]
fn is_shell_job() -> bool {
    use rustix::process::{getpid, setpgid, test_kill_process_group};
    // In a container, `getpgrp` and `getsid` may return 0, which rustix does not expect. For the leader of a group,
    // `setpgid` changes nothing, and fails only if that leads its session, too.
    test_kill_process_group(getpid()).is_ok() && setpgid(None, None).is_ok()
}

/// Windows runs the commands of a batch file exactly like typed ones.
#[cfg(not(unix))]
fn is_shell_job() -> bool {
    false
}
