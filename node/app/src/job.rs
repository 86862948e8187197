//! Tells a command that somebody typed from one that a script runs.

use std::io::{self, IsTerminal};

/// Whether the command seems to be typed at a terminal. Some scripts look the same, so a question that relies on this
/// needs a time limit.
pub(crate) fn is_typed() -> bool {
    io::stdin().is_terminal() && io::stderr().is_terminal() && is_shell_job()
}

/// An interactive shell gives each job a process group. A script's commands inherit its terminal, but stay in its group.
/// What `ssh -t` or `docker run -t` starts on a terminal of its own leads the whole session.
#[cfg(unix)]
fn is_shell_job() -> bool {
    use rustix::process::{getpid, setpgid, test_kill_process_group};
    // `getpgrp` and `getsid` would be the plain way. But in a container they may return 0, which rustix does not expect.
    let leads_group = test_kill_process_group(getpid()).is_ok();
    if !leads_group {
        return false;
    }
    // For the leader of a group, this call changes nothing. It fails only for the leader of a session.
    let leads_session = setpgid(None, None).is_err();
    !leads_session
}

/// Windows runs the commands of a batch file exactly like typed ones.
#[cfg(not(unix))]
fn is_shell_job() -> bool {
    false
}
