//! Nothing that concerns the user is read before it has been on the screen.

use distchat_tests::{
    Chat, Key, Launch, Machine, Terminal,
    helpers::{
        command::{offline, run_plain},
        screen::{SIZE, bar, enter, sit, stop, wait_company, wait_gone, wait_posted, wait_rings, wait_texts},
        wait::eventually,
    },
};

/// Returns Ann's chat in `general`, where she has read Bob's greeting, and Bob.
fn greeted(machine: &Machine, ann: Launch) -> (Terminal, Chat) {
    let ann = sit(ann, SIZE);
    let bob = machine.chat("bob").room("general").start();
    wait_company(&ann);
    enter(&ann, "hello");
    bob.wait_text("hello");
    bob.say("hello, too");
    ann.wait_text("hello, too");
    (ann, bob)
}

/// Returns numbered lines, of which those with these numbers mention Ann.
fn news(count: u32, mentions: &[u32]) -> Vec<String> {
    let line = |number| if mentions.contains(&number) { format!("@ann {number}.") } else { format!("news {number}.") };
    (1..=count).map(line).collect()
}

#[test]
fn missed_messages_stop_the_screen_and_writing_reads_no_mention() {
    let machine = Machine::loopback();
    let (ann, mut bob) = greeted(&machine, machine.chat("ann").room("general"));
    bob.stop();
    run_plain(&offline(&bob), &["send", "general", "--lines"], &news(300, &[100, 200]).join("\n"), 0);
    bob.restart();
    let screen = wait_texts(&ann, &["─ new ─", "news 1.", "inbox 2"]);
    assert!(!screen.contains("news 300."), "{screen}");

    enter(&ann, "good morning");
    wait_texts(&ann, &["news 300.", "│ good morning"]);
    bob.say("live");
    wait_texts(&ann, &["│ live", "inbox 2"]);
    ann.key(Key::Alt('i'));
    ann.wait_text("● mention");
    ann.key(Key::Enter);
    ann.wait("one mention, read", |screen| screen.contains("┃ @ann") && bar(screen).contains("inbox 1"));
}

#[test]
fn missed_mentions_do_not_flash_by() {
    let machine = Machine::loopback();
    let (ann, bob) = greeted(&machine, machine.chat("ann").room("general"));
    bob.send("/offline");
    ann.wait("Bob gone", |screen| bar(screen).contains("alone"));
    for number in 1..=40 {
        bob.say_and_wait(&format!("@ann {number}."));
    }
    bob.send("/online");
    wait_texts(&ann, &["─ new ─", "@ann 1.", "in sync"]);
    ann.wait("each mention is on the screen or in the inbox", |screen| {
        let shown = screen.rows().iter().filter(|row| row.contains("┃ @ann")).count();
        bar(screen).contains(&format!("inbox {} ", 40 - shown))
    });
}

#[test]
fn mention_whose_text_is_below_the_screen_stays_unread() {
    let machine = Machine::loopback();
    let (ann, mut bob) = greeted(&machine, machine.chat("ann").room("general"));
    bob.stop();
    let mention = format!("first row{}\n@ann look", "\nmore".repeat(12));
    run_plain(&offline(&bob), &["send", "general", "--lines"], &news(10, &[]).join("\n"), 0);
    run_plain(&offline(&bob), &["send", "general", &mention], "", 0);
    bob.restart();
    let screen = wait_texts(&ann, &["─ new ─", "first row", "general 1@1"]);
    assert!(!screen.contains("@ann look") && bar(&screen).contains("inbox 1"), "{screen}");
    ann.key(Key::PageDown);
    ann.wait("the mention, read", |screen| screen.contains("@ann look") && !bar(screen).contains("inbox"));
}

#[test]
fn room_opens_at_its_first_unread_message() {
    let machine = Machine::loopback();
    let (mut ann, bob) = greeted(&machine, machine.chat("ann").room("general").room("rust"));
    ann.key(Key::Alt('2'));
    wait_gone(&ann, "hello, too");
    for line in news(81, &[60]) {
        bob.say(&line);
    }
    ann.wait_text(" 81@1");
    ann.key(Key::Alt('a'));
    wait_texts(&ann, &["─ new ─", "news 1.", "inbox 1"]);
    wait_gone(&ann, " 81@1");

    stop(&mut ann);
    let ann = Terminal::start(machine.chat("ann").room("general"), SIZE);
    let screen = wait_texts(&ann, &["─ new ─", "news 25.", "inbox 1"]);
    assert!(!screen.contains("news 81."), "{screen}");
}

#[test]
fn direct_message_rings_and_counts_in_the_title_by_default() {
    let machine = Machine::loopback();
    let (mut ann, bob) = greeted(&machine, machine.chat("ann").room("general"));
    let has_written = |ann: &Terminal, sequence: &str| String::from_utf8_lossy(&ann.raw()).contains(sequence);
    ann.focus(false);
    bob.send("/msg ann a word?");
    wait_rings(&ann, 1);
    eventually("the title has the count", || has_written(&ann, "\x1b]2;(1) distchat\x1b\\"));
    stop(&mut ann);
    assert!(has_written(&ann, "\x1b[23;2t"), "the title is restored");
}

#[test]
fn change_is_not_delivered_until_somebody_has_it() {
    let machine = Machine::loopback();
    let (ann, mut bob) = greeted(&machine, machine.chat("ann").room("general"));
    let wait_mark = |text: &str, mark: char| {
        let is_marked = |row: &String| row.contains(text) && row.contains(mark);
        ann.wait(&format!("{mark} after {text}"), |screen| screen.rows().iter().any(is_marked));
    };
    enter(&ann, "at nine");
    wait_posted(&ann, "at nine");
    wait_mark("at nine", '✓');
    for (command, shown) in [("/edit at ten", "at ten (edited)"), ("/delete", "(deleted)")] {
        bob.stop();
        enter(&ann, command);
        wait_mark(shown, '○');
        bob.restart();
        wait_mark(shown, '✓');
    }
}
