//! A second device, and a restored backup.

use std::fs;

use distchat_tests::{
    Chat, Launch, PATIENCE,
    helpers::{
        chats::{talk, tcp_address},
        command::{assert_has, attempt, author, has_text, run, run_plain, texts},
        devices::{link, offer, wait_clone, wait_standing},
        files::{get, share},
        private::{members, remove_eve},
        wait::{ask_until, eventually, greet, room_of, wait_event},
    },
    is, skip,
};

#[test]
#[ignore = "slow"]
fn device_that_was_off_writes_to_the_new_room_or_not_at_all() {
    let Some(lan) = skip::lan_or_skip(2) else { return };
    let [mut ann, mut bob, eve] = members(lan.host(0), ["ann", "bob", "eve"]);
    let [desk, spare] = ["desk", "spare"].map(|name| lan.host(1).chat(name));
    for device in [&desk, &spare] {
        link(ann.launch(), device);
    }
    remove_eve(&ann, &bob);
    wait_event(&eve, "moved_on");
    // The news of the move is merged well before it is on this disk.
    let Some(disk) = skip::faulty_disk_or_skip(lan.host(1)) else { return };
    disk.delay_commits(200);
    let desk = disk.under(desk);
    // A post waits only 2.5 seconds for news of a move, so none of that time is spent on discovery.
    let address = |chat: &Chat| format!("/ip4/{}/tcp/{}", lan.address(0), tcp_address(chat).port());
    run(&desk, &["--connect", &address(&ann), "send", "p/team", "about eve"]);
    assert_eq!(room_of(&bob, "about eve"), "p/team");

    // Only the removed member is there to tell of the move.
    ann.stop();
    bob.stop();
    let refused = attempt(&spare, &["--connect", &address(&eve), "send", "p/team", "about eve"]);
    assert_ne!(refused.code, Some(0), "{refused:?}");
    assert!(!has_text(&texts(eve.launch(), "p/team"), "about eve"));
}

#[test]
#[ignore = "slow"]
fn new_device_has_everything_when_the_old_one_is_wiped() {
    let Some(lan) = skip::lan_or_skip(2) else { return };
    let [mut ann, bob] = members(lan.host(0), ["ann", "bob"]);
    talk(&ann, &bob, "in the team");
    ann.send("/msg bob direct");
    bob.wait_text("direct");
    run(ann.launch(), &["send", "kitchen", "--yes", "first"]);
    ann.send("/join kitchen");
    ann.say_and_wait("in the kitchen");
    let film = vec![7; 6_000_000];
    share(ann.launch(), "p/team", "film.bin", &film);
    for room in ["p/team", "dm/bob", "kitchen"] {
        ann.send(&format!("/leave {room}"));
    }
    ask_until(&ann, "/rooms", "rooms", |list| !list["rooms"].to_string().contains("kitchen"));
    ann.stop();
    drop(bob);

    let laptop = lan.host(1).chat("laptop");
    link(ann.launch(), &laptop);
    fs::remove_dir_all(ann.launch().profile_dir()).unwrap();
    let laptop = laptop.options(["--linger", "0", "--file-quota", "1M"]);
    for (room, text) in [("p/team", "in the team!"), ("dm/bob", "direct"), ("kitchen", "in the kitchen")] {
        assert!(has_text(&texts(&laptop, room), text), "{room}");
    }
    assert!(get(&laptop, "p/team", "film.bin") == film);

    let devices = || run(&laptop, &["devices"])[0]["devices"].as_array().unwrap().clone();
    run(&laptop, &["devices", "--forget", devices()[1]["id"].as_str().unwrap()]);
    assert_eq!(devices().len(), 1);
}

#[test]
#[ignore = "slow"]
fn alias_and_rebind_hold_on_all_devices() {
    let Some(lan) = skip::lan_or_skip(3) else { return };
    let start = |host, name, nick| lan.host(host).chat(name).nick(nick).room("general").start();
    let ann = start(0, "ann", "ann");
    let bob = start(2, "bob", "bob");
    greet(&[&ann, &bob]);
    run(ann.launch(), &["send", "dm/bob", "first"]);
    bob.send("/msg ann second");
    ann.wait_text("second");
    link(ann.launch(), &lan.host(1).chat("laptop"));
    let laptop = start(1, "laptop", "ann");
    let namesake = start(2, "namesake", "bob");
    greet(&[&ann, &namesake]);
    run(laptop.launch(), &["send", "dm/bob", "for the first bob"]);
    bob.wait_text("for the first bob");

    ann.ask(&format!("/rebind bob {}", namesake.author()), "rebound");
    ask_until(&laptop, "/contacts", "contacts", |list| {
        let contacts = list["contacts"].as_array().unwrap();
        contacts.iter().any(|contact| contact["room"] == "dm/bob" && contact["author"] == namesake.author())
    });
    run(laptop.launch(), &["send", "dm/bob", "for the new bob"]);
    namesake.wait_text("for the new bob");
}

