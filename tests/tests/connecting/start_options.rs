//! Options that a node takes only at its start, when several programs share that node.

use distchat_tests::{
    Launch, Machine, gauge,
    helpers::{
        command::{attempt, command, run, texts},
        wait::eventually,
    },
    skip,
};

const IN_USE: i32 = 3;
const PRIVATE: [&str; 4] = ["--listen", "127.0.0.1", "--no-mdns", "--no-envelopes"];

#[track_caller]
fn assert_conflict(launch: &Launch, line: &str, options: &str) {
    let words: Vec<&str> = line.split(' ').collect();
    let refused = attempt(launch, &words);
    assert_eq!(refused.code, Some(IN_USE), "{line}: {refused:?}");
    assert!(refused.stderr.concat().contains(&format!("settings for {options}:")), "{line}: {refused:?}");
}

/// Waits until a process runs the node, and checks that the node has the options [`PRIVATE`].
#[track_caller]
fn assert_keeps_restrictions(launch: &Launch, process: u64) {
    // The lock names the process. Asking a node would start one while none runs.
    let lock = launch.profile_dir().join("lock");
    let holder = || std::fs::read_to_string(&lock).unwrap_or_default();
    eventually("it takes the node over", || holder().trim() == process.to_string());
    assert_eq!(run(&launch.clone().options(PRIVATE), &["id"])[0]["process"], process);
}

#[test]
fn options_that_a_running_node_lacks_are_refused() {
    let Some(lan) = skip::lan_or_skip(1) else { return };
    let ann = lan.host(0).chat("ann");
    let _chat = ann.clone().room("general").start();

    assert_conflict(&ann, "send general secret --listen 127.0.0.1 --no-mdns", "--listen and --no-mdns");
    assert_conflict(&ann, "--room general --no-envelopes", "--no-envelopes");
    assert_conflict(&ann, "service start --no-mdns", "--no-mdns");
    assert_conflict(&ann, "id --listen 4001", "--listen");
    assert_conflict(&ann, "id --any-network --keep-files", "--any-network and --keep-files");
    assert_conflict(&ann, "id --room-limit 5M --file-quota 5M", "--room-limit and --file-quota");
    assert_eq!(texts(&ann, "general"), [""; 0]);

    run(&ann, &["id", "--listen", "7650", "--room-limit", "1G", "--no-mdns=false"]);
}

#[test]
#[ignore = "slow"]
fn background_program_keeps_the_restrictions_of_the_chat() {
    let Some(lan) = skip::lan_or_skip(1) else { return };
    let ann = lan.host(0).chat("ann");
    let mut chat = ann.clone().options(PRIVATE).start();
    let started = run(&ann, &["service", "start", "--port", "0"]);
    chat.stop();
    assert_keeps_restrictions(&ann, started.last().unwrap()["process"].as_u64().unwrap());
    run(&ann, &["service", "stop"]);
}

#[test]
#[ignore = "slow"]
fn daemon_keeps_the_restrictions_of_the_background_program() {
    let Some(lan) = skip::lan_or_skip(1) else { return };
    let ann = lan.host(0).chat("ann");
    run(&ann.clone().options(PRIVATE), &["service", "start", "--port", "0"]);
    assert_conflict(&ann, "daemon --listen 4001", "--listen");

    let daemon = command(&ann, &["daemon"]).start();
    assert_keeps_restrictions(&ann, daemon.pid().into());
    attempt(&ann, &["service", "stop"]);
}

#[test]
#[ignore = "slow"]
fn chat_ends_if_the_daemon_comes_back_without_its_restrictions() {
    let machine = Machine::loopback();
    let ann = machine.chat("ann");
    let mut daemon = command(&ann, &["daemon", "--no-envelopes"]).start();
    let chat = ann.clone().options(["--no-envelopes"]).start();
    // However long the restart takes, the chat must not take the node over.
    gauge::stop(chat.pid());
    daemon.stop();
    let _daemon = command(&ann, &["daemon"]).start();
    gauge::resume(chat.pid());
    let is_told = || chat.report().contains("other settings for --no-envelopes");
    eventually("the chat names the conflict", is_told);
}
