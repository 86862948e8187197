//! A daemon gets the node from the program that runs it meanwhile.

use std::{
    sync::mpsc::{self, Receiver, RecvTimeoutError},
    thread,
    time::Duration,
};

use distchat_tests::{
    Chat, Machine, PATIENCE,
    helpers::{chats::pair, command::texts, private::create_private_team, socket::RawSocket},
    is,
};

/// Lets the chats say numbers in turn, until the sender of `stop` is dropped. Returns what they said.
fn talk_until_stopped(chats: [&Chat; 2], stop: &Receiver<()>) -> Vec<String> {
    let mut said = Vec::new();
    while stop.recv_timeout(Duration::from_millis(10)) == Err(RecvTimeoutError::Timeout) {
        let turn = said.len();
        let text = turn.to_string();
        chats[turn % 2].say(&text);
        said.push(text);
    }
    said
}

#[test]
#[ignore = "slow"]
fn daemon_gets_the_node_back_and_no_line_is_lost_or_doubled() {
    let machine = Machine::loopback();
    let (mut first, bob) = pair(&machine, &["general"]);
    create_private_team(&[&bob, &first]);
    first.stop();
    let ann = machine.chat("ann");
    let tail = Chat::start(ann.clone().options(["tail", "p/team", "-f"]));
    bob.say("before");
    tail.wait_text("before");
    let script = ann.clone().room("p/team").start();
    script.history();
    let wait_reconnected = |mark| {
        script.wait_from(mark, "a node", PATIENCE, |event| event["state"] == "back");
    };

    let (_daemon, mut said) = thread::scope(|scope| {
        let (talking, stop) = mpsc::sync_channel::<()>(0);
        let chats = [&bob, &script];
        let talk = scope.spawn(move || talk_until_stopped(chats, &stop));
        let mut daemon = ann.clone().options(["daemon"]).start();
        script.history();
        let mark = script.mark();
        daemon.stop();
        wait_reconnected(mark);
        let mark = script.mark();
        daemon.restart();
        wait_reconnected(mark);
        assert_eq!(ann.clone().options(["daemon"]).refused().code, Some(3));
        let (_, hello) = RawSocket::attach(&ann);
        assert_eq!(hello["pid"], daemon.pid());
        drop(talking);
        (daemon, talk.join().unwrap())
    });
    said.sort();
    for chat in [&tail, &script] {
        for text in &said {
            chat.wait_text(text);
        }
        let events = chat.events();
        let messages = events.iter().filter(|event| is(event, "message") && event["text"] != "before");
        let mut printed: Vec<_> = messages.map(|event| event["text"].as_str().unwrap()).collect();
        printed.sort_unstable();
        assert_eq!(printed, said);
    }
}

#[test]
fn daemon_waits_for_a_command_that_holds_the_profile() {
    let machine = Machine::loopback();
    let ann = machine.chat("ann");
    let mut send = Chat::start(ann.clone().options(["send", "general", "--wait", "1", "--timeout", "1", "hello"]));
    send.wait_for("its message", PATIENCE, |_| true);
    let _daemon = ann.clone().options(["daemon"]).start();
    send.wait_exit(PATIENCE);
    assert_eq!(texts(&ann, "general"), ["hello"]);
}
