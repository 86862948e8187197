//! Commands that run their own node, and so are never online together.

use distchat_tests::{
    Chat, Machine,
    helpers::{
        command::{assert_has, first_of_kind, run, run_plain, string_of},
        devices::link,
        private::{create_private_team, invitation},
        relay::{LocalRelay, remote},
        wait::{eventually, greet, wait_event},
    },
};

/// Longer than a test waits for a command.
const NO_HURRY: &str = "--linger=3600";

#[test]
#[ignore = "slow"]
fn messages_wait_at_the_relay() {
    let relay = LocalRelay::start();
    let ann = remote("ann");
    let bob = remote("bob");
    assert_has(&run_plain(&bob, &["accept", NO_HURRY], &relay.team(&ann), 0), ": connected");
    assert_eq!(first_of_kind(&run(&bob, &["send", "p/team", "to all", NO_HURRY]), "deposited")["relay"], relay.place());
    // Ann has not heard of Bob yet.
    assert_has(&run_plain(&ann, &["send", "dm/bob", "to you", NO_HURRY], "", 0), "has it, encrypted");
    assert_has(&run_plain(&ann, &["history", "p/team", "--sync", NO_HURRY], "", 0), "to all");
    let wait = ["send", "p/team", "anybody?", "--wait", "1", "--timeout", "0.2"];
    assert_has(&run_plain(&ann, &wait, "", 7), "stored here and at the relay");
    assert_has(&run_plain(&bob, &["history", "dm/ann", "--sync"], "", 0), "to you");
}

#[test]
#[ignore = "slow"]
fn script_gets_the_mail_that_is_fetched_while_it_starts() {
    let relay = LocalRelay::start();
    let ann = remote("ann");
    let bob = remote("bob");
    run(&bob, &["accept", &relay.team(&ann)]);
    run(&bob, &["send", "p/team", "to all", NO_HURRY]);
    run(&bob, &["send", "dm/ann", "to you", NO_HURRY]);
    // Only the mail tells who Bob is.
    let script = Chat::start(ann.without_rooms().options(["--room", "p/team", "--room", "dm/bob"]));
    script.wait_text("to all");
    script.wait_text("to you");
}

#[test]
#[ignore = "slow"]
fn relay_that_another_device_gives_up_leaves_no_outbox() {
    let relay = LocalRelay::start();
    let home = Machine::loopback();
    let [desk, laptop] = ["desk", "laptop"].map(|name| home.chat(name));
    relay.team(&desk);
    link(&desk, &laptop);
    let desk = desk.start();
    let laptop = laptop.start();
    let history = rusqlite::Connection::open(laptop.launch().profile_dir().join("history.sqlite3")).unwrap();
    let has_mailbox = || history.prepare("SELECT 1 FROM mailbox").unwrap().exists([]).unwrap();
    eventually("the laptop uses the mailbox", has_mailbox);
    desk.ask("/via p/team off", "via");
    eventually("the laptop has forgotten the mailbox", || !has_mailbox());
}

#[test]
#[ignore = "slow"]
fn clock_that_differs_from_the_relays_is_reported() {
    if !distchat_tests::skip::clocks_or_skip() {
        return;
    }
    let relay = LocalRelay::start();
    let ann = remote("ann");
    run(&ann, &["private", "team", "--keep", "1h", "--via", &relay.address]);
    assert!(!run_plain(&ann, &["send", "p/team", "in time"], "", 0).contains("clock"));
    for (offset, direction, sign) in [("-2h", "behind", 1), ("+2h", "ahead of", -1)] {
        let bob = remote("bob").clock(offset);
        let warning = format!("minutes {direction} that of the relay");
        assert_has(&run_plain(&bob, &["accept", &invitation(&ann)], "", 0), &warning);
        assert_has(&run_plain(&bob, &["send", "p/team", "out of time"], "", 0), &warning);
        let offset_ms = first_of_kind(&run(&bob, &["via", "p/team"]), "via")["clock_offset_ms"].as_i64().unwrap();
        assert!(offset_ms.abs_diff(sign * 7_200_000) < 60_000, "{offset_ms}");
        bob.start().wait_for("the warning", distchat_tests::PATIENCE, |event| event["code"] == "relay-clock");
    }
}

#[test]
#[ignore = "slow"]
fn commands_say_that_the_relay_is_down() {
    let mut relay = LocalRelay::start();
    let ann = remote("ann");
    run_plain(&ann, &["private", "team", "--keep", "7d", "--via", "-"], &relay.address, 0);
    first_of_kind(&run(&ann, &["send", "p/team", "early", "--linger=0"]), "deposited");
    relay.process.kill9();
    assert_has(&run_plain(&ann, &["send", "p/team", "late", "--linger=0"], "", 0), "the relay does not have it yet");
    assert_has(&run_plain(&ann, &["history", "p/team", "--sync", "--linger=0"], "", 7), "its relay sends nothing");
    assert_has(&run_plain(&ann, &["invite", "p/team"], "", 0), "may not work");
    assert_eq!(first_of_kind(&run(&ann, &["via", "p/team", "--linger=0"]), "via")["state"], "unreachable");
}

