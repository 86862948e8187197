//! Fetches one file, and saves or unpacks it.

use std::fs::File;
use std::io::{self, Cursor, ErrorKind, Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};

use bao_tree::blake3::Hasher;
use distchat_node::durable;
use distchat_node::{Code, SharedFile};
use futures::TryFutureExt;
use tokio::sync::mpsc;
use tokio::time::Instant;

use super::part::{self, PartFolder};
use super::pieces::{FilePiece, PieceOrder, Pieces, SendFailure};
use super::{TransferProgress, blocking, extract, secrets};
use crate::rpc::{Problem, Room};

/// Where a file is saved.
#[derive(Clone, Debug)]
pub enum SaveTarget {
    /// Under its own name, with a number if that is taken.
    Folder(PathBuf),
    /// In this folder under its own name, which must be free.
    OwnName(PathBuf),
    /// Under this name, which must be free.
    File(PathBuf),
    Stdout,
}

/// How a file is saved.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Mode {
    /// Save the file, even if the folder has it already.
    Copy,
    /// Save the file, unless the folder has it already.
    CopyIfMissing,
    /// Like `Copy`, but the node fetches a spare copy, which evicts none of the user's.
    Export,
    Extract,
}

/// Where a file has gone.
#[derive(Debug, Default)]
pub(super) struct SavedFile {
    /// `None` for stdout.
    pub(super) path: Option<PathBuf>,
    /// Whether another `get` has saved it there meanwhile.
    pub(super) existed: bool,
    /// The entries of an archive that were not unpacked.
    pub(super) left_out: Vec<String>,
}

impl SaveTarget {
    /// What a user means by a path. Blocks.
    pub fn at(path: PathBuf) -> Result<Self, Problem> {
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
            Self::Folder(path) | Self::OwnName(path) | Self::File(path) => path,
            Self::Stdout => "stdout".as_ref(),
        }
    }

    /// Fails if nothing can be written there. It finds that out by creating a hidden folder, and removing it again.
    pub async fn check(&self) -> Result<(), Problem> {
        in_target(self, |target| {
            if let Some(part) = target.begin()? {
                part.remove();
            }
            Ok(())
        })
        .await
    }

    /// Creates the hidden folder for the unfinished file. Stdout needs none. Blocks.
    fn begin(&self) -> io::Result<Option<PartFolder>> {
        match self {
            Self::Folder(folder) | Self::OwnName(folder) => {
                std::fs::create_dir_all(folder)?;
                PartFolder::create(folder).map(Some)
            }
            Self::File(path) => PartFolder::create(path.parent().unwrap_or(path)).map(Some),
            Self::Stdout => Ok(None),
        }
    }

    /// Writes the content into the hidden folder, and then moves it out under its name. Blocks.
    fn write(
        &self,
        part: &part::FolderWriter,
        mut content: PieceReader,
        file: &SharedFile,
        mode: Mode,
    ) -> io::Result<SavedFile> {
        let name = &file.name;
        let (finished_path, name, left_out) = if mode == Mode::Extract {
            let unpacked = extract::unpack(content, name, part)?;
            (unpacked.folder, unpacked.name, unpacked.left_out)
        } else {
            let (path, mut output) = part.file(Path::new("content"), part::READ_WRITE_FOR_ALL)?;
            content.save_to(&mut output)?;
            (path, name.clone(), Vec::new())
        };
        let move_to = |path: PathBuf| {
            let existed = match part.move_out(&finished_path, &path) {
                Ok(()) => false,
                Err(_) if mode == Mode::CopyIfMissing && is_copy(&path, file) => true,
                Err(error) => return Err(error),
            };
            Ok((std::path::absolute(path)?, existed))
        };
        let (path, existed) = match self {
            Self::Folder(folder) => part::with_free_name(&name, |name| move_to(folder.join(name)))?,
            Self::OwnName(folder) => move_to(folder.join(name))?,
            _ => move_to(self.path().to_owned())?,
        };
        // The file is there by now, and not every folder can be opened or synced.
        if let Err(error) = durable::sync_name(&path) {
            tracing::info!(path = %path.display(), %error, "the name of a saved file is not synced");
        }
        Ok(SavedFile { path: Some(path), existed, left_out })
    }
}

/// Whether a path has the content of a file. A path in a profile never counts, since [`secrets`] forbids opening it. Blocks.
pub(super) fn is_copy(path: &Path, file: &SharedFile) -> bool {
    let hash = || Some(Hasher::new().update_reader(File::open(path).ok()?).ok()?.finalize());
    path.metadata().is_ok_and(|there| there.is_file() && there.len() == file.size)
        && secrets::check_outside(path).is_ok()
        && hash().is_some_and(|hash| hash == file.root.0)
}

/// The content of a file, as it comes from the node. Reading blocks, and fails if the content is cut off. Only
/// [`PieceReader::save_to`] takes the pieces in any order.
struct PieceReader {
    pieces: mpsc::Receiver<FilePiece>,
    piece: Cursor<Vec<u8>>,
    /// How many bytes are still to come.
    left: u64,
}

impl PieceReader {
    fn next(&mut self) -> io::Result<Option<FilePiece>> {
        if self.left == 0 {
            return Ok(None);
        }
        let (offset, bytes) = self.pieces.blocking_recv().ok_or_else(|| io::Error::other("the transfer has ended"))?;
        self.left = self.left.saturating_sub(bytes.len() as u64);
        Ok(Some((offset, bytes)))
    }

