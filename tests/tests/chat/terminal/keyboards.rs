//! Terminals that send keys in their own way, slowly or incompletely, and job control.

use std::time::{Duration, Instant};

use distchat_tests::{
    Key, Machine, Signal, Terminal,
    helpers::screen::{SIZE, enter, sit, wait_gone, wait_room, wait_texts, wait_typed},
};
use rustix::process::{Pid, kill_process};

fn two_rooms(machine: &Machine) -> Terminal {
    let ann = sit(machine.chat("ann").room("first").room("second").options(["--memory"]), SIZE);
    ann.wait_text("2 second");
    ann
}

/// Sends a sequence with a pause after its escape. Returns false if a busy machine has made the pause much longer.
fn send_split(terminal: &Terminal, after_escape: &[u8]) -> bool {
    let begun = Instant::now();
    terminal.send_bytes(b"\x1b");
    std::thread::sleep(Duration::from_millis(20));
    terminal.send_bytes(after_escape);
    begun.elapsed() < Duration::from_millis(90)
}

#[test]
fn sequence_that_is_split_after_its_escape_is_one_key() {
    let machine = Machine::loopback();
    let ann = loop {
        let ann = sit(machine.chat("ann").options(["--memory"]), SIZE);
        ann.type_text("ac");
        let was_in_time = send_split(&ann, b"[Db") && send_split(&ann, b"[200~\rd\r\re\x1b[201~");
        if was_in_time {
            break ann;
        }
    };
    let screen = ann.wait("the paste", |screen| screen.row(23).trim() == "ec");
    assert_eq!(screen.row(20), "› ab");
    assert!(screen.contains("nobody has said anything"), "{screen}");
}

#[test]
fn bare_escape_is_the_key() {
    let ann = two_rooms(&Machine::loopback());
    ann.key(Key::F(1));
    ann.wait_text("─ help ─");
    ann.send_bytes(b"\x1b");
    wait_gone(&ann, "─ help ─");
}

#[test]
fn keyboard_recovers_from_a_paste_without_an_end() {
    let mut ann = two_rooms(&Machine::loopback());
    ann.send_bytes(b"\x1b[200~half a paste");
    wait_typed(&ann, "half a paste");
    ann.key(Key::Ctrl('c'));
    wait_typed(&ann, "");
    ann.key(Key::Ctrl('c'));
    assert_eq!(ann.wait_exit(), Some(0));
}

#[test]
fn alt_works_in_putty_and_rxvt_and_has_a_substitute() {
    let ann = two_rooms(&Machine::loopback());
    ann.send_bytes(b"\x1b\x1b[B");
    wait_room(&ann, "second");
    ann.key(Key::Ctrl('x'));
    ann.type_text("1");
    wait_room(&ann, "first");
    // This is Ctrl-End in rxvt, and Shift-Home.
    ann.send_bytes(b"b\x1b[8^\x1b[7$a");
    wait_typed(&ann, "ab");
}

#[test]
fn xterm_is_asked_to_send_alt_as_an_escape_until_the_end() {
    let launch = Machine::loopback().chat("ann").options(["--memory"]).env("XTERM_VERSION", "XTerm(390)");
    let mut ann = sit(launch, SIZE);
    ann.key(Key::Ctrl('d'));
    assert_eq!(ann.wait_exit(), Some(0));
    let written = String::from_utf8_lossy(&ann.raw()).into_owned();
    let (_, after_setting) = written.split_once("\x1b[?1036s\x1b[?1036h").unwrap();
    assert!(after_setting.contains("\x1b[?1036r"));
}

#[test]
fn first_page_of_the_help_has_what_a_new_user_needs() {
    let ann = two_rooms(&Machine::loopback());
    ann.key(Key::F(1));
    wait_texts(&ann, &["/nick", "/quit", "Esc ", "F4 ", "Alt-M", "Ctrl-X", "Option as Meta"]);
}

#[test]
fn stopped_chat_gives_the_terminal_to_the_shell_and_takes_it_again() {
    let machine = Machine::loopback();
    let launch = machine.chat("ann");
    let pid_file = machine.directory().join("pid");
    let script = r#"sh -c 'echo $$ >"$0"; exec distchat --memory' "$0"
        for round in 1 2; do echo "stopped $round"; read line; fg; done"#;
    let mut shell = launch.shell("/bin/sh");
    shell.args(["-mc", script]).arg(&pid_file);
    let mut ann = Terminal::run(launch, shell, SIZE);
    wait_room(&ann, "lobby");
    enter(&ann, "before");
    ann.wait_text("│ before");
    let pid = Pid::from_raw(std::fs::read_to_string(&pid_file).unwrap().trim().parse().unwrap()).unwrap();

    kill_process(pid, Signal::TSTP).unwrap();
    ann.wait_text("stopped 1");
    ann.assert_restored();
    ann.key(Key::Enter);
    ann.wait("the chat again", |screen| screen.contains("│ before") && screen.alternate() && screen.mouse());

    // No program can react to this signal before it is continued.
    kill_process(pid, Signal::STOP).unwrap();
    ann.wait_text("stopped 2");
    ann.send_bytes(b"\n");
    ann.wait("a clean screen", |screen| screen.contains("│ before") && !screen.contains("stopped"));
    enter(&ann, "after");
    ann.wait_text("│ after");
    ann.key(Key::Ctrl('c'));
    assert_eq!(ann.wait_exit(), Some(0));
    ann.assert_restored();
}
