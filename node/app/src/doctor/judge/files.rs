//! The profile's files.

use distchat_node::inspect::History;

use crate::doctor::{
    finding::Finding,
    observed::{Files, KeyFile, Observed, ProfileLock},
};

/// With less free space than this, in bytes, no message can be stored: SQLite's write-ahead log alone takes 16 MiB
/// before it is written back.
const FULL_BELOW: u64 = 32 << 20;
/// With less free space than this, in bytes, it is time to tidy up.
const SCARCE_BELOW: u64 = 512 << 20;

pub(super) fn judge(observed: &Observed) -> Vec<Finding> {
    let mut findings = Vec::new();
    if let Some(files) = &observed.files {
        findings.extend(directory(files));
        findings.extend(space(files));
        findings.extend(key(files));
        findings.extend(history(files));
        for path in &files.aside {
            let finding = Finding::ok("history-aside", format!("a history was moved aside to {}", path.display()))
                .fix("its readable messages were recovered: delete it once you are sure that nothing is missing");
            findings.push(finding);
        }
        if let ProfileLock::Held { pid } = files.lock {
            let whom = match pid {
                Some(pid) => format!("process {pid}"),
                None => "another process".to_owned(),
            };
            findings.push(Finding::ok(
                "profile-in-use",
                format!("the profile is in use by {whom}, which was not disturbed"),
            ));
        }
    }
    match &observed.neighbours {
        Err(why) => findings.push(
            Finding::warning("run-dir", "nodes on this machine cannot find each other without a network")
                .cause(why.clone())
                .fix("give another directory with --run-dir, or remove that one"),
        ),
        Ok(count @ 1..) => {
            findings.push(Finding::ok("run-dir", format!("this user's nodes on this machine: {count}")));
        }
        Ok(0) => {}
    }
    findings
}

fn directory(files: &Files) -> Option<Finding> {
    let dir = files.dir.display();
    if let Some(why) = &files.unwritable {
        let what = if files.exists { "is not writable" } else { "cannot be created" };
        return Some(
            Finding::error("data-dir", format!("the profile's directory {dir} {what}: the program cannot start"))
                .cause(why.clone())
                .fix("check that it and its parent directory belong to you, or give another one with --data-dir"),
        );
    }
    if files.exists {
        return None;
    }
    let title = format!("the profile is new: {dir} will be created at the first start");
    Some(Finding::ok("data-dir-absent", title))
}

fn space(files: &Files) -> Option<Finding> {
    let free = files.free.filter(|free| *free < SCARCE_BELOW)?;
    let title = format!("only {} MiB are free on the disk with the history, {}", free >> 20, files.dir.display());
    let fix = "free some space on it, or move the profile to another disk and give its directory with --data-dir";
    Some(if free < FULL_BELOW {
        Finding::error("disk-full", title)
            .cause("the disk is full: messages cannot be stored, and so cannot be sent")
            .fix(fix)
    } else {
        Finding::warning("disk-scarce", title).cause("the disk is nearly full").fix(fix)
    })
}

fn key(files: &Files) -> Option<Finding> {
    let path = files.dir.join("key");
    let path = path.display();
    match &files.key {
        KeyFile::Good => None,
        KeyFile::Absent if files.history == History::Absent => None,
        KeyFile::Absent => Some(
            Finding::warning("key-absent", format!("the key {path} is missing: the next start makes you a new author"))
                .cause("there is a history, but no key")
                .fix("restore the key from a backup before you start the program"),
        ),
        KeyFile::Exposed(mode) => Some(
            Finding::warning(
                "key-readable",
                format!("other users of this machine can read the key {path}, and write as you"),
            )
            .cause(format!("its mode is {mode:03o}"))
            .fix(format!("`chmod 600 {path}`; if somebody may have read it, move it away to start as a new author")),
        ),
        KeyFile::Bad(why) => Some(
            Finding::error("key-unusable", format!("the key {path} cannot be used: the program cannot start"))
                .cause(why.clone())
                .fix("restore it from a backup, or move it away to start as a new author"),
        ),
    }
}

fn history(files: &Files) -> Option<Finding> {
    match &files.history {
        History::Absent => None,
        History::Sound => Some(Finding::ok("history", "the history is intact")),
        History::Unfinished => Some(
            Finding::ok("history", "the history can be opened, but is too long for a quick check")
                .fix("`distchat verify` checks every byte of it"),
        ),
        History::Damaged(why) => Some(
            Finding::warning("history-damaged", "the history is damaged")
                .cause(why.clone())
                .fix("start the program, which recovers what it can and reports it; then run `distchat verify`"),
        ),
        History::Unusable(why) => Some(
            Finding::error("history-unusable", "the history cannot be used: the program cannot start")
                .cause(why.clone())
                .fix("follow the advice there; missing messages are fetched from nodes that have them"),
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::super::testing::*;
    use super::*;
    use crate::doctor::finding::Severity;

    fn judge_changed(change: impl Fn(&mut Files)) -> Vec<Finding> {
        let mut observed = healthy();
        change(observed.files.as_mut().unwrap());
        judge(&observed).into_iter().filter(|finding| finding.code != "history").collect()
    }

    #[track_caller]
    fn check(change: impl Fn(&mut Files), code: &str, severity: Severity) {
        let found = only(judge_changed(change));
        assert_eq!((found.code, found.severity), (code, severity));
        assert!(severity == Severity::Ok || !(found.cause.is_empty() || found.fix.is_empty()), "{found:?}");
    }

    #[test]
    fn sound_files_give_no_warning() {
        assert_eq!(judge_changed(|_| ()), []);
        assert_eq!(only(judge(&healthy())).code, "history");
    }

    #[test]
    fn each_file_problem_is_reported() {
        check(|files| files.exists = false, "data-dir-absent", Severity::Ok);
        check(|files| files.unwritable = Some("Permission denied".into()), "data-dir", Severity::Error);
        check(|files| files.free = Some(FULL_BELOW - 1), "disk-full", Severity::Error);
        check(|files| files.free = Some(FULL_BELOW), "disk-scarce", Severity::Warning);
        check(|files| files.key = KeyFile::Exposed(0o644), "key-readable", Severity::Warning);
        check(|files| files.key = KeyFile::Bad("no".into()), "key-unusable", Severity::Error);
        check(|files| files.key = KeyFile::Absent, "key-absent", Severity::Warning);
        check(|files| files.history = History::Unusable("newer".into()), "history-unusable", Severity::Error);
        check(|files| files.history = History::Damaged("page 7".into()), "history-damaged", Severity::Warning);
        check(|files| files.aside = vec!["history-damaged-x.sqlite3".into()], "history-aside", Severity::Ok);
        check(|files| files.lock = ProfileLock::Held { pid: Some(7) }, "profile-in-use", Severity::Ok);
    }

    #[test]
    fn file_mode_is_shown_in_octal() {
        assert_eq!(only(judge_changed(|files| files.key = KeyFile::Exposed(0o644))).cause, "its mode is 644");
    }

    #[test]
    fn run_directory_problems_are_reported() {
        let mut observed = healthy();
        observed.files = None;
        observed.neighbours = Err("/run/x: it belongs to another user".into());
        let found = only(judge(&observed));
        assert_eq!((found.code, found.severity), ("run-dir", Severity::Warning));
        observed.neighbours = Ok(2);
        assert_eq!(only(judge(&observed)).severity, Severity::Ok);
    }
}
