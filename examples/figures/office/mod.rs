//! What it costs to leave the real program running, in private rooms and in a team's rooms.

mod running;
mod starting;

use std::time::Instant;

use anyhow::{Error, Result, ensure};
use distchat_tests::skip;

use crate::private::teams::Group;

/// Measures the row `office`, or one part of it, such as `office-idle`.
pub(crate) fn run(row: &str, hosts: usize) -> Result<()> {
    let wants = |part| row.strip_prefix("office-").is_none_or(|only| only == part);
    // This may build the program.
    distchat_tests::binary::distchat();
    if wants("start") {
        starting::start()?;
    }
    if wants("history") {
        starting::history()?;
    }
    if !wants("idle") && !wants("disk") {
        return Ok(());
    }
    skip::namespaces_available().map_err(Error::msg)?;
    ensure!(hosts > 1, "--hosts is too small");
    let groups = [("private", Group::private(hosts)?), ("team", Group::team(hosts)?)];
    let formed = Instant::now();
    if wants("disk") {
        running::disk(&groups)?;
    }
    if wants("idle") {
        running::idle(&groups, formed)?;
    }
    Ok(())
}

fn median<T: Ord + Default>(values: impl IntoIterator<Item = T>) -> T {
    let mut values: Vec<T> = values.into_iter().collect();
    values.sort_unstable();
    let middle = values.len() / 2;
    values.into_iter().nth(middle).unwrap_or_default()
}
