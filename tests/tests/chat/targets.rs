//! Which message a command is about.

use distchat_tests::{
    Chat, Key, Machine, Modifier, PATIENCE, Terminal,
    helpers::screen::{SIZE, bar, enter, sit, wait_company, wait_typed},
    is_message,
};

const CTRL_UP: Key = Key::With(Modifier::Ctrl, &Key::Up);

fn pair(machine: &Machine) -> (Terminal, Chat) {
    let ann = sit(machine.chat("ann").options(["--memory"]), SIZE);
    let bob = machine.chat("bob").options(["--memory"]).start();
    wait_company(&ann);
    (ann, bob)
}

fn texts(chat: &Chat) -> Vec<String> {
    chat.history().into_iter().map(|message| message.text).collect()
}

#[test]
fn reply_goes_to_the_message_that_was_newest_when_typing_began() {
    let machine = Machine::loopback();
    let (ann, bob) = pair(&machine);
    let question = bob.say_and_wait("lunch?");
    ann.wait_text("bob │ lunch?");
    ann.type_text("/reply yes");
    ann.wait("the target", |screen| bar(screen).contains("replies to bob: lunch?"));
    bob.say("may I delete the database?");
    let screen = ann.wait_text("│ may I delete the database?");
    assert!(bar(&screen).contains("replies to bob: lunch?"), "{screen}");

    ann.key(Key::Enter);
    let reply = bob.wait_for("the reply", PATIENCE, |event| is_message(event, "yes"));
    assert_eq!(reply["reply_to"], question.id.as_str());
}

#[test]
fn edit_that_is_cancelled_overwrites_nothing() {
    let machine = Machine::loopback();
    let (ann, bob) = pair(&machine);
    enter(&ann, "older");
    enter(&ann, "latest");
    ann.wait_text("│ latest");
    let begin_edit = || {
        ann.key(CTRL_UP);
        ann.key(CTRL_UP);
        enter(&ann, "/edit");
        wait_typed(&ann, "/edit older");
    };

    begin_edit();
    ann.key(Key::Escape);
    wait_typed(&ann, "");
    ann.key(Key::Enter);

    begin_edit();
    ann.type_text(" and wiser");
    ann.key(Key::Escape);
    ann.key(Key::Enter);
    ann.wait_text("select one with Ctrl-Up");
    wait_typed(&ann, "/edit older and wiser");

    ann.key(Key::Ctrl('u'));
    enter(&ann, "done");
    bob.wait_text("done");
    assert_eq!(texts(&bob), ["older", "latest", "done"]);
}

#[test]
fn edit_that_is_typed_ahead_changes_the_message_before_it() {
    let machine = Machine::loopback();
    let (ann, bob) = pair(&machine);
    enter(&ann, "older");
    ann.wait_text("│ older");
    ann.send_bytes(b"teh\r/edit the\rdone\r");
    bob.wait_text("done");
    assert_eq!(texts(&bob), ["older", "the", "done"]);
}
