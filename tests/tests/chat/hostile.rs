//! Text that is meant to do harm, everywhere a peer can put text. None of it may reach the terminal unescaped.

use distchat_tests::{
    Chat, Key, Machine, Modifier, PATIENCE, Screen, Terminal,
    helpers::screen::{enter, sit, stop, transcript, wait_company, wait_gone},
    is_message,
    tame::{Allowed, assert_tame},
};
use unicode_properties::{GeneralCategory, GeneralCategoryGroup, UnicodeGeneralCategory};

/// The longest message, in bytes.
const MAX_MESSAGE_BYTES: usize = 16_384;
/// How many combining marks one character may have on the screen.
const MAX_MARKS: usize = 6;

/// Returns texts with all of these characters, each with something visible on both sides.
fn texts_with(characters: impl Iterator<Item = char>) -> Vec<String> {
    /// As many as a name can hold, so that each text can be a name.
    const PER_TEXT: usize = 12;

    let characters: Vec<char> = characters.collect();
    let mut texts = Vec::new();
    for chunk in characters.chunks(PER_TEXT) {
        let mut text = "x".to_owned();
        for character in chunk {
            text.push(*character);
            text.push('y');
        }
        texts.push(text);
    }
    texts
}

/// Returns texts that would control a terminal, hide, or change the order of the text around them.
fn hostile() -> Vec<String> {
    // A line feed ends a line, so it cannot be in one.
    let controls = (0..0xa0).filter_map(char::from_u32).filter(|c| c.is_control() && *c != '\n');
    let invisible = (0..=0x10_ffff)
        .filter_map(char::from_u32)
        .filter(|c| c.general_category() == GeneralCategory::Format || matches!(c, '\u{2028}' | '\u{2029}'));
    let mut all = texts_with(controls.chain(invisible));
    let sequences = [
        "\x1b]52;c;aGFja2Vk\x07",
        "\x1b]52;c;aGFja2Vk\x1b\\",
        "\u{9d}52;c;aGFja2Vk\u{9c}",
        "\x1b]0;owned\x07",
        "\x1bP+q544e\x1b\\",
        "\x1b[6n\x1b[c\x1b[21t",
        "\x1b[?1049h\x1b[2J\x1b[3J",
        "\u{9b}2J",
        "\u{202e}desrever\u{2066}",
    ];
    all.extend(sequences.map(|sequence| format!("x{sequence}y")));
    all
}

/// Ann at a terminal, who has said something, and Bob, who has received it.
fn pair() -> (Terminal, Chat) {
    let machine = Machine::loopback();
    let ann = sit(machine.chat("ann").options(["--memory"]), (120, 50));
    let bob = machine.chat("bob").options(["--memory"]).start();
    wait_company(&ann);
    enter(&ann, "hello");
    bob.wait_text("hello");
    (ann, bob)
}

/// Lets Bob say this after everything else, and waits until Ann sees it.
fn wait_after(ann: &Terminal, bob: &Chat, text: &str) {
    bob.say_and_wait(text);
    ann.wait_text(text);
}

/// Scrolls through everything that was said, from the newest message up.
fn look_at_all(ann: &Terminal) {
    loop {
        let before = transcript(&ann.screen());
        ann.key(Key::PageUp);
        // The date stands above the first message, so there is nothing above it.
        let screen = ann.wait("an older page, or the start", |screen| {
            transcript(screen) != before || before.iter().any(|row| row.contains("day, "))
        });
        if screen.contains("day, ") {
            return;
        }
    }
}

fn stop_and_check_output(ann: &mut Terminal) {
    check_marks(&ann.screen());
    stop(ann);
    let raw = ann.raw();
    assert_tame(&raw, &Allowed::default());
    let text = String::from_utf8(raw).expect("a terminal is sent text");
    let mut marks = 0;
    for (place, c) in text.char_indices() {
        marks = if c.general_category_group() == GeneralCategoryGroup::Mark { marks + 1 } else { 0 };
        assert!(marks <= MAX_MARKS, "a heap of marks at byte {place}");
    }
}

