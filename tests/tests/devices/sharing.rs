//! What linked devices share.

use distchat_tests::{
    Chat, Lan, PATIENCE,
    helpers::{
        command::{command, latest_own_id, run, texts},
        devices::{link, wait_standing},
        private::create_private_team,
        wait::{ask_until, greet, room_of, wait_event, wait_open},
    },
    is, skip,
};

/// Returns Ann's desk and laptop, and Bob, who have all met in `general`.
pub(super) fn scene(lan: &Lan) -> [Chat; 3] {
    let [desk, bob] = [(0, "ann"), (2, "bob")].map(|(host, name)| lan.host(host).chat(name).room("general").start());
    greet(&[&desk, &bob]);
    let laptop = lan.host(1).chat("laptop").room("general");
    link(desk.launch(), &laptop);
    [desk, laptop.start(), bob]
}

#[test]
#[ignore = "slow"]
fn direct_message_reaches_the_other_device_with_its_sender_gone() {
    let Some(lan) = skip::lan_or_skip(3) else { return };
    let [desk, mut laptop, mut bob] = scene(&lan);
    laptop.stop();
    desk.ask("/unblock bob", "contact");
    bob.send("/msg ann while you were out");
    desk.wait_text("while you were out");
    bob.stop();
    laptop.restart();
    assert_eq!(room_of(&laptop, "while you were out"), "dm/bob");

    laptop.send("/msg bob an anwser");
    desk.wait_text("an anwser");
    laptop.stop();
    run(desk.launch(), &["edit", "dm/bob", "--id", &latest_own_id(desk.launch(), "dm/bob"), "an answer"]);
    bob.restart();
    let answer = bob.wait_for("the answer", PATIENCE, |event| event["text"] == "an answer");
    assert_eq!(answer["author"], desk.author());
    laptop.restart();
    assert_eq!(laptop.say_and_wait("from the laptop").nick, "ann");
    bob.wait_text("from the laptop");
    assert_eq!(bob.ask("/who", "members")["members"].as_array().unwrap().len(), 2);
    assert!(![&desk, &laptop].iter().any(|chat| chat.events().iter().any(|event| is(event, "error"))));
}

#[test]
#[ignore = "slow"]
fn request_is_answered_on_one_device_for_both() {
    let Some(lan) = skip::lan_or_skip(3) else { return };
    let [desk, laptop, bob] = scene(&lan);
    bob.send("/msg ann may I?");
    for device in [&desk, &laptop] {
        wait_event(device, "request");
    }
    laptop.send("/msg bob yes");
    wait_standing(&desk, &bob.author(), "accepted");
}

#[test]
#[ignore = "slow"]
fn new_device_has_rooms_conversations_notes_and_files() {
    let Some(lan) = skip::lan_or_skip(3) else { return };
    let [mut desk, mut bob] =
        [(0, "ann"), (2, "bob")].map(|(host, name)| lan.host(host).chat(name).room("general").start());
    greet(&[&desk, &bob]);
    desk.send("/msg bob direct");
    create_private_team(&[&desk, &bob]);
    bob.say("in the team");
    desk.wait_text("in the team");
    assert_eq!(command(desk.launch(), &["share", "dm/me", "--as", "note.txt"]).run(b"a file").code, Some(0));
    bob.stop();
    desk.stop();
    let laptop = lan.host(1).chat("ann");
    link(desk.launch(), &laptop);
    for room in ["general", "p/team", "dm/bob", "dm/me"] {
        assert_eq!(texts(&laptop, room), texts(desk.launch(), room), "{room}");
    }
    assert_eq!(run(&laptop, &["contacts"]), run(desk.launch(), &["contacts"]));
    desk.restart();
    let saved = lan.host(1).directory().join("saved.txt");
    run(&laptop, &["get", "dm/me", "note.txt", "-o", saved.to_str().unwrap()]);
    assert_eq!(std::fs::read(saved).unwrap(), b"a file");
    run(&laptop, &["send", "dm/me", "--wait", "1", "for the desk"]);
    assert_eq!(room_of(&desk, "for the desk"), "dm/me");
}

#[test]
#[ignore = "slow"]
fn devices_act_apart_and_nothing_goes_to_the_wrong_room() {
    let Some(lan) = skip::lan_or_skip(3) else { return };
    let [desk, mut laptop, bob] = scene(&lan);
    create_private_team(&[&desk, &bob]);
    greet(&[&desk, &bob]);
    desk.ask("/private done", "joined");
    wait_open(&laptop, "p/done");
    laptop.stop();
    lan.cut(1);
    let alone = laptop.launch().clone().options(["--linger", "0"]);
    for words in
        [&["private", "plans"][..], &["send", "p/plans", "of the laptop"], &["block", "bob"], &["unblock", "bob"]]
    {
        run(&alone, words);
    }
    desk.send("/leave p/done");
    desk.ask("/private plans", "joined");
    desk.say_and_wait("of the desk");
    run(desk.launch(), &["remove", "p/team", "bob", "--yes"]);
    desk.ask("/block bob", "contact");

    lan.join(1);
    laptop.restart();
    for (device, other) in [(&desk, "of the laptop"), (&laptop, "of the desk")] {
        assert_eq!(room_of(device, other), "p/plans-2");
        device.wait_for("the warning", PATIENCE, |event| event["code"] == "alias-differs");
        wait_standing(device, &bob.author(), "blocked");
    }
    wait_open(&laptop, "p/team-old");
    run(laptop.launch(), &["send", "p/team", "without bob"]);
    run(laptop.launch(), &["send", "p/plans", "still the laptop's"]);
    assert_eq!([room_of(&desk, "without bob"), room_of(&desk, "still the laptop's")], ["p/team", "p/plans-2"]);
    assert!(!texts(bob.launch(), "p/team").contains(&"without bob".to_owned()));
    laptop.restart();
    ask_until(&laptop, "/rooms", "rooms", |rooms| {
        rooms.to_string().contains("p/team") && !rooms.to_string().contains("p/done")
    });
}

#[test]
#[ignore = "slow"]
fn own_device_is_no_delivery() {
    let Some(lan) = skip::lan_or_skip(3) else { return };
    let [desk, laptop, mut bob] = scene(&lan);
    bob.stop();
    let sent = command(desk.launch(), &["send", "general", "--wait", "1", "--timeout", "2", "anybody?"]).run(b"");
    laptop.wait_text("anybody?");
    assert_eq!(sent.code, Some(7), "{sent:?}");
}
