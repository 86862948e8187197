//! The relay that the user has run in a terminal: where it is, and how its files get to the service.

use std::ffi::OsString;
use std::fs::{self, DirBuilder, File, TryLockError};
use std::io;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use distchat_node::durable;
use distchat_node::relay::{self, RelayError};
use distchat_node::{Builder, Code, Multiaddr, RelayAddress};

use super::options::Options;
use super::system::{self, if_found, unusable};
use super::unit;
use crate::cli::args::EarlyExit;
use crate::cli::commands::relay::{DIRECTORY, directory};
use crate::cli::settings;
use distchat_client::rpc::Problem;

/// Holds the copy until it is whole.
const UNFINISHED_COPY: &str = "/var/lib/distchat-relay/.relay.part";
/// The file in a relay's folder that has the options of its last start.
const LAST_OPTIONS: &str = "last-options";

/// Notes the options of the relay that has just started, for a later move.
pub(in crate::cli) fn record_options(config: &Builder) -> Result<(), Problem> {
    let path = directory(config)?.join(LAST_OPTIONS);
    let text = Options::given(config)?.written_into("");
    system::write(&path, text.as_bytes(), 0o600).map_err(unusable(&path))
}

/// A stopped relay outside of the service's folder.
pub(super) struct HandRunRelay {
    folder: PathBuf,
    address: RelayAddress,
    /// Keeps it from starting. A relay that was restored from its key alone has no such file.
    _lock: Option<File>,
}

impl HandRunRelay {
    /// Fails if it still runs, or if there are two.
    pub(super) fn find(config: &Builder) -> Result<Option<Self>, Problem> {
        let mut found: Option<Self> = None;
        for folder in folders_to_search(config)? {
            let Some(address) = address_in(&folder)? else { continue };
            if let Some(first) = &found {
                return Err(first.conflict_with(&folder, &address));
            }
            let _lock = lock(&folder)?;
            found = Some(Self { folder, address, _lock });
        }
        Ok(found)
    }

    pub(super) fn folder(&self) -> &Path {
        &self.folder
    }

    /// Returns the options with which it ran. Of a relay up to release 0.6, only a configured `listen` is known.
    pub(super) fn options(&self, notices: &mut Vec<String>) -> Result<Options, Problem> {
        let path = self.folder.join(LAST_OPTIONS);
        if let Some(text) = if_found(fs::read_to_string(&path), &path)? {
            return Ok(Options::read(&text));
        }
        notices.push("if you gave this relay limits or --listen before, repeat this command with them".to_owned());
        let Ok(user) = std::env::var("SUDO_USER") else { return Ok(Options::default()) };
        let caller = settings_of(&user)?;
        let is_callers = caller.relay_folder.canonicalize().is_ok_and(|folder| folder == self.folder);
        if is_callers { Options::listening_on(&caller.listen) } else { Ok(Options::default()) }
    }

    pub(super) fn check_is_copy_of(&self, installed: &RelayAddress) -> Result<(), Problem> {
        if self.address == *installed {
            return Ok(());
        }
        Err(self.conflict_with(Path::new(unit::RELAY_FOLDER), installed))
    }

    fn conflict_with(&self, other_folder: &Path, other: &RelayAddress) -> Problem {
        let first = format!("{} for {}", self.folder.display(), self.address.place());
        let second = format!("{} for {}", other_folder.display(), other.place());
        Problem::usage(format!(
            "there are two relays, so nothing was changed: {first}, and {second}. Rename the folder of the one that \
             your team does not use, and try again. `distchat relay --address --data-dir DIR` prints the address of \
             DIR/.relay"
        ))
    }

    /// The service must be stopped, and have no key. Leftovers of a failed start are replaced.
    pub(super) fn copy_to_service(&self) -> Result<(), Problem> {
        let unfinished = Path::new(UNFINISHED_COPY);
        system::delete_folder(unfinished)?;
        if let Err(failure) = self.copy_files(unfinished) {
            system::delete_folder(unfinished)?;
            return Err(failure);
        }
        system::run("chown", &["-R", &format!("{}:", unit::NAME), UNFINISHED_COPY])?;
        let target = Path::new(unit::RELAY_FOLDER);
        system::delete_folder(target)?;
        fs::rename(unfinished, target).map_err(unusable(target))?;
        for parent in [unit::DATA_DIR, "/var/lib"].map(Path::new) {
            durable::sync_dir(parent).map_err(unusable(parent))?;
        }
        Ok(())
    }

