//! Rooms, roles and keys.

use distchat_tests::{
    Machine,
    helpers::{
        chats::talk,
        command::{assert_has, attempt, author, run, run_plain, texts},
        disk::is_on_disk,
        private,
        team::{accept, create_team, invite},
        wait::eventually,
    },
    skip,
};
use serde_json::json;

use super::{
    SECRET, assert_kept, assert_refused, intruder::Intruder, members, post, team, team_on, wait_line, wait_members,
    wait_team,
};

#[test]
#[ignore = "slow"]
fn rooms_bring_their_history_forget_and_are_archived_for_all() {
    if !skip::clocks_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let [ann, eve] = ["ann", "eve"].map(|name| machine.chat(name).start());
    private::create_private_team(&[&ann, &eve]);
    eve.say("of old");
    ann.wait_text("of old");
    create_team(&[&ann], "");
    let cursor = tempfile::tempdir().unwrap();
    let cursor = cursor.path().join("cursor");
    let tail = |room| attempt(ann.launch(), &["tail", room, "--cursor", cursor.to_str().unwrap()]);
    assert_eq!(tail("p/team").code, Some(0));
    assert_has(&run_plain(ann.launch(), &["team", "room", "acme/dev", "--from", "p/team", "--yes"], "", 0), "read");
    eventually("a bot is told", || tail("p/team").stderr.concat().contains("continues as acme/dev"));
    assert_eq!(tail("acme/dev").code, Some(0));
    run(ann.launch(), &["team", "room", "acme/tmp", "--keep", "1d"]);
    run(ann.launch(), &["send", "acme/dev", SECRET]);
    run(ann.launch(), &["send", "acme/tmp", "mayfly"]);
    let mut bob = machine.chat("bob").start();
    accept(&bob, &invite(&ann));
    assert!(wait_line(&bob, "acme/dev", "of old")["earlier"].is_string());
    wait_line(&bob, "acme/tmp", "mayfly");
    assert_kept(&bob, &eve);

    assert_refused(bob.launch(), &["team", "archive", "acme/dev"], "only an admin");
    run(ann.launch(), &["team", "archive", "acme/dev"]);
    wait_team(&bob, "archived", json!(["acme/dev"]));
    assert_has(&attempt(bob.launch(), &["send", "acme/dev", "too late"]).stderr.concat(), "archived");
    run(ann.launch(), &["team", "archive", "acme/dev", "--off"]);
    wait_team(&bob, "archived", json!([]));
    run(bob.launch(), &["send", "acme/dev", "again", "--wait", "1"]);
    assert_eq!(texts(ann.launch(), "acme/dev"), ["of old", SECRET, "again"]);

    bob.stop();
    drop(ann);
    drop(eve);
    assert!(texts(&bob.launch().clone().clock("+2d"), "acme/tmp").is_empty());
    assert!(!is_on_disk(bob.launch(), "mayfly"));
}

#[test]
#[ignore = "slow"]
fn owner_leaves_only_after_handing_over() {
    let [ann, bob, eve] = team_on(&Machine::loopback(), ["ann", "bob", "eve"]);
    private::create_private_team(&[&bob, &eve]);
    talk(&bob, &eve, "in private");
    assert_refused(ann.launch(), &["team", "leave", "acme", "--yes"], "hands the team over");
    assert_refused(bob.launch(), &["team", "remove", "acme", "eve", "--yes"], "only an admin");
    assert_refused(bob.launch(), &["team", "invite", "acme"], "only an admin");
    run(ann.launch(), &["team", "owner", "acme", "bob", "--yes"]);
    wait_team(&bob, "role", "owner");
    assert_refused(ann.launch(), &["team", "admin", "acme", "eve"], "only the owner");

    run(ann.launch(), &["team", "leave", "acme", "--yes"]);
    wait_team(&ann, "standing", "left");
    wait_members(&bob, &["bob", "eve"]);
    post(&bob, SECRET);
    assert_kept(&eve, &ann);
    assert_has(&run_plain(bob.launch(), &["team", "remove", "acme", "eve", "--yes"], "", 0), "p/team");
    let log = run_plain(bob.launch(), &[], "/team log acme\n", 0);
    for line in ["ann made bob the owner", "ann left", "bob removed eve"] {
        assert_has(&log, line);
    }
}

#[test]
fn only_members_write_directly_without_a_request() {
    let machine = Machine::loopback();
    let [ann, bob] = team([machine.chat("ann").env("DISTCHAT_REQUESTS", "false"), machine.chat("bob")]);
    run(&machine.chat("zed"), &["send", &format!("dm/{}", ann.author()), "buy this", "--wait", "1"]);
    run(bob.launch(), &["send", "dm/ann", "lunch?"]);
    ann.wait_text("lunch?");
    assert!(!ann.events().iter().any(|event| distchat_tests::is_message(event, "buy this")));
}

#[test]
#[ignore = "slow"]
fn retired_keys_are_out_and_the_new_key_owns_the_team() {
    let [mut ann, bob, mut dan] = team_on(&Machine::loopback(), ["ann", "bob", "dan"]);
    for (chat, advice) in [(&mut dan, "team replace acme dan"), (&mut ann, "acme")] {
        let old = chat.author();
        chat.stop();
        let thief = Intruder::of(chat);
        assert_has(&run_plain(chat.launch(), &["retire", "--yes"], "", 0), advice);
        eventually("the old key is out", || members(bob.launch(), |member| member["author"] == old).is_empty());
        thief.assert_held_back(&bob);
    }
    let owner = author(ann.launch());
    assert_eq!(members(bob.launch(), |member| member["role"] == "owner" && member["author"] == owner), ["ann"]);

    ann.restart();
    dan.restart();
    accept(&dan, &invite(&ann));
    post(&dan, "with a new key");
    for chat in [&ann, &bob] {
        chat.wait_text("with a new key");
    }
}

#[test]
#[ignore = "slow"]
fn slips_lead_to_no_dead_end() {
    let machine = Machine::loopback();
    let [ann, bob] = team_on(&machine, ["ann", "bob"]);
    run(bob.launch(), &["team", "create", "tpyo"]);
    assert_refused(bob.launch(), &["team", "room", "tpyo/dev", "--from", "acme/general"], "only an admin");
    for command in [&["team", "leave", "tpyo", "--yes"][..], &["forget", "tpyo/general", "--yes"]] {
        run(bob.launch(), command);
    }
    assert_has(&run_plain(bob.launch(), &["team", "members", "tpyo"], "", 8), "no team tpyo");

    assert_refused(bob.launch(), &["accept", &invite(&ann)], "was not used");
    assert_has(&run_plain(ann.launch(), &["team", "remove", "acme", "bob", "--yes"], "", 0), "still open");
}
