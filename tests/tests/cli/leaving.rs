//! The end of input, signals, and what is safe when the program has ended.

use std::fs;

use distchat_tests::{
    Chat, Machine, PATIENCE, gauge,
    helpers::chats::{pair, texts},
    is, is_message,
};

#[test]
fn lone_node_exits_after_its_timeout() {
    let finished = Machine::loopback().chat("ann").options(["--linger", "1"]).run(b"nobody hears me\n");
    assert_eq!(finished.code, Some(0), "{finished:?}");
    assert!(
        finished.stdout.iter().any(|event| event.contains("nobody hears me")),
        "it was stored and told: {finished:?}"
    );
}

#[test]
fn failed_command_in_a_pipe_sets_the_exit_code() {
    let ann = Machine::loopback().chat("ann").options(["--linger", "0"]);
    for command in ["/remove bob yes", "/reply to nobody", "/jion general"] {
        let finished = ann.clone().run(format!("{command}\n/rooms\n").as_bytes());
        assert_ne!(finished.code, Some(0), "{finished:?}");
        assert!(finished.stdout.concat().contains(r#""event":"rooms""#), "{finished:?}");
    }
}

#[test]
fn node_exits_once_a_peer_has_its_posts_on_disk() {
    let machine = Machine::loopback();
    let mut bob = machine.chat("bob").room("general").start();
    let lines: Vec<_> = (0..200).map(|number| format!("line {number}")).collect();
    let mut ann = machine.chat("ann").room("general").options(["--linger", "3600"]).start();
    // Do not wait for the connection, nor for the lines to be reported.
    for line in &lines {
        ann.say(line);
    }
    ann.close_input();
    let status = ann.wait_exit(PATIENCE);
    assert!(status.success(), "{status}: {}", ann.report());
    // The restart removes everything that was only in Bob's memory, and there is no peer that could send it again.
    bob.restart();
    assert_eq!(texts(&bob.history()), lines);
}

#[test]
fn node_without_posts_exits_at_once() {
    let machine = Machine::loopback();
    let _bob = machine.chat("bob").start();
    let finished = machine.chat("ann").options(["--linger", "3600"]).run(b"");
    assert_eq!(finished.code, Some(0), "{finished:?}");
}

#[test]
fn stay_option_runs_until_a_signal() {
    let machine = Machine::loopback();
    let mut ann = machine.chat("ann").options(["--stay"]).start();
    let bob = machine.chat("bob").start();
    ann.say_and_wait("I am a bot");
    ann.close_input();
    bob.wait_text("I am a bot");
    bob.say("are you?");
    ann.wait_text("are you?");
    ann.stop();
}

#[test]
fn quit_exits_like_end_of_input() {
    let machine = Machine::loopback();
    let (mut ann, mut bob) = pair(&machine, &["general"]);
    ann.say("last words");
    ann.send("/quit");
    assert!(ann.wait_exit(PATIENCE).success());
    bob.wait_text("last words");
    bob.restart();
    assert_eq!(texts(&bob.history()), ["last words"]);
}

#[test]
#[ignore = "slow"]
fn reported_messages_survive_sigkill_at_any_time() {
    let mut ann = Machine::loopback().chat("ann").start();
    for round in 0..5 {
        let mark = ann.mark();
        for number in 0..300 {
            ann.say(&format!("round {round}, line {number}"));
        }
        let enough = format!("round {round}, line {}", 40 * round);
        ann.wait_from(mark, "some of its lines", PATIENCE, |event| is_message(event, &enough));
        ann.restart();
        let held = ann.history();
        let lost = ann.reported().into_iter().find(|message| !held.contains(message));
        assert!(lost.is_none(), "reported as stored, and gone: {lost:?}");
    }
}

#[test]
fn in_memory_nothing_is_written() {
    let machine = Machine::loopback();
    let ann = machine.chat("ann").options(["--memory"]).start();
    let bob = machine.chat("bob").start();
    ann.say("off the record");
    bob.wait_text("off the record");
    assert!(!machine.data_dir().join("ann").exists(), "nothing of ann's is on disk");
    assert!(fs::read_dir(machine.data_dir()).unwrap().count() == 1, "but bob's is");
}

#[test]
fn history_is_restored_and_continued() {
    let machine = Machine::loopback();
    let mut ann = machine.chat("ann").start();
    let before = ann.say_and_wait("first evening");
    ann.stop();
    ann.restart();
    assert_eq!(ann.history(), std::slice::from_ref(&before));
    let after = ann.say_and_wait("second evening");
    assert_eq!(after.author, before.author);
    assert_eq!(ann.history(), [before, after]);
}

#[test]
fn the_end_of_the_history_can_be_asked_for() {
    let ann = Machine::loopback().chat("ann").start();
    for number in 0..60 {
        ann.say(&format!("line {number}"));
    }
    ann.wait_text("line 59");
    assert_eq!(newest(&ann, "/history").len(), 50, "the default");
    assert_eq!(newest(&ann, "/history 3"), ["line 57", "line 58", "line 59"]);
    assert_eq!(newest(&ann, "/history 0").len(), 0);
}

fn newest(chat: &Chat, command: &str) -> Vec<String> {
    let answer = chat.ask(command, "history");
    let messages = answer["messages"].as_array().expect("an array");
    assert!(messages.iter().all(|message| message["text"].is_string()) && is(&answer, "history"));
    messages.iter().filter_map(|message| message["text"].as_str().map(str::to_owned)).collect()
}

#[test]
fn departing_peer_is_reported() {
    let machine = Machine::loopback();
    let (mut ann, bob) = pair(&machine, &["general"]);
    let peer = ann.ready("peer_id");
    let mark = bob.mark();
    ann.stop();
    bob.wait_from(mark, "ann gone", PATIENCE, |event| {
        is(event, "peer") && event["state"] == "disconnected" && event["peer_id"] == peer
    });
}

#[test]
fn signal_fails_a_pipe_whose_message_is_not_saved() {
    let machine = Machine::loopback();
    let node = machine.chat("ann").start();
    let mut pipe = machine.chat("ann").start();
    pipe.say_and_wait("saved");
    gauge::stop(node.pid());
    pipe.say("on its way");
    // The error shows that the line before it was read.
    pipe.ask("/jion", "error");
    pipe.sigterm();
    let status = pipe.wait_exit(PATIENCE);
    gauge::resume(node.pid());
    assert_eq!(status.code(), Some(1), "{}", pipe.report());
    assert!(pipe.stderr().concat().contains("before it had saved all messages"), "{}", pipe.report());
}
