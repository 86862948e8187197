//! Where the first greeting goes on a profile with a team or a private room, if no room is named.

use distchat_tests::{
    Launch, Machine, Terminal,
    helpers::{
        command::{assert_has, attempt, run, run_plain, texts},
        page::open_page,
        screen::{WIDE, enter, sit, stop, wait_posted, wait_room},
        team::{GENERAL, create_team, invite},
        wait::{eventually, room_of},
    },
    skip,
};

fn newcomer(machine: &Machine, name: &str) -> Launch {
    machine.chat(name).options(["--linger", "0"])
}

#[test]
fn chat_begins_in_the_team_after_accept() {
    let machine = Machine::loopback();
    let ann = machine.chat("ann").start();
    create_team(&[&ann], "");
    run(&machine.chat("bob"), &["accept", &invite(&ann)]);

    let window = sit(machine.chat("bob"), WIDE);
    enter(&window, "hello, colleagues");
    assert_eq!(room_of(&ann, "hello, colleagues"), GENERAL);
}

#[test]
fn chat_begins_in_a_private_room_unless_a_public_one_was_joined() {
    let ann = newcomer(&Machine::loopback(), "ann");
    run(&ann, &["private", "board"]);
    let mut window = sit(ann.clone(), WIDE);
    enter(&window, "for the board");
    wait_posted(&window, "for the board");
    enter(&window, "/join general");
    wait_room(&window, "general");
    stop(&mut window);
    assert_eq!(texts(&ann, "p/board"), ["for the board"]);

    wait_room(&sit(ann, WIDE), "general");
}

#[test]
fn chat_that_was_last_in_the_lobby_begins_in_the_new_team() {
    let ann = newcomer(&Machine::loopback(), "ann");
    let mut window = sit(ann.clone(), WIDE);
    wait_room(&window, "lobby");
    stop(&mut window);
    run(&ann, &["team", "create", "acme"]);

    let mut window = sit(ann.clone(), WIDE);
    enter(&window, "on the screen");
    wait_posted(&window, "on the screen");
    stop(&mut window);

    let lines = Terminal::start(ann.clone().env("TERM", "dumb"), WIDE);
    lines.wait_text("goes to acme/general");
    enter(&lines, "in lines");
    eventually("both are in the team", || texts(&ann, GENERAL) == ["on the screen", "in lines"]);
}

#[test]
#[ignore = "slow"]
fn chat_of_a_waiting_newcomer_begins_in_no_room() {
    let machine = Machine::loopback();
    let mut ann = machine.chat("ann").start();
    create_team(&[&ann], "");
    let invitation = invite(&ann);
    ann.stop();
    let bob = newcomer(&machine, "bob");
    assert_eq!(attempt(&bob, &["accept", &invitation]).code, Some(7));

    let window = Terminal::start(bob.clone(), WIDE);
    let screen = window.wait_text("you are not in acme yet");
    assert!(screen.contains("no room is open"), "{screen}");
    assert_has(&run_plain(&bob, &["history", "lobby"], "", 8), "no room lobby");
}

#[test]
fn pipe_needs_a_room_once_the_profile_has_a_team() {
    let ann = newcomer(&Machine::loopback(), "ann");
    run_plain(&ann, &[], "before the team\n", 0);
    run(&ann, &["team", "create", "acme"]);

    let refusal = run_plain(&ann, &[], "hello, colleagues\n/me waves\n", 2);
    assert_has(&refusal, "--room acme/general");
    run_plain(&ann, &["--room", "lobby"], "by the option\n", 0);
    run_plain(&ann, &[], "/join lobby\nby the command\n", 0);
    assert_eq!(texts(&ann, "lobby"), ["before the team", "by the option", "by the command"]);
    assert_eq!(texts(&ann, GENERAL), [""; 0]);
}

#[test]
#[ignore = "slow"]
fn new_tab_begins_in_the_team() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let ann = machine.chat("ann").nick("Ann");
    let (_server, mut page) = open_page(&machine, ann.clone());
    page.wait_room("lobby");
    run(&machine.chat("ann"), &["team", "create", "acme"]);

    page.run("common.forgetTab");
    page.reload();
    page.say("hello, colleagues");
    eventually("the team has the greeting", || texts(&machine.chat("ann"), GENERAL) == ["hello, colleagues"]);
}
