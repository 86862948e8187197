//! What keeps the program from starting. It prints one line that says what is wrong, returns an exit code, and changes
//! nothing.

use std::{
    fs,
    net::TcpListener,
    os::unix::fs::{PermissionsExt, lchown, symlink},
    path::PathBuf,
};

use distchat_tests::{Finished, Launch, Machine};

const USAGE: i32 = 2;
const IN_USE: i32 = 3;
const KEY: i32 = 4;
const STORE: i32 = 5;
const NETWORK: i32 = 6;
/// Where SQLite's file format stores the number that PRAGMA user_version sets, most significant byte first.
const USER_VERSION: std::ops::Range<usize> = 60..64;

#[test]
#[ignore = "slow"]
fn invalid_options_are_refused() {
    let refused = |options: &[&str]| Machine::loopback().chat("ann").options(options).refused();
    let too_long = "x".repeat(65);
    for room in [too_long.as_str(), "", " ", "two words", "a/b/c", "bell\u{7}"] {
        let finished = refused(&["--room", room]);
        assert_eq!(finished.code, Some(USAGE), "--room {room:?}: {finished:?}");
        assert!(!finished.stderr.is_empty());
        assert!(!finished.stderr.concat().contains('\u{7}'), "what is refused is escaped, too: {finished:?}");
    }
    for options in [&["--frobnicate"][..], &["--linger", "soon"]] {
        assert_eq!(refused(options).code, Some(USAGE), "{options:?}");
    }
    // A profile is a directory, and its name must not lead out of the directory of all profiles.
    for name in ["../../etc", "..", "a/b", ""] {
        let finished = Machine::loopback().chat("ann").bare().options(["--name", name]).refused();
        assert_eq!(finished.code, Some(USAGE), "--name {name:?}: {finished:?}");
    }
}

#[test]
fn invalid_address_is_refused() {
    for option in ["--connect", "--listen"] {
        let finished = Machine::loopback().chat("ann").options([option, "nonsense!"]).refused();
        assert!(matches!(finished.code, Some(USAGE | NETWORK)), "{option}: {finished:?}");
        assert!(finished.stderr.concat().contains("nonsense"), "it says which: {finished:?}");
    }
}

#[test]
fn taken_port_is_refused() {
    let taken = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = taken.local_addr().unwrap().port();
    let finished = Machine::loopback().chat("ann").listen(&format!("/ip4/127.0.0.1/tcp/{port}")).refused();
    assert_refused(&finished, NETWORK, &port.to_string());
}

#[test]
fn profile_in_use_is_refused() {
    let machine = Machine::loopback();
    let ann = machine.chat("ann").start();
    // Any other command would use the running node.
    let finished = machine.chat("ann").options(["daemon"]).refused();
    assert_refused(&finished, IN_USE, "ann");
    ann.say_and_wait("not disturbed");
    machine.chat("bob").start();
}

/// Another user has prepared a directory that leads to the user's own node. Whoever uses it to be somebody else would
/// speak there under their real name.
#[test]
#[ignore = "needs root"]
fn directory_linked_to_another_profiles_node_is_refused() {
    let machine = Machine::loopback();
    let ann = machine.chat("ann").room("general").start();
    let real = ann.launch().profile_dir();
    let trap = machine.chat("ann").data_dir(machine.directory().join("trap")).options(["send", "general", "hello"]);
    let dir = trap.profile_dir();
    fs::create_dir_all(&dir).unwrap();
    symlink(real.join("socket"), dir.join("socket")).unwrap();
    assert_refused(&trap.clone().refused(), 1, "symbolic link");
    // Only root can create a link that belongs to another user.
    if distchat_tests::skip::root_or_skip() {
        fs::remove_dir_all(&dir).unwrap();
        symlink(&real, &dir).unwrap();
        lchown(&dir, Some(12_345), None).unwrap();
        assert_refused(&trap.refused(), 1, "another user");
    }
    assert!(ann.history().is_empty(), "nothing was said there");
}

#[test]
fn stale_lock_is_ignored() {
    let machine = Machine::loopback();
    let mut ann = machine.chat("ann").start();
    ann.kill9();
    machine.chat("ann").start();
}

#[test]
#[ignore = "slow"]
fn unreadable_key_is_refused() {
    for key in [&b"not a key\n"[..], b"", b"00ff", &[0xff; 64]] {
        let launch = used_profile();
        let path = launch.profile_dir().join("key");
        fs::write(&path, key).unwrap();
        let finished = launch.clone().refused();
        assert_refused(&finished, KEY, "key");
        assert_eq!(fs::read(&path).unwrap(), key, "what may be a damaged identity is not replaced by a new one");
    }
}

#[test]
fn the_key_is_for_its_owner_only() {
    let launch = used_profile();
    let key = launch.profile_dir().join("key");
    assert_eq!(fs::metadata(&key).unwrap().permissions().mode() & 0o777, 0o600);
    let text = fs::read_to_string(key).unwrap();
    assert!(text.trim().len() == 64 && text.trim().chars().all(|digit| digit.is_ascii_hexdigit()), "32 bytes in hex");
}

#[test]
fn store_of_a_newer_version_is_refused() {
    let (launch, path) = used_store();
    let mut bytes = fs::read(&path).unwrap();
    bytes[USER_VERSION].copy_from_slice(&9_999_u32.to_be_bytes());
    fs::write(&path, &bytes).unwrap();
    let finished = launch.clone().refused();
    assert_refused(&finished, STORE, "newer");
    assert_eq!(fs::read(&path).unwrap(), bytes, "it is left to the version that can read it");
}

#[test]
fn unopenable_store_is_refused() {
    let (launch, path) = used_store();
    fs::remove_file(&path).unwrap();
    fs::create_dir(&path).unwrap();
    assert_refused(&launch.clone().refused(), STORE, "history.sqlite3");
}

/// Checks that the program ended with this exit code, and with one line that contains this word.
fn assert_refused(finished: &Finished, code: i32, word: &str) {
    assert_eq!(finished.code, Some(code), "{finished:?}");
    assert_eq!(finished.stderr.len(), 1, "one line: {finished:?}");
    assert!(finished.stderr[0].contains(word), "{word:?} is in it: {finished:?}");
    assert!(!finished.stdout.iter().any(|line| line.contains("\"ready\"")), "it never was ready: {finished:?}");
}

/// Returns a profile that was used and properly closed.
fn used_profile() -> Launch {
    let mut chat = Machine::loopback().chat("ann").start();
    chat.say_and_wait("something to lose");
    chat.stop();
    chat.launch().clone()
}

/// Returns such a profile and the path of its store, which is a single file.
fn used_store() -> (Launch, PathBuf) {
    let launch = used_profile();
    let path = launch.profile_dir().join("history.sqlite3");
    for beside in ["history.sqlite3-wal", "history.sqlite3-shm"] {
        let beside = launch.profile_dir().join(beside);
        assert!(!beside.exists() || fs::metadata(&beside).unwrap().len() == 0, "an orderly end leaves one file");
        let _ = fs::remove_file(beside);
    }
    (launch, path)
}
