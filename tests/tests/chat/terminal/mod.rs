//! The program on a terminal. What is typed and said is on the screen, nothing that is said affects the terminal, and
//! the terminal is restored. The layout of the screen is not tested here.

mod code;
mod keyboards;

use std::fs::File;

use distchat_tests::{
    Chat, Color, Key, Machine, PATIENCE, Signal, Terminal,
    helpers::{
        screen::{COLUMNS, ROWS, SIZE, enter},
        socket::RawSocket,
    },
    is_message, skip,
    tame::{Allowed, assert_tame},
};
use rustix::{
    process::{Pid, test_kill_process},
    termios::{Action, tcflow},
};
use unicode_properties::{GeneralCategory, UnicodeGeneralCategory};

/// The longest message, in bytes.
const MAX_MESSAGE_BYTES: usize = 16_384;

/// Starts a chat on a terminal, and waits until it shows the room.
fn start(machine: &Machine, size: (u16, u16)) -> Terminal {
    let ann = Terminal::start(machine.chat("ann").options(["--memory"]), size);
    // The kernel would echo what is typed earlier.
    ann.wait("the room's name", |screen| screen.contains("lobby"));
    ann
}

fn is_gone(pid: u32) -> bool {
    let pid = Pid::from_raw(pid.try_into().unwrap()).unwrap();
    test_kill_process(pid).is_err()
}

#[test]
#[ignore = "slow"]
fn typed_text_appears_and_ctrl_d_exits() {
    let mut ann = start(&Machine::loopback(), SIZE);
    enter(&ann, "a first line, with 日本語 in it");
    ann.wait_text("a first line, with 日本語 in it");
    ann.resize(100, 30);
    enter(&ann, "a line on a larger screen");
    ann.wait("both lines", |screen| screen.contains("a first line") && screen.contains("on a larger screen"));
    ann.resize(60, 12);
    enter(&ann, "a line on a smaller screen");
    ann.wait_text("a line on a smaller screen");
    ann.key(Key::Ctrl('d'));
    assert_eq!(ann.wait_exit(), Some(0), "{}", ann.screen());
    ann.assert_restored();
    assert_tame(&ann.raw(), &Allowed::default());
}

#[test]
fn post_appears_on_both_terminals() {
    let machine = Machine::loopback();
    let ann = start(&machine, SIZE);
    let bob = machine.chat("bob").start();
    bob.wait_peers(1);
    enter(&ann, "hello from a terminal");
    bob.wait_text("hello from a terminal");
    bob.say("hello from a pipe");
    ann.wait_text("hello from a pipe");
}

#[test]
fn a_signal_gives_the_terminal_back() {
    for signal in [Signal::TERM, Signal::INT, Signal::QUIT, Signal::HUP] {
        let mut ann = start(&Machine::loopback(), SIZE);
        ann.signal(signal);
        assert_eq!(ann.wait_exit(), Some(0), "{signal:?}: {}", ann.screen());
        ann.assert_restored();
    }
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "skipped: needs Linux")]
fn a_terminal_that_takes_nothing_does_not_keep_the_program() {
    let mut ann = start(&Machine::loopback(), SIZE);
    let terminal = File::options().write(true).open(format!("/proc/{}/fd/1", ann.pid())).unwrap();
    tcflow(&terminal, Action::OOff).unwrap();
    drop(terminal);
    ann.type_text("a key, and a frame that is never taken");
    ann.signal(Signal::TERM);
    assert_eq!(ann.wait_exit(), Some(0));
}

#[test]
fn a_closed_window_ends_the_program() {
    let mut ann = start(&Machine::loopback(), SIZE);
    let pid = ann.pid();
    ann.hang_up();
    ann.wait_exit();
    assert!(is_gone(pid));
}

#[test]
fn a_terminal_leaves_nothing_behind() {
    let ann = start(&Machine::loopback(), SIZE);
    let pid = ann.pid();
    assert!(!is_gone(pid));
    drop(ann);
    assert!(is_gone(pid));
}

#[test]
fn every_key_is_answered_on_the_screen() {
    let ann = start(&Machine::loopback(), SIZE);
    assert_eq!(ann.echo_times(30).len(), 30);
    ann.wait_text("abcdefghijklmnopqrstuvwxyzabcd");
}

