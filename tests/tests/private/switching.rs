//! A failed command never changes the room, and what was meant for the other room stays out of this one.

use distchat_tests::{
    Key, Machine,
    helpers::{
        command::texts,
        private::private_room,
        screen::{WIDE, answer, cancel, enter, sit, wait_posted, wait_room, wait_typed},
    },
};

#[test]
fn failed_join_keeps_room_in_the_chat() {
    let machine = Machine::loopback();
    let launch = machine.chat("ann");
    private_room(&launch, "team");
    let ann = sit(launch.clone().room("p/team").room("general"), WIDE);
    ann.send_bytes(b"/join p/taem\rfor the team\r");
    wait_posted(&ann, "for the team");
    wait_room(&ann, "p/team");
    assert_eq!(texts(&launch, "p/team"), ["for the team"]);
    assert_eq!(texts(&launch, "general"), [""; 0]);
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
    wait_posted(&ann, "and this");
    assert_eq!(texts(&launch, "general"), ["for all", "and this"]);
    assert_eq!(texts(&launch, "other"), [""; 0]);
}

#[test]
fn lines_typed_ahead_follow_a_switch() {
    let machine = Machine::loopback();
    let launch = machine.chat("ann");
    let ann = sit(launch.clone().room("general"), WIDE);
    ann.send_bytes(b"/private team\rfor the team\r");
    wait_posted(&ann, "for the team");
    assert_eq!(texts(&launch, "p/team"), ["for the team"]);
    assert_eq!(texts(&launch, "general"), [""; 0]);
}

#[test]
#[ignore = "slow"]
fn piped_lines_behind_a_failed_switch_reach_no_other_readers() {
    let machine = Machine::loopback();
    let ann = machine.chat("ann").options(["--linger", "0"]);
    assert_eq!(ann.clone().room("general").run(b"for all\n").code, Some(0));
    private_room(&machine.chat("ann"), "team");
    let finished =
        ann.clone().room("p/team").run(b"/join p/taem\nfor the team\n/join p/board\nfor the board\n/me too\n");
    assert_eq!(finished.code, Some(1));
    assert_eq!(texts(&ann, "p/team"), ["for the team"]);
    let joins = ["/join p/taem", "/jion p/team", "/join p/my team", "/join /team", "/join p team", "/joinp/taem"];
    for command in joins.into_iter().chain(["/privat x", "/accept team~x", "/mgs bob"]) {
        let input = format!("{command}\nsecret\n/topic secret\n/join general\nfor all\n");
        assert_eq!(ann.clone().room("general").run(input.as_bytes()).code, Some(1), "{command}");
    }
    // A bot accepts whoever writes, and goes on. Only its exit code says that there was nobody.
    assert_eq!(ann.clone().room("general").run(b"/accept bob\n/accept\nfor all\n").code, Some(2));
    assert_eq!(texts(&ann, "general"), ["for all"; 11]);
}

#[test]
fn garbled_private_command_is_not_posted_unasked() {
    let launch = Machine::loopback().chat("ann");
    let ann = sit(launch.clone().room("general"), WIDE);
    for line in ["/dm/bob secret", "/p/team secret", "/msg, bob secret"] {
        enter(&ann, line);
        ann.wait_text("This is not a command");
        ann.key(Key::Enter);
        wait_typed(&ann, line);
        ann.key(Key::Ctrl('u'));
    }
    enter(&ann, "/usr/bin is a path");
    wait_posted(&ann, "/usr/bin is a path");
    wait_typed(&ann, "");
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
    let script = launch.clone().options(["--linger", "0"]);
    let refused = script.clone().room("general").run(b"/join team\n");
    assert_eq!(refused.code, Some(2), "{refused:?}");
    assert!(refused.stdout.concat().contains("your private room is p/team"), "{refused:?}");
    let named = script.room("team").run(b"");
    assert_eq!(named.code, Some(0), "{named:?}");
    assert!(named.stderr.concat().contains("it is not p/team"), "{named:?}");
}
