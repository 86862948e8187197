//! Code arrives, is shown and is copied as it was written.

use distchat_tests::{
    Key, Machine,
    helpers::{
        command::texts,
        screen::{enter, sit, wait_texts, write_down},
        wait::eventually,
    },
};

const SMALL: (u16, u16) = (80, 24);

#[test]
fn pasted_lines_are_not_rewritten_and_are_copied_with_their_tabs() {
    let code = "//go:build linux\n\tlimit :100: x";
    let launch = Machine::loopback().chat("al").room("general");
    let al = sit(launch.clone(), SMALL);
    al.paste(code);
    al.key(Key::Enter);
    eventually("the code is posted", || texts(&launch, "general") == [code]);

    al.wait_text("│ //go:build linux");
    al.key(Key::Alt('l'));
    let copied = "al:\r\n//go:build linux\r\n\tlimit :100: x\r\n";
    eventually("the code is shown as it is", || String::from_utf8_lossy(&al.raw()).contains(copied));
}

#[test]
fn traceback_gets_the_width_of_a_small_screen() {
    let frame = r#"  File "/srv/application/handlers/orders.py", line 118, in post"#;
    let traceback = format!("Traceback:\n{}KeyError: 'total'", format!("{frame}\n").repeat(7));
    let al = sit(Machine::loopback().chat("al").room("general"), SMALL);
    al.paste(&traceback);
    al.key(Key::Enter);
    let screen = wait_texts(&al, &[" al │ Traceback:", "│ KeyError: 'total'"]);
    let (name_column, _) = screen.find("al │ Traceback").unwrap();
    assert!(name_column < 22, "{screen}");

    al.paste(&format!("```\n{traceback}\n```"));
    al.key(Key::Enter);
    wait_texts(&al, &[&format!("┆ {frame}"), "┆ KeyError: 'total'"]);
}

#[test]
fn search_shows_its_match_in_a_long_message() {
    let launch = Machine::loopback().chat("al").room("general");
    write_down(launch.clone(), ["hello".to_owned()]);
    let al = sit(launch, SMALL);
    al.paste(&format!("{}the needle\n{}", "hay\n".repeat(60), "hay\n".repeat(60)));
    al.key(Key::Enter);
    al.wait_text("… more");
    crate::chat::inbox::search(&al, "needle");
    al.key(Key::Enter);
    al.wait_text("│ the needle");
    enter(&al, "found");
    al.wait_text("│ found");
}
