//! A text that was deleted or edited does not come back from what the chat remembers.

use distchat_tests::{
    Key, Machine, Terminal,
    helpers::{
        command::{latest_own_id, run},
        disk::is_remembered,
        screen::{WIDE, enter, sit, stop, wait_posted, wait_typed, write_down},
    },
};

const PASSWORD: &str = "hunter2";

/// Checks that Up leads through exactly these lines.
#[track_caller]
fn assert_history(terminal: &Terminal, newest_first: &[&str]) {
    for line in newest_first {
        terminal.key(Key::Up);
        wait_typed(terminal, line);
    }
    terminal.key(Key::Up);
    terminal.type_text("!");
    wait_typed(terminal, &format!("{}!", newest_first.last().unwrap()));
}

#[test]
fn deleted_and_edited_text_leaves_history_and_file() {
    let launch = Machine::loopback().chat("ann").room("general");
    let mut ann = sit(launch.clone(), WIDE);
    enter(&ann, "hello");
    for (line, change, mark) in [(PASSWORD, "/delete", "(deleted)"), ("/me uses hunter2", "/edit oops", "(edited)")] {
        enter(&ann, line);
        wait_posted(&ann, PASSWORD);
        enter(&ann, change);
        ann.wait_text(mark);
    }
    assert_history(&ann, &["/edit oops", "/delete", "hello"]);
    stop(&mut ann);
    assert!(is_remembered(&launch, "hello"));
    assert!(!is_remembered(&launch, PASSWORD));
}

#[test]
fn command_erases_history_and_draft_while_no_chat_runs() {
    let launch = Machine::loopback().chat("ann").room("general");
    let mut ann = sit(launch.clone(), WIDE);
    enter(&ann, "hello");
    enter(&ann, PASSWORD);
    ann.type_text("?");
    wait_typed(&ann, "?");
    ann.key(Key::Up);
    wait_typed(&ann, PASSWORD);
    stop(&mut ann);
    assert!(is_remembered(&launch, PASSWORD));
    run(&launch, &["delete", "general", "--linger", "0", "--id", &latest_own_id(&launch, "general")]);
    assert!(!is_remembered(&launch, PASSWORD));
    assert_history(&sit(launch, WIDE), &["hello"]);
}

#[test]
#[ignore = "slow"]
fn running_chat_forgets_an_old_line_that_a_command_deletes() {
    let launch = Machine::loopback().chat("ann");
    let mut ann = sit(launch.clone().room("general"), WIDE);
    enter(&ann, "hello");
    ann.send_bytes(format!("{PASSWORD}\r?").as_bytes());
    wait_typed(&ann, "?");
    ann.key(Key::Backspace);
    wait_typed(&ann, "");
    stop(&mut ann);
    let id = run(&launch, &["history", "general"])[1]["id"].as_str().unwrap().to_owned();
    // The line is beyond what the chat loads.
    write_down(launch.clone().room("general"), (0..1000).map(|number| number.to_string()));

    let mut ann = sit(launch.clone().room("general"), WIDE);
    ann.key(Key::Up);
    wait_typed(&ann, PASSWORD);
    run(&launch, &["delete", "general", "--id", &id]);
    wait_typed(&ann, "");
    assert_history(&ann, &["hello"]);
    stop(&mut ann);
    assert!(!is_remembered(&launch, PASSWORD));
}
