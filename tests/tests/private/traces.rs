//! Where a private text must not be left on the user's own machine.

use std::{env, fs, process::Command};

use distchat_tests::{
    Launch, Machine,
    helpers::{
        chats::pair,
        command::{author, latest_own_id, run, texts},
        screen::{SIZE, sit, wait_company, wait_typed},
        wait::{eventually, greet},
    },
};

/// Whether the search index or its log has this word. The index may share a word's first letters with its neighbour.
fn is_indexed(launch: &Launch, word: &str) -> bool {
    let read = |name| fs::read(launch.profile_dir().join(name)).unwrap_or_default();
    ["search.sqlite3", "search.sqlite3-wal"]
        .iter()
        .any(|name| String::from_utf8_lossy(&read(name)).contains(&word[3..]))
}

#[test]
#[ignore = "slow"]
fn deleted_and_edited_words_leave_the_search_index() {
    let machine = Machine::loopback();
    let (ann, bob) = pair(&machine, &["general"]);
    greet(&[&ann, &bob]);
    let both = [ann.launch(), bob.launch()];
    ann.say_and_wait("the password is zq1swordfish");
    for (word, command) in [("zq1swordfish", "/edit zq2marlinspike"), ("zq2marlinspike", "/delete")] {
        // Each search makes FTS5 write a segment, so that it merges them and frees their pages.
        for round in 0..20 {
            bob.say_and_wait(&format!("{}line {round}", "other words ".repeat(round)));
            bob.ask("/search words", "found");
        }
        ann.ask("/search words", "found");
        eventually("the word is indexed", || both.iter().all(|launch| is_indexed(launch, word)));
        ann.send(command);
        eventually("the word is erased", || both.iter().all(|launch| !is_indexed(launch, word)));
    }
    assert_eq!(run(both[1], &["search", "line"])[0]["messages"].as_array().unwrap().len(), 40);

    let cem = machine.chat("cem");
    run(&cem, &["tail", "general", "--sync"]);
    run(&cem, &["search", "line"]);
    assert!(!is_indexed(&cem, "zq1swordfish"));
    assert!(!is_indexed(&cem, "zq2marlinspike"));
}

#[test]
fn delete_command_erases_the_words_before_it_ends() {
    let ann = Machine::loopback().chat("ann").options(["--linger", "0"]);
    run(&ann, &["send", "general", "zq1swordfish"]);
    run(&ann, &["search", "zq1swordfish"]);
    assert!(is_indexed(&ann, "zq1swordfish"));
    run(&ann, &["delete", "general", "--id", &latest_own_id(&ann, "general")]);
    assert!(!is_indexed(&ann, "zq1swordfish"));
    assert_eq!(texts(&ann, "general"), [""]);
}

#[test]
fn notification_has_no_message_on_its_command_line() {
    let machine = Machine::loopback();
    let folder = machine.directory();
    let calls = machine.directory().join("calls");
    // A shell writes the stand-in: a file that a child of another test has open for writing cannot be executed.
    let script = format!("#!/bin/sh\necho \"$@\" >> '{}'\n", calls.display());
    let mut write = Command::new("sh");
    write.args(["-c", "printf %s \"$0\" > notify-send && chmod +x notify-send", &script]).current_dir(folder);
    assert!(write.status().unwrap().success());
    let path = format!("{}:{}", machine.directory().display(), env::var("PATH").unwrap());
    let launch = machine.chat("ann").room("general").env("PATH", &path).options(["--notify", "desktop"]);
    let ann = sit(launch.clone(), SIZE);
    let bob = machine.chat("bob").room("general").start();
    wait_company(&ann);
    ann.focus(false);
    ann.type_text("x");
    wait_typed(&ann, "x");
    run(bob.launch(), &["send", &format!("dm/{}", author(&launch)), "zq1swordfish"]);
    let called = || fs::read_to_string(&calls).unwrap_or_default();
    eventually("a notification", || called().ends_with('\n'));
    assert!(!called().contains("swordfish"), "{}", called());
}
