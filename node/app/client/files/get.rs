//! Fetches a file, and saves it. It appears under its name only when it is whole, and replaces nothing.

use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};
use std::time::Duration;

use distchat_node::{FileError, FileState, SharedFile};
use tempfile::NamedTempFile;
use tokio::time::{Instant, sleep};

use super::{Progress, blocking};
use crate::client::rpc::{Problem, Room};

/// How often the fetch is looked at.
const POLL_INTERVAL: Duration = Duration::from_millis(40);
/// After how long without a holder the user is told. A node that has just started has not met its peers yet.
const NO_HOLDER: Duration = Duration::from_secs(3);
/// How many numbered names are tried if a name is taken.
const NUMBERS: usize = 10_000;

/// Where a file is saved.
#[derive(Clone, Debug)]
pub(crate) enum Target {
    /// Under its own name, with a number if that is taken.
    Folder(PathBuf),
    /// Under this name, which must be free.
    File(PathBuf),
    Stdout,
}

impl Target {
    /// The user's folder for downloads if there is one, or else the current folder. Blocks.
    pub(crate) fn downloads() -> Self {
        let usual = std::env::home_dir().map(|home| home.join("Downloads")).filter(|folder| folder.is_dir());
        Self::Folder(usual.unwrap_or_else(|| ".".into()))
    }

    /// What a user means by a path. Blocks.
    pub(crate) fn at(path: PathBuf) -> Result<Self, Problem> {
        match path.to_str() {
            Some("-") => Ok(Self::Stdout),
            text if path.is_dir() || text.is_some_and(|text| text.ends_with(std::path::is_separator)) => {
                Ok(Self::Folder(path))
            }
            _ if path.symlink_metadata().is_ok() => Err(unwritable(&path)(ErrorKind::AlreadyExists.into())),
            _ => Ok(Self::File(path)),
        }
    }

    fn path(&self) -> &Path {
        match self {
            Self::Folder(path) | Self::File(path) => path,
            Self::Stdout => "stdout".as_ref(),
        }
    }

    /// Creates the file that is written first. Blocks.
    fn begin(&self) -> io::Result<Option<NamedTempFile>> {
        let folder = match self {
            Self::Folder(folder) => std::fs::create_dir_all(folder).map(|()| folder.as_path())?,
            Self::File(path) => path.parent().unwrap_or(path),
            Self::Stdout => return Ok(None),
        };
        // Unlike tempfile's own files, this one gets the usual permissions.
        let create = |path: &Path| std::fs::File::create_new(path);
        tempfile::Builder::new().prefix(".distchat-").suffix(".part").make_in(folder, create).map(Some)
    }

    /// Gives the file its name. Blocks.
    fn finish(&self, mut part: NamedTempFile, name: &str) -> io::Result<PathBuf> {
        part.as_file().sync_all()?;
        for number in 0..NUMBERS {
            let path = match self {
                Self::Folder(folder) => folder.join(numbered(name, number)),
                _ => self.path().to_owned(),
            };
            match part.persist_noclobber(&path) {
                Ok(_) => return std::path::absolute(path),
                Err(failed) if failed.error.kind() == ErrorKind::AlreadyExists && matches!(self, Self::Folder(_)) => {
                    part = failed.file;
                }
                Err(failed) => return Err(failed.error),
            }
        }
        Err(ErrorKind::AlreadyExists.into())
    }
}

/// Returns where the file is, or `None` if it went to stdout.
pub(crate) async fn get(
    room: &Room,
    file: &SharedFile,
    target: Target,
    mut progress: impl FnMut(Progress) -> Result<(), Problem>,
) -> Result<Option<PathBuf>, Problem> {
    // A folder that cannot be written to is an error before the fetch, which may take hours.
    in_target(&target, |target| target.begin().map(drop)).await?;
    fetch(room, file, &mut progress).await?;
    let mut part = in_target(&target, Target::begin).await?;
    let (mut done, mut bytes) = (0, Vec::new());
    while done < file.size || !bytes.is_empty() {
        let write = move |_: &Target| match &mut part {
            Some(file) => file.write_all(&bytes).map(|()| part),
            None => io::stdout().write_all(&bytes).and_then(|()| io::stdout().flush()).map(|()| part),
        };
        let (written, read) = tokio::join!(in_target(&target, write), room.read_file(file.key, done));
        (part, bytes) = match read {
            Err(problem) if [FileError::Damaged.code(), FileError::NotHeld.code()].contains(&&*problem.code) => {
                (written?, fetch(room, file, &mut progress).await.map(|()| Vec::new())?)
            }
            read => (written?, read?.0),
        };
        done += bytes.len() as u64;
        progress(Progress::Saving(done))?;
    }
    let name = file.name.clone();
    in_target(&target, move |target| part.map(|part| target.finish(part, &name)).transpose()).await
}

/// Waits until the node holds the file.
async fn fetch(
    room: &Room,
    file: &SharedFile,
    progress: &mut impl FnMut(Progress) -> Result<(), Problem>,
) -> Result<(), Problem> {
    room.fetch_file(file.key).await?;
    let mut supplied = Instant::now();
    loop {
        match room.files_among(vec![file.key]).await?.pop().ok_or(FileError::Unknown)?.state {
            FileState::Held => return Ok(()),
            FileState::Failed { code, message } => return Err(Problem { code: code.into(), message }),
            // The node may be another one by now.
            FileState::Remote => room.fetch_file(file.key).await?,
            FileState::Waiting { .. } if supplied.elapsed() > NO_HOLDER => progress(Progress::NoHolder)?,
            FileState::Waiting { .. } => {}
            state => {
                supplied = Instant::now();
                progress(Progress::Fetching(state))?;
            }
        }
        sleep(POLL_INTERVAL).await;
    }
}

async fn in_target<T: Send + 'static>(
    target: &Target,
    work: impl FnOnce(&Target) -> io::Result<T> + Send + 'static,
) -> Result<T, Problem> {
    let target = target.clone();
    blocking(move || work(&target).map_err(unwritable(target.path()))).await
}

fn unwritable(path: &Path) -> impl FnOnce(io::Error) -> Problem + '_ {
    move |error| match error.kind() {
        ErrorKind::AlreadyExists => {
            Problem::new("file-exists", format!("{} exists, and is not replaced", path.display()))
        }
        ErrorKind::BrokenPipe => Problem::new("unread", "the reader has closed the pipe"),
        _ => Problem::new("unwritable", format!("the file cannot be saved to {}: {error}", path.display())),
    }
}

/// Puts a number before the extension: `a (1).tar.gz`.
fn numbered(name: &str, number: usize) -> String {
    let (stem, extension) = name.split_at(name.rfind(".tar.").or(name.rfind('.')).unwrap_or(name.len()));
    if number == 0 { name.to_owned() } else { format!("{stem} ({number}){extension}") }
}