#[test]
fn without_colours_there_are_none() {
    let machine = Machine::loopback();
    let ann = Terminal::start(machine.chat("ann").options(["--memory"]).env("NO_COLOR", "1"), SIZE);
    ann.wait_text("lobby");
    enter(&ann, "in black and white");
    let screen = ann.wait_text("│ in black and white");
    for row in 0..ROWS {
        for column in 0..COLUMNS {
            let cell = screen.cell(column, row);
            assert_eq!(cell.fgcolor(), Color::Default, "row {row} of {screen}");
            assert_eq!(cell.bgcolor(), Color::Default, "row {row} of {screen}");
        }
    }
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "skipped: needs Linux")]
fn terminals_meet_on_a_lan() {
    let Some(lan) = skip::lan_or_skip(2) else { return };
    let terminals = [0, 1].map(|host| start(lan.host(host), SIZE));
    enter(&terminals[0], "is anybody here?");
    terminals[1].wait_text("is anybody here?");
}

#[test]
#[ignore = "slow"]
fn hostile_messages_do_not_affect_the_terminal() {
    let machine = Machine::loopback();
    let mut ann = start(&machine, (120, 60));
    let bob = machine.chat("bob").start();
    bob.wait_peers(1);
    for (number, line) in hostile().iter().enumerate() {
        assert!(line.len() <= MAX_MESSAGE_BYTES, "it would be refused");
        say_unchanged(&bob, line);
        // The line has arrived once a later one has.
        let after = format!("after number {number}.");
        bob.say(&after);
        ann.wait_text(&after);
        // Such a nick may be refused or escaped, which does not matter here.
        let nick: String = line.chars().take(20).collect();
        bob.send(&format!("/nick {nick}"));
    }
    // This draws everything again.
    ann.resize(100, 50);
    enter(&ann, "that was all");
    ann.wait_text("that was all");
    ann.key(Key::Ctrl('d'));
    assert_eq!(ann.wait_exit(), Some(0), "{}", ann.screen());
    ann.assert_restored();
    assert_tame(&ann.raw(), &Allowed::default());
}

/// Says a line and waits until it is stored unchanged. Otherwise the test might not test what it is meant to.
fn say_unchanged(chat: &Chat, line: &str) {
    let mark = chat.mark();
    // Stdin refuses a NUL, but a peer can send one.
    let (mut socket, _) = RawSocket::attach(chat.launch());
    socket.ask(serde_json::json!({"id": 1, "do": "say", "room": "lobby", "text": line}));
    chat.wait_from(mark, "the hostile line, unchanged", PATIENCE, |event| is_message(event, line));
}

/// Returns a line that has each of these characters between visible letters.
fn between_letters(characters: impl Iterator<Item = char>) -> String {
    let mut line = "start".to_owned();
    for character in characters {
        line.push(character);
        line.push('x');
    }
    line
}

/// Returns lines that would control a terminal if they reached it.
fn hostile() -> Vec<String> {
    // A line feed ends a line, so it cannot be in one.
    let controls = (0..0xa0).filter_map(char::from_u32).filter(|c| c.is_control() && *c != '\n');
    let invisible = (0..=0x10_ffff)
        .filter_map(char::from_u32)
        .filter(|c| c.general_category() == GeneralCategory::Format || matches!(c, '\u{2028}' | '\u{2029}'));
    let sequences = [
        "\x1b]52;c;aGFja2Vk\x07",
        "\x1b]52;c;aGFja2Vk\x1b\\",
        "\x1b]0;owned\x07",
        "\x1b]8;;http://example.com\x1b\\link",
        "\x1bP+q544e\x1b\\",
        "\x1b_Gi=1,a=q;AAAA\x1b\\",
        "\x1b[6n\x1b[c\x1b[21t",
        "\x1b[?1049h\x1b[2J\x1b[3J\x1b[?7l",
        "\x1b[31;5mred",
        "\x1b(0\x1b#8\x1bc",
        "\u{9b}2J\u{9d}0;owned\u{9c}",
        "\u{202e}desrever\u{2066}\u{200b}",
        "👩\u{200d}\u{200d}👩\u{200d}",
    ];
    let mut lines = vec![between_letters(controls), between_letters(invisible)];
    lines.extend(sequences.map(|sequence| format!("start {sequence} end")));
    lines.push(format!("e{}", "\u{301}".repeat((MAX_MESSAGE_BYTES - 1) / 2)));
    lines.push("\u{1f468}\u{200d}".repeat(MAX_MESSAGE_BYTES / 7));
    lines
}