#[test]
#[ignore = "slow"]
fn member_who_has_missed_a_removal_keeps_the_new_token_out_of_the_old_room() {
    let relay = LocalRelay::start();
    let [ann, bob, cat, eve] = ["ann", "bob", "cat", "eve"].map(remote);
    let old = relay.team(&ann);
    for member in [&bob, &cat, &eve] {
        run(member, &["accept", &old]);
    }
    run(&ann, &["remove", "p/team", "eve", "--yes"]);
    let new = relay.new_token();
    run(&cat, &["via", "p/team", "off", "--linger=0"]);
    assert_has(&run_plain(&cat, &["via", "p/team", &new, "--linger=0"], "", 2), "its members are not told");
    assert_has(&run_plain(&bob, &["via", "p/team", &new, "--linger=0"], "", 2), "its members are not told");
    // The invitation that has waited has the old token.
    assert_eq!(first_of_kind(&run(&bob, &["accept"]), "via")["state"], "connected");
    assert!(first_of_kind(&run(&bob, &["via", "p/team"]), "relay_proposed")["declined"] == true);
    assert_has(&run_plain(&bob, &["via", "p/team", "yes"], "", 2), "this address was replaced");
    assert!(invitation(&bob).ends_with(&new));
    let history = rusqlite::Connection::open(bob.profile_dir().join("history.sqlite3")).unwrap();
    assert!(!history.prepare("SELECT 1 FROM message WHERE own = 1 AND kind = 15").unwrap().exists([]).unwrap());

    assert!(!run_plain(&ann, &["via", "p/team", &new, "--linger=0"], "", 0).contains("replaced"));
    let outdated = ["via", "p/team", &relay.address, "--linger=0"];
    assert_has(&run_plain(&ann, &outdated, "", 2), "this address was replaced");
    assert_has(&run_plain(&eve, &outdated, "", 2), "nothing was changed");
    assert_eq!(invitation(&ann), invitation(&bob));
}

#[test]
#[ignore = "slow"]
fn nick_is_deposited_again_before_it_expires() {
    let relay = LocalRelay::start();
    let ann = remote("ann");
    let bob = remote("bob");
    let invitation = relay.team(&ann);
    let execute = |file, sql| assert!(rusqlite::Connection::open(file).unwrap().execute(sql, []).unwrap() > 0);
    execute(
        relay.process.launch().profile_dir().with_file_name(".relay/mailbox.db"),
        "UPDATE item SET sealed = zeroblob(length(sealed))",
    );
    execute(ann.profile_dir().join("history.sqlite3"), "UPDATE mailbox SET nick_ms = 0");
    run(&ann, &["send", "p/team", "a month later"]);
    run(&bob, &["accept", &invitation]);
    assert_eq!(first_of_kind(&run(&bob, &["history", "p/team"]), "message")["nick"], "ann");
}

#[test]
#[ignore = "slow"]
fn lan_carries_an_envelope_while_the_relay_is_down() {
    let mut relay = LocalRelay::start();
    let office = Machine::loopback();
    let [mut ann, mut bob, cat] = ["ann", "bob", "cat"].map(|name| office.chat(name).start());
    greet(&[&ann, &bob, &cat]);
    run(bob.launch(), &["accept", &relay.team(ann.launch())]);
    run(bob.launch(), &["send", "p/team", "here", "--wait", "1"]);
    relay.process.kill9();
    bob.stop();
    ann.ask("/msg bob psst", "carried");
    ann.stop();
    bob.restart();
    bob.wait_text("psst");
}

#[test]
#[ignore = "slow"]
fn members_are_asked_and_can_change_their_mind() {
    let relay = LocalRelay::start();
    let office = Machine::loopback();
    let [ann, mut bob] = ["ann", "bob"].map(|name| office.chat(name).start());
    let plain = create_private_team(&[&ann, &bob]);
    greet(&[&ann, &bob]);
    assert_eq!(ann.ask("/peers", "peers")["peers"][0]["route"], "direct");
    run_plain(bob.launch(), &["via", "p/team", "yes"], "", 8);
    run_plain(bob.launch(), &["via", "general", &relay.address], "", 2);
    assert_has(&run_plain(ann.launch(), &["via", "p/team", "-"], &relay.address, 0), ": connected");
    let first = string_of(&wait_event(&bob, "relay_proposed")["id"]);
    bob.stop();
    let bob = bob.launch().clone().start();
    assert_eq!(wait_event(&bob, "relay_proposed")["relay"], relay.place());
    assert_has(&run_plain(bob.launch(), &["via", "p/team"], "", 0), "A relay sees");
    first_of_kind(&run(bob.launch(), &["invite", "p/team"]), "relay_doubt");
    assert_eq!(bob.ask("/via p/team no", "relay_answered")["declined"], true);
    assert_eq!(invitation(bob.launch()), plain);
    assert_eq!(first_of_kind(&run(bob.launch(), &["via", "p/team", "yes"]), "via")["state"], "connected");

    let new = relay.new_token();
    ann.ask(&format!("/via {new}"), "relay_set");
    bob.wait_for("the new token", distchat_tests::PATIENCE, |event| event["new_token"] == true);
    assert_has(&run_plain(bob.launch(), &["via", "p/team", "yes", &first], "", 8), "another proposal");
    assert_has(&run_plain(bob.launch(), &["via", "p/team", "yes"], "", 0), "has a new address");
    assert_eq!(invitation(bob.launch()), format!("{plain}@{new}"));
    assert!(bob.ask("/via p/team off", "via")["relay"].is_null());
    assert!(!format!("{:?}{:?}", bob.all_events(), bob.stderr()).contains(relay.secret()));
}
