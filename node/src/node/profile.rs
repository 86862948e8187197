//! A profile: an author's key and history, in a directory that one process uses at a time.
//!
//! `<data dir>/<profile>/` contains `lock` (held while a node runs, with its process id), `key` (64 hex digits) and
//! `history.sqlite3`. Only this user can access the directory and its contents: see [`private`].

use std::{
    env,
    fs::{self, File, OpenOptions, TryLockError},
    io::{self, ErrorKind, Read, Seek, Write},
    path::{Path, PathBuf},
    sync::Arc,
};

use distchat_crdt::AuthorId;
use rand::{TryRng, rngs::SysRng};
use thiserror::Error;

use super::author_key::AuthorKey;
use super::{
    Builder,
    error::{StartError, StartErrorKind},
};
use crate::util::{
    durable,
    private::{self, Refused},
};

/// The longest profile name.
const MAX_NAME: usize = 64;
/// How many bytes of the key file are read.
const MAX_KEY_FILE: u64 = 1024;

/// Why a profile cannot be used.
#[derive(Debug, Error)]
#[error("{}", self.describe(SettingNames::LIBRARY))]
pub(crate) enum ProfileError {
    /// The name is invalid, because it would not be a safe file name everywhere.
    BadName(String),
    /// The system does not provide a home directory.
    NoDataDir,
    /// Another process holds the profile.
    InUse {
        /// The profile.
        name: String,
        /// The process that holds it.
        holder: String,
    },
    /// The key file exists but cannot be read, or no key could be created.
    Key {
        /// The key file.
        path: PathBuf,
        /// The system's error.
        error: io::Error,
    },
    /// The key file does not contain a key.
    KeyMalformed(PathBuf),
    /// A later release has written a file.
    Newer(PathBuf),
    /// Other users could have tampered with a file or directory.
    Unsafe {
        /// The file or directory.
        path: PathBuf,
        /// What is wrong with it, and possibly what to do.
        why: String,
    },
    /// A directory or the lock file cannot be used.
    Io {
        /// The file or directory.
        path: PathBuf,
        /// The system's error.
        error: io::Error,
    },
}

/// What the reader of an error calls the settings that it advises.
#[derive(Clone, Copy)]
pub(super) struct SettingNames {
    profile: &'static str,
    data_dir: &'static str,
}

impl SettingNames {
    const LIBRARY: Self = Self { profile: "`Builder::profile`", data_dir: "`Builder::data_dir`" };
    pub(super) const COMMAND_LINE: Self = Self { profile: "--name", data_dir: "--data-dir" };
}

impl ProfileError {
    pub(super) fn describe(&self, SettingNames { profile, data_dir }: SettingNames) -> String {
        match self {
            Self::BadName(name) => format!(
                "`{name}` is not a valid profile name: give {profile} 1 to {MAX_NAME} of the characters A-Z a-z 0-9 . _ - \
                 without a dot in front"
            ),
            Self::NoDataDir => {
                format!("there is no home directory to keep the history in: give a directory with {data_dir}")
            }
            Self::InUse { name, holder } => {
                format!("profile `{name}` is in use by {holder}: choose another with {profile}, or stop that process")
            }
            Self::Key { path, error } => format!(
                "the key {} cannot be read or created ({error}): check that the file and its directory belong to you, or \
                 choose another profile with {profile}",
                path.display()
            ),
            Self::KeyMalformed(path) => format!(
                "the key {} is not 64 hex digits: restore it from a backup, or move it away to start with a new key, as a \
                 new person to others",
                path.display()
            ),
            Self::Newer(path) => format!("{} is from a newer version of this program: update it", path.display()),
            Self::Unsafe { path, why } => {
                format!(
                    "{} is not safe to use: {why}. To use another directory, give it with {data_dir}",
                    path.display()
                )
            }
            Self::Io { path, error } => format!(
                "{} cannot be used ({error}): check that it belongs to you and is writable, or give another directory with \
                 {data_dir}",
                path.display()
            ),
        }
    }
}

