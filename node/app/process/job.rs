//! Tells a command that somebody typed from one that a script runs.

use std::io::{self, IsTerminal};

/// Whether the command was typed at a terminal. Only then may it ask a question that earlier releases did not ask.
pub(crate) fn is_typed() -> bool {
    io::stdin().is_terminal() && io::stderr().is_terminal() && leads_its_group()
}

/// An interactive shell gives each job a process group. A script's commands inherit its terminal, but stay in its group.
#[cfg(unix)]
fn leads_its_group() -> bool {
    rustix::process::getpgrp() == rustix::process::getpid()
}

/// Windows runs the commands of a batch file exactly like typed ones.
#[cfg(not(unix))]
fn leads_its_group() -> bool {
    false
}
