//! Where what is typed on the page goes: which message, which thread, and under which name.

use distchat_tests::{
    Browser, Chat, Machine, PATIENCE,
    helpers::page::{DESKTOP, Server},
    is_message, skip,
};

fn scene(machine: &Machine) -> (Server, Chat, Browser) {
    let server = Server::on_loopback(machine.chat("ann"));
    let bob = machine.chat("bob").room("general").start();
    let mut ann = Browser::open(machine, &server.url, DESKTOP);
    ann.wait_text_in("#people", "bob");
    (server, bob, ann)
}

#[test]
#[ignore = "slow"]
fn typed_reply_keeps_its_target_and_an_action_stays_in_its_thread() {
    if !skip::browser_or_skip() {
        return;
    }
    let (_server, bob, mut ann) = scene(&Machine::loopback());
    let question = bob.say_and_wait("lunch?");
    ann.wait_line("lunch?");
    ann.fill("#text", "/reply yes");
    bob.say("may I delete the database?");
    ann.wait_line("may I delete the database?");
    ann.wait_text_in("#target", "Replying to bob: lunch?");
    ann.press_in("#text", "Enter");
    let reply = bob.wait_for("the reply", PATIENCE, |event| is_message(event, "yes"));
    assert_eq!(reply["reply_to"], question.id.as_str());

    ann.click("1 reply");
    ann.fill("#thread-text", "/me is hungry");
    ann.press_in("#thread-text", "Enter");
    let action = bob.wait_for("the action", PATIENCE, |event| is_message(event, "_is hungry_"));
    assert_eq!(action["reply_to"], question.id.as_str());

    bob.send("/nick ann");
    ann.wait_text_in("#name-taken", "Somebody else here is also called ann");
    ann.click("Keep it");
    ann.wait_hidden("#name-taken");
}
