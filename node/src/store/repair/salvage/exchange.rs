//! Moving the old history aside, and a new one into its place.
//!
//! Nothing is deleted, and no file is overwritten. The steps are:
//!
//! 1. The new history is written as `.part`. `.moving` records where the old one will go, under an unused name, and the
//!    report for the user.
//! 2. `.part` is renamed to `.salvaged`. This is the commit point. A start that finds no `.salvaged` finds the old
//!    history unchanged, and begins again. A start that finds it carries out the following steps, from wherever they
//!    were interrupted.
//! 3. The rename is made durable, and the report in `.moving` is recorded for the user (see [`reports`]).
//! 4. The files of the old history are moved, the main file last. So if the main file has been moved already, all have,
//!    and any files in their place came there since. The same is true of a file whose new name is taken. In that case
//!    everything that is there now goes to another unused name, which is recorded and reported like the first one.
//! 5. All this is made durable, and only then `.salvaged` is renamed to the history's name.
//!
//! The log and the journal beside a main file get names that SQLite does not recognise, because they may not belong to
//! that file. Otherwise, if somebody opened the old history with SQLite, it would roll the file back with the journal,
//! or write the sound part of the log into the file and delete the log. Beside an empty file it would delete both.

use std::{
    fs,
    io::{self, ErrorKind},
    path::{Path, PathBuf},
    time::{SystemTime, UNIX_EPOCH},
};

use super::{beside, damage_note, is_absent, read_note, reports};
use crate::util::durable::{self, remove};

/// The files of a history, in the order in which they are moved: their suffixes before and after.
const FILES: [(&str, &str); 3] = [("-journal", "-journal.aside"), ("-wal", "-wal.aside"), ("", "")];
/// Memory shared by the processes that have the database open. It is useless once they have closed it.
const SHARED_MEMORY_SUFFIX: &str = "-shm";

/// The directory with the history and all these files.
fn dir(path: &Path) -> &Path {
    path.parent().unwrap_or(path)
}

fn part(path: &Path) -> PathBuf {
    path.with_extension("part")
}

pub(super) fn salvaged(path: &Path) -> PathBuf {
    path.with_extension("salvaged")
}

/// Where the old history goes, and the report for the user.
#[derive(Debug, PartialEq, Eq)]
struct Moving {
    aside: PathBuf,
    report: String,
}

impl Moving {
    fn note(path: &Path) -> PathBuf {
        path.with_extension("moving")
    }

    /// Chooses an unused name with `word` in it, and writes the `.moving` note. `report` words the report for that name.
    fn record(path: &Path, word: &str, report: impl FnOnce(&Path) -> String) -> io::Result<Self> {
        let aside = unused_name(path, word)?;
        let name = aside.file_name().unwrap_or_default().to_string_lossy();
        let report = report(&aside);
        durable::write(&Self::note(path), format!("{name}\n{report}").as_bytes())?;
        Ok(Self { aside, report })
    }

    /// Reads the note. If the disk cannot read it, this is an error and nothing is moved, because some of the files may
    /// already have the name in the note.
    fn read(path: &Path) -> io::Result<Option<Self>> {
        let note = Self::note(path);
        let what = "says where to move the old history; if it stays unreadable, delete it";
        let explain = |error: io::Error| io::Error::new(error.kind(), format!("{} {what}: {error}", note.display()));
        let Some(bytes) = read_note(&note).map_err(explain)? else { return Ok(None) };
        let text = String::from_utf8_lossy(&bytes);
        let Some((name, report)) = text.split_once('\n') else { return Ok(None) };
        let is_name = Path::new(name).file_name().is_some_and(|only| only == name);
        Ok(is_name.then(|| Self { aside: path.with_file_name(name), report: report.to_owned() }))
    }
}

/// Returns where to write the new history. Removes the remains of earlier attempts.
pub(super) fn begin(path: &Path) -> io::Result<PathBuf> {
    clear(path)?;
    Ok(part(path))
}

/// Removes a new history that was not finished.
pub(super) fn clear(path: &Path) -> io::Result<()> {
    let part = part(path);
    for (suffix, _) in FILES {
        remove(&beside(&part, suffix))?;
    }
    remove(&beside(&part, SHARED_MEMORY_SUFFIX))
}

/// Commits to the new history, which is complete. `word` is the reason, and becomes part of the old one's new name.
/// `tell` writes the report, given that name.
pub(super) fn decide(path: &Path, word: &str, tell: impl FnOnce(&Path) -> String) -> io::Result<()> {
    Moving::record(path, word, tell)?;
    fs::rename(part(path), salvaged(path))
}

