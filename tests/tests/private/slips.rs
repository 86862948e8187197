//! One table of slips, against every front end. A person is asked, a script is refused, and nothing is sent.

use distchat_tests::{
    Key, Launch, Machine,
    helpers::{
        chats::pair,
        command::{assert_has, attempt, first_of_kind, run, run_plain, texts},
        page::open_page,
        private::create_private_team,
        relay::LocalRelay,
        screen::{WIDE, cancel, enter, line_mode, sit, wait_posted, wait_room, wait_typed},
        shell::start_as_job,
        wait::{greet, wait_event},
    },
};

use super::with_typo;

const PUBLIC: &str = "general";
/// Bob has moved on from this room.
const OLD: &str = "p/team";
/// A public room that is named like [`OLD`].
const NAMESAKE: &str = "team";

struct Slip {
    /// The current room of a chat.
    room: &'static str,
    /// What is typed there.
    line: String,
    /// The same in a shell: the room and the text for `send`.
    send: (&'static str, String),
    /// A part of what a chat asks.
    question: &'static str,
    /// A part of what a script is told, and a person in a shell.
    doubt: &'static str,
}

fn text(room: &'static str, line: String, question: &'static str, doubt: &'static str) -> Slip {
    Slip { room, send: (room, line.clone()), line, question, doubt }
}

/// Returns Ann's profile, and the slips that she makes.
fn slips(machine: &Machine) -> (Launch, Vec<Slip>) {
    let (mut ann, mut bob) = pair(machine, &[PUBLIC]);
    greet(&[&ann, &bob]);
    let invitation = create_private_team(&[&ann, &bob]);
    greet(&[&ann, &bob]);
    bob.ask("/move team yes", "moved");
    wait_event(&ann, "moved_on");
    run(bob.launch(), &["team", "create", "acme"]);
    let to_team = first_of_kind(&run(bob.launch(), &["team", "invite", "acme"]), "team_invitation");
    let to_team = to_team["invitation"].as_str().unwrap().to_owned();
    ann.stop();
    bob.stop();
    let relay_address = LocalRelay::start().address.clone();
    let link_code = format!("link{}", "-01ab".repeat(9));

    let slips = vec![
        text(PUBLIC, format!("join {invitation}"), "This is the invitation to", "an invitation"),
        text(PUBLIC, with_typo(&invitation), "or one with a typo", "an invitation"),
        text(PUBLIC, to_team, "an invitation to the team acme", "an invitation"),
        text(PUBLIC, relay_address, "a relay's secret address", "a relay's address"),
        text(PUBLIC, link_code, "the code that links a device", "the code that links a device"),
        text(PUBLIC, "/dm/bob between us".to_owned(), "This is not a command", "is not a command"),
        text(OLD, "still here?".to_owned(), "to a new room", "to a new room"),
        Slip {
            room: PUBLIC,
            line: format!("/join {NAMESAKE}"),
            send: (NAMESAKE, "between us".to_owned()),
            question: "team is a public room",
            doubt: "team is a public room",
        },
    ];
    (ann.launch().clone().options(["--linger", "0"]), slips)
}

#[track_caller]
fn assert_nothing_sent(ann: &Launch, slips: &[Slip]) {
    let sent = [texts(ann, PUBLIC), texts(ann, OLD)].concat();
    for slip in slips {
        assert!(!sent.contains(&slip.line), "{} was sent", slip.line);
    }
    assert!(attempt(ann, &["history", NAMESAKE]).stdout.iter().all(|line| !line.contains("between us")));
}

#[test]
fn terminal_chat_asks() {
    let (ann, slips) = slips(&Machine::loopback());
    let chat = sit(ann.clone(), WIDE);
    for slip in &slips {
        enter(&chat, &format!("/join {}", slip.room));
        wait_room(&chat, slip.room);
        enter(&chat, &slip.line);
        cancel(&chat, slip.question);
        chat.key(Key::Ctrl('u'));
        wait_typed(&chat, "");
    }
    enter(&chat, "/join general");
    enter(&chat, "the end");
    wait_posted(&chat, "the end");
    assert_nothing_sent(&ann, &slips);
}

#[test]
fn line_mode_holds_a_typed_line_back() {
    let (ann, slips) = slips(&Machine::loopback());
    let chat = line_mode(ann.clone());
    for (index, slip) in slips.iter().enumerate() {
        enter(&chat, &format!("/join {}", slip.room));
        enter(&chat, &slip.line);
        let refusal = format!("line {} was not sent", 2 * index + 2);
        chat.wait("the refusal", |screen| {
            screen.rows().iter().any(|row| row.contains(&refusal) && row.contains(slip.question))
        });
    }
    assert_nothing_sent(&ann, &slips);
}

#[test]
#[ignore = "slow"]
fn page_asks() {
    if !distchat_tests::skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let (ann, slips) = slips(&machine);
    let (_server, mut page) = open_page(&machine, ann.clone());
    for slip in &slips {
        page.click_on(&format!("#rooms [data-id='{}']", slip.room));
        page.say(&slip.line);
        page.wait_containing("#dialog", slip.question);
        page.click("Cancel");
        page.wait_draft(&slip.line);
    }
    assert_nothing_sent(&ann, &slips);
}

#[test]
fn script_is_refused_a_command_on_a_later_line() {
    let ann = Machine::loopback().chat("ann").options(["--linger", "0"]);
    assert_has(&run_plain(&ann, &["send", PUBLIC, "lunch?\n/msg bob between us"], "", 2), "this is not a command");
}

#[test]
fn shell_asks_a_person() {
    let (ann, slips) = slips(&Machine::loopback());
    // The node refuses a post in the old room, so there is nothing to ask.
    for Slip { send: (room, text), doubt, .. } in slips.iter().filter(|slip| slip.room != OLD) {
        let shell = start_as_job(&ann, r#""$@""#, &["send", room, text]);
        assert_has(&shell.wait_text("[y/N]").to_string(), doubt);
        enter(&shell, "n");
        assert_has(&shell.wait_text("code 2").to_string(), "nothing was sent");
    }
    assert_nothing_sent(&ann, &slips);
}

#[test]
#[ignore = "slow"]
fn silence_means_no() {
    let ann = Machine::loopback().chat("ann").options(["--linger", "0"]);
    run(&ann, &["send", PUBLIC, "hello"]);
    let shell = start_as_job(&ann, r#""$@""#, &["send", PUBLIC, "/msg bob between us"]);
    assert_has(&shell.wait_text("code 2").to_string(), "no key was pressed");
    assert_eq!(texts(&ann, PUBLIC), ["hello"]);
}

#[test]
fn script_in_a_shell_is_refused_without_yes() {
    let (ann, slips) = slips(&Machine::loopback());
    for Slip { send: (room, text), doubt, .. } in &slips {
        assert_has(&run_plain(&ann, &["send", room, text], "", 2), doubt);
    }
    assert_nothing_sent(&ann, &slips);
    for Slip { send: (room, text), .. } in slips.iter().filter(|slip| slip.room != OLD) {
        run(&ann, &["send", room, text, "--yes"]);
        assert!(texts(&ann, room).contains(text), "{text} was not sent");
    }
}

#[test]
fn script_in_line_mode_is_refused() {
    let (ann, slips) = slips(&Machine::loopback());
    for Slip { room, line, send: (_, text), doubt, .. } in &slips {
        let lines = if line == text { format!("{line}\n") } else { format!("{line}\n{text}\n") };
        let finished = ann.clone().without_rooms().room(room).run(lines.as_bytes());
        assert_ne!(finished.code, Some(0), "{finished:?}");
        assert_has(&finished.stdout.concat(), doubt);
    }
    assert_nothing_sent(&ann, &slips);
    assert!(!texts(&ann, PUBLIC).contains(&"between us".to_owned()));
}
