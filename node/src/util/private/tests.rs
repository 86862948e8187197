#![cfg(unix)]

use std::{
    fs::Permissions,
    os::unix::fs::{PermissionsExt, symlink},
};

use super::*;

fn mode(path: &Path) -> u32 {
    fs::metadata(path).unwrap().permissions().mode() & 0o7777
}

fn set_mode(path: &Path, mode: u32) {
    fs::set_permissions(path, Permissions::from_mode(mode)).unwrap();
}

#[track_caller]
fn refused(dir: &Path, at: &Path, expect: &str) {
    match directory(dir) {
        Err(Refused::Unsafe(Unsafe { path, why })) => {
            assert!(why.contains(expect), "{why:?} does not say {expect:?}");
            assert_eq!(path, at);
        }
        other => panic!("{other:?}"),
    }
}

/// Returns whether this is root, who alone can give a file to another user. Otherwise reports the skip.
fn root_or_skip() -> bool {
    use std::io::Write;
    let root = rustix::process::geteuid().is_root();
    if !root {
        assert!(std::env::var("CI").as_deref() != Ok("true"), "CI=true, and yet this is not root");
        // Not `eprintln!`: the test runner hides what a passing test prints that way.
        writeln!(std::io::stderr(), "skipped: {}: needs root", std::thread::current().name().unwrap()).unwrap();
    }
    root
}

#[test]
fn a_new_directory_is_closed_and_an_open_one_is_mended() {
    let temp = tempfile::tempdir().unwrap();
    let dir = temp.path().join("not/yet");
    assert_eq!(directory(&dir).unwrap(), [""; 0]);
    assert_eq!([mode(&dir), mode(&temp.path().join("not"))], [0o700, 0o700]);
    set_mode(&dir, 0o777);
    for (name, open) in [("key", 0o644), ("history.sqlite3-wal", 0o666), ("socket", 0o600)] {
        fs::write(dir.join(name), "").unwrap();
        set_mode(&dir.join(name), open);
    }
    let told = directory(&dir).unwrap();
    assert_eq!(told.len(), 3, "{told:?}");
    assert!(told[0].contains("is now private") && told[1].contains("history.sqlite3-wal") && told[2].contains("key"));
    assert_eq!([mode(&dir), mode(&dir.join("key")), mode(&dir.join("history.sqlite3-wal"))], [0o700, 0o600, 0o600]);
    assert_eq!(directory(&dir).unwrap(), [""; 0]);
}

#[test]
fn directory_writable_by_others_is_refused() {
    let temp = tempfile::tempdir().unwrap();
    let open = temp.path().join("open");
    let dir = open.join("between/profile");
    directory(&dir).unwrap();
    set_mode(&open, 0o777);
    refused(&dir, &open, "`chmod o-w`");
    set_mode(&open, 0o1777);
    directory(&dir).unwrap();
    set_mode(&open.join("between"), 0o702);
    refused(&dir, &open.join("between"), "everybody can write");
    set_mode(&open.join("between"), 0o720);
    let group = rustix::process::getegid().as_raw();
    let of_one = group == 0 || group == rustix::process::geteuid().as_raw();
    assert_eq!(directory(&dir).unwrap().len(), usize::from(!of_one));
}

#[test]
fn own_link_is_followed_unless_in_an_open_directory() {
    let temp = tempfile::tempdir().unwrap();
    let real = temp.path().join("real");
    let links = temp.path().join("links");
    let open = temp.path().join("open");
    directory(&real.join("profile")).unwrap();
    for dir in [&links, &open] {
        fs::create_dir(dir).unwrap();
        symlink("../real", dir.join("data")).unwrap();
        symlink(real.join("profile"), dir.join("profile")).unwrap();
    }
    set_mode(&open, 0o777);
    for way in ["data/profile", "profile"] {
        assert_eq!(directory(&links.join(way)).unwrap(), [""; 0]);
        refused(&open.join(way), &open, "everybody can write");
    }
    symlink(links.join("round"), links.join("round")).unwrap();
    assert!(matches!(directory(&links.join("round/profile")), Err(Refused::Io(..))));
}

