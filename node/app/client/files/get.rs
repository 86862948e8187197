//! Fetches one file, and saves or unpacks it.

use std::fs::File;
use std::io::{self, Cursor, ErrorKind, Read, Write};
use std::path::{Path, PathBuf};
use std::time::Duration;

use bao_tree::blake3::Hasher;
use distchat_node::{FileError, FileState, SharedFile};
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep};

use super::part::{self, Part};
use super::{Progress, blocking, extract, secrets};
use crate::client::rpc::{Problem, Room};

/// How often the fetch is looked at.
const POLL_INTERVAL: Duration = Duration::from_millis(40);
/// After how long without a holder the user is told. A node that has just started has not met its peers yet.
pub(super) const NO_HOLDER: Duration = Duration::from_secs(3);

/// Where a file is saved.
#[derive(Clone, Debug)]
pub(crate) enum Target {
    /// Under its own name, with a number if that is taken.
    Folder(PathBuf),
    /// Under this name, which must be free.
    File(PathBuf),
    Stdout,
}

/// How a file is saved.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Mode {
    Copy,
    /// Not if the folder has it already.
    Once,
    Extract,
}

/// Where a file has gone.
#[derive(Debug, Default)]
pub(super) struct Saved {
    /// `None` for stdout.
    pub(super) path: Option<PathBuf>,
    /// Whether another `get` has saved it there meanwhile.
    pub(super) existed: bool,
    /// The entries of an archive that were not unpacked.
    pub(super) left_out: Vec<String>,
}

impl Target {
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

    /// Fails if nothing can be written there.
    pub(super) async fn check(&self) -> Result<(), Problem> {
        in_target(self, |target| target.begin().map(|part| part.iter().for_each(Part::remove))).await
    }

    /// Blocks.
    fn begin(&self) -> io::Result<Option<Part>> {
        match self {
            Self::Folder(folder) => std::fs::create_dir_all(folder).and_then(|()| Part::create(folder)).map(Some),
            Self::File(path) => Part::create(path.parent().unwrap_or(path)).map(Some),
            Self::Stdout => Ok(None),
        }
    }

    /// Writes the content into the part, and then gives it its name. Blocks.
    fn write(&self, part: &part::Writer, mut content: Content, file: &SharedFile, mode: Mode) -> io::Result<Saved> {
        let name = &file.name;
        let (whole, name, left_out) = if mode == Mode::Extract {
            let unpacked = extract::unpack(content, name, part)?;
            (unpacked.folder, unpacked.name, unpacked.left_out)
        } else {
            let (path, mut file) = part.file(Path::new("content"), 0o666)?;
            content.copy_to(&mut file)?;
            file.sync_all()?;
            (path, name.clone(), Vec::new())
        };
        let place = |path: PathBuf| {
            let existed = match part.move_out(&whole, &path) {
                Err(_) if mode == Mode::Once && is_copy(&path, file) => true,
                moved => moved.map(|()| false)?,
            };
            Ok((std::path::absolute(path)?, existed))
        };
        let (path, existed) = match self {
            Self::Folder(folder) => part::with_free_name(&name, |name| place(folder.join(name))),
            _ => place(self.path().to_owned()),
        }?;
        Ok(Saved { path: Some(path), existed, left_out })
    }
}

/// Whether a path has the content of a file. Blocks.
pub(super) fn is_copy(path: &Path, file: &SharedFile) -> bool {
    let hash = || Some(Hasher::new().update_reader(File::open(path).ok()?).ok()?.finalize());
    path.metadata().is_ok_and(|there| there.is_file() && there.len() == file.size)
        && secrets::check_outside(path).is_ok()
        && hash().is_some_and(|hash| hash == file.root.0)
}

/// The content of a file, as it comes from the node. Reading blocks, and fails if the content is cut off.
struct Content {
    pieces: mpsc::Receiver<Vec<u8>>,
    piece: Cursor<Vec<u8>>,
    /// How many bytes are still to come.
    left: u64,
}

