//! After a device is lost.

use distchat_tests::{
    Chat, Machine, PATIENCE,
    helpers::{
        command::{assert_refused, author, command, run, texts},
        devices::copy_profile,
        private::create_private_team,
        screen::{sit, stop},
        wait::{ask_until, greet, room_of, wait_event, wait_open},
    },
    is, is_message, skip,
};

use super::{assert_fails, sharing::scene};

#[test]
#[ignore = "slow"]
fn contacts_leave_the_old_key_and_see_a_rival_claim() {
    let Some(lan) = skip::lan_or_skip(3) else { return };
    let [mut desk, mut stolen, bob] = scene(&lan);
    let old = desk.author();
    bob.ask("/unblock ann", "contact");
    desk.send("/msg bob direct");
    bob.wait_text("direct");
    create_private_team(&[&desk, &bob]);
    greet(&[&desk, &bob]);
    wait_open(&stolen, "p/team");
    stolen.stop();
    lan.cut(1);
    let ann = desk.launch().clone();
    let thief = stolen.launch().clone().options(["--linger", "0"]);
    assert_fails(&command(&ann, &["retire", "--yes"]).run(b""), 3, "stop that first");
    desk.stop();
    assert_fails(&command(&ann, &["retire"]).run(b"\n"), 2, "your key stays");

    let retired = command(&ann, &["retire"]).run(b"y\ny\n");
    assert_eq!(retired.code, Some(0), "{retired:?}");
    assert!(retired.stdout.concat().contains("\"moved\""), "{retired:?}");
    let new = author(&ann);
    assert!(new != old);
    assert!(author(&lan.host(0).chat("ann-retired")) == old);
    assert_eq!(texts(&lan.host(0).chat("ann-retired"), "dm/bob")[0], "direct");
    assert_eq!(bob.ask("/contacts", "retired")["offered"], serde_json::json!([new]));
    assert!(bob.ask("/msg ann secret", "error")["message"].as_str().unwrap().contains("has replaced their key"));
    run(bob.launch(), &["private", "fresh"]);
    assert_refused(bob.launch(), &["invite", "p/fresh", &old], "was replaced, and gets no more messages");

    run(&thief, &["send", "general", "send me money"]);
    run(&thief, &["retire", "--yes"]);
    lan.join(1);
    let thief = thief.room("general").start();
    let line = bob.wait_for("the thief's line", PATIENCE, |event| is_message(event, "send me money"));
    assert_eq!(line["retired"], true);
    ask_until(&bob, "/contacts", "retired", |answer| answer["offered"] == serde_json::json!([new, thief.author()]));
    let history = run(bob.launch(), &["history", "general"]);
    assert!(history.iter().any(|line| line["author"] == old && line["retired"].is_null()), "{history:?}");

    desk.restart();
    bob.ask(&format!("/rebind ann {}", &new[..8]), "rebound");
    bob.send("/msg ann is that you?");
    assert_eq!(room_of(&desk, "is that you?"), "dm/bob");
    wait_event(&bob, "invited");
    bob.ask(&format!("/accept {new}"), "joined");
    bob.say("in the new room");
    assert_eq!(room_of(&desk, "in the new room"), "p/team");
    desk.send("/msg bob still me");
    assert_eq!(bob.wait_text("still me").nick, "ann");
    assert!(!thief.events().iter().any(|event| is(event, "message") && event["text"] == "in the new room"));
}

#[test]
#[ignore = "slow"]
fn repeating_an_interrupted_retirement_keeps_the_new_key_and_moves_the_rooms_on() {
    let machine = Machine::loopback();
    let ann = machine.chat("ann").options(["--linger", "0"]);
    let [invited, blocked] = ["bob", "eve"].map(|name| author(&machine.chat(name)));
    run(&ann, &["private", "team"]);
    run(&ann, &["send", "p/team", "hello"]);
    run(&ann, &["invite", "p/team", &invited, &blocked]);
    run(&ann, &["block", &blocked]);
    let mut first = Chat::start(command(&ann, &["retire"]));
    first.send("y");
    let new = wait_event(&first, "key_retired")["new"].clone();
    wait_event(&first, "remaining");
    first.kill9();

    let is_refused =
        |text| command(&ann, &["send", "p/team", text]).run(b"").stderr.concat().contains("is a replaced key");
    assert!(is_refused("too early"));
    let mut chat = sit(ann.clone().room("p/team"), (160, 24));
    chat.wait_text("is a replaced key, but can still read this");
    stop(&mut chat);
    let mut running = ann.clone().room("p/team").start();
    running.send("/leave p/team");
    running.wait_for("the leave", PATIENCE, |event| event["room"] == "p/team" && event["state"] == "left");
    assert!(is_refused("to a room that the running node has to open first"));
    running.stop();
    assert!(command(&machine.chat("ann-retired"), &["id"]).run(b"").stderr.concat().contains("your key was replaced"));
    let again = run(&ann, &["retire", "--yes"]);
    let moved = again.iter().find(|event| event["event"] == "moved").unwrap()["members"].to_string();
    assert!(moved.contains(&invited) && !moved.contains(&blocked), "{again:?}");
    assert!(!is_refused("safe"));
    assert_eq!(author(&ann), new);
    assert_eq!(run(&ann, &["retire", "--yes"])[0]["old"], new);
}

#[test]
#[ignore = "slow"]
fn key_that_a_thief_offers_is_not_invited() {
    let machine = Machine::loopback();
    let [ann, thief] = ["ann", "thief"].map(|name| machine.chat(name).options(["--linger", "0"]));
    let bob = author(&machine.chat("bob"));
    run(&ann, &["private", "team"]);
    run(&ann, &["send", "p/team", "hello"]);
    run(&ann, &["invite", "p/team", &bob]);
    copy_profile(&ann, &thief);
    let declined = command(&thief, &["retire"]).run(b"y\nn\n");
    assert_eq!(declined.code, Some(1), "{declined:?}");
    assert!(declined.stderr.concat().contains("your old key can still read p/team"), "{declined:?}");
    run(&thief, &["dismiss", "p/team"]);
    run(&thief, &["send", "p/team", "it is me"]);
    let bundle = thief.profile_dir().with_extension("bundle");
    run(&thief, &["export", "p/team", "-o", bundle.to_str().unwrap()]);
    run(&ann, &["import", bundle.to_str().unwrap()]);

    let retired = command(&ann, &["retire", "--yes"]).run(b"");
    assert_eq!(retired.code, Some(0), "{retired:?}");
    assert!(retired.stderr.concat().contains("already been replaced"), "{retired:?}");
    let moved = retired.stdout.iter().find(|line| line.contains("\"moved\"")).unwrap();
    assert!(moved.contains(&bob) && !moved.contains(&author(&thief)), "{moved}");
}
