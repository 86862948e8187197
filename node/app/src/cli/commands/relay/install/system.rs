//! The files and tools of the system.

use std::fs::{self, File, Permissions};
use std::io::{self, ErrorKind, Read};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use distchat_node::durable::{self, Readers, Replacement};

use crate::cli::commands::relay::no_systemd;
use distchat_client::rpc::Problem;

pub(super) fn check_systemd_and_root() -> Result<(), Problem> {
    if !Path::new("/run/systemd/system").is_dir() {
        return Err(no_systemd());
    }
    if !rustix::process::geteuid().is_root() {
        // The whole path, because sudo does not search the user's own folders.
        let program = own_program()?;
        let command = format!("sudo {} relay --install", program.display());
        return Err(Problem::unexpected(format!(
            "only root can install a service: run `{command}`, with the same options"
        )));
    }
    Ok(())
}

pub(super) fn own_program() -> Result<PathBuf, Problem> {
    std::env::current_exe().map_err(|error| Problem::unexpected(format!("the program cannot find itself: {error}")))
}

pub(super) fn unusable(path: &Path) -> impl Fn(io::Error) -> Problem {
    move |error| Problem::unexpected(format!("{} cannot be used: {error}", path.display()))
}

/// Runs a tool, and returns its output.
pub(super) fn run(tool: &str, arguments: &[&str]) -> Result<String, Problem> {
    let failed = |cause: String| Problem::unexpected(format!("`{tool} {}` has failed: {cause}", arguments.join(" ")));
    // After a plain `su`, root lacks the folder of `useradd`.
    let mut folders = std::env::var_os("PATH").unwrap_or_else(|| "/usr/bin".into());
    folders.push(":/usr/sbin");
    let output = Command::new(tool).args(arguments).env("PATH", folders).output();
    let output = output.map_err(|error| failed(error.to_string()))?;
    if output.status.success() {
        return Ok(String::from_utf8_lossy(&output.stdout).into_owned());
    }
    let said = String::from_utf8_lossy(&output.stderr).trim().trim_end_matches('.').replace('\n', " ");
    Err(failed(if said.is_empty() { output.status.to_string() } else { said }))
}

/// Replaces a file in one step, and durably.
pub(super) fn write(path: &Path, mut content: impl Read, mode: u32) -> io::Result<()> {
    let folder = path.parent().unwrap_or(path);
    fs::create_dir_all(folder)?;
    let replacement = Replacement::begin(path, durable::suffixed(path, ".tmp"), Readers::Owner)?;
    io::copy(&mut content, &mut replacement.file())?;
    replacement.file().set_permissions(Permissions::from_mode(mode))?;
    replacement.finish()
}

pub(super) fn write_text(path: &Path, text: &str) -> Result<(), Problem> {
    write(path, text.as_bytes(), 0o644).map_err(unusable(path))
}

pub(super) fn copy(from: &Path, to: &Path, mode: u32) -> Result<(), Problem> {
    let content = File::open(from).map_err(unusable(from))?;
    write(to, content, mode).map_err(unusable(to))
}

pub(super) fn delete_folder(folder: &Path) -> Result<(), Problem> {
    if_found(fs::remove_dir_all(folder), folder).map(drop)
}

/// Takes the result of using a path. It is no error if nothing is there.
pub(super) fn if_found<T>(result: io::Result<T>, path: &Path) -> Result<Option<T>, Problem> {
    match result {
        Ok(value) => Ok(Some(value)),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(error) => Err(unusable(path)(error)),
    }
}

/// What a file had before the installation, so that it can be put back.
pub(super) struct SavedFile {
    path: &'static Path,
    text: Option<String>,
}

impl SavedFile {
    pub(super) fn read(path: &'static str) -> Result<Self, Problem> {
        let path = Path::new(path);
        Ok(Self { path, text: if_found(fs::read_to_string(path), path)? })
    }

    /// Empty if there was no file.
    pub(super) fn text(&self) -> &str {
        self.text.as_deref().unwrap_or_default()
    }

    pub(super) fn replace(&self, text: &str) -> Result<(), Problem> {
        write_text(self.path, text)
    }

    pub(super) fn restore(&self) -> Result<(), Problem> {
        match &self.text {
            Some(text) => self.replace(text),
            None => if_found(fs::remove_file(self.path), self.path).map(drop),
        }
    }
}