#[test]
#[ignore = "slow"]
fn used_profile_is_set_aside_only_if_the_link_succeeds() {
    let Some(lan) = skip::lan_or_skip(2) else { return };
    let [ann, mut laptop] = [0, 1].map(|host| lan.host(host).chat("ann").room("general").start());
    talk(&ann, &laptop, "before");
    let used = laptop.author();
    let launch = laptop.launch().clone();
    laptop.stop();
    let (_, expired) = offer(&lan.host(0).chat("other"), &[]);
    assert_has(&attempt(&launch, &["link", &expired]).stderr.concat(), "--set-aside");
    assert_ne!(attempt(&launch, &["link", &expired, "--set-aside", "--timeout", "1"]).code, Some(0));
    assert_eq!(author(&launch), used);

    let (_offering, code) = offer(ann.launch(), &["--yes"]);
    assert_has(&run_plain(&launch, &["link", &code, "--set-aside"], "", 0), "--name ann-before-link");
    assert_eq!(author(&launch), ann.author());
    assert_eq!(author(&lan.host(1).chat("ann-before-link")), used);
}

#[test]
#[ignore = "slow"]
fn restored_backup_yields_to_newer_decisions() {
    let Some(net) = skip::internet_or_skip(&[(distchat_tests::Nat::Preserving, 2)]) else { return };
    let relay = net.relay(&[]);
    let ann = net.host(0).chat("ann").start();
    let [bob, eve] = ["bob", "eve"].map(|name| author(&net.host(0).chat(name)));
    relay.team(&[&ann]);
    let backup = net.host(0).directory().join("backup").display().to_string();
    for command in
        [&["block", &bob][..], &["backup", &backup], &["unblock", &bob], &["block", &eve], &["via", "p/team", "off"]]
    {
        run(ann.launch(), command);
    }
    run(&net.host(1).chat("ann"), &["restore", &backup]);
    let copy = net.host(1).chat("ann").start();
    for chat in [&copy, &ann] {
        chat.ask(&format!("/devices accept {}", wait_clone(chat)), "device_accepted");
    }
    copy.wait_for("the warning", PATIENCE, |event| event["code"] == "block-overruled");
    let has_relay = |launch: &Launch| {
        run(launch, &["via", "p/team"]).iter().any(|event| is(event, "via") && event["relay"].is_string())
    };
    for chat in [&copy, &ann] {
        wait_standing(chat, &eve, "blocked");
        wait_standing(chat, &bob, "accepted");
        eventually("the relay is off", || !has_relay(chat.launch()));
    }
    copy.ask(&format!("/block {bob}"), "contact");
    wait_standing(&ann, &bob, "blocked");
    assert!(!has_relay(ann.launch()));
}

#[test]
#[ignore = "slow"]
fn room_can_be_created_while_a_post_waits_for_other_devices() {
    let Some(lan) = skip::lan_or_skip(2) else { return };
    let [mut ann] = members(lan.host(0), ["ann"]);
    link(ann.launch(), &lan.host(1).chat("laptop"));
    ann.restart_as(|launch| launch.without_rooms().room("p/team"));
    ann.say("waiting");
    run(ann.launch(), &["private", "other"]);
    ann.wait_text("waiting");
    ann.wait_for("the warning", PATIENCE, |event| event["code"] == "devices-away");
}

#[test]
#[ignore = "slow"]
fn first_message_after_a_restore_does_not_reach_the_removed() {
    let machine = distchat_tests::Machine::loopback();
    let [mut ann, bob, eve] = members(&machine, ["ann", "bob", "eve"]);
    let backup = machine.directory().join("backup").display().to_string();
    run(ann.launch(), &["backup", &backup]);
    remove_eve(&ann, &bob);
    wait_event(&eve, "moved_on");
    ann.stop();
    fs::remove_dir_all(ann.launch().profile_dir()).unwrap();
    run(ann.launch(), &["restore", &backup]);
    if attempt(ann.launch(), &["send", "p/team", "about eve"]).code == Some(0) {
        assert_eq!(room_of(&bob, "about eve"), "p/team");
    }
    assert!(!has_text(&texts(eve.launch(), "p/team"), "about eve"));
}

#[test]
#[ignore = "slow"]
fn removals_on_two_devices_both_hold() {
    let Some(lan) = skip::lan_or_skip(2) else { return };
    let [mut ann, _dan, _eve] = members(lan.host(0), ["ann", "dan", "eve"]);
    let laptop = lan.host(1).chat("laptop");
    link(ann.launch(), &laptop);
    lan.cut(1);
    run(&laptop, &["remove", "p/team", "dan", "--yes", "--linger", "0"]);
    ann.ask("/remove eve yes", "moved");
    lan.join(1);
    ann.restart();
    let laptop = laptop.start();
    let refusal = |chat: &Chat| attempt(chat.launch(), &["send", "p/team", "hello"]).stderr.concat();
    eventually("both refuse", || [&ann, &laptop].iter().all(|chat| refusal(chat).contains("write in p/team-2")));
    run(ann.launch(), &["remove", "p/team", "dan", "--yes"]);
    run(ann.launch(), &["send", "p/team", "alone at last"]);
    assert_eq!(room_of(&laptop, "alone at last"), "p/team-2");
    assert_has(&refusal(&laptop), "write in p/team-2");
}

#[test]
#[ignore = "slow"]
fn second_device_accepts_an_invitation_that_the_first_has_got() {
    let Some(lan) = skip::lan_or_skip(2) else { return };
    let [ann, bob, _eve] = members(lan.host(0), ["ann", "bob", "eve"]);
    let laptop = lan.host(1).chat("laptop");
    link(bob.launch(), &laptop);
    ann.ask("/remove eve yes", "moved");
    wait_event(&bob, "invited");
    drop(ann);
    run(&laptop, &["accept", "p/team"]);
    wait_event(&bob, "replaced");
    assert_has(&run_plain(bob.launch(), &["accept", "p/team"], "", 2), "you have no invitation to this room");
}
