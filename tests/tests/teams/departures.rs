//! The files of somebody who goes, history that is brought along, mangled invitations, and a long log.

use distchat_tests::{
    Browser, Chat, Machine, gauge,
    helpers::{
        command::{assert_has, run, run_plain},
        page::Server,
        relay::{LocalRelay, remote},
        team::{GENERAL, create_team, invite},
        wait::eventually,
    },
    skip,
};
use serde_json::json;

/// Too large to be fetched unasked.
const SIZE: usize = 8_000_000;

fn content_of(name: &str) -> Vec<u8> {
    let mut content = vec![0; SIZE];
    content[..name.len()].copy_from_slice(name.as_bytes());
    content
}

/// Shares a large file, and waits until the readers have its message.
fn share(sender: &Chat, name: &str, readers: &[&Chat]) {
    let shared = sender.launch().clone().options(["share", GENERAL, "--as", name]).run(&content_of(name));
    assert_eq!(shared.code, Some(0), "{shared:?}");
    for reader in readers {
        eventually("the file is listed", || run_plain(reader.launch(), &["files", GENERAL], "", 0).contains(name));
    }
}

#[track_caller]
fn assert_gets(chat: &Chat, name: &str) {
    let folder = tempfile::tempdir().unwrap();
    run(chat.launch(), &["get", GENERAL, name, "-o", folder.path().to_str().unwrap(), "--timeout", "60"]);
    assert!(std::fs::read(folder.path().join(name)).unwrap() == content_of(name));
}

/// Adds 60 changes to the log.
fn fill_log(owner: &Chat) {
    for _ in 0..30 {
        owner.ask("/team archive acme/general", "team_changed");
        owner.ask("/team archive acme/general --off", "team_changed");
    }
}

#[test]
#[ignore = "slow"]
fn removal_names_the_files_at_risk_and_fetches_them_on_request() {
    let machine = Machine::loopback();
    let [ann, bob, eve] = ["ann", "bob", "eve"].map(|name| machine.chat(name).start());
    create_team(&[&ann, &bob, &eve], "");
    share(&eve, "plans.bin", &[&ann, &bob]);
    share(&eve, "copied.bin", &[&ann, &bob]);
    assert_gets(&bob, "copied.bin");

    let before_leaving = eve.ask("/team leave acme", "error").to_string();
    let before_removal = run_plain(ann.launch(), &["team", "remove", "acme", "eve"], "n\n", 2);
    for (question, advice) in [(&before_leaving, "unless a colleague"), (&before_removal, "--fetch")] {
        assert_has(question, "plans.bin (8.0 MB) in acme/general");
        assert_has(question, advice);
    }
    // A question does not wait long for Bob's word that he has a copy.
    eventually("Bob's copy counts", || {
        let question = run_plain(ann.launch(), &["team", "remove", "acme", "eve"], "n\n", 2);
        question.contains("plans.bin") && !question.contains("copied.bin")
    });

    assert_has(&run_plain(ann.launch(), &["team", "remove", "acme", "eve", "--fetch"], "y\n", 0), "you removed eve");
    drop(eve);
    assert_gets(&bob, "plans.bin");
    assert_gets(&ann, "copied.bin");

    // No download begins if the sender is offline.
    share(&bob, "late.bin", &[&ann]);
    drop(bob);
    eventually("Bob is offline", || {
        run_plain(ann.launch(), &["team", "remove", "acme", "bob"], "n\n", 2).contains("their sender is offline")
    });
    let said = run_plain(ann.launch(), &["team", "remove", "acme", "bob", "--fetch", "--yes"], "", 0);
    assert_has(&said, "you removed bob");
    assert!(!said.contains("downloading"), "{said}");
}

#[test]
fn removal_first_fetches_what_only_the_leaver_has() {
    let machine = Machine::loopback();
    let [ann, eve] = ["ann", "eve"].map(|name| machine.chat(name).start());
    create_team(&[&ann, &eve], "");
    share(&eve, "plans.bin", &[&ann]);

    let said = run_plain(ann.launch(), &["team", "remove", "acme", "eve", "--yes"], "", 0);
    assert!(!said.contains("plans.bin"), "{said}");
    drop(eve);
    assert_gets(&ann, "plans.bin");
}

