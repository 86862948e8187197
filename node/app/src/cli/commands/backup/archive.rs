//! The format of a backup: a tar archive with a label, the profile's files, and a checksum of all bytes before it.
//! docs/internals/storage.md describes it. Everything here blocks.

use std::fs::File;
use std::io::{self, BufReader, BufWriter, ErrorKind, Read, Seek, Write};
use std::path::{Component, Path, PathBuf};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use data_encoding::HEXLOWER;
use distchat_client::base::system::owner_only;
use distchat_client::features::files::untar;
use distchat_node::durable::sync_name;
use ring::digest::{Context, SHA256};
use serde::{Deserialize, Serialize};

use crate::cli::commands::conversion::{BUNDLE_MARK, Conversion};

const FORMAT: u64 = 1;
const LABEL: &str = "distchat-backup.json";
const MAX_LABEL: u64 = 64 << 10;
const FOLDER: &str = "profile";
const CHECKSUM: &str = "sha256";
const TAR_BLOCK: u64 = 512;
/// What follows the hashed bytes: the checksum's header, its content, and the two empty blocks that end an archive.
const TRAILER_LEN: u64 = 4 * TAR_BLOCK;
const BUFFER_LEN: usize = 256 << 10;

/// A callback that receives the number of bytes done since its last call. An error ends the work.
pub(super) type Advance<'a> = &'a dyn Fn(u64) -> io::Result<()>;

/// What a backup says about itself.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Label {
    format: u64,
    /// The version that wrote it.
    program: String,
    profile: String,
    /// When it was made, in RFC 3339.
    pub(super) time: String,
}

impl Label {
    pub(super) fn new(profile: String, time: String) -> Self {
        Self { format: FORMAT, program: env!("CARGO_PKG_VERSION").to_owned(), profile, time }
    }
}

/// A stream whose bytes are hashed and counted.
struct Hashed<'a, T> {
    stream: T,
    hash: Context,
    advance: Advance<'a>,
}

impl<'a, T> Hashed<'a, T> {
    fn new(stream: T, advance: Advance<'a>) -> Self {
        Self { stream, hash: Context::new(&SHA256), advance }
    }

    fn count(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.hash.update(bytes);
        (self.advance)(bytes.len() as u64)?;
        Ok(bytes.len())
    }

    /// Returns the content of the checksum's entry.
    fn checksum(&self) -> String {
        HEXLOWER.encode(self.hash.clone().finish().as_ref()) + "\n"
    }
}

impl<T: Write> Write for Hashed<'_, T> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let written = self.stream.write(bytes)?;
        self.count(&bytes[..written])
    }

    fn flush(&mut self) -> io::Result<()> {
        self.stream.flush()
    }
}

impl<T: Read> Read for Hashed<'_, T> {
    fn read(&mut self, bytes: &mut [u8]) -> io::Result<usize> {
        let read = self.stream.read(bytes)?;
        self.count(&bytes[..read])
    }
}

fn header(size: u64, modified: SystemTime) -> tar::Header {
    let mut header = tar::Header::new_gnu();
    header.set_entry_type(tar::EntryType::Regular);
    header.set_size(size);
    header.set_mode(0o600);
    header.set_uid(0);
    header.set_gid(0);
    header.set_mtime(modified.duration_since(UNIX_EPOCH).unwrap_or_default().as_secs());
    header
}

fn append_text(archive: &mut tar::Builder<impl Write>, name: &str, text: &str) -> io::Result<()> {
    archive.append_data(&mut header(text.len() as u64, UNIX_EPOCH), name, text.as_bytes())
}

/// Writes a backup.
pub(super) struct BackupWriter<'a> {
    archive: tar::Builder<Hashed<'a, BufWriter<File>>>,
}

impl<'a> BackupWriter<'a> {
    pub(super) fn new(file: File, label: &Label, advance: Advance<'a>) -> io::Result<Self> {
        let mut archive = tar::Builder::new(Hashed::new(BufWriter::with_capacity(BUFFER_LEN, file), advance));
        append_text(&mut archive, LABEL, &(serde_json::to_string(label)? + "\n"))?;
        Ok(Self { archive })
    }

    /// Adds a file under its path within the profile.
    pub(super) fn add(&mut self, name: &Path, file: File) -> io::Result<()> {
        let metadata = file.metadata()?;
        let mut content = BufReader::with_capacity(BUFFER_LEN, file).take(metadata.len());
        let mut header = header(metadata.len(), metadata.modified()?);
        self.archive.append_data(&mut header, Path::new(FOLDER).join(name), &mut content)?;
        let has_shrunk = content.limit() > 0;
        if has_shrunk { Err(io::Error::other("it has changed while it was read")) } else { Ok(()) }
    }

    /// Ends the backup, and makes it durable.
    pub(super) fn finish(mut self) -> io::Result<File> {
        let checksum = self.archive.get_ref().checksum();
        append_text(&mut self.archive, CHECKSUM, &checksum)?;
        let hashed = self.archive.into_inner()?;
        let file = hashed.stream.into_inner()?;
        file.sync_all()?;
        Ok(file)
    }
}

/// Why a backup was not unpacked.
#[derive(Debug)]
pub(super) enum UnpackError {
    /// The file is something else.
    Foreign,
    /// The file is what `distchat export` writes.
    Bundle,
    /// It was packed or converted on its way.
    Converted(Conversion),
    /// It has this later format.
    Newer(u64),
    /// It is cut off or altered.
    Damaged,
    Unreadable(io::Error),
    Unwritable(io::Error),
}

