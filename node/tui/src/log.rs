//! The log while the chat has the terminal: a file in the profile's directory, and the previous one.
//!
//! Together they are never much longer than twice [`MAX_BYTES`]. Several chats of one profile write to the same file. The
//! first one that finds it too long renames it, and the others notice that with their next line.

use std::fs::{File, Metadata};
use std::io::{BufWriter, Write};
use std::path::{Path, PathBuf};

use distchat_client::base::stdio::output::Pipe;

const NAME: &str = "distchat.log";
/// The name of the previous file.
const OLD_NAME: &str = "distchat.log.old";
/// The length at which the file is renamed and a new one begins, in bytes.
const MAX_BYTES: u64 = if cfg!(test) { 4096 } else { 4 << 20 };
/// How many lines may wait for the disk. Further ones are dropped and counted.
const QUEUE: usize = 256;

/// The log file.
pub(super) struct LogFile {
    pipe: Pipe,
    dropped: u64,
}

impl LogFile {
    /// Continues the file, or begins a new one if it is too long. Blocks.
    pub(super) fn open(directory: &Path) -> std::io::Result<Self> {
        let pipe = Pipe::start("log", QUEUE, BufWriter::new(RotatingFile::open(directory)?))?;
        Ok(Self { pipe, dropped: 0 })
    }

    /// Writes a line, which must already be escaped.
    pub(super) fn write(&mut self, line: &str) {
        let mut text = String::new();
        if self.dropped > 0 {
            text = left_out(self.dropped);
        }
        text.push_str(line.trim_end());
        text.push('\n');
        if self.pipe.try_send(text) {
            self.dropped = 0;
        } else {
            self.dropped += 1;
        }
    }

    /// Waits until everything has been written.
    pub(super) async fn finish(&self) {
        // If the disk has failed, this cannot be logged on it.
        let _ = self.pipe.drained().await;
    }
}

fn left_out(lines: u64) -> String {
    format!("* {lines} lines are missing here: they could not be written to disk\n")
}

/// A file that is renamed when it is too long. Writing to it never fails: the log must not end because the disk was
/// full for a while.
struct RotatingFile {
    directory: PathBuf,
    file: File,
    /// How many lines could not be written.
    lost: u64,
}

impl RotatingFile {
    fn open(directory: &Path) -> std::io::Result<Self> {
        let mut log = Self { directory: directory.to_owned(), file: append(&directory.join(NAME))?, lost: 0 };
        log.rotate_if_full()?;
        Ok(log)
    }

    /// Begins a new file if this one is too long.
    fn rotate_if_full(&mut self) -> std::io::Result<()> {
        let open_file = self.file.metadata()?;
        if open_file.len() < MAX_BYTES {
            return Ok(());
        }
        let path = self.directory.join(NAME);
        if std::fs::metadata(&path).is_ok_and(|file_at_path| !is_same_file(&open_file, &file_at_path)) {
            // Another chat has already begun a new file.
            self.file = append(&path)?;
            return Ok(());
        }
        std::fs::rename(&path, self.directory.join(OLD_NAME))?;
        self.file = append(&path)?;
        self.file.write_all(format!("* earlier lines are in {OLD_NAME}; anything older is gone\n").as_bytes())
    }

    /// Writes some lines.
    fn put(&mut self, bytes: &[u8]) -> std::io::Result<()> {
        self.rotate_if_full()?;
        if self.lost > 0 {
            self.file.write_all(left_out(self.lost).as_bytes())?;
            self.lost = 0;
        }
        self.file.write_all(bytes)
    }
}

impl Write for RotatingFile {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        if self.put(bytes).is_err() {
            self.lost += bytes.iter().filter(|byte| **byte == b'\n').count() as u64;
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}

#[cfg(unix)]
fn is_same_file(one: &Metadata, other: &Metadata) -> bool {
    use std::os::unix::fs::MetadataExt;
    (one.dev(), one.ino()) == (other.dev(), other.ino())
}

#[cfg(not(unix))]
fn is_same_file(_: &Metadata, other: &Metadata) -> bool {
    // The caller knows that its own file is full. So a shorter one at the path was begun by another chat.
    other.len() >= MAX_BYTES
}

fn append(path: &Path) -> std::io::Result<File> {
    distchat_client::base::system::owner_only::file().append(true).open(path)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn long_log_is_rotated() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join(NAME);
        for (line, length) in [("one", 4), ("two", 8)] {
            let mut log = LogFile::open(directory.path()).unwrap();
            log.write(line);
            log.finish().await;
            assert_eq!(std::fs::metadata(&path).unwrap().len(), length);
        }
        std::fs::write(&path, vec![b'x'; 5000]).unwrap();
        let mut log = LogFile::open(directory.path()).unwrap();
        log.write("three\n");
        log.finish().await;
        let text = std::fs::read_to_string(&path).unwrap();
        assert!(text.starts_with("* earlier lines are in distchat.log.old") && text.ends_with("\nthree\n"), "{text}");
        assert_eq!(std::fs::metadata(directory.path().join(OLD_NAME)).unwrap().len(), 5000);
    }

    #[test]
    fn two_log_files_hold_the_newest_lines_of_all_writers() {
        let directory = tempfile::tempdir().unwrap();
        let mut logs = [(); 3].map(|()| RotatingFile::open(directory.path()).unwrap());
        for number in 0..3000 {
            let line = format!("line {number}\n");
            assert_eq!(logs[number % 3].write(line.as_bytes()).unwrap(), line.len());
        }
        let text = |name| std::fs::read_to_string(directory.path().join(name)).unwrap();
        let both = text(OLD_NAME) + &text(NAME);
        assert!(both.len() < 2 * 4096 + 4 * 128, "{}", both.len());
        let numbers: Vec<u32> = both.lines().filter_map(|line| line.strip_prefix("line ")?.parse().ok()).collect();
        assert!(numbers.len() > 300, "{}", numbers.len());
        assert!(
            numbers.iter().rev().zip((0..3000).rev()).all(|(found, said)| *found == said),
            "without a gap: {numbers:?}"
        );
    }

    #[test]
    #[cfg_attr(not(target_os = "linux"), ignore = "skipped: needs Linux")]
    fn lines_lost_to_a_full_disk_are_counted() {
        let directory = tempfile::tempdir().unwrap();
        let mut log = RotatingFile::open(directory.path()).unwrap();
        let full = File::options().write(true).open("/dev/full").unwrap();
        let file = std::mem::replace(&mut log.file, full);
        log.write_all(b"one\n").unwrap();
        log.write_all(b"two\n").unwrap();
        log.file = file;
        log.write_all(b"three\n").unwrap();
        let text = std::fs::read_to_string(directory.path().join(NAME)).unwrap();
        assert_eq!(text, left_out(2) + "three\n");
    }
}
