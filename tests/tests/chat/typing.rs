//! The input: where the cursor is, what keys do, several lines, and pastes.

use distchat_tests::{
    Chat, Key, Machine, Modifier, Terminal,
    helpers::screen::{ROWS, SIZE, enter, sit, typed, wait_typed},
};

const ALT_ENTER: Key = Key::With(Modifier::Alt, &Key::Enter);

fn alone() -> Terminal {
    sit(Machine::loopback().chat("ann").options(["--memory"]), SIZE)
}

/// Ann at a terminal, and Bob, who receives what she says.
fn pair() -> (Terminal, Chat) {
    let machine = Machine::loopback();
    let ann = sit(machine.chat("ann").options(["--memory"]), SIZE);
    let bob = machine.chat("bob").options(["--memory"]).start();
    bob.wait_peers(1);
    (ann, bob)
}

#[track_caller]
fn wait_column(ann: &Terminal, column: u16) {
    ann.wait(&format!("the cursor in column {column}"), |screen| screen.cursor() == (column, ROWS - 1));
}

#[test]
fn the_cursor_is_where_the_next_character_goes() {
    let ann = alone();
    let start = 2;
    wait_column(&ann, start);
    // Each text with the columns that it takes: wide characters, a combined accent, and an emoji of three code points,
    // whose widths this terminal adds up.
    let mut column = start;
    for (text, columns) in [("日本語", 6), ("e\u{301}", 1), ("🙂", 2), ("a", 1), ("👩\u{200d}💻", 4)] {
        ann.type_text(text);
        column += columns;
        wait_column(&ann, column);
    }
    // Each of them is one step for the cursor.
    for columns in [4, 1, 2, 1, 2, 2, 2] {
        ann.key(Key::Left);
        column -= columns;
        wait_column(&ann, column);
    }
    assert_eq!(column, start);
    ann.key(Key::End);
    wait_column(&ann, start + 14);
    for columns in [14, 10, 9, 7, 6] {
        wait_column(&ann, start + columns);
        ann.key(Key::Backspace);
    }
    wait_column(&ann, start + 4);
    ann.key(Key::Enter);
    ann.wait_text("│ 日本 ");
}

#[test]
fn text_typed_before_the_room_opens_goes_to_it() {
    let ann = Terminal::start(Machine::loopback().chat("ann").room("general"), SIZE);
    // The program has not even drawn anything yet.
    ann.type_text("hello");
    wait_typed(&ann, "hello");
    ann.key(Key::Enter);
    ann.wait_text("│ hello");
}

#[test]
fn a_long_line_goes_on_in_the_next_row() {
    let ann = alone();
    ann.type_text(&"日".repeat(50));
    // 39 of them fit into 78 columns.
    let screen = ann.wait("the cursor in the second row", |screen| screen.cursor() == (2 + 22, ROWS - 1));
    assert_eq!(screen.row(ROWS - 2), format!("› {}", "日".repeat(39)), "{screen}");
}

#[test]
fn typed_text_can_be_edited_and_recalled() {
    let ann = alone();
    ann.type_text("hello big world");
    for (key, expect) in [
        (Key::Ctrl('w'), "hello big"),
        (Key::Ctrl('u'), ""),
        (Key::Ctrl('z'), "hello big"),
        (Key::Ctrl('z'), "hello big world"),
        (Key::Ctrl('a'), "hello big world"),
        (Key::Delete, "ello big world"),
        (Key::Char('j'), "jello big world"),
        (Key::Alt('f'), "jello big world"),
        (Key::Ctrl('k'), "jello"),
        // Ctrl-C does not leave while there is text to lose.
        (Key::Ctrl('c'), ""),
        (Key::Ctrl('z'), "jello"),
    ] {
        ann.key(key);
        wait_typed(&ann, expect);
    }
    ann.key(Key::Enter);
    ann.wait("it said, and the line empty", |screen| screen.contains("│ jello") && typed(screen).is_empty());
}

#[test]
fn a_message_can_have_several_lines() {
    let (ann, bob) = pair();
    ann.type_text("one");
    ann.key(ALT_ENTER);
    ann.type_text("two");
    ann.key(Key::Ctrl('j'));
    ann.type_text("three");
    ann.wait("three rows", |screen| screen.rows().ends_with(&["› one", "  two", "  three"].map(str::to_owned)));
    ann.key(Key::Enter);
    bob.wait_text("one\ntwo\nthree");
    ann.wait("it said", |screen| screen.contains("│ three") && typed(screen).is_empty());
}

#[test]
fn pasted_lines_are_one_message() {
    let (ann, bob) = pair();
    ann.paste("first\nsecond");
    ann.wait("both lines", |screen| screen.rows().ends_with(&["› first", "  second"].map(str::to_owned)));
    ann.key(Key::Enter);
    bob.wait_text("first\nsecond");
    let long: Vec<_> = (1..=10).map(|line| format!("pasted {line}")).collect();
    let long = long.join("\n");
    ann.wait("the line empty", |screen| typed(screen).is_empty());
    ann.paste(&long);
    ann.wait("the last of them", |screen| screen.contains("10 lines are pasted") && typed(screen) == "pasted 10");
    ann.key(Key::Enter);
    bob.wait_text(&long);
}

#[test]
fn a_paste_of_many_characters_arrives_whole() {
    let (ann, bob) = pair();
    let words: Vec<_> = (0..1000).map(|word| format!("{word:04}")).collect();
    let text = words.join(" ");
    ann.paste(&text);
    ann.wait("its end", |screen| typed(screen).ends_with("0999"));
    ann.key(Key::Enter);
    bob.wait_text(&text);
}

#[test]
fn names_and_commands_are_completed() {
    let (ann, bob) = pair();
    bob.say("hello");
    ann.wait_text("bob │ hello");
    ann.type_text("bo");
    ann.key(Key::Tab);
    enter(&ann, "hi");
    bob.wait_text("bob: hi");
    ann.type_text("/fing");
    ann.key(Key::Tab);
    wait_typed(&ann, "/fingerprint");
}