#[test]
#[ignore = "slow"]
fn silent_sender_holds_up_neither_the_removal_nor_get() {
    let machine = Machine::loopback();
    let [ann, eve] = ["ann", "eve"].map(|name| machine.chat(name).start());
    create_team(&[&ann, &eve], "");
    share(&ann, "own.bin", &[]);
    share(&eve, "lost.bin", &[&ann]);

    gauge::stop(eve.pid());
    let removed =
        ann.launch().clone().without_rooms().options(["team", "remove", "acme", "eve", "--fetch", "--yes"]).run(b"");
    drop(eve);
    assert_eq!(removed.code, Some(0), "{removed:?}");
    let objects = removed.stdout.join("\n");
    assert_has(&objects, "team_removed");
    assert!(!objects.contains("lost.bin"), "{objects}");
    let missing = removed.stderr.iter().find(|line| line.contains("ask their sender for them")).unwrap();
    assert_has(missing, "lost.bin");
    assert!(!missing.contains("own.bin"), "{missing}");

    let folder = tempfile::tempdir().unwrap();
    let said = run_plain(ann.launch(), &["get", GENERAL, "--all", "-o", folder.path().to_str().unwrap()], "", 7);
    assert_has(&said, "lost.bin is not saved");
    assert_has(&said, "its sender is not in the team");
    assert!(folder.path().join("own.bin").exists());
}

#[test]
#[ignore = "slow"]
fn page_fetches_files_before_a_removal_and_shows_all_changes() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let [ann, eve] = ["ann", "eve"].map(|name| machine.chat(name).start());
    create_team(&[&ann, &eve], "");
    share(&eve, "plans.bin", &[&ann]);
    let server = Server::start(ann.launch().clone(), &["--port", "0"]);
    let mut page = Browser::open(&machine, &server.url, (1280, 800));
    page.click_on("#rooms [data-id='acme/general']");
    page.wait_entered(GENERAL, "general");
    page.click("Invite somebody");
    page.click("Members");
    page.click("Remove: eve");
    page.run_with("teams.see", json!(["dialog", "plans.bin (8.0 MB)"]));
    page.click("download the files, then remove");
    page.run_with("teams.see", json!([".results", "you removed eve"]));
    drop(eve);
    assert_gets(&ann, "plans.bin");

    fill_log(&ann);
    ann.ask("/team room acme/last", "joined");
    page.click("Changes");
    for change in ["ann created last", "ann created the team"] {
        page.run_with("teams.see", json!([".team", change]));
    }
}

#[test]
fn log_reaches_back_to_the_founding() {
    let ann = Machine::loopback().chat("ann").start();
    create_team(&[&ann], "");
    fill_log(&ann);
    assert_eq!(ann.ask("/team log acme", "team_log")["log"][0]["kind"], "created");
    let log = run_plain(ann.launch(), &["team", "log", "acme"], "", 0);
    assert_has(&log, "created the team");
    assert_eq!(log.matches("archived acme/general").count(), 60);
}

#[test]
fn user_is_told_first_that_old_messages_outlast_keep() {
    let ann = Machine::loopback().chat("ann").options(["--linger", "0"]);
    run(&ann, &["team", "create", "acme"]);
    for (label, keep, fate) in
        [("hr", &[][..], "p/hr never disappear"), ("ops", &["--keep", "30d"][..], "p/ops still disappear after 30d")]
    {
        run(&ann, &[&["private", label][..], keep].concat());
        let target = format!("acme/{label}");
        let source = format!("p/{label}");
        let said = run_plain(&ann, &["team", "room", &target, "--from", &source, "--keep", "7d", "--yes"], "", 0);
        let (before, _) =
            said.split_once(&format!("new messages and files in {target} disappear after 7d")).expect(&said);
        assert_has(before, fate);
    }
}

#[test]
#[ignore = "slow"]
fn invitation_works_without_its_tildes() {
    let relay = LocalRelay::start();
    let [ann, bob] = ["ann", "bob"].map(|name| remote(name).start());
    create_team(&[&ann], &format!("--via {}", relay.address));
    let cancelled = invite(&ann).replace('~', "-");
    assert_has(&run_plain(ann.launch(), &["team", "cancel", "acme", &cancelled], "", 0), "is cancelled");

    let invitation = invite(&ann).replace('~', "");
    assert_has(&run_plain(bob.launch(), &["accept", &invitation[1..]], "", 2), "has a typo");
    assert_has(&run_plain(bob.launch(), &["accept", &invitation], "", 0), GENERAL);
    run(bob.launch(), &["send", GENERAL, "I am in"]);
    ann.wait_text("I am in");
}