/// Moves a finished new history into place, if there is one.
pub(super) fn finish(path: &Path) -> io::Result<()> {
    let salvaged = salvaged(path);
    if !is_there(&salvaged)? {
        return Ok(());
    }
    // Otherwise a power failure could undo the rename, but not the steps that follow from it.
    durable::sync_dir(dir(path))?;
    let mut moving = match Moving::read(path)? {
        Some(moving) => moving,
        None => record_missing_note(path)?,
    };
    reports::add(path, &moving.report)?;
    if came_since(path, &moving.aside)? {
        moving = record_another_name(path, &moving.aside)?;
        reports::add(path, &moving.report)?;
    }
    for (old_suffix, new_suffix) in FILES {
        match fs::rename(beside(path, old_suffix), beside(&moving.aside, new_suffix)) {
            Err(error) if error.kind() != ErrorKind::NotFound => return Err(error),
            _ => {}
        }
    }
    remove(&beside(path, SHARED_MEMORY_SUFFIX))?;
    remove(&damage_note(path))?;
    durable::sync_dir(dir(path))?;
    fs::rename(salvaged, path)?;
    durable::sync_dir(dir(path))?;
    remove(&Moving::note(path))
}

/// Whether a new file has appeared in the history's place during an interrupted move. A file is new if its old namesake is
/// aside already, or if the main file is, which is moved last.
fn came_since(path: &Path, aside: &Path) -> io::Result<bool> {
    let all_moved = is_there(aside)?;
    for (old_suffix, new_suffix) in FILES {
        if is_there(&beside(path, old_suffix))? && (all_moved || is_there(&beside(aside, new_suffix))?) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Chooses another name for everything that is there now, and records it with a report.
fn record_another_name(path: &Path, first: &Path) -> io::Result<Moving> {
    Moving::record(path, "other", |aside| {
        format!(
            "another file appeared as the history {} while the old one was being moved to {}: it was moved to {}, and \
         nothing was recovered from it; to use it instead, stop the program and move it back",
            path.display(),
            first.display(),
            aside.display()
        )
    })
}

/// Like [`record_another_name`], for a new history without a note, as older programs left it.
fn record_missing_note(path: &Path) -> io::Result<Moving> {
    Moving::record(path, "damaged", |aside| {
        format!(
            "the history {} could not be used: it was moved to {}, and an earlier, interrupted start of the program \
             recovered what could be read; missing messages are fetched from computers that have them",
            path.display(),
            aside.display()
        )
    })
}

/// Returns an unused name for the old history that says why and when it was moved. No file that belongs to a history of
/// that name exists either.
fn unused_name(path: &Path, word: &str) -> io::Result<PathBuf> {
    let stem = path.file_stem().unwrap_or_default().to_string_lossy();
    let when = timestamp(SystemTime::now());
    let mut number = 1_u64;
    loop {
        let more = if number == 1 { String::new() } else { format!("-{number}") };
        let aside = path.with_file_name(format!("{stem}-{word}-{when}{more}.sqlite3"));
        let names = FILES.iter().flat_map(|(name, moved)| [*name, *moved]).chain([SHARED_MEMORY_SUFFIX]);
        let taken: Vec<bool> = names.map(|name| is_there(&beside(&aside, name))).collect::<Result<_, _>>()?;
        if !taken.contains(&true) {
            return Ok(aside);
        }
        number += 1;
    }
}

/// Whether anything has this name, even a broken link.
fn is_there(path: &Path) -> io::Result<bool> {
    match fs::symlink_metadata(path) {
        Err(error) if is_absent(&error) => Ok(false),
        found => found.map(|_| true),
    }
}

/// Formats a time for use in a file name, in UTC.
fn timestamp(moment: SystemTime) -> String {
    let seconds = moment.duration_since(UNIX_EPOCH).unwrap_or_default().as_secs();
    let days = seconds / 86400;
    let second = seconds % 86400;
    // Years are counted from March, so that a leap day is the last of its year. From 1 March of the year 0 to 1970 there
    // are 719,468 days. The calendar repeats after 400 years, or 146,097 days. Five months from March have 153 days.
    let day = days + 719_468;
    let cycle = day / 146_097;
    let day_of_cycle = day % 146_097;
    let year = (day_of_cycle - day_of_cycle / 1460 + day_of_cycle / 36_524 - day_of_cycle / 146_096) / 365;
    let day_of_year = day_of_cycle - (365 * year + year / 4 - year / 100);
    let months_since_march = (5 * day_of_year + 2) / 153;
    let day = day_of_year - (153 * months_since_march + 2) / 5 + 1;
    let month = if months_since_march < 10 { months_since_march + 3 } else { months_since_march - 9 };
    let year = cycle * 400 + year;
    let year = if month <= 2 { year + 1 } else { year };
    let hour = second / 3600;
    let minute = second / 60 % 60;
    let second = second % 60;
    format!("{year:04}{month:02}{day:02}T{hour:02}{minute:02}{second:02}Z")
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    /// Writes a new history with these bytes, and commits to it. Returns where the old one will go.
    fn decided(path: &Path, bytes: &str, report: &str) -> PathBuf {
        fs::write(begin(path).unwrap(), bytes).unwrap();
        let mut to = PathBuf::new();
        let tell = |aside: &Path| {
            aside.clone_into(&mut to);
            report.to_owned()
        };
        decide(path, "damaged", tell).unwrap();
        to
    }

    #[test]
    fn a_new_history_takes_the_place_of_the_old_one_once_it_is_decided() {
        let temp = tempfile::tempdir().unwrap();
        let path = temp.path().join("history.sqlite3");
        fs::write(&path, "old").unwrap();
        fs::write(begin(&path).unwrap(), "half").unwrap();
        finish(&path).unwrap();
        assert_eq!((reports::read(&path).len(), fs::read_to_string(&path).unwrap()), (0, "old".to_owned()));
        let to = decided(&path, "new", "it was moved");
        for _ in 0..2 {
            finish(&path).unwrap();
            assert_eq!(reports::read(&path), ["it was moved"]);
            assert_eq!([&path, &to].map(|path| fs::read_to_string(path).unwrap()), ["new", "old"]);
        }
        // If the process is killed before the commit point, there is nothing to report, and the new history is written
        // again. Earlier reports are kept.
        decided(&path, "newer", "first");
        fs::rename(salvaged(&path), part(&path)).unwrap();
        finish(&path).unwrap();
        assert_eq!(reports::read(&path), ["it was moved"]);
        decided(&path, "newest", "second");
        finish(&path).unwrap();
        assert_eq!(reports::read(&path), ["it was moved", "second"]);
        assert_eq!(fs::read_to_string(&path).unwrap(), "newest");
    }

    /// Reading `/proc/self/mem` at its beginning fails like a broken disk.
    #[cfg(target_os = "linux")]
    #[test]
    fn a_history_that_is_half_moved_waits_until_it_is_known_where_the_rest_goes() {
        let temp = tempfile::tempdir().unwrap();
        let path = temp.path().join("history.sqlite3");
        let log = beside(&path, "-wal");
        let note = Moving::note(&path);
        let saved = temp.path().join("saved");
        for (path, bytes) in [(&path, "old"), (&log, "its log")] {
            fs::write(path, bytes).unwrap();
        }
        let to = decided(&path, "new", "it was moved");
        fs::rename(&log, beside(&to, "-wal.aside")).unwrap();
        fs::rename(&note, &saved).unwrap();
        std::os::unix::fs::symlink("/proc/self/mem", &note).unwrap();
        let error = finish(&path).unwrap_err().to_string();
        assert!(error.contains(note.to_str().unwrap()), "{error}");
        assert_eq!(fs::read_to_string(&path).unwrap(), "old");
        fs::rename(&saved, &note).unwrap();
        finish(&path).unwrap();
        assert_eq!(fs::read_to_string(&to).unwrap(), "old");
        assert_eq!(fs::read_to_string(beside(&to, "-wal.aside")).unwrap(), "its log");
        assert_eq!(reports::read(&path), ["it was moved"]);
    }

    #[cfg(not(target_os = "linux"))]
    #[test]
    #[ignore = "skipped: needs Linux"]
    fn a_history_that_is_half_moved_waits_until_it_is_known_where_the_rest_goes() {}

    /// Somebody may open the history with SQLite before the next start, which creates a log.
    #[test]
    fn a_log_that_was_moved_is_not_overwritten_by_one_that_came_since() {
        let temp = tempfile::tempdir().unwrap();
        let path = temp.path().join("history.sqlite3");
        let log = beside(&path, "-wal");
        for (path, bytes) in [(&path, "old"), (&log, "its log")] {
            fs::write(path, bytes).unwrap();
        }
        let to = decided(&path, "new", "it was moved");
        fs::rename(&log, beside(&to, "-wal.aside")).unwrap();
        fs::write(&log, "another").unwrap();
        finish(&path).unwrap();
        assert_eq!(fs::read_to_string(beside(&to, "-wal.aside")).unwrap(), "its log");
        let report = reports::read(&path);
        assert_eq!(report.len(), 2, "{report:?}");
        let files = fs::read_dir(temp.path()).unwrap().map(|entry| entry.unwrap().path());
        let other = files.filter(|file| file.to_str().unwrap().contains("history-other-"));
        let mut other: Vec<String> = other.map(|file| fs::read_to_string(file).unwrap()).collect();
        other.sort();
        assert_eq!(other, ["another", "old"]);
        assert_eq!(fs::read_to_string(&path).unwrap(), "new");
    }

    #[test]
    fn moments_are_written_as_dates() {
        for (seconds, expect) in [
            (0, "19700101T000000Z"),
            (951_782_399, "20000228T235959Z"),
            (951_782_400, "20000229T000000Z"),
            (1_709_164_800, "20240229T000000Z"),
            (4_107_542_400, "21000301T000000Z"),
        ] {
            assert_eq!(timestamp(UNIX_EPOCH + Duration::from_secs(seconds)), expect);
        }
    }
}