/// Tells a failing disk from a damaged archive: only the former has an error code of the system.
fn read_error(error: io::Error) -> UnpackError {
    if error.raw_os_error().is_some() { UnpackError::Unreadable(error) } else { UnpackError::Damaged }
}

/// Reads the label of a backup in a format that this program knows.
pub(super) fn label(mut file: &File) -> Result<Label, UnpackError> {
    let mut start = Vec::new();
    file.take(MAX_LABEL).read_to_end(&mut start).map_err(UnpackError::Unreadable)?;
    file.rewind().map_err(UnpackError::Unreadable)?;
    // A tar archive begins with the name of its first entry.
    if !start.starts_with(LABEL.as_bytes()) {
        if start.starts_with(BUNDLE_MARK) {
            return Err(UnpackError::Bundle);
        }
        return Err(Conversion::of(&start).map_or(UnpackError::Foreign, UnpackError::Converted));
    }
    let mut archive = tar::Archive::new(&start[..]);
    let mut entries = archive.entries().map_err(|_| UnpackError::Damaged)?;
    let Some(Ok(first)) = entries.next() else { return Err(UnpackError::Damaged) };
    // The format is read first, since a later one may have other fields.
    let label: serde_json::Value = serde_json::from_reader(first).map_err(|_| UnpackError::Damaged)?;
    match label["format"].as_u64() {
        Some(format) if format > FORMAT => Err(UnpackError::Newer(format)),
        _ => serde_json::from_value(label).map_err(|_| UnpackError::Damaged),
    }
}

/// Returns the start of one of the profile's files, unchecked, if it can be found.
pub(super) fn peek(file: &File, name: &str) -> Option<String> {
    let mut archive = tar::Archive::new(file);
    let path = Path::new(FOLDER).join(name);
    let mut entries = archive.entries_with_seek().ok()?.map_while(Result::ok);
    let entry = entries.find(|entry| entry.path().is_ok_and(|found| found == path))?;
    io::read_to_string(entry.take(MAX_LABEL)).ok()
}

/// Unpacks the profile's files into a new folder, durably. The checksum comes last, so after an error the caller
/// must discard the folder.
pub(super) fn unpack(file: &File, into: &Path, advance: Advance<'_>) -> Result<(), UnpackError> {
    let metadata = file.metadata().map_err(UnpackError::Unreadable)?;
    let length = metadata.len().checked_sub(TRAILER_LEN).ok_or(UnpackError::Damaged)?;
    owner_only::folder().create(into).map_err(UnpackError::Unwritable)?;
    let mut read = Hashed::new(BufReader::with_capacity(BUFFER_LEN, file).take(length), advance);
    let mut is_label = true;
    untar::for_each(&mut read, read_error, |entry| {
        // The first entry is the label, which is only hashed here.
        if is_label {
            is_label = false;
            return Ok(());
        }
        let path = entry.path().map_err(read_error)?;
        let name = path.strip_prefix(FOLDER).map(PathBuf::from).map_err(|_| UnpackError::Damaged)?;
        if !is_inside(&name) || !entry.header().entry_type().is_file() {
            return Err(UnpackError::Damaged);
        }
        unpack_file(entry, into, &name)
    })?;

    // Build the trailer that these bytes should have. Reading one byte more shows whether anything follows it.
    let mut expected = tar::Builder::new(Vec::new());
    append_text(&mut expected, CHECKSUM, &read.checksum()).map_err(read_error)?;
    let mut trailer = Vec::new();
    read.stream.into_inner().take(TRAILER_LEN + 1).read_to_end(&mut trailer).map_err(read_error)?;
    if trailer == expected.into_inner().map_err(read_error)? { Ok(()) } else { Err(UnpackError::Damaged) }
}

fn is_inside(name: &Path) -> bool {
    name.file_name().is_some() && name.components().all(|part| matches!(part, Component::Normal(_)))
}

fn unpack_file(entry: &mut tar::Entry<'_, impl Read>, into: &Path, name: &Path) -> Result<(), UnpackError> {
    let path = into.join(name);
    let folder = path.parent().unwrap_or(into);
    let created = owner_only::folder().recursive(true).create(folder);
    let mut file = match created.and_then(|()| owner_only::file().write(true).create_new(true).open(&path)) {
        // The folder is new, so the archive has this name twice.
        Err(error) if error.kind() == ErrorKind::AlreadyExists => return Err(UnpackError::Damaged),
        created => created.map_err(UnpackError::Unwritable)?,
    };
    let mut buffer = vec![0; BUFFER_LEN];
    while let read @ 1.. = entry.read(&mut buffer).map_err(read_error)? {
        file.write_all(&buffer[..read]).map_err(UnpackError::Unwritable)?;
    }
    // The time of a fetched file decides when it is evicted.
    let seconds = entry.header().mtime().map_err(read_error)?;
    let modified = UNIX_EPOCH.checked_add(Duration::from_secs(seconds)).ok_or(UnpackError::Damaged)?;
    file.set_modified(modified).map_err(UnpackError::Unwritable)?;
    file.sync_all().map_err(UnpackError::Unwritable)?;

    // The folders between `into` and the file may be new, too.
    let depth = name.components().count();
    for created in path.ancestors().take(depth) {
        sync_name(created).map_err(UnpackError::Unwritable)?;
    }
    Ok(())
}
