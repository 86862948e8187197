//! The systemd unit, with the user and the program that it needs.

use std::fs;
use std::io;
use std::os::linux::net::SocketAddrExt;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::path::{Path, PathBuf};

use super::system;
use distchat_client::rpc::Problem;

/// The name of the unit, and of its user.
pub(super) const NAME: &str = "distchat-relay";
pub(super) const FILE: &str = "/etc/systemd/system/distchat-relay.service";
pub(super) const DATA_DIR: &str = "/var/lib/distchat-relay";
pub(super) const RELAY_FOLDER: &str = "/var/lib/distchat-relay/.relay";
/// It is not called `distchat`, which would hide the program of a package.
pub(super) const PROGRAM_COPY: &str = "/usr/local/bin/distchat-relay";
/// A second name for the earlier copy, until the new one has started.
const SAVED_PROGRAM: &str = "/usr/local/bin/.distchat-relay.old";
const SYSTEM_PROGRAMS: [&str; 2] = ["/usr/bin/distchat", "/usr/local/bin/distchat"];

/// The file is in this crate so that cargo packages it. `node/systemd` has a link to it.
const PACKAGED: &str = include_str!("distchat-relay.service");
const MARK: &str = "# Written by `distchat relay --install`";

pub(super) fn text(program: &Path) -> String {
    let unit = PACKAGED.replace("ExecStart=distchat ", &format!("ExecStart={} ", program.display()));
    format!("{MARK}, which replaces this file. `systemctl edit` keeps your changes.\n{unit}")
}

/// Keeps a unit that was installed by hand, since it may have been edited. Returns a notice if so.
pub(super) fn back_up_if_foreign(earlier: &str) -> Result<Option<String>, Problem> {
    if earlier.is_empty() || earlier.starts_with(MARK) {
        return Ok(None);
    }
    let backup = format!("{FILE}.old");
    system::write_text(Path::new(&backup), earlier)?;
    Ok(Some(format!("the earlier unit is now {backup}; if you had changed it, use `sudo systemctl edit {NAME}`")))
}

pub(super) fn add_user() -> Result<(), Problem> {
    let exists = system::run("getent", &["passwd", NAME]).is_ok();
    if !exists {
        system::run("useradd", &["--system", "--home-dir", DATA_DIR, "--shell", "/bin/false", NAME])?;
    }
    Ok(())
}

/// Returns a path at which the service can run this program. Its sandbox hides home folders, so that may be a copy.
pub(super) fn provide_program() -> Result<PathBuf, Problem> {
    let own = system::own_program()?;
    if SYSTEM_PROGRAMS.map(Path::new).contains(&own.as_path()) {
        return Ok(own);
    }
    system::copy(&own, Path::new(PROGRAM_COPY), 0o755)?;
    Ok(PathBuf::from(PROGRAM_COPY))
}

/// Keeps the present copy of the program, if there is one, for [`restore_program`].
pub(super) fn save_program() -> Result<(), Problem> {
    delete_saved_program()?;
    system::if_found(fs::hard_link(PROGRAM_COPY, SAVED_PROGRAM), Path::new(SAVED_PROGRAM)).map(drop)
}

pub(super) fn restore_program() -> Result<(), Problem> {
    system::if_found(fs::rename(SAVED_PROGRAM, PROGRAM_COPY), Path::new(PROGRAM_COPY))?;
    // If the copy was not replaced, renaming leaves both of its names.
    delete_saved_program()
}

pub(super) fn delete_saved_program() -> Result<(), Problem> {
    system::if_found(fs::remove_file(SAVED_PROGRAM), Path::new(SAVED_PROGRAM)).map(drop)
}

pub(super) fn systemctl(verb: &str) -> Result<(), Problem> {
    system::run("systemctl", &[verb, NAME]).map(drop)
}

pub(super) fn reload() -> Result<(), Problem> {
    system::run("systemctl", &["daemon-reload"]).map(drop)
}

/// Starts the service. systemd answers when the relay has called [`report_ready`], or has ended.
pub(super) fn start() -> Result<(), Problem> {
    let started_at = jiff::Timestamp::now().as_second();
    let Err(failure) = systemctl("start") else { return Ok(()) };
    let cause = logged_error(started_at).unwrap_or(failure.message);
    Err(Problem::unexpected(format!("the service does not start: {cause}")))
}

/// Returns the last error with which the relay has ended since this Unix time.
fn logged_error(since: i64) -> Option<String> {
    system::run("journalctl", &["--sync"]).ok()?;
    let log = system::run("journalctl", &["--unit", NAME, "--output=cat", &format!("--since=@{since}")]).ok()?;
    log.lines().rev().find_map(|line| line.strip_prefix("distchat: ")).map(str::to_owned)
}

/// Tells systemd that the relay listens, if systemd waits for that. Does not block.
pub(in crate::cli) fn report_ready() -> io::Result<()> {
    let Some(name) = std::env::var_os("NOTIFY_SOCKET") else { return Ok(()) };
    let address = match name.as_bytes().strip_prefix(b"@") {
        Some(abstract_name) => SocketAddr::from_abstract_name(abstract_name)?,
        None => SocketAddr::from_pathname(&name)?,
    };
    let socket = UnixDatagram::unbound()?;
    socket.set_nonblocking(true)?;
    socket.send_to_addr(b"READY=1", &address).map(drop)
}

/// Says how to apply a flag to the service's relay, if there is a service.
pub(in crate::cli) fn hint_if_installed(flag: &str) -> Option<String> {
    let unit = fs::read_to_string(FILE).ok()?;
    let command = unit.lines().find_map(|line| line.strip_prefix("ExecStart="))?;
    let (program, _) = command.split_once(' ')?;
    Some(format!(
        "this computer's relay is a service: run `sudo -u {NAME} {program} relay --data-dir {DATA_DIR} {flag}`"
    ))
}
