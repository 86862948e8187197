//! What sync tools and users do to a profile's files under a running node. Nothing that was acknowledged is lost.

use std::{fs, process::Command};

use distchat_tests::{
    Chat, Launch, Machine, PATIENCE,
    helpers::screen::{SIZE, sit, wait_room},
    is, is_room,
    skip::small_disk_or_skip,
};

use super::backup::{names, run, said, texts};

/// Runs a script in the data directory, in which the profile is `ann`.
fn shell(ann: &Launch, script: &str) {
    let data_dir = ann.profile_dir().with_file_name("");
    assert!(Command::new("sh").args(["-ec", script]).current_dir(data_dir).status().unwrap().success(), "{script}");
}

const REPLACE: &str = "cd ann; cp -p history.sqlite3 t; mv t history.sqlite3";

/// Starts a node with one message in its history's file, and one only in the log. `old` is a copy from before both.
fn with_history(ann: &Launch) -> Chat {
    said(ann, &["send", "lobby", "oldest"]);
    shell(ann, "cp -Rp ann old");
    said(ann, &["send", "lobby", "in the file"]);
    let chat = ann.clone().start();
    chat.say_and_wait("in the log");
    chat
}

fn launch() -> Launch {
    Machine::loopback().chat("ann").options(["--linger", "0"])
}

fn wait_warning(chat: &Chat, words: &str) {
    chat.wait_for("the warning", PATIENCE, |event| {
        event["code"] == "history-replaced" && event["message"].as_str().unwrap().contains(words)
    });
}

fn assert_refused(chat: &Chat) {
    let mark = chat.mark();
    chat.say("refused");
    let error = chat.wait_from(mark, "the refusal", PATIENCE, |event| event["code"] == "room-paused");
    assert!(error["message"].as_str().unwrap().contains("while distchat had it open"), "{error}");
}

#[track_caller]
fn assert_whole(ann: &Launch, later: &[&str]) {
    let verified = run(ann, &["verify"]);
    assert_eq!(verified.code, Some(0), "{verified:?}");
    assert_eq!(texts(ann, "lobby"), [&["oldest", "in the file", "in the log"], later].concat());
    let left = [names(&ann.profile_dir()), names(&ann.profile_dir().join(".."))].concat();
    assert!(!left.iter().any(|name| name.contains("rescued")), "{left:?}");
}

#[test]
#[ignore = "slow"]
fn post_after_a_replacement_is_refused_and_earlier_ones_survive_a_kill() {
    for script in [
        REPLACE,
        "cp -p old/history.sqlite3 t; mv t ann/history.sqlite3",
        "echo nonsense > t; mv t ann/history.sqlite3",
        "rm ann/history.sqlite3",
        "rm ann/history.sqlite3*",
        "rm ann/history.sqlite3-wal",
        "cd ann; cp -p history.sqlite3-wal t; mv t history.sqlite3-wal",
        "mv ann gone; mv old ann; rm -r gone",
    ] {
        let ann = launch();
        let mut chat = with_history(&ann);
        shell(&ann, script);
        assert_refused(&chat);
        chat.kill9();
        chat.restart();
        chat.wait_told("is back in its place", PATIENCE);
        chat.say_and_wait("goes on");
        assert!(!chat.events().iter().any(|event| is(event, "forked")), "{script}");
        chat.stop();
        assert_whole(&ann, &["goes on"]);
    }
}

