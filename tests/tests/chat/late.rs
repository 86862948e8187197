//! Messages that arrive late, while the history is read: nothing moves under the reader's eyes.

use distchat_tests::{
    Chat, Key, Launch, Machine, PATIENCE, Screen, Terminal,
    helpers::screen::{SIZE, enter, sit, stop, transcript, wait_texts, write_down},
    is_message,
};

use super::{let_messages_age, say_before_others, title};

const LATE: &str = "I said this on the train";

/// Ann and Bob were apart. In the middle of Ann's history, Bob said something that she has not received. Both programs
/// have ended, and meet when they are started again.
fn apart() -> (Machine, Chat) {
    let here = Machine::loopback();
    let elsewhere = Machine::loopback();
    let mut ann = here.chat("ann").start();
    let mut bob = elsewhere.chat("bob").start();
    for number in 1..=40 {
        ann.say(&format!("line {number}."));
    }
    say_before_others(&ann, "and then?");
    say_before_others(&bob, LATE);
    for number in 41..=80 {
        ann.say(&format!("line {number}."));
    }
    ann.wait_text("line 80.");
    let_messages_age();
    ann.stop();
    bob.stop();
    (here, bob)
}

/// Scrolls up until this text is on the screen.
fn scroll_to(ann: &Terminal, text: &str) {
    while !ann.screen().contains(text) {
        let before = transcript(&ann.screen());
        ann.key(Key::PageUp);
        ann.wait("an older page", |screen| transcript(screen) != before);
    }
}

/// A row without its receipt, which appears at some time after the two have met.
fn without_receipt(row: &str) -> &str {
    row.trim_end_matches([' ', '✓'])
}

/// The transcript without its receipts.
fn unmarked(screen: &Screen) -> Vec<String> {
    transcript(screen).iter().map(|row| without_receipt(row).to_owned()).collect()
}

/// The texts of the messages on the screen.
fn messages(screen: &Screen) -> Vec<String> {
    let rows = unmarked(screen).into_iter().filter(|row| !row.contains("bob is online"));
    rows.map(|row| row.rsplit('│').next().unwrap_or_default().trim().to_owned()).collect()
}

/// Starts Bob again where he finds Ann.
fn meet(bob: &mut Chat, here: &Machine) {
    let run = here.directory().join("run").display().to_string();
    bob.restart_as(|launch: Launch| launch.options(["--run-dir", &run]));
    bob.wait_for("ann's lines", PATIENCE, |event| is_message(event, "line 80."));
}

#[test]
#[ignore = "slow"]
fn late_message_keeps_the_viewport_and_is_reachable() {
    let (here, mut bob) = apart();
    let mut ann = sit(here.chat("ann"), SIZE);
    scroll_to(&ann, "and then?");
    let before = unmarked(&ann.screen());
    meet(&mut bob, &here);
    let screen = ann.wait("the word of it", |screen| title(screen).ends_with("▲ 1 earlier message arrived"));
    assert_eq!(unmarked(&screen), before, "{screen}");

    ann.key(Key::Alt('e'));
    let screen = ann.wait("it, marked", |screen| screen.contains(LATE) && !screen.row(0).contains("earlier"));
    let (_, row) = screen.find(LATE).expect("it is on the screen");
    assert!(screen.row(row).ends_with(" late)"), "{screen}");
    assert!(without_receipt(&screen.row(row - 1)).ends_with("and then?"), "{screen}");
    assert!(without_receipt(&screen.row(row + 1)).ends_with("line 41."), "{screen}");

    // After another start, the message is still marked as late.
    stop(&mut ann);
    let ann = sit(here.chat("ann"), SIZE);
    scroll_to(&ann, LATE);
    let screen = ann.screen();
    let (_, row) = screen.find(LATE).expect("it is on the screen");
    assert!(screen.row(row).ends_with(" late)"), "{screen}");
}

#[test]
#[ignore = "slow"]
fn late_message_above_the_screen_is_announced_and_clickable() {
    let (here, mut bob) = apart();
    let ann = sit(here.chat("ann"), SIZE);
    let before = messages(&ann.screen());
    meet(&mut bob, &here);
    let screen = ann.wait_text("1 earlier message arrived");
    // At the end of the transcript, the note of Bob's arrival pushes the top row out.
    let pushed_out = if screen.contains("bob is online") { 1 } else { 0 };
    assert_eq!(messages(&screen), before[pushed_out..], "{screen}");
    let (column, row) = screen.find("1 earlier message arrived").expect("it is on the screen");
    ann.click(column, row);
    ann.wait_text(LATE);
}

#[test]
#[ignore = "slow"]
fn missed_messages_are_new_and_not_late_after_a_greeting() {
    let machine = Machine::loopback();
    let mut ann = sit(machine.chat("ann"), SIZE);
    let mut bob = machine.chat("bob").start();
    bob.say("see you tomorrow");
    ann.wait_text("see you tomorrow");
    stop(&mut ann);
    bob.stop();
    write_down(machine.chat("bob"), (1..=60).map(|number| format!("missed {number}.")));
    let_messages_age();

    let ann = sit(machine.chat("ann"), SIZE);
    enter(&ann, "good morning");
    ann.wait_text("│ good morning");
    bob.restart();
    let screen = wait_texts(&ann, &["─ new ─", "missed 1.", "in sync"]);
    let (_, divider) = screen.find("─ new ─").unwrap();
    assert!(screen.row(divider + 1).ends_with("missed 1."), "{screen}");
    assert!(!screen.contains("late"), "{screen}");

    ann.key(Key::Escape);
    let newest = wait_texts(&ann, &["missed 60.", "good morning"]);
    assert!(!newest.contains("late") && !newest.contains("earlier"), "{newest}");
}