impl From<Refused> for ProfileError {
    fn from(refused: Refused) -> Self {
        match refused {
            Refused::Unsafe(private::Unsafe { path, why }) => Self::Unsafe { path, why },
            Refused::Io(path, error) => Self::Io { path, error },
        }
    }
}

/// A profile in use. Dropping it releases it for other processes.
#[derive(Debug)]
pub(crate) struct Profile {
    name: String,
    key: Arc<AuthorKey>,
    /// `None` in memory.
    dir: Option<PathBuf>,
    warnings: Vec<String>,
    /// The system releases the lock when the file is closed, even after a crash.
    _lock: Option<File>,
}

impl Profile {
    /// Opens and locks a profile, and creates it if it is new. `None` stands for the user's data directory. Blocks.
    pub(crate) fn open(data_dir: Option<&Path>, name: &str) -> Result<Self, ProfileError> {
        let (_, dir) = directory(data_dir, name)?;
        let io = |path: &Path, error| ProfileError::Io { path: path.to_owned(), error };
        let mut warnings = private::directory(&dir)?;
        // The key is the first file in the profile that must be durable. If it exists, the path was synced before.
        if !dir.join("key").exists() {
            sync_ancestors(&dir, durable::sync_dir)?;
        }
        let lock_path = dir.join("lock");
        let Some(lock) = try_lock(&lock_path).map_err(|error| io(&lock_path, error))? else {
            // A start that fails returns no warnings, so they are logged.
            for warning in &warnings {
                tracing::warn!("{warning}");
            }
            return Err(ProfileError::InUse { name: name.to_owned(), holder: lock_holder(&lock_path) });
        };
        let history_exists = dir.join("history.sqlite3").exists();
        let key = load_key(&dir, history_exists, &mut warnings)?;
        Ok(Self { name: name.to_owned(), key, dir: Some(dir), warnings, _lock: Some(lock) })
    }

    /// Creates a profile with a new key. Nothing of it reaches the disk.
    pub(crate) fn in_memory(name: &str) -> Result<Self, ProfileError> {
        check_name(name)?;
        let key = new_seed().and_then(AuthorKey::from_seed).map(Arc::new);
        let key = key.map_err(|error| ProfileError::Key { path: PathBuf::from("-"), error })?;
        Ok(Self { name: name.to_owned(), key, dir: None, warnings: Vec::new(), _lock: None })
    }

    /// The profile's name.
    pub(crate) fn name(&self) -> &str {
        &self.name
    }

    /// The author's key.
    pub(crate) fn key(&self) -> &Arc<AuthorKey> {
        &self.key
    }

    /// The profile's directory; `None` in memory.
    pub(crate) fn dir(&self) -> Option<&Path> {
        self.dir.as_deref()
    }

    /// The history's file; `None` in memory.
    pub(crate) fn history(&self) -> Option<PathBuf> {
        self.dir.as_ref().map(|dir| dir.join("history.sqlite3"))
    }

    /// Warnings for the user about how the profile was found.
    pub(crate) fn warnings(&self) -> &[String] {
        &self.warnings
    }
}

impl Builder {
    /// Returns the profile's directory if it exists and nobody but its user and root can have put anything into it.
    ///
    /// Programs that look for something there without starting a node, such as the socket of a running one, must use
    /// this instead of [`Builder::directory`]. Otherwise another user could lead them to a different profile.
    /// [`crate::Builder::start`] corrects a directory that is not safe, or says what is wrong with it.
    ///
    /// # Errors
    /// As for [`Builder::directory`].
    pub async fn private_directory(&self) -> Result<Option<PathBuf>, StartError> {
        let Some(dir) = self.directory()? else { return Ok(None) };
        let checked = tokio::task::spawn_blocking(move || private::is_tamper_proof(&dir).then_some(dir)).await;
        Ok(checked.map_err(|_| StartErrorKind::Thread)?)
    }
}

