//! Profiles and their backups stay where they are.

use std::{
    fs,
    os::unix::fs::{MetadataExt, symlink},
};

use distchat_tests::{
    Machine,
    helpers::{
        command::{command, run},
        files::{folder, path_text},
        wait::{eventually, wait_event},
    },
};

use super::{assert_exit, choosing::shared, share, tree};

#[test]
fn history_stays_locked_whatever_is_shared_or_compared() {
    let ann = Machine::loopback().chat("ann").room("general").start();
    let profile = ann.launch().profile_dir();
    let links = folder(ann.launch(), "in");
    let history = profile.join("history.sqlite3");
    symlink(&history, links.join("link")).unwrap();
    ann.say_and_wait("hello");
    let inode = format!(":{} ", history.metadata().unwrap().ino());
    let is_locked = || fs::read_to_string("/proc/locks").unwrap().lines().any(|lock| lock.contains(&inode));
    eventually("it is locked", is_locked);
    for path in [history.clone(), profile.join("hist*"), links.join("link"), links.join("*"), profile.join("..")] {
        assert_eq!(ann.ask(&format!("/share {}", path.display()), "error")["code"], "in-profile");
        eventually(path_text(&path), is_locked);
    }
    share(ann.launch(), "general", "link", history.metadata().unwrap().len().try_into().unwrap());
    ann.send(&format!("/get --all {}", links.display()));
    wait_event(&ann, "saved");
    eventually("it is still locked", is_locked);
}

#[test]
fn backup_is_never_shared() {
    let ann = Machine::loopback().chat("ann").room("general").start();
    let launch = ann.launch();
    let here = tree(ann.launch(), "here", &["a"]);
    let backup = here.join("old");
    run(launch, &["backup", path_text(&backup)]);
    for path in [&backup, &here, &here.join("*")] {
        assert_eq!(ann.ask(&format!("/share {}", path.display()), "error")["code"], "in-profile");
    }
    let stdin = command(launch, &["share", "general", "--as", "x"]);
    assert_exit(&stdin.clone().run(&fs::read(&backup).unwrap()[..2048]), 2, "stdin is a backup");
    let key = fs::File::open(launch.profile_dir().join("key")).unwrap();
    assert_eq!(stdin.command().stdin(key).output().unwrap().status.code(), Some(2));
    assert_eq!(shared(launch), [""; 0]);
    run(launch, &["share", "general", path_text(&here), "--exclude", "old"]);
}
