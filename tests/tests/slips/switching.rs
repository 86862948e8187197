//! A failed command never changes the room, and what was meant for the other room stays out of this one.

use super::*;
use crate::tui::{enter, sit, wait_room, wait_typed};

#[test]
fn failed_join_keeps_room_in_the_chat() {
    let machine = Machine::loopback();
    let launch = machine.chat("ann");
    private_room(&launch, "team");
    let ann = sit(launch.clone().room("p/team").room("general"), WIDE);
    ann.send_bytes(b"/join p/taem\rfor the team\r");
    ann.wait("the line", |screen| screen.rows()[1..28].iter().any(|row| row.contains("for the team")));
    wait_room(&ann, "p/team");
    assert_eq!((texts(&launch, "p/team"), texts(&launch, "general")), (vec!["for the team".to_owned()], vec![]));
}

#[test]
fn chat_asks_about_lines_behind_a_failed_switch() {
    let machine = Machine::loopback();
    let launch = machine.chat("ann");
    let ann = sit(launch.clone().room("general").room("other"), WIDE);
    for command in ["/join p/taem", "/jion p/team", "/msg nobody", "/msg nobody hi", "/accept", "/private dm"] {
        ann.send_bytes(format!("{command}\rone\rtwo\r\r").as_bytes());
        cancel(&ann, "you are still in general");
        wait_typed(&ann, "two");
        ann.key(Key::Ctrl('u'));
        enter(&ann, "/join general");
    }
    ann.send_bytes(b"/join p/taem\rfor all\r");
    answer(&ann, "go ahead in general");
    enter(&ann, "and this");
    ann.wait("the line", |screen| screen.rows()[1..28].iter().any(|row| row.contains("and this")));
    assert_eq!(
        (texts(&launch, "general"), texts(&launch, "other")),
        (vec!["for all".to_owned(), "and this".to_owned()], vec![])
    );
}

#[test]
fn lines_typed_ahead_follow_a_switch() {
    let machine = Machine::loopback();
    let launch = machine.chat("ann");
    let ann = sit(launch.clone().room("general"), WIDE);
    ann.send_bytes(b"/private team\rfor the team\r");
    ann.wait("the line", |screen| screen.rows()[1..28].iter().any(|row| row.contains("for the team")));
    assert_eq!((texts(&launch, "p/team"), texts(&launch, "general")), (vec!["for the team".to_owned()], vec![]));
}

#[test]
#[ignore = "slow"]
fn piped_lines_behind_a_failed_switch_reach_no_other_readers() {
    let machine = Machine::loopback();
    let ann = machine.chat("ann").options(["--linger", "0"]);
    private_room(&machine.chat("ann"), "team");
    let finished =
        ann.clone().room("p/team").run(b"/join p/taem\nfor the team\n/join p/board\nfor the board\n/me too\n");
    assert_eq!((finished.code, texts(&ann, "p/team")), (Some(1), vec!["for the team".to_owned()]));
    let joins = ["/join p/taem", "/jion p/team", "/join p/my team", "/join /team", "/join p team", "/joinp/taem"];
    for command in joins.into_iter().chain(["/privat x", "/accept team~x", "/mgs bob"]) {
        let input = format!("{command}\nsecret\n/topic secret\n/join general\nfor all\n");
        assert_eq!(ann.clone().room("general").run(input.as_bytes()).code, Some(1), "{command}");
    }
    // A bot accepts whoever writes, and goes on.
    assert_eq!(ann.clone().room("general").run(b"/accept bob\n/accept\nfor all\n").code, Some(0));
    assert_eq!(texts(&ann, "general"), ["for all"; 10]);
}

#[test]
fn garbled_private_command_is_not_posted_unasked() {
    let launch = Machine::loopback().chat("ann");
    let ann = sit(launch.clone().room("general"), WIDE);
    for line in ["/dm/bob secret", "/p/team secret", "/msg, bob secret"] {
        enter(&ann, line);
        ann.wait_text("This is not a command");
        ann.key(distchat_tests::Key::Enter);
        crate::tui::wait_typed(&ann, line);
        ann.send_bytes(b"\x15");
    }
    enter(&ann, "/usr/bin is a path");
    crate::tui::wait_typed(&ann, "");
    ann.wait_text("/usr/bin is a path");
    assert!(!texts(&launch, "general").concat().contains("secret"));
}

#[test]
fn public_namesake_of_a_private_room_is_pointed_out() {
    let machine = Machine::loopback();
    let launch = machine.chat("ann");
    private_room(&launch, "team");
    let ann = sit(launch.clone().room("general"), WIDE);
    ann.wait_text("p/team");
    for slip in ["/join team", "/join pteam", "join p/team"] {
        enter(&ann, "/join general");
        wait_room(&ann, "general");
        enter(&ann, slip);
        answer(&ann, "go to p/team");
        wait_room(&ann, "p/team");
    }
    for (room, input) in [("general", "/join team\n"), ("team", "")] {
        let finished = launch.clone().room(room).options(["--linger", "0"]).run(input.as_bytes());
        assert!(finished.code == Some(0) && finished.stderr.concat().contains("it is not p/team"), "{finished:?}");
    }
}