/// Returns the directory with all profiles, and that of this profile. They may not exist yet.
pub(crate) fn directory(data_dir: Option<&Path>, name: &str) -> Result<(PathBuf, PathBuf), ProfileError> {
    check_name(name)?;
    let data_dir = match data_dir {
        Some(dir) => dir.to_owned(),
        None => default_data_dir().ok_or(ProfileError::NoDataDir)?,
    };
    let dir = data_dir.join(name);
    Ok((data_dir, dir))
}

fn check_name(name: &str) -> Result<(), ProfileError> {
    let allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"._-".contains(&byte);
    if (1..=MAX_NAME).contains(&name.len()) && name.bytes().all(allowed) && !name.starts_with('.') {
        return Ok(());
    }
    // The name is echoed, so keep it short and free of control characters.
    Err(ProfileError::BadName(name.chars().take(MAX_NAME).flat_map(char::escape_debug).collect()))
}

/// Returns where the system wants programs to keep a user's data.
fn default_data_dir() -> Option<PathBuf> {
    let path_from_env = |name| env::var_os(name).map(PathBuf::from).filter(|path| path.is_absolute());
    let home = || env::home_dir().filter(|path| path.is_absolute());
    let parent = if cfg!(windows) {
        path_from_env("LOCALAPPDATA").or_else(|| Some(home()?.join("AppData").join("Local")))
    } else if cfg!(target_os = "macos") {
        Some(home()?.join("Library").join("Application Support"))
    } else {
        path_from_env("XDG_DATA_HOME").or_else(|| Some(home()?.join(".local").join("share")))
    };
    parent.map(|parent| parent.join("distchat"))
}

/// Opens and locks the lock file, and writes this process's id into it. Returns `None` if another process holds the
/// lock.
fn try_lock(path: &Path) -> io::Result<Option<File>> {
    let mut lock = private::open(OpenOptions::new().read(true).write(true).create(true).truncate(false), path)?;
    match lock.try_lock() {
        Ok(()) => {}
        Err(TryLockError::WouldBlock) => return Ok(None),
        Err(TryLockError::Error(error)) => return Err(error),
    }
    lock.set_len(0)?;
    lock.rewind()?;
    writeln!(lock, "{}", std::process::id())?;
    Ok(Some(lock))
}

/// Names the process that holds the lock, for an error message.
fn lock_holder(path: &Path) -> String {
    let text = fs::read_to_string(path).unwrap_or_default();
    match text.trim().parse::<u32>() {
        Ok(pid) => format!("process {pid}"),
        Err(_) => "another process".to_owned(),
    }
}

/// Reads the key, or creates one. The caller holds the lock.
fn load_key(dir: &Path, history_exists: bool, warnings: &mut Vec<String>) -> Result<Arc<AuthorKey>, ProfileError> {
    let path = dir.join("key");
    let failed = |error| ProfileError::Key { path: path.clone(), error };
    let seed = match private::open(OpenOptions::new().read(true), &path) {
        Ok(file) => {
            let mut text = Vec::new();
            file.take(MAX_KEY_FILE).read_to_end(&mut text).map_err(failed)?;
            parse_seed(&text).ok_or_else(|| ProfileError::KeyMalformed(path.clone()))?
        }
        Err(error) if error.kind() == ErrorKind::NotFound => {
            if history_exists {
                warnings.push(format!(
                    "the key {} was missing: you have a new one, so others see you as a new person",
                    path.display()
                ));
            }
            let seed = new_seed().map_err(failed)?;
            write_key(dir, &seed).map_err(failed)?;
            seed
        }
        Err(error) => return Err(failed(error)),
    };
    AuthorKey::from_seed(seed).map(Arc::new).map_err(failed)
}

/// Replaces the key in one step. The caller holds the lock.
pub(super) fn write_key(dir: &Path, seed: &[u8; 32]) -> io::Result<()> {
    let digits: String = seed.iter().map(|byte| format!("{byte:02x}")).collect();
    durable::write(&dir.join("key"), format!("{digits}\n").as_bytes())
}