impl Content {
    fn next(&mut self) -> io::Result<Option<Vec<u8>>> {
        if self.left == 0 {
            return Ok(None);
        }
        let piece = self.pieces.blocking_recv().ok_or_else(|| io::Error::other("the transfer has ended"))?;
        self.left = self.left.saturating_sub(piece.len() as u64);
        Ok(Some(piece))
    }

    fn copy_to(&mut self, to: &mut impl Write) -> io::Result<()> {
        while let Some(piece) = self.next()? {
            to.write_all(&piece)?;
        }
        to.flush()
    }
}

impl Read for Content {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.piece.position() == self.piece.get_ref().len() as u64 {
            self.piece = Cursor::new(self.next()?.unwrap_or_default());
        }
        self.piece.read(buffer)
    }
}

/// Fetches a file, and saves it. If this is cancelled or fails, nothing of it stays in the target. Before
/// `patient_until`, it is not reported to have no holder.
pub(super) async fn get(
    room: &Room,
    file: &SharedFile,
    target: &Target,
    mode: Mode,
    patient_until: Instant,
    mut progress: impl FnMut(Progress) -> Result<(), Problem>,
) -> Result<Saved, Problem> {
    // A folder that cannot be written to is an error before the fetch, which may take hours.
    target.check().await?;
    fetch(room, file, patient_until, &mut progress).await?;
    // It stays here, since the program may end without waiting for the thread that writes.
    let part = in_target(target, Target::begin).await?;
    let (sender, pieces) = mpsc::channel(1);
    let (writer, copy, to) = (part.as_ref().map(Part::writer), file.clone(), target.clone());
    let mut content = Content { pieces, piece: Cursor::default(), left: file.size };
    let writing = blocking(move || {
        let (name, extracts) = (&copy.name, mode == Mode::Extract);
        let written = match writer {
            Some(writer) => to.write(&writer, content, &copy, mode),
            None => content.copy_to(&mut io::stdout()).map(|()| Saved::default()),
        };
        written.map_err(|error| match error.kind() {
            ErrorKind::InvalidData if extracts => Problem::new(
                "unreadable",
                format!("{name} is not unpacked: {error}; without --extract it is saved as it is"),
            ),
            _ if extracts => {
                Problem::new("unwritable", format!("{name} cannot be unpacked into {}: {error}", to.path().display()))
            }
            _ => unwritable(to.path())(error),
        })
    });
    let reading = async {
        let mut done = 0;
        while done < file.size {
            let piece = match room.read_file(file.key, done).await {
                Err(problem) if [FileError::Damaged.code(), FileError::NotHeld.code()].contains(&&*problem.code) => {
                    fetch(room, file, Instant::now() + NO_HOLDER, &mut progress).await?;
                    continue;
                }
                read => read?.0,
            };
            done += piece.len() as u64;
            // The writer has failed, or has reached the end of the archive.
            if sender.send(piece).await.is_err() {
                break;
            }
            progress(Progress::Saving(done))?;
        }
        Ok(())
    };
    let saved = tokio::try_join!(writing, Box::pin(reading));
    blocking(move || {
        part.iter().for_each(Part::remove);
        saved.map(|(saved, ())| saved)
    })
    .await
}

/// Waits until the node holds the file.
async fn fetch(
    room: &Room,
    file: &SharedFile,
    mut patient_until: Instant,
    progress: &mut impl FnMut(Progress) -> Result<(), Problem>,
) -> Result<(), Problem> {
    room.fetch_file(file.key).await?;
    loop {
        match room.files_among(vec![file.key]).await?.pop().ok_or(FileError::Unknown)?.state {
            FileState::Held => return Ok(()),
            FileState::Failed { code, message } => return Err(Problem { code: code.into(), message }),
            // The node may be another one by now.
            FileState::Remote => room.fetch_file(file.key).await?,
            FileState::Waiting { .. } if Instant::now() > patient_until => progress(Progress::NoHolder)?,
            FileState::Waiting { .. } => {}
            state => {
                patient_until = Instant::now() + NO_HOLDER;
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
