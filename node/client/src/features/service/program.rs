//! Where this program is, and how it is started so that it outlives its terminal. Everything here blocks.

use std::path::{Path, PathBuf};

use super::{failed, unicode};
use crate::rpc::Problem;

/// Returns this program's path. A link to it in `PATH` is preferred: package managers keep that when they upgrade.
pub(super) fn own() -> Result<String, Problem> {
    let own = std::env::current_exe().map_err(|error| failed(format!("the program cannot find itself: {error}")))?;
    let real = resolved(&own);
    let folders = std::env::var_os("PATH").unwrap_or_default();
    let mut links = std::env::split_paths(&folders).map(|folder| folder.join(own.file_name().unwrap_or_default()));
    let link = links.find(|link| link.is_absolute() && resolved(link) == real);
    unicode(&link.unwrap_or(own))
}

/// Fails if the path will be gone at the next login. macOS runs a downloaded app from such a path until the user moves it.
pub(super) fn check_permanent(program: &str) -> Result<(), Problem> {
    if program.contains("/AppTranslocation/") {
        return Err(failed(
            "macOS runs the app from a temporary folder: quit it, drag it to Applications, and open it there",
        ));
    }
    Ok(())
}

/// Returns one spelling for all paths to a place, which need not exist.
pub(super) fn resolved(path: &Path) -> PathBuf {
    if let Ok(real) = path.canonicalize() {
        return real;
    }
    match (path.parent(), path.file_name()) {
        (Some(parent), Some(name)) => resolved(parent).join(name),
        _ => path.to_owned(),
    }
}

/// Returns the launcher of the package for Windows, if it lies beside the program. Without it, a console shows during the start.
pub(super) fn windowless(program: &str) -> String {
    let launcher = Path::new(program).with_file_name("DistributedChat.exe");
    match launcher.to_str() {
        Some(path) if cfg!(windows) && launcher.is_file() => path.to_owned(),
        _ => program.to_owned(),
    }
}

/// Returns the folder in which the program runs. In the caller's folder, it would block unmounting or deleting that.
fn working_folder() -> PathBuf {
    std::env::home_dir().filter(|home| home.is_dir()).unwrap_or_else(std::env::temp_dir)
}

#[cfg(unix)]
pub(super) fn spawn(program: &str, arguments: &[String], log: &Path) -> Result<(), Problem> {
    use std::process::{Command, Stdio};

    let log =
        crate::base::system::owner_only::file().write(true).truncate(true).open(log).map_err(super::unusable(log))?;
    let mut command = Command::new(program);
    command.args(arguments).current_dir(working_folder()).stdin(Stdio::null()).stdout(Stdio::null()).stderr(log);
    command.spawn().map(drop).map_err(|error| failed(format!("{program} cannot be started: {error}")))
}

/// `Command` would hand down this process's pipes, and their reader would wait for ever. So the program gets no handle, not
/// even that of a log.
#[cfg(windows)]
pub(super) fn spawn(program: &str, arguments: &[String], _log: &Path) -> Result<(), Problem> {
    use winsafe::{CreateProcess, STARTUPINFO, co::CREATE};

    let line = super::entry::windows_line(program, arguments);
    let folder = working_folder();
    let flags = CREATE::NO_WINDOW | CREATE::NEW_PROCESS_GROUP;
    let mut info = STARTUPINFO::default();
    let inherits_handles = false;
    let created =
        CreateProcess(Some(program), Some(&line), None, None, inherits_handles, flags, &[], folder.to_str(), &mut info);
    created.map(drop).map_err(|error| failed(format!("{program} cannot be started: {error}")))
}

/// Detaches this process from its terminal, so that closing the terminal does not end it.
pub(super) fn leave_terminal() {
    // This fails under a service manager, which has done it already.
    #[cfg(unix)]
    let _ = rustix::process::setsid();
}
