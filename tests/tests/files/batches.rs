//! Saving several files, when something is wrong with one.

use std::{fs, process::Command};

use distchat_tests::{
    Chat, Machine, PATIENCE,
    helpers::{
        chats::pair,
        command::{command, run},
        files::{folder, path_text},
        wait::wait_event,
    },
};

use super::{LARGE, assert_exit, get, names, share, tree, wait_file};

#[test]
#[ignore = "slow"]
fn file_without_a_holder_does_not_hold_up_those_of_its_sender() {
    let machine = Machine::loopback();
    let (mut ann, mut bob) = pair(&machine, &["general"]);
    let cem = machine.chat("cem").room("general").start();
    for (at, name) in ["a", "b", "c"].into_iter().enumerate() {
        share(ann.launch(), "general", name, LARGE + at);
        wait_file(&bob, name);
        wait_file(&cem, name);
    }
    get(bob.launch(), "general", "c", LARGE + 2);
    ann.stop();
    bob.stop();
    let to = folder(cem.launch(), "in");
    let mut getting = Chat::start(command(cem.launch(), &["get", "general", "--all", "-o", path_text(&to)]));
    wait_event(&getting, "no_holder");
    bob.restart();
    assert_eq!(wait_event(&getting, "saved")["name"], "c");
    ann.restart();
    assert_eq!(getting.wait_exit(PATIENCE).code(), Some(0));
    assert_eq!(names(&to), ["a", "b", "c"]);
}

#[test]
fn bad_archive_is_named_and_the_last_version_of_an_entry_counts() {
    let ann = Machine::loopback().chat("ann").room("general").start();
    let ann = ann.launch();
    let to = folder(ann, "in");
    let from = tree(ann, "from", &["x", "y"]);
    let tar = |words: &[&str]| assert!(Command::new("tar").args(words).current_dir(&from).status().unwrap().success());
    tar(&["cf", "a.tar", "--transform", &format!("s,x,{},", "n".repeat(300)), "x"]);
    std::os::unix::fs::symlink("y", from.join("z")).unwrap();
    tar(&["cf", "b.tar", "x", "y", "y", "z"]);
    fs::remove_file(from.join("z")).unwrap();
    for name in ["x", "z"] {
        fs::write(from.join(name), "new").unwrap();
    }
    tar(&["rf", "b.tar", "x", "z"]);
    run(ann, &["share", "general", path_text(&from.join("a.tar")), path_text(&from.join("b.tar"))]);
    let finished = command(ann, &["get", "general", "--all", "--extract", "-o", path_text(&to)]).run(b"");
    assert_exit(&finished, 2, "1 of 2 files");
    assert!(finished.stdout.concat().contains("a.tar is not unpacked: its entry nnn"), "{finished:?}");
    assert_eq!(names(&to), ["b"]);
    assert_eq!(names(&to.join("b")), ["x", "y", "z"]);
    assert_eq!(["x", "y", "z"].map(|name| fs::read_to_string(to.join("b").join(name)).unwrap()), ["new", "y", "new"]);
}

#[test]
#[ignore = "slow"]
fn two_commands_at_once_save_each_file_once() {
    let ann = Machine::loopback().chat("ann").room("general").start();
    let ann = ann.launch();
    let to = folder(ann, "in");
    let files = ["a", "b", "c", "d", "e", "f", "g", "h"];
    for (at, name) in files.iter().enumerate() {
        share(ann, "general", name, 500_000 + at);
    }
    let start_getting = || Chat::start(command(ann, &["get", "general", "--all", "-o", path_text(&to)]));
    for mut getting in [start_getting(), start_getting()] {
        assert_eq!(getting.wait_exit(PATIENCE).code(), Some(0));
    }
    assert_eq!(names(&to), files);
}
