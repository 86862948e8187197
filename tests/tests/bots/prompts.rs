//! A script that passes for a person does not hang at a question.

use std::fs;

use distchat_tests::{
    Key, Machine, Terminal,
    helpers::{
        command::{attempt, run, texts},
        files::user_file,
        private::private_room,
        screen::enter,
        shell::{EXEC, start_as_job},
    },
};

/// The ways in which a script gives a command a process group of its own. Each runs in an interactive shell.
const SCRIPTS: [(&str, &str); 4] = [
    ("exec", EXEC),
    ("monitor", r#"sh -c 'set -m; "$@"; exit $?' sh "$@""#),
    ("function", r#"deploy() { "$@"; }; deploy "$@""#),
    ("background", r#""$@" & wait $!"#),
];

#[test]
fn line_mode_prints_its_address_for_a_script_on_a_terminal_but_not_for_a_person() {
    let ann = Machine::loopback().chat("ann").plain().room("general").env("TERM", "dumb");
    // The program leads the terminal's session, as under `docker run -t`.
    Terminal::start(ann.clone(), (300, 30)).wait_text("listening on");

    let typed = start_as_job(&Machine::loopback().chat("bob"), r#"TERM=dumb "$@""#, &["--room", "general"]);
    enter(&typed, "hello");
    let screen = typed.wait_text("<bob> hello");
    assert!(!screen.contains("listening on"), "{screen}");
}

#[test]
fn forced_backup_asks_nothing() {
    let machine = Machine::loopback();
    let ann = machine.chat("ann");
    run(&ann, &["send", "general", "hello", "--linger", "0"]);
    for (name, script) in SCRIPTS {
        let path = user_file(&machine, name, b"no backup");
        let screen = start_as_job(&ann, script, &["backup", path.to_str().unwrap(), "--force"]).wait_text("code 0");
        assert!(!screen.contains("[y/N]"), "{screen}");
        assert_ne!(fs::read(path).unwrap(), b"no backup");
    }
}

#[test]
#[ignore = "slow"]
fn unanswered_question_gives_up_and_sends_nothing() {
    let with_private_room = || {
        let ann = Machine::loopback().chat("ann");
        private_room(&ann, "team");
        ann
    };
    let hesitant = with_private_room();
    let slow = start_as_job(&hesitant, EXEC, &["send", "team", "hi"]);
    slow.wait_text("[y/N] (after 10 seconds without a key, nothing is sent)");
    slow.type_text("y");

    let sending = SCRIPTS.map(|(name, script)| {
        let ann = with_private_room();
        let terminal = start_as_job(&ann, script, &["send", "team", "hi"]);
        (name, ann, terminal)
    });
    let reading = with_private_room();
    let from_stdin = start_as_job(&reading, EXEC, &["send", "team"]);
    let restoring = with_private_room();
    let backup = restoring.profile_dir().with_extension("backup");
    run(&restoring, &["backup", backup.to_str().unwrap()]);
    let restore = start_as_job(&restoring, EXEC, &["restore", backup.to_str().unwrap()]);

    for (name, ann, terminal) in sending {
        let screen = terminal.wait_text("code 2");
        let has_given_up = screen.contains("no key was pressed for 10 seconds, so nothing is sent");
        assert_eq!(has_given_up, name != "background", "{name}: {screen}");
        assert_eq!(attempt(&ann, &["history", "team"]).code, Some(8));
    }
    assert!(restore.wait_text("code 2").contains("so nothing is changed"));
    assert!(from_stdin.wait_text("code 2").contains("no key was pressed"));

    // This one was asked first, and its key has stopped the clock.
    slow.wait_text("type the answer again");
    slow.key(Key::Backspace);
    slow.key(Key::Enter);
    let declined = slow.wait_text("code 2");
    assert!(declined.contains("nothing was sent"), "{declined}");
}

#[test]
fn waiting_input_answers_no_doubt() {
    let ann = Machine::loopback().chat("ann");
    private_room(&ann, "team");
    let typed_ahead = |command: &[&str], input: &[u8]| {
        // The command starts only once the input is there.
        let terminal = start_as_job(&ann, r#"read first; "$@""#, command);
        terminal.send_bytes(&[b"\r", input].concat());
        terminal
    };
    typed_ahead(&["send", "team", "secret"], b"\r").wait_text("code 2");
    typed_ahead(&["send", "team"], b"y\r\x04").wait_text("code 2");
    typed_ahead(&["send", "team", "--yes"], b"fed\r\x04").wait_text("code 0");
    assert_eq!(texts(&ann, "team"), ["fed"]);

    run(&ann, &["team", "create", "acme", "--linger", "0"]);
    typed_ahead(&["team", "leave", "acme"], b"y\r").wait_text("code 0");
}
