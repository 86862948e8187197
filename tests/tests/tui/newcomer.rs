//! A new user's first minutes, in any language.

use distchat_tests::{Key, Machine, Terminal};

use super::{SIZE, bar, enter, sit, wait_company, wait_room, write_down};

#[test]
fn newcomer_takes_the_login_name_and_joins_the_others_with_a_key() {
    let machine = Machine::loopback();
    let bob = machine.chat("bob").room("general").start();
    let ann = sit(machine.chat("default").env("USER", "annie"), SIZE);
    assert!(bar(&ann.wait_text("to be annie")).contains("F1 help"));
    ann.key(Key::Enter);
    ann.wait_text("F4 joins general: others are in general (1)");
    ann.key(Key::F(4));
    wait_room(&ann, "general");
    enter(&ann, "/usr/bin is full :tada:");
    assert_eq!(bob.wait_text("/usr/bin is full 🎉").nick, "annie");
}

#[test]
fn name_that_is_typed_first_is_not_posted() {
    let gus = sit(Machine::loopback().chat("default").env("USER", "gus"), SIZE);
    enter(&gus, "Gus");
    gus.wait_text("yes, call me Gus");
    gus.key(Key::Down);
    gus.key(Key::Enter);
    gus.wait_text("your name is now Gus");
    enter(&gus, "hello");
    assert!(!gus.wait_text("│ hello").contains("│ Gus"));
}

/// The emulator of these tests adds up the widths of code points, like tmux.
#[test]
fn no_letter_is_lost_where_the_terminal_counts_differently() {
    let machine = Machine::loopback();
    let ann = sit(machine.chat("ann"), (100, 24));
    let bob = machine.chat("bob").start();
    wait_company(&ann);
    for text in ["বাংলা ভাষা আমার", "a👍🏽b", "हिंदी किताब", "می\u{200c}روم"]
    {
        bob.say(text);
        ann.wait_text(text);
    }
    bob.say(&format!("{} end", "👍🏽".repeat(40)));
    assert_eq!(ann.wait_text(" end").rows().concat().matches("👍🏽").count(), 41);
}

#[test]
fn people_get_plain_words_and_true_counts_while_a_pipe_keeps_the_released_text() {
    let machine = Machine::loopback();
    let ann = machine.chat("ann").plain();
    write_down(ann.clone(), ["one", "two", "three", "/topic whales"].map(str::to_owned));
    let piped = |words: &[&str], input: &[u8]| ann.clone().options(["--linger", "0"]).options(words).run(input);
    for (command, plain, released) in [
        ("usage", "ann [3 messages]", "ann [5 entries]"),
        ("rooms", "3 messages, 0 online", "3 messages, 0 peers"),
        ("verify", "all messages are intact", "5 of 5 entries valid"),
    ] {
        let mut terminal = Terminal::start(ann.clone().options(["--linger", "0", command]), SIZE);
        terminal.wait_text(plain);
        assert_eq!(terminal.wait_exit(), Some(0));
        let finished = piped(&[command], b"");
        assert!(finished.stdout.concat().contains(released), "{finished:?}");
    }
    let lines = piped(&[], b"/fingerprint\n/help\n").stdout.concat();
    assert!(lines.contains("lobby: 5 entries") && lines.contains("let a held stranger"), "{lines}");
    let file = ann.profile_dir().with_extension("bundle");
    let exported = piped(&["export", "lobby", "-o", file.to_str().unwrap()], b"");
    assert!(exported.stderr.concat().contains("3 messages written"), "{exported:?}");
    let chat = sit(ann, SIZE);
    enter(&chat, "/fingerprint");
    chat.wait_text("lobby: 3 messages");
}