    fn copy_files(&self, target: &Path) -> Result<(), Problem> {
        DirBuilder::new().recursive(true).mode(0o700).create(target).map_err(unusable(target))?;
        for name in self.file_names().map_err(unusable(&self.folder))? {
            system::copy(&self.folder.join(&name), &target.join(&name), 0o600)?;
        }
        Ok(())
    }

    /// Lists all regular files. After a crash, a database is whole only with the log beside it.
    fn file_names(&self) -> io::Result<Vec<OsString>> {
        let mut names = Vec::new();
        for entry in fs::read_dir(&self.folder)? {
            let entry = entry?;
            if entry.file_type()?.is_file() {
                names.push(entry.file_name());
            }
        }
        Ok(names)
    }

    /// Deletes what was copied, so that nobody starts it with outdated mail. Returns a notice.
    pub(super) fn delete_original(self) -> String {
        let moved = format!(
            "the relay and its waiting messages have moved from {} to {}",
            self.folder.display(),
            unit::RELAY_FOLDER
        );
        match self.delete_files() {
            Ok(()) => moved,
            Err(error) => format!("{moved}; the old folder cannot be deleted: {error}"),
        }
    }

    fn delete_files(&self) -> io::Result<()> {
        for name in self.file_names()? {
            fs::remove_file(self.folder.join(name))?;
        }
        fs::remove_dir(&self.folder)
    }
}

/// Returns the address of the relay in a folder, if there is one.
pub(super) fn address_in(folder: &Path) -> Result<Option<RelayAddress>, Problem> {
    match relay::address(folder) {
        Ok(address) => Ok(Some(address)),
        Err(RelayError::Missing(_)) => Ok(None),
        Err(error) => Err(error.into()),
    }
}

/// Returns the folder of `--data-dir`, or else those of root and of the caller of sudo. The service's is left out.
fn folders_to_search(config: &Builder) -> Result<Vec<PathBuf>, Problem> {
    let mut candidates = vec![directory(config)?];
    if config.data_dir.is_none()
        && let Ok(user) = std::env::var("SUDO_USER")
    {
        candidates.push(settings_of(&user)?.relay_folder);
    }
    let of_service = fs::canonicalize(unit::RELAY_FOLDER).ok();
    let mut folders = Vec::new();
    for candidate in candidates {
        let Some(folder) = if_found(candidate.canonicalize(), &candidate)? else { continue };
        if of_service.as_ref() != Some(&folder) && !folders.contains(&folder) {
            folders.push(folder);
        }
    }
    Ok(folders)
}

struct UserSettings {
    relay_folder: PathBuf,
    listen: Vec<Multiaddr>,
}

/// Returns a user's settings, as far as they are known without their variables, which sudo drops.
fn settings_of(user: &str) -> Result<UserSettings, Problem> {
    const HOME_FIELD: usize = 5;
    let account = system::run("getent", &["passwd", "--", user])?;
    let home = Path::new(account.split(':').nth(HOME_FIELD).unwrap_or("/"));
    let variable = |name: &str| (name == "XDG_CONFIG_HOME").then(|| home.join(".config").into_os_string());
    let loaded = settings::load([OsString::from("distchat")], &variable, settings::read);
    let loaded = loaded.map_err(|(EarlyExit::Asked(why) | EarlyExit::Wrong(why))| Problem::usage(why))?;
    let data_dir = match loaded.args.data_dir {
        Some(configured) => home.join(configured.strip_prefix("~").unwrap_or(&configured)),
        None => home.join(".local/share/distchat"),
    };
    Ok(UserSettings { relay_folder: data_dir.join(DIRECTORY), listen: loaded.args.listen })
}

/// Takes the lock that a running relay holds.
fn lock(folder: &Path) -> Result<Option<File>, Problem> {
    let path = folder.join("relay.lock");
    let Some(file) = if_found(File::options().write(true).open(&path), &path)? else { return Ok(None) };
    match file.try_lock() {
        Ok(()) => Ok(Some(file)),
        Err(TryLockError::WouldBlock) => {
            let message =
                format!("the relay in {} is still running: stop it with Ctrl-C, and try again", folder.display());
            Err(Problem { message, code: Code::InUse })
        }
        Err(TryLockError::Error(error)) => Err(unusable(&path)(error)),
    }
}
