//! Commands that run their own node, and so are never online together.

use super::*;
use crate::private::{greet, team};

/// Longer than a test waits for a command.
const NO_HURRY: &str = "--linger=3600";

#[test]
fn messages_wait_at_the_relay() {
    let (relay, ann, bob) = (Relay::start(), remote("ann"), remote("bob"));
    assert_has(&told(&bob, &["accept", NO_HURRY], &relay.team(&ann), 0), ": connected");
    assert_eq!(the(&run(&bob, &["send", "p/team", "to all", NO_HURRY]), "deposited")["relay"], relay.place());
    // Ann has not heard of Bob yet.
    assert_has(&told(&ann, &["send", "dm/bob", "to you", NO_HURRY], "", 0), "has it, sealed");
    assert_has(&told(&ann, &["history", "p/team", "--sync", NO_HURRY], "", 0), "to all");
    let wait = ["send", "p/team", "anybody?", "--wait", "1", "--timeout", "0.2"];
    assert_has(&told(&ann, &wait, "", 7), "stored here and at the relay");
    assert_has(&told(&bob, &["history", "dm/ann", "--sync"], "", 0), "to you");
}

#[test]
fn commands_say_that_the_relay_is_down() {
    let (mut relay, ann) = (Relay::start(), remote("ann"));
    told(&ann, &["private", "team", "--keep", "7d", "--via", "-"], &relay.address, 0);
    the(&run(&ann, &["send", "p/team", "early", "--linger=0"]), "deposited");
    relay.process.kill9();
    assert_has(&told(&ann, &["send", "p/team", "late", "--linger=0"], "", 0), "the relay does not have it yet");
    assert_has(&told(&ann, &["history", "p/team", "--sync", "--linger=0"], "", 7), "its relay does not deliver");
    assert_has(&told(&ann, &["invite", "p/team"], "", 0), "may not work");
    assert_eq!(the(&run(&ann, &["via", "p/team", "--linger=0"]), "via")["state"], "unreachable");
}

#[test]
fn members_are_asked_and_can_change_their_mind() {
    let (relay, office) = (Relay::start(), Machine::loopback());
    let [ann, mut bob] = ["ann", "bob"].map(|name| office.chat(name).start());
    let plain = team(&[&ann, &bob]);
    greet(&[&ann, &bob]);
    assert_eq!(ann.ask("/peers", "peers")["peers"][0]["route"], "direct");
    told(bob.launch(), &["via", "p/team", "yes"], "", 8);
    told(bob.launch(), &["via", "general", &relay.address], "", 2);
    assert_has(&told(ann.launch(), &["via", "p/team", "-"], &relay.address, 0), ": connected");
    let first = text(&wait_event(&bob, "relay_proposed")["id"]);
    bob.stop();
    let bob = bob.launch().clone().start();
    assert_eq!(wait_event(&bob, "relay_proposed")["relay"], relay.place());
    assert_has(&told(bob.launch(), &["via", "p/team"], "", 0), "A relay sees");
    the(&run(bob.launch(), &["invite", "p/team"]), "relay_doubt");
    assert_eq!(bob.ask("/via p/team no", "relay_answered")["declined"], true);
    assert_eq!(invitation(bob.launch()), plain);
    assert_eq!(the(&run(bob.launch(), &["via", "p/team", "yes"]), "via")["state"], "connected");

    let new = relay.new_token();
    ann.ask(&format!("/via {new}"), "relay_set");
    bob.wait_for("the new token", distchat_tests::PATIENCE, |event| event["new_token"] == true);
    assert_has(&told(bob.launch(), &["via", "p/team", "yes", &first], "", 8), "another proposal");
    assert_has(&told(bob.launch(), &["via", "p/team", "yes"], "", 0), "has a new token");
    assert_eq!(invitation(bob.launch()), format!("{plain}@{new}"));
    assert!(bob.ask("/via p/team off", "via")["relay"].is_null());
    assert!(!format!("{:?}{:?}", bob.all_events(), bob.stderr()).contains(relay.secret()));
}
