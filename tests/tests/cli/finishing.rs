//! A command that runs its own node catches up first, and hands over afterwards. Exit code 7 says that one of these is
//! known to be incomplete.

use distchat_tests::{
    Launch, Machine,
    helpers::{
        chats::pair,
        command::{assert_has, attempt, author, has_text, run, run_plain, texts},
        files::{path_text, user_file},
        private::{invitation_to, members},
        relay::{LocalRelay, remote},
        team::{GENERAL, create_remote_team, create_team},
        wait::{eventually, greet},
    },
};

/// Runs a command whose result must stay on this computer, and returns all that it says.
#[track_caller]
fn assert_stays_here(launch: &Launch, command: &[&str]) -> String {
    let said = run_plain(&launch.clone().options(["--linger", "0.1"]), command, "", 7);
    assert_has(&said, "this is saved here");
    assert_has(&said, "Do not send it again");
    said
}

#[test]
fn writing_fails_while_all_other_members_are_off() {
    let machine = Machine::loopback();
    let [mut ann, mut bob, mut eve] = members(&machine, ["ann", "bob", "eve"]);
    bob.stop();
    eve.stop();
    run(ann.launch(), &["send", "p/team", "a node keeps running"]);
    ann.stop();
    let ann = ann.launch();

    let sent = run(ann, &["send", "p/team", "this computer is enough", "--linger", "0"]);
    let id = sent[0]["id"].as_str().unwrap();
    run(ann, &["send", "dm/me", "nobody else is here", "--linger", "0.1"]);
    let file = user_file(&machine, "plan.txt", b"the plan");
    for command in [
        &["send", "p/team", "saved"][..],
        &["send", "dm/bob", "saved"],
        &["edit", "p/team", "--id", id, "edited"],
        &["pin", "p/team", "--id", id],
        &["delete", "p/team", "--id", id],
        &["share", "p/team", path_text(&file)],
        &["invite", "p/team", "bob"],
        &["remove", "p/team", "eve", "--yes"],
    ] {
        assert_stays_here(ann, command);
    }

    // A retry with a token is no success either, until somebody has the message.
    let retries = [("dm/bob", "1".repeat(32)), ("p/team", "2".repeat(32))];
    for (room, token) in &retries {
        for _attempt in 0..2 {
            run_plain(ann, &["send", room, "once", "--token", token, "--linger", "0.1"], "", 7);
        }
    }

    bob.restart();
    run(ann, &["send", "dm/bob", "once", "--token", &retries[0].1, "--linger", "30"]);
    eventually("Bob gets what was saved", || has_text(&texts(bob.launch(), "dm/ann"), "saved"));
}

#[test]
fn team_change_fails_while_all_other_members_are_off() {
    let machine = Machine::loopback();
    let mut chats = ["ann", "bob", "eve"].map(|name| machine.chat(name).start());
    create_team(&chats.each_ref(), "");
    for chat in &mut chats {
        chat.stop();
    }
    let ann = chats[0].launch();

    assert_has(&assert_stays_here(ann, &["team", "invite", "acme"]), "acme~");
    assert_stays_here(ann, &["team", "rename", GENERAL, "Hall"]);
    assert_stays_here(ann, &["team", "remove", "acme", "eve", "--yes"]);
    // Now nobody else is left.
    run(ann, &["team", "remove", "acme", "bob", "--yes", "--linger", "0.1"]);
    run(ann, &["send", GENERAL, "alone", "--linger", "0.1"]);
}

#[test]
fn first_message_of_a_new_profile_succeeds() {
    let machine = Machine::loopback();
    run(&machine.chat("ann"), &["send", "general", "hello", "--linger", "0.1"]);
}

#[test]
fn reading_catches_up_with_whoever_is_online() {
    let machine = Machine::loopback();
    let (mut ann, mut bob) = pair(&machine, &["general"]);
    greet(&[&ann, &bob]);
    ann.stop();
    let mut count = 0;
    for command in [&["history", "general"][..], &["tail", "general"], &["search", "news"]] {
        // On a busy machine, Bob may need more than a second. Each attempt has a message of its own.
        eventually("the first reading has the news", || {
            count += 1;
            let news = format!("news number {count}.");
            bob.say_and_wait(&news);
            attempt(ann.launch(), command).stdout.concat().contains(&news)
        });
    }

    bob.stop();
    assert_has(&run_plain(ann.launch(), &["history", "general"], "", 0), "newer messages may be missing");
}