    fn copy_to(&mut self, to: &mut impl Write) -> io::Result<()> {
        while let Some((_, piece)) = self.next()? {
            to.write_all(&piece)?;
        }
        to.flush()
    }

    fn save_to(&mut self, file: &mut File) -> io::Result<()> {
        while let Some((offset, piece)) = self.next()? {
            file.seek(SeekFrom::Start(offset))?;
            file.write_all(&piece)?;
            // This advises Linux to start writing the piece now, so that the final sync has little to do. Linux also frees
            // the memory of the pieces that it has written.
            #[cfg(target_os = "linux")]
            let _ = rustix::fs::fadvise(&*file, 0, None, rustix::fs::Advice::DontNeed);
        }
        file.sync_all()
    }
}

impl Read for PieceReader {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let is_used_up = self.piece.position() == self.piece.get_ref().len() as u64;
        if is_used_up {
            // After the last piece comes an empty one, which reads as the end.
            let (_, bytes) = self.next()?.unwrap_or_default();
            self.piece = Cursor::new(bytes);
        }
        self.piece.read(buffer)
    }
}

/// Fetches a file, and saves it. If this is cancelled or fails, nothing of it stays in the target. Before
/// `patient_until`, it is not reported to have no holder.
pub(super) async fn get(
    room: &Room,
    file: &SharedFile,
    target: &SaveTarget,
    mode: Mode,
    patient_until: Instant,
    progress: impl FnMut(TransferProgress) -> Result<(), Problem>,
) -> Result<SavedFile, Problem> {
    // A folder that cannot be written to is an error before the fetch, which may take hours.
    target.check().await?;
    let mut pieces = Pieces::new(room, file, patient_until, progress);
    pieces.is_spare = mode == Mode::Export;
    let is_stream = mode == Mode::Extract || matches!(target, SaveTarget::Stdout);
    let mut order = if is_stream { PieceOrder::Ascending } else { PieceOrder::Any };
    loop {
        pieces.fetch(order).await?;
        match save(&mut pieces, file, target, mode).await {
            Ok(saved) => return Ok(saved),
            Err(SendFailure::Failed(problem)) => return Err(problem),
            // Saving began during the fetch, which then stalled. With this order, `fetch` waits for the whole file.
            Err(SendFailure::Stalled) => order = PieceOrder::Ascending,
        }
    }
}

/// Writes the pieces as they come. If they stop, nothing stays in the target.
async fn save(
    pieces: &mut Pieces<'_, impl FnMut(TransferProgress) -> Result<(), Problem>>,
    file: &SharedFile,
    target: &SaveTarget,
    mode: Mode,
) -> Result<SavedFile, SendFailure> {
    // This task removes the hidden folder, since the program may end without waiting for the thread that writes.
    let part = in_target(target, SaveTarget::begin).await?;
    let (sender, receiver) = mpsc::channel(2);
    let writer = part.as_ref().map(PartFolder::writer);
    let file = file.clone();
    let to = target.clone();
    let mut content = PieceReader { pieces: receiver, piece: Cursor::default(), left: file.size };
    let writing = blocking(move || {
        let written = match writer {
            Some(writer) => to.write(&writer, content, &file, mode),
            None => content.copy_to(&mut io::stdout()).map(|()| SavedFile::default()),
        };
        written.map_err(|error| write_problem(error, &file.name, &to, mode))
    });
    let saved = tokio::try_join!(writing.map_err(SendFailure::Failed), Box::pin(pieces.send(sender)));
    blocking(move || {
        if let Some(part) = &part {
            part.remove();
        }
        Ok(())
    })
    .await?;
    saved.map(|(saved, ())| saved)
}

fn write_problem(error: io::Error, name: &str, to: &SaveTarget, mode: Mode) -> Problem {
    if let SaveTarget::OwnName(folder) = to
        && error.kind() == ErrorKind::AlreadyExists
    {
        return name_taken(name, folder);
    }
    if mode != Mode::Extract {
        return unwritable(to.path())(error);
    }
    if error.kind() == ErrorKind::InvalidData {
        let why = format!("{name} is not unpacked: {error}; without --extract it is saved as it is");
        return Problem::new(Code::Unreadable, why);
    }
    Problem::new(Code::Unwritable, format!("{name} cannot be unpacked into {}: {error}", to.path().display()))
}

pub(super) fn name_taken(name: &str, folder: &Path) -> Problem {
    let taken = folder.join(name);
    let hint = "move that away, or save under another name";
    Problem::new(
        Code::FileExists,
        format!("{name} is not saved, since its name is taken by {}: {hint}", taken.display()),
    )
}

/// Runs `work` on a thread that may block, and names the target in its error.
async fn in_target<T: Send + 'static>(
    target: &SaveTarget,
    work: impl FnOnce(&SaveTarget) -> io::Result<T> + Send + 'static,
) -> Result<T, Problem> {
    let target = target.clone();
    blocking(move || work(&target).map_err(unwritable(target.path()))).await
}

fn unwritable(path: &Path) -> impl FnOnce(io::Error) -> Problem + '_ {
    move |error| match error.kind() {
        ErrorKind::AlreadyExists => {
            Problem::new(Code::FileExists, format!("{} exists, and is not replaced", path.display()))
        }
        ErrorKind::BrokenPipe => Problem::new(Code::Unread, "the reader has closed the pipe"),
        _ => Problem::new(Code::Unwritable, format!("the file cannot be saved to {}: {error}", path.display())),
    }
}