fn check_marks(screen: &Screen) {
    let (columns, rows) = screen.size();
    for row in 0..rows {
        for column in 0..columns {
            let held = screen.cell(column, row).contents().chars().count();
            assert!(held <= 1 + MAX_MARKS, "{held} characters in column {column} of row {row}: {screen}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn names_topics_and_reactions_do_nothing_to_the_terminal() {
    let (mut ann, bob) = pair();
    for text in hostile() {
        bob.send(&format!("/nick {text}"));
        bob.send(&format!("/topic {text}"));
        bob.send(&format!("/react {text}"));
        bob.send(&format!("/me {text}"));
        bob.say(&text);
    }
    wait_after(&ann, &bob, "that was all of it");
    // Names are also shown in the list of members, and notices in a list of their own.
    enter(&ann, "/who");
    ann.wait("the list", |screen| screen.contains("┌─") && screen.contains("message"));
    check_marks(&ann.screen());
    ann.key(Key::Escape);
    wait_gone(&ann, "┌─");
    enter(&ann, "/topic");
    ann.wait_text("topic of lobby: ");
    ann.key(Key::F(3));
    ann.wait_text("─ notices ─");
    ann.key(Key::Escape);
    wait_gone(&ann, "─ notices ─");
    look_at_all(&ann);
    stop_and_check_output(&mut ann);
}

#[test]
fn hostile_paste_is_escaped_in_error_notices() {
    let (mut ann, _bob) = pair();
    for text in hostile() {
        // An escape would end a paste, so terminals remove it. A carriage return would end the line.
        let text = text.replace(['\x1b', '\r'], "");
        ann.paste(&format!("/history {text}"));
        ann.key(Key::Enter);
    }
    enter(&ann, "/nonsense");
    ann.wait_text("there is no command /nonsense");
    ann.key(Key::F(3));
    ann.wait_text("─ notices ─");
    stop_and_check_output(&mut ann);
}

/// Returns `base`, followed by these marks again and again, up to the length of the longest message.
fn heap_of_marks(base: &str, marks: &[char]) -> String {
    let mut text = base.to_owned();
    for mark in marks.iter().cycle() {
        if text.len() + mark.len_utf8() > MAX_MESSAGE_BYTES {
            break;
        }
        text.push(*mark);
    }
    text
}

#[test]
#[ignore = "slow"]
fn a_megabyte_of_marks_is_a_few_on_the_screen() {
    let (mut ann, bob) = pair();
    let is_mark = |c: &char| c.general_category_group() == GeneralCategoryGroup::Mark;
    let all: Vec<char> = (0..=0x10_ffff).filter_map(char::from_u32).filter(is_mark).collect();
    // All marks one after another, one mark again and again, and other sequences that count as one character.
    let heaps = [
        heap_of_marks("e", &all),
        heap_of_marks("e\u{301}", &['\u{301}']),
        heap_of_marks("ক", &['\u{9be}']),
        heap_of_marks("ka", &['\u{20dd}', '\u{489}']),
        heap_of_marks("k", &['\u{1f3fb}']),
        heap_of_marks("क", &['\u{94d}', 'क']),
    ];
    for heap in heaps.iter().cycle().take(64) {
        let mark = bob.mark();
        bob.say(heap);
        bob.wait_from(mark, "the heap, as it is", PATIENCE, |event| is_message(event, heap));
    }
    wait_after(&ann, &bob, "that was all of it");
    check_marks(&ann.screen());
    look_at_all(&ann);
    ann.key(Key::With(Modifier::Ctrl, &Key::End));
    ann.wait_text("that was all of it");
    let nick = format!("e{}", "\u{301}".repeat(31));
    bob.send(&format!("/nick {nick}"));
    wait_after(&ann, &bob, "under a heap");
    stop_and_check_output(&mut ann);
}