#[test]
fn search_enters_no_room_that_was_left() {
    let machine = Machine::loopback();
    let (mut ann, bob) = pair(&machine, &["left", "kept"]);
    greet(&[&ann, &bob]);
    for room in ["left", "kept"] {
        run(bob.launch(), &["send", room, "before", "--wait", "1"]);
    }
    ann.send("/leave left");
    eventually("Ann has left", || run(ann.launch(), &["rooms"])[0].to_string().contains("closed"));
    ann.stop();
    run(bob.launch(), &["send", "left", "news for those who stay"]);
    run(bob.launch(), &["send", "kept", "news for all"]);

    eventually("Ann catches up", || attempt(ann.launch(), &["search", "news"]).code == Some(0));
    let found = run_plain(ann.launch(), &["search", "news"], "", 0);
    assert!(!found.contains("who stay"), "{found}");
}

#[test]
#[ignore = "slow"]
fn relay_is_enough_for_writing_and_reading() {
    let relay = LocalRelay::start();
    let [ann, bob] = ["ann", "bob"].map(remote);
    create_remote_team(&relay.address, &ann, &[&bob]);
    let mut count = 0;
    eventually("the first reading has the news", || {
        count += 1;
        let news = format!("news number {count}");
        run(&ann, &["send", GENERAL, &news]);
        has_text(&texts(&bob, GENERAL), &news)
    });
}

#[test]
fn syncing_a_mistyped_room_keeps_no_room() {
    let machine = Machine::loopback();
    let ann = machine.chat("ann").options(["--linger", "0"]);
    for command in ["history", "tail", "files", "pins"] {
        run_plain(&ann, &[command, "genral", "--sync"], "", 7);
        let rooms = run_plain(&ann, &["rooms"], "", 0);
        assert!(!rooms.contains("genral"), "{rooms}");
        run_plain(&ann, &[command, "genral"], "", 8);
    }
}

#[test]
fn invitee_who_has_written_nothing_counts_as_a_member() {
    let machine = Machine::loopback();
    let [ann, bob] = ["ann", "bob"].map(|name| machine.chat(name));
    run(&ann, &["private", "plans"]);
    run(&ann, &["invite", "p/plans", &author(&bob), "--linger", "0"]);
    assert_has(&assert_stays_here(&ann, &["send", "p/plans", "hello"]), "nobody else in p/plans");
}

#[test]
fn first_answer_in_a_room_is_fetched_before_reading() {
    let machine = Machine::loopback();
    let ann = machine.chat("ann");
    run(&ann, &["send", "general", "anybody there?", "--linger", "0"]);
    let bob = machine.chat("bob").room("general").start();
    bob.say_and_wait("here");
    eventually("Ann reads the answer", || has_text(&texts(&ann, "general"), "here"));
}

#[test]
#[ignore = "slow"]
fn first_post_of_a_team_reaches_whoever_waits_to_join() {
    let machine = Machine::loopback();
    let ann = machine.chat("ann");
    run(&ann, &["team", "create", "acme"]);
    let invited = run(&ann, &["team", "invite", "acme"]);
    let invitation = invited[0]["invitation"].as_str().unwrap();
    let bob = machine.chat("bob").start();
    bob.send(&format!("/accept {invitation}"));
    run(&ann, &["--linger", "30", "send", GENERAL, "welcome"]);
    bob.wait_text("welcome");
}

#[test]
#[ignore = "slow"]
fn only_member_of_a_team_is_in_sync() {
    let ann = Machine::loopback().chat("ann");
    run(&ann, &["team", "create", "acme"]);
    run(&ann, &["send", GENERAL, "alone"]);
    assert_eq!(run(&ann, &["history", GENERAL, "--sync"])[0]["text"], "alone");
}

#[test]
fn whoever_has_printed_the_invitation_counts_as_a_member() {
    let machine = Machine::loopback();
    let [ann, bob] = ["ann", "bob"].map(|name| machine.chat(name));
    run(&ann, &["private", "plans"]);
    run(&bob, &["accept", &invitation_to(&ann, "p/plans"), "--linger", "0"]);
    assert_has(&assert_stays_here(&bob, &["send", "p/plans", "hello"]), "nobody else in p/plans");
}
