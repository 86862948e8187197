//! The ways to leave the chat, and where its log goes.

use std::fs;

use distchat_tests::{
    Key, Machine, Terminal,
    helpers::screen::{SIZE, enter, sit, stop, wait_typed},
    tame::{Allowed, assert_tame},
};

fn assert_clean_exit(ann: &mut Terminal) {
    assert_eq!(ann.wait_exit(), Some(0), "{}", ann.screen());
    ann.assert_restored();
    assert_tame(&ann.raw(), &Allowed::default());
}

#[test]
fn ctrl_c_exits_at_once_and_ctrl_d_after_a_receipt() {
    let machine = Machine::loopback();
    let launch = || machine.chat("ann").options(["--linger", "3600"]);
    let mut ann = sit(launch(), SIZE);
    enter(&ann, "is anybody here?");
    ann.wait_text("│ is anybody here?");
    ann.key(Key::Ctrl('d'));
    ann.wait_text("leaving once somebody else has your messages");
    // Nobody would receive what is said now. So it is refused, and stays in the input.
    ann.type_text("one more thing");
    ann.key(Key::Enter);
    ann.wait_text("you are leaving");
    wait_typed(&ann, "one more thing");
    ann.key(Key::Ctrl('c'));
    wait_typed(&ann, "");
    ann.key(Key::Ctrl('c'));
    assert_clean_exit(&mut ann);

    let mut ann = sit(launch(), SIZE);
    ann.wait_text("│ is anybody here?");
    enter(&ann, "nobody yet");
    ann.wait_text("│ nobody yet");
    enter(&ann, "/quit");
    ann.wait_text("leaving once somebody else has your messages");
    let bob = machine.chat("bob").options(["--memory"]).start();
    assert_clean_exit(&mut ann);
    bob.wait_text("nobody yet");
}

#[test]
fn exit_while_rooms_open_shuts_the_node_down_cleanly() {
    let mut launch = Machine::loopback().chat("ann");
    for number in 0..1000 {
        launch = launch.room(&format!("room{number}"));
    }
    let log = launch.profile_dir().join("history.sqlite3-wal");
    let mut ann = sit(launch, SIZE);
    ann.key(Key::Ctrl('c'));
    assert_clean_exit(&mut ann);
    // Only a node that is stopped in order has written its log back.
    if let Ok(metadata) = fs::metadata(log) {
        assert_eq!(metadata.len(), 0);
    }
}

#[test]
fn the_log_goes_to_a_file_and_not_to_the_screen() {
    let launch = Machine::loopback().chat("ann").options(["--log", "debug"]);
    let log = launch.profile_dir().join("distchat.log");
    let mut ann = sit(launch, SIZE);
    enter(&ann, "what is being logged?");
    ann.wait_text("│ what is being logged?");
    stop(&mut ann);
    let lines = fs::read_to_string(&log).expect("there is a log");
    assert!(lines.contains("DEBUG"), "{lines}");
    let screen = String::from_utf8_lossy(&ann.raw()).into_owned();
    assert!(!screen.contains("DEBUG"), "{}", ann.screen());
    assert_tame(&ann.raw(), &Allowed::default());
}