fn new_seed() -> io::Result<[u8; 32]> {
    let mut seed = [0; 32];
    SysRng.try_fill_bytes(&mut seed).map_err(io::Error::other)?;
    Ok(seed)
}

/// A seed has the same hex form as an id.
fn parse_seed(text: &[u8]) -> Option<[u8; 32]> {
    let digits = str::from_utf8(text.trim_ascii_end()).ok()?;
    let AuthorId(seed) = AuthorId::from_hex(digits)?;
    Some(seed)
}

/// Makes the names of a directory and of all its parents durable. All are synced, because an earlier start may have
/// created any of them and then failed. A parent that is forbidden or read-only is skipped.
fn sync_ancestors(dir: &Path, sync: impl Fn(&Path) -> io::Result<()>) -> Result<(), ProfileError> {
    let io = |path: &Path, error| ProfileError::Io { path: path.to_owned(), error };
    // Directories are created where symbolic links lead, so the real path is the one to sync.
    let dir = dir.canonicalize().map_err(|error| io(dir, error))?;
    for ancestor in dir.ancestors().skip(1) {
        match sync(ancestor) {
            // Users may not be allowed to open system directories. Where nobody can write, nothing was created.
            Err(error) if matches!(error.kind(), ErrorKind::PermissionDenied | ErrorKind::ReadOnlyFilesystem) => {
                tracing::debug!(dir = %ancestor.display(), %error, "that a directory outlasts a power cut is not known");
            }
            synced => synced.map_err(|error| io(ancestor, error))?,
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use distchat_crdt::Signer;

    fn open(dir: &Path, name: &str) -> Result<Profile, ProfileError> {
        Profile::open(Some(dir), name)
    }

    #[track_caller]
    fn check_error(result: Result<Profile, ProfileError>, expect: &str) {
        let error = result.unwrap_err().to_string();
        assert!(error.contains(expect), "{error:?} does not say {expect:?}");
    }

    #[test]
    fn a_profile_keeps_its_key() {
        let temp = tempfile::tempdir().unwrap();
        let data_dir = temp.path().join("not").join("there");
        let first = open(&data_dir, "alice").unwrap();
        assert_eq!(first.history(), Some(data_dir.join("alice").join("history.sqlite3")));
        assert_eq!((first.name(), first.warnings()), ("alice", &[][..]));
        let author = first.key().author();
        drop(first);
        assert_eq!(open(&data_dir, "alice").unwrap().key().author(), author);
        assert_ne!(open(&data_dir, "bob").unwrap().key().author(), author);
        assert!(!data_dir.join("alice").join("key.tmp").exists());
        let text = fs::read_to_string(data_dir.join("alice").join("key")).unwrap();
        assert_eq!((text.len(), text.trim_end().len()), (65, 64));
    }

    #[test]
    fn a_held_profile_names_its_holder() {
        let temp = tempfile::tempdir().unwrap();
        let held = open(temp.path(), "alice").unwrap();
        let expect = format!("profile `alice` is in use by process {}: choose another", std::process::id());
        check_error(open(temp.path(), "alice"), &expect);
        open(temp.path(), "bob").unwrap();
        drop(held);
        open(temp.path(), "alice").unwrap();
    }

    #[test]
    fn names_are_safe_file_names() {
        let temp = tempfile::tempdir().unwrap();
        for name in ["a", "A-b_c.9", &"x".repeat(64)] {
            open(temp.path(), name).unwrap();
        }
        for name in ["", ".", "..", ".hidden", "a/b", "a b", "é", "a\u{1b}[1m", &"x".repeat(65)] {
            check_error(open(temp.path(), name), "1 to 64 of the characters");
            check_error(Profile::in_memory(name), "`Builder::profile`");
        }
        assert!(!open(temp.path(), "a\u{1b}[1m").unwrap_err().to_string().contains('\u{1b}'));
    }

    #[test]
    fn invalid_key_file_is_left_alone() {
        let temp = tempfile::tempdir().unwrap();
        drop(open(temp.path(), "alice").unwrap());
        let path = temp.path().join("alice").join("key");
        let key = fs::read(&path).unwrap();
        for wrong in [&b""[..], b"hello\n", &key[1..], &[b'g'; 64], &[0xff; 64], &[b'0'; 4096]] {
            fs::write(&path, wrong).unwrap();
            check_error(open(temp.path(), "alice"), "64 hex digits: restore it");
            assert_eq!(fs::read(&path).unwrap(), wrong);
        }
        fs::remove_file(&path).unwrap();
        fs::create_dir(&path).unwrap();
        check_error(open(temp.path(), "alice"), "cannot be read");
    }

    #[test]
    fn lost_key_is_reported() {
        let temp = tempfile::tempdir().unwrap();
        let profile = open(temp.path(), "alice").unwrap();
        fs::write(profile.history().unwrap(), "").unwrap();
        drop(profile);
        fs::remove_file(temp.path().join("alice").join("key")).unwrap();
        // The remains of an interrupted write are no obstacle.
        fs::write(temp.path().join("alice").join("key.tmp"), "half").unwrap();
        let profile = open(temp.path(), "alice").unwrap();
        assert!(profile.warnings().iter().any(|told| told.contains("new person")), "{:?}", profile.warnings());
    }

    #[test]
    fn failed_directory_sync_stops_the_start_unless_unsupported() {
        let temp = tempfile::tempdir().unwrap();
        let dir = temp.path().canonicalize().unwrap().join("new").join("alice");
        fs::create_dir_all(&dir).unwrap();
        for failing in dir.ancestors().skip(1) {
            let fails = |kind: ErrorKind| {
                sync_ancestors(&dir, |ancestor| if ancestor == failing { Err(kind.into()) } else { Ok(()) })
                    .err()
                    .map(|error| error.to_string())
            };
            for kind in [ErrorKind::Other, ErrorKind::StorageFull, ErrorKind::NotFound] {
                let told = fails(kind).unwrap_or_else(|| panic!("{kind:?} of {} is swallowed", failing.display()));
                assert!(told.starts_with(&format!("{} cannot be used", failing.display())), "{told}");
            }
            for kind in [ErrorKind::PermissionDenied, ErrorKind::ReadOnlyFilesystem] {
                assert_eq!(fails(kind), None, "{}", failing.display());
            }
        }
    }

    #[test]
    fn nothing_of_a_profile_in_memory_reaches_the_disk() {
        let first = Profile::in_memory("alice").unwrap();
        let second = Profile::in_memory("alice").unwrap();
        assert_ne!(first.key().author(), second.key().author());
        assert_eq!(first.history(), None);
    }

    #[cfg(unix)]
    #[test]
    fn profile_is_closed_to_other_users() {
        use std::os::unix::fs::PermissionsExt;
        let temp = tempfile::tempdir().unwrap();
        let dir = temp.path().join("alice");
        let mode = |path: &Path| fs::metadata(path).unwrap().permissions().mode() & 0o777;
        drop(open(temp.path(), "alice").unwrap());
        assert_eq!([mode(&dir), mode(&dir.join("key")), mode(&dir.join("lock"))], [0o700, 0o600, 0o600]);
        for (path, wrong) in [(dir.clone(), 0o755), (dir.join("key"), 0o644)] {
            fs::set_permissions(&path, fs::Permissions::from_mode(wrong)).unwrap();
        }
        let profile = open(temp.path(), "alice").unwrap();
        assert_eq!(profile.warnings().len(), 2, "{:?}", profile.warnings());
        assert_eq!([mode(&dir), mode(&dir.join("key"))], [0o700, 0o600]);
    }

    #[cfg(not(unix))]
    #[test]
    #[ignore = "skipped: needs Unix"]
    fn profile_is_closed_to_other_users() {}
}
