//! The repository can be checked out on Windows, where a path has at most 260 characters.

use std::process::Command;

use distchat_tests::{binary::workspace, skip};

/// `cargo install --git` puts `C:\Users\NAME\.cargo\git\checkouts\REPOSITORY-HASH\COMMIT\` in front, which takes about
/// 100 characters. The rest is for a home folder that lies deeper.
const LONGEST_PATH: usize = 120;

#[test]
fn tracked_paths_are_short_enough_for_windows() {
    // An archive of the sources has no tracked files.
    let is_checkout = workspace().join(".git").exists();
    if !is_checkout || !skip::program_or_skip("git", "git") {
        return;
    }
    let mut git = Command::new("git");
    git.args(["-c", "safe.directory=*", "ls-files", "-z"]).current_dir(workspace());
    let output = git.output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));

    let listing = String::from_utf8(output.stdout).unwrap();
    let paths: Vec<&str> = listing.split_terminator('\0').collect();
    assert!(paths.contains(&"Cargo.toml"), "git lists {paths:?}");
    let too_long: Vec<&str> = paths.into_iter().filter(|path| path.len() > LONGEST_PATH).collect();
    assert!(too_long.is_empty(), "shorten these paths, or pack the files into an archive: {too_long:#?}");
}