#[test]
#[ignore = "slow"]
fn idle_node_warns_and_verify_reports_it() {
    let ann = launch();
    let mut chat = with_history(&ann);
    shell(&ann, REPLACE);
    wait_warning(&chat, "restart distchat");
    chat.wait_for("the pause", PATIENCE, |event| is_room(event, "lobby", "paused"));
    let verified = run(&ann, &["verify"]);
    assert!(verified.code == Some(9) && verified.stdout[0].contains(r#""code":"replaced""#), "{verified:?}");
    for command in [&["send", "lobby", "refused"][..], &["send", "new", "refused"]] {
        let sent = run(&ann.clone().plain(), command);
        assert!(sent.code == Some(1) && sent.stderr.concat().contains("was replaced"), "{sent:?}");
    }
    // The file under the history's name is not the history.
    let file = ann.profile_dir().with_extension("backup");
    assert_eq!(run(&ann, &["backup", file.to_str().unwrap()]).code, Some(9));
    assert_eq!(texts(&ann, "lobby").len(), 3);
    chat.stop();
    assert_whole(&ann, &[]);
}

#[test]
fn line_mode_and_the_full_screen_chat_show_the_warning() {
    let ann = launch();
    let _node = with_history(&ann);
    let lines = ann.clone().plain().start();
    let screen = sit(ann.clone().room("lobby"), SIZE);
    lines.wait_told("goes to lobby", PATIENCE);
    wait_room(&screen, "lobby");
    shell(&ann, REPLACE);
    lines.wait_told("perhaps by a sync tool", PATIENCE);
    screen.wait_text("history-rescued-");
}

#[test]
fn node_that_is_stopped_at_once_saves_its_history() {
    let ann = launch();
    let mut chat = with_history(&ann);
    shell(&ann, "rm ann/history.sqlite3*");
    chat.stop();
    assert_whole(&ann, &[]);
}

#[test]
fn posts_that_race_with_the_replacement_are_kept_if_acknowledged() {
    let ann = launch();
    let mut chat = with_history(&ann);
    std::thread::scope(|scope| {
        scope.spawn(|| {
            for number in 0..500 {
                chat.say(&number.to_string());
            }
        });
        chat.wait_text("0");
        shell(&ann, "rm ann/history.sqlite3*");
    });
    wait_warning(&chat, "restart distchat");
    chat.stop();
    let kept = texts(&ann, "lobby");
    assert!(chat.reported().iter().all(|message| kept.contains(&message.text)), "{kept:?}");
}

#[test]
fn messages_of_the_replacing_file_are_kept_too() {
    let ann = launch();
    let mut chat = with_history(&ann);
    let elsewhere = ann.clone().data_dir(ann.profile_dir().with_file_name("elsewhere"));
    shell(&ann, "mkdir -m 700 elsewhere; mv old elsewhere/ann");
    said(&elsewhere, &["send", "other", "from elsewhere"]);
    shell(&ann, "mv elsewhere/ann/history.sqlite3 ann");
    chat.stop();
    assert_whole(&ann, &[]);
    assert_eq!(texts(&ann, "other"), ["from elsewhere"]);
}

#[test]
#[ignore = "slow"]
fn history_that_is_overwritten_in_place_takes_no_more_posts() {
    let ann = launch();
    let mut chat = with_history(&ann);
    for _ in 0..30 {
        chat.say_and_wait(&"long".repeat(400));
    }
    chat.stop();
    chat.restart();
    chat.say_and_wait("last in the log");
    shell(&ann, "cp old/history.sqlite3 ann");
    assert_refused(&chat);
    wait_warning(&chat, "overwritten");
    assert_eq!(run(&ann, &["verify"]).code, Some(9));
    chat.stop();
    let kept = texts(&ann, "lobby");
    assert!(kept[0] == "oldest" && kept.last().unwrap() == "last in the log", "{kept:?}");
}

#[test]
#[ignore = "slow"]
fn history_that_shrinks_by_forgetting_is_not_taken_for_overwritten() {
    let ann = launch();
    for is_read in [false, true] {
        let lines = ("long".repeat(400) + "\n").repeat(100);
        assert_eq!(ann.clone().options(["send", "large", "--lines"]).run(lines.as_bytes()).code, Some(0));
        let mut chat = ann.clone().start();
        // A reader puts off the checkpoint that cuts the file.
        let reader = rusqlite::Connection::open(ann.profile_dir().join("history.sqlite3")).unwrap();
        if is_read {
            reader.execute_batch("BEGIN; SELECT count(*) FROM room").unwrap();
        }
        said(&ann, &["forget", "large", "--yes"]);
        chat.say_and_wait("after forgetting");
        if is_read {
            reader.execute_batch("END; PRAGMA wal_checkpoint").unwrap();
        }
        chat.say_and_wait("after the checkpoint");
        chat.stop();
    }
    assert!(!names(&ann.profile_dir()).concat().contains("history-"));
}

#[test]
#[ignore = "slow"]
fn copy_that_the_tool_deletes_is_saved_again() {
    let ann = launch();
    let mut chat = with_history(&ann);
    shell(&ann, "rm ann/history.sqlite3*");
    wait_warning(&chat, "restart distchat");
    shell(&ann, "rm ann/history-rescued-*");
    chat.stop();
    assert_whole(&ann, &[]);
}

#[test]
#[ignore = "slow"]
fn node_goes_on_when_its_folder_is_moved_back() {
    let ann = launch();
    let mut chat = with_history(&ann);
    shell(&ann, "mv ann moved");
    assert_refused(&chat);
    wait_warning(&chat, "first move it back");
    assert!(!ann.profile_dir().exists());
    let mark = chat.mark();
    shell(&ann, "mv moved ann");
    chat.wait_from(mark, "the end of the pause", PATIENCE, |event| is_room(event, "lobby", "open"));
    chat.say_and_wait("goes on");
    chat.stop();
    assert_whole(&ann, &["goes on"]);
}

#[test]
fn history_of_a_deleted_folder_returns_only_to_its_author() {
    let ann = launch();
    let mut chat = with_history(&ann);
    shell(&ann, "mv ann gone; rm -r gone");
    chat.stop();
    said(&ann, &["send", "lobby", "a new author"]);
    assert_eq!(texts(&ann, "lobby"), ["a new author"]);
    shell(&ann, "rm -r ann; mv old ann");
    assert_whole(&ann, &[]);
}

#[test]
fn new_profile_in_the_place_of_a_running_one_gets_none_of_its_history() {
    let ann = launch();
    said(&ann.clone().data_dir(ann.profile_dir().with_file_name("new")), &["send", "lobby", "a new author"]);
    let mut chat = with_history(&ann);
    shell(&ann, "mv ann gone; mv new/ann ann; rm -r gone");
    assert_refused(&chat);
    chat.kill9();
    assert_eq!(texts(&ann, "lobby"), ["a new author"]);
    shell(&ann, "rm -r ann; mv old ann");
    assert_whole(&ann, &[]);
}

#[test]
#[ignore = "slow"]
fn full_disk_delays_the_copy() {
    let Some(disk) = small_disk_or_skip(32 << 20) else { return };
    let ann = launch().data_dir(disk.path());
    let mut chat = with_history(&ann);
    disk.fill();
    fs::remove_file(ann.profile_dir().join("history.sqlite3")).unwrap();
    wait_warning(&chat, "cannot be saved");
    assert_refused(&chat);
    disk.free();
    chat.stop();
    assert_whole(&ann, &[]);
}
