//! Starting at login by an agent of launchd. The module `systemd` describes the functions.

use std::path::PathBuf;

use super::entry::LoginEntry;
use super::{failed, folder, unicode, unix};
use crate::rpc::Problem;

fn path(entry: &LoginEntry) -> Result<PathBuf, Problem> {
    Ok(unix::home()?.join(format!("Library/LaunchAgents/{}.plist", entry.name)))
}

/// Returns launchd's name for this user's desktop session.
fn domain() -> String {
    format!("gui/{}", rustix::process::getuid().as_raw())
}

fn launchctl(verb: &str, entry: &LoginEntry) -> Result<(), Problem> {
    unix::run("launchctl", &[verb, &format!("{}/{}", domain(), entry.name)]).map(drop)
}

/// Returns launchd's list of the agents that were switched on or off.
fn switches() -> Result<String, Problem> {
    unix::run("launchctl", &["print-disabled", &domain()])
        .map_err(|why| failed(format!("this user has no desktop session ({why}): log in at this Mac, and use no sudo")))
}

pub(super) fn find(entry: &LoginEntry) -> Result<Option<String>, Problem> {
    Ok(unix::find(&path(entry)?))
}

pub(super) fn check_enabled(entry: &LoginEntry) -> Result<(), Problem> {
    let switches = switches()?;
    // The word depends on the version of macOS.
    let is_off = ["disabled", "true"].iter().any(|word| switches.contains(&format!("\"{}\" => {word}", entry.name)));
    if is_off { Err(failed("it is switched off in the Login Items of macOS")) } else { Ok(()) }
}

pub(super) fn check_addable(entry: &LoginEntry) -> Result<(), Problem> {
    unix::check_own(&path(entry)?)?;
    // Only to see that there is a desktop session.
    switches().map(drop)
}

pub(super) fn add(entry: &LoginEntry) -> Result<(), Problem> {
    unix::write(&path(entry)?, entry)?;
    launchctl("enable", entry)
}

pub(super) fn remove(entry: &LoginEntry) -> Result<(), Problem> {
    let path = path(entry)?;
    unix::check_own(&path)?;
    folder::delete(&path)
}

pub(super) fn start(entry: &LoginEntry) -> Option<Result<(), Problem>> {
    Some(path(entry).and_then(|path| unix::run("launchctl", &["bootstrap", &domain(), &unicode(&path)?]).map(drop)))
}

pub(super) fn halt(entry: &LoginEntry) {
    // This fails if the agent is not loaded. The caller checks that the program ends.
    let _ = launchctl("bootout", entry);
}