#[test]
fn escaping_link_or_special_file_is_refused_and_left() {
    let temp = tempfile::tempdir().unwrap();
    let dir = temp.path().join("profile");
    let secret = temp.path().join("secret");
    directory(&dir).unwrap();
    fs::write(&secret, "secret").unwrap();
    set_mode(&secret, 0o644);
    for name in ["key", "lock", "history.sqlite3", "chat.cbor"] {
        let path = dir.join(name);
        symlink(&secret, &path).unwrap();
        refused(&dir, &path, "symbolic link");
        assert!(open(OpenOptions::new().read(true), &path).is_err(), "nor is it followed should it come later");
        assert!(path.is_symlink());
        fs::remove_file(&path).unwrap();
    }
    assert_eq!((fs::read_to_string(&secret).unwrap().as_str(), mode(&secret)), ("secret", 0o644));
    let pipe = dir.join("key");
    assert!(std::process::Command::new("mkfifo").args(["-m", "400"]).arg(&pipe).status().unwrap().success());
    refused(&dir, &pipe, "not a regular file");
}

#[test]
#[ignore = "needs root"]
fn directory_of_another_user_is_refused() {
    if !root_or_skip() {
        return;
    }
    let temp = tempfile::tempdir().unwrap();
    let dir = temp.path().join("profile");
    directory(&dir).unwrap();
    let give = |path: &Path| std::os::unix::fs::lchown(path, Some(12_345), None).unwrap();
    fs::write(dir.join("key"), "").unwrap();
    give(&dir.join("key"));
    refused(&dir, &dir.join("key"), "another user");
    give(&dir);
    refused(&dir, &dir, "it belongs to another user");
    let link = temp.path().join("link");
    symlink("profile", &link).unwrap();
    give(&link);
    refused(&link, &link, "another user created");
    give(temp.path());
    refused(&temp.path().join("new"), temp.path(), "replace anything in it");
}

#[test]
#[ignore = "needs root"]
fn path_that_others_could_plant_is_not_trusted() {
    let temp = tempfile::tempdir().unwrap();
    let dir = temp.path().join("data/profile");
    let elsewhere = temp.path().join("elsewhere");
    assert!(!is_tamper_proof(&dir), "there is none");
    for dir in [&dir, &elsewhere] {
        directory(dir).unwrap();
        fs::write(dir.join("socket"), "").unwrap();
        assert!(is_tamper_proof(dir));
    }
    for open in [0o720, 0o702] {
        set_mode(&dir, open);
        assert!(!is_tamper_proof(&dir));
        assert_eq!(mode(&dir), open, "looking changes nothing");
    }
    set_mode(&dir, 0o755);
    assert!(is_tamper_proof(&dir));
    set_mode(&temp.path().join("data"), 0o777);
    assert!(!is_tamper_proof(&dir));
    set_mode(&temp.path().join("data"), 0o700);
    fs::remove_file(dir.join("socket")).unwrap();
    symlink(elsewhere.join("socket"), dir.join("socket")).unwrap();
    assert!(!is_tamper_proof(&dir));
    fs::remove_file(dir.join("socket")).unwrap();
    assert!(is_tamper_proof(&dir));

    if !root_or_skip() {
        return;
    }
    // Root can use the node of a service that has its own user, but nobody else may lead there.
    let give = |path: &Path, user| std::os::unix::fs::lchown(path, Some(user), None).unwrap();
    give(&dir, 12_345);
    give(&temp.path().join("data"), 12_345);
    assert!(is_tamper_proof(&dir));
    let link = temp.path().join("link");
    symlink(&dir, &link).unwrap();
    assert!(is_tamper_proof(&link));
    give(&link, 54_321);
    assert!(!is_tamper_proof(&link));
    let link = temp.path().join("data/link");
    symlink(&elsewhere, &link).unwrap();
    give(&link, 12_345);
    assert!(!is_tamper_proof(&link), "it leads to this user's own profile");
}
