//! Reports on the history that have yet to be delivered to the user.
//!
//! The invariant: a report is on disk before anything destroys the evidence for it, and it is removed once it was
//! delivered. So however a start ends, a later one delivers its reports. At worst, a report is delivered twice.
//!
//! The file has one sentence per line, without duplicates.

use std::{
    io,
    path::{Path, PathBuf},
};

use super::read_note;
use crate::util::durable;

fn reports_file(path: &Path) -> PathBuf {
    path.with_extension("tell")
}

/// Adds a report.
pub(super) fn add(path: &Path, sentence: &str) -> io::Result<()> {
    let sentence = sentence.lines().collect::<Vec<_>>().join(" ");
    let mut reports = read(path);
    if reports.contains(&sentence) {
        return Ok(());
    }
    reports.push(sentence);
    durable::write(&reports_file(path), (reports.join("\n") + "\n").as_bytes())
}

/// Returns all reports.
pub(in crate::store) fn read(path: &Path) -> Vec<String> {
    match read_note(&reports_file(path)) {
        Ok(bytes) => String::from_utf8_lossy(&bytes.unwrap_or_default()).lines().map(str::to_owned).collect(),
        Err(error) => vec![format!(
            "an earlier notice about the history {} cannot be read ({error}): any file moved aside is next to it",
            path.display()
        )],
    }
}

/// Removes all reports.
pub(super) fn clear(path: &Path) -> io::Result<()> {
    durable::remove(&reports_file(path))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn warning_is_kept_once_until_cleared() {
        let temp = tempfile::tempdir().unwrap();
        let path = temp.path().join("history.sqlite3");
        assert_eq!(read(&path), [""; 0]);
        for sentence in ["it was\nmoved", "it was gone", "it was\nmoved"] {
            add(&path, sentence).unwrap();
        }
        for _ in 0..2 {
            assert_eq!(read(&path), ["it was moved", "it was gone"]);
        }
        clear(&path).unwrap();
        assert_eq!(read(&path), [""; 0]);
        clear(&path).unwrap();
    }

    /// Reading `/proc/self/mem` at its beginning fails like a broken disk.
    #[cfg(target_os = "linux")]
    #[test]
    fn unreadable_warnings_file_is_reported() {
        let temp = tempfile::tempdir().unwrap();
        let path = temp.path().join("history.sqlite3");
        std::os::unix::fs::symlink("/proc/self/mem", reports_file(&path)).unwrap();
        add(&path, "it was gone").unwrap();
        let reports = read(&path);
        assert!(
            reports.len() == 2 && reports[0].contains("cannot be read") && reports[1] == "it was gone",
            "{reports:?}"
        );
    }

    #[cfg(not(target_os = "linux"))]
    #[test]
    #[ignore = "skipped: needs Linux"]
    fn unreadable_warnings_file_is_reported() {}
}
