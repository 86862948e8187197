//! A team's private rooms beside release 0.6, which has teams but no such rooms.

use distchat_tests::{
    Launch, Machine,
    helpers::{
        command::{assert_has, attempt, first_of_kind, run, texts},
        devices::link,
        disk::is_on_disk,
        relay::LocalRelay,
        release::{has_command, other, succeeds},
        team::{GENERAL, create_room, create_team},
        wait::{ask_until, wait_line},
    },
};

use crate::teams::private_rooms::assert_never_learned;

const UPDATE_HINT: &str = "I have added you to a private room of our team. To see it, update the program.";

fn has_only_open_team_rooms(launch: &Launch) -> bool {
    has_command(launch, "team") && !succeeds(launch.clone().plain(), &["team", "room", "--help"]).contains("--private")
}

#[test]
#[ignore = "`.ci/full` runs it with a release"]
fn released_member_and_device_have_the_room_after_updating() {
    let machine = Machine::loopback();
    let [bob, laptop] = ["bob", "laptop"].map(|name| other(machine.chat(name)));
    if !has_only_open_team_rooms(&bob) {
        return;
    }
    let ann = machine.chat("ann").start();
    let mut bob = bob.start();
    let mut eve = other(machine.chat("eve")).start();
    create_team(&[&ann, &bob, &eve], "");
    link(ann.launch(), &laptop);
    let mut laptop = laptop.start();

    let room = create_room(ann.launch(), "acme/deal", &["bob", "eve"]);
    for member in [&bob, &eve] {
        wait_line(member.launch(), "dm/ann", UPDATE_HINT);
    }
    ann.ask("/team remove acme eve --yes", "team_removed");
    run(ann.launch(), &["send", &room, "swordfish"]);
    // This note follows the decision that tells the laptop of the room.
    run(ann.launch(), &["send", "dm/me", "a note"]);
    wait_line(laptop.launch(), "dm/me", "a note");
    for (released, text) in [(&mut bob, "from bob"), (&mut laptop, "from the laptop")] {
        released.restart();
        run(released.launch(), &["send", GENERAL, text]);
        ann.wait_text(text);
        assert!(!is_on_disk(released.launch(), "swordfish"));
    }

    // This build's commands, with the released node behind the socket. They must not create an open room instead.
    let updated = machine.chat("bob");
    for command in [&["team", "room", "acme/own", "--private"][..], &["send", "@ann,@eve", "hello"]] {
        let refused = attempt(&updated, command);
        assert_ne!(refused.code, Some(0), "{refused:?}");
        assert_has(&refused.stderr.concat(), "older release");
    }
    let list = first_of_kind(&run(&updated, &["team"]), "teams");
    assert_eq!(list["teams"][0]["rooms"], serde_json::json!([GENERAL]));

    for (chat, name) in [(&mut bob, "bob"), (&mut laptop, "laptop"), (&mut eve, "eve")] {
        chat.stop();
        *chat = machine.chat(name).start();
    }
    for (member, text) in [(&bob, "bob has updated"), (&laptop, "the laptop has updated")] {
        wait_line(member.launch(), &room, "swordfish");
        run(member.launch(), &["send", &room, text]);
        wait_line(ann.launch(), &room, text);
    }
    run(ann.launch(), &["send", "dm/bob", "welcome"]);
    bob.wait_text("welcome");
    assert_eq!(texts(bob.launch(), "dm/ann"), ["welcome"]);

    // Eve still has her invitation.
    run(ann.launch(), &["send", &format!("dm/{}", eve.author()), "farewell"]);
    eve.wait_text("farewell");
    assert!(is_on_disk(bob.launch(), "swordfish"));
    assert!(!is_on_disk(eve.launch(), "swordfish"));

    // A profile that has the room still links a released device, but no longer opens in the release.
    let phone = other(machine.chat("phone"));
    link(bob.launch(), &phone);
    assert!(!is_on_disk(&phone, "swordfish"));
    bob.stop();
    let refused = attempt(&other(machine.chat("bob")).plain(), &["team"]);
    assert_eq!(refused.code, Some(5), "{refused:?}");
    assert_has(&refused.stderr.concat(), "newer version");
}

#[test]
#[ignore = "`.ci/full` runs it with a release"]
fn released_member_and_device_get_the_room_from_the_mailbox_after_updating() {
    let [anns_home, bobs_home, dans_home, eves_home] = std::array::from_fn(|_| Machine::loopback());
    let bob = bobs_home.chat("bob");
    let laptop = bobs_home.chat("laptop");
    let dan = dans_home.chat("dan");
    let eve = eves_home.chat("eve");
    let released = |launch: &Launch| other(launch.clone());
    if !has_only_open_team_rooms(&released(&bob)) {
        return;
    }
    let relay = LocalRelay::start();
    let ann = anns_home.chat("ann");
    let mut chats = [ann.clone(), released(&bob), released(&dan), released(&eve)].map(Launch::start);
    create_team(&chats.each_ref(), &format!("--via {}", relay.address));
    link(&released(&bob), &released(&laptop));
    let mut linked = released(&laptop).start();
    ask_until(&linked, "/team", "teams", |list| list["teams"][0]["standing"] == "member");
    linked.stop();
    for chat in &mut chats {
        chat.stop();
    }

    // From here on, only one profile runs at a time.
    let receive = |reader: &Launch, room: &str, text: &str| {
        let mut chat = reader.clone().start();
        wait_line(reader, room, text);
        chat.stop();
    };
    let room = create_room(&ann, "acme/deal", &["bob", "eve"]);
    run(&ann, &["send", &room, "at first"]);
    for member in [&bob, &laptop, &eve] {
        receive(&released(member), "dm/ann", UPDATE_HINT);
    }
    receive(&eve, &room, "at first");

    run(&ann, &["team", "remove", "acme", "eve", "--yes"]);
    run(&ann, &["send", &room, "swordfish"]);
    run(&ann, &["send", GENERAL, "for everybody"]);
    for member in [&bob, &laptop] {
        receive(member, &room, "at first");
        receive(member, &room, "swordfish");
    }
    receive(&released(&dan), GENERAL, "for everybody");
    assert_never_learned(&ann, &dan, &room, "swordfish");

    let mut removed = eve.clone().start();
    ask_until(&removed, "/team", "teams", |list| list["teams"][0]["standing"] == "removed");
    attempt(&eve, &["history", &room, "--sync", "--linger", "0"]);
    removed.stop();
    assert!(!is_on_disk(&eve, "swordfish"));
}
