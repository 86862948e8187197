//! Starting at login by a user unit of systemd. `launchd` and `registry` have the same functions. They all block.

use std::path::PathBuf;

use super::entry::LoginEntry;
use super::{failed, folder, unicode, unix};
use crate::rpc::Problem;

fn unit(entry: &LoginEntry) -> String {
    format!("{}.service", entry.name)
}

fn path(entry: &LoginEntry) -> Result<PathBuf, Problem> {
    let given = std::env::var_os("XDG_CONFIG_HOME").map(PathBuf::from).filter(|path| path.is_absolute());
    let config = match given {
        Some(config) => config,
        None => unix::home()?.join(".config"),
    };
    Ok(config.join("systemd/user").join(unit(entry)))
}

fn systemctl(arguments: &[&str]) -> Result<(), Problem> {
    unix::run("systemctl", &[&["--user"], arguments].concat()).map(drop)
}

fn check_session() -> Result<(), Problem> {
    systemctl(&["show", "--property=Version"]).map_err(|why| {
        failed(format!(
            "DistributedChat cannot set itself to start at login here. Add `distchat service start` to your desktop's \
             startup programs instead. If you have switched users with sudo or su, log in directly and try again. \
             Cause: no systemd session ({why})"
        ))
    })
}

/// Returns where the entry is, if it exists.
pub(super) fn find(entry: &LoginEntry) -> Result<Option<String>, Problem> {
    Ok(unix::find(&path(entry)?))
}

/// Fails if the system will not start an entry that exists.
pub(super) fn check_enabled(entry: &LoginEntry) -> Result<(), Problem> {
    systemctl(&["is-enabled", &unit(entry)]).map_err(|why| failed(format!("systemd does not have it enabled ({why})")))
}

/// Fails if it is known that the entry cannot be added. Changes nothing.
pub(super) fn check_addable(entry: &LoginEntry) -> Result<(), Problem> {
    unix::check_own(&path(entry)?)?;
    check_session()
}

pub(super) fn add(entry: &LoginEntry) -> Result<(), Problem> {
    let path = path(entry)?;
    unix::write(&path, entry)?;
    // The unit is given by its path, because systemd may have another XDG_CONFIG_HOME.
    systemctl(&["enable", &unicode(&path)?])?;
    systemctl(&["daemon-reload"])
}

/// Removes the entry. A running program is not stopped.
pub(super) fn remove(entry: &LoginEntry) -> Result<(), Problem> {
    let path = path(entry)?;
    unix::check_own(&path)?;
    let must_tell_systemd = path.exists() && check_session().is_ok();
    if must_tell_systemd {
        systemctl(&["disable", &unit(entry)])?;
    }
    // `disable` removes this link, but cannot run without a session.
    folder::delete(&path.with_file_name("default.target.wants").join(unit(entry)))?;
    folder::delete(&path)?;
    if must_tell_systemd { systemctl(&["daemon-reload"]) } else { Ok(()) }
}

/// Asks the system to start the entry now. `None` on a system that cannot.
pub(super) fn start(entry: &LoginEntry) -> Option<Result<(), Problem>> {
    Some(systemctl(&["restart", &unit(entry)]))
}

/// Keeps the system from restarting a program that has failed, and has it forget such failures.
pub(super) fn halt(entry: &LoginEntry) {
    if matches!(find(entry), Ok(Some(_))) {
        // These fail if systemd does not run the unit. The caller checks that the program ends.
        for verb in ["stop", "reset-failed"] {
            let _ = systemctl(&[verb, &unit(entry)]);
        }
    }
}
