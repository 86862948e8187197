//! Members who meet only through a relay.

use std::fs;

use distchat_tests::{
    Chat, Machine,
    Nat::Preserving,
    PATIENCE,
    helpers::{
        chats::talk,
        command::{assert_has, attempt, first_of_kind, has_text, objects, run, run_plain, texts},
        disk::files_below,
        private::remove_eve,
        relay::{LocalRelay, remote},
        wait::{ask_until, greet, wait_event},
    },
    is_message, skip,
};

use super::finding;

#[test]
#[ignore = "slow"]
fn member_is_told_and_invited_after_35_days() {
    let Some(net) = skip::internet_or_skip(&[(Preserving, 2), (Preserving, 1)]) else { return };
    if !skip::clocks_or_skip() {
        return;
    }
    let mut relay = net.relay(&[]);
    let [mut ann, eve, mut bob] =
        [(0, "ann"), (1, "eve"), (2, "bob")].map(|(at, name)| net.host(at).chat(name).start());
    relay.team(&[&ann, &bob, &eve]);
    greet(&[&ann, &bob, &eve]);
    run(bob.launch(), &["history", "p/team", "--sync"]);
    ann.stop();
    bob.stop();
    run(ann.launch(), &["remove", "p/team", "eve", "--yes"]);
    drop(eve);

    relay.process.kill9();
    relay.process = Chat::start(relay.process.launch().clone().clock("+35d"));
    wait_event(&relay.process, "relay");
    let [ann, bob] = [ann, bob].map(|chat| chat.launch().clone().clock("+35d"));
    run(&ann, &["send", "p/team", "a month on"]);
    assert_has(&finding(&bob, "moved-on").unwrap().to_string(), "removed eve");
    assert_has(&run_plain(&bob, &["send", "p/team", "back again"], "", 2), "removed eve");
    run(&bob, &["accept", "p/team"]);
    let history = attempt(&bob, &["history", "p/team", "--sync"]);
    assert_has(&history.stdout.concat(), "a month on");
    // The relay has deleted the first five days.
    assert_eq!(history.code, Some(7), "{history:?}");
    assert_has(&history.stderr.concat(), "the relay no longer has them");
}

#[test]
#[ignore = "slow"]
fn removed_member_at_home_gets_nothing_of_the_office() {
    remove_member_at_home(false);
}

#[test]
#[ignore = "slow"]
fn removed_member_at_home_gets_nothing_after_a_new_token() {
    remove_member_at_home(true);
}

fn remove_member_at_home(replaces_token: bool) {
    let Some(net) = skip::internet_or_skip(&[(Preserving, 3), (Preserving, 1)]) else { return };
    let relay = net.relay(&[]);
    let start = |(at, name)| net.host(at).chat(name).room("general").start();
    // Dan does not follow, so the old room stays on the relay.
    let [ann, bob, mut eve, dan] = [(0, "ann"), (1, "bob"), (2, "eve"), (1, "dan")].map(start);
    talk(&ann, &eve, "in the office");
    relay.team(&[&ann, &bob, &eve, &dan]);
    greet(&[&ann, &bob, &eve, &dan]);
    drop(dan);
    eve.stop();
    net.go(2, 1);
    eve.restart();
    run(ann.launch(), &["send", "general", "while she is a member"]);
    eve.wait_text("while she is a member");

    remove_eve(&ann, &bob);
    wait_event(&eve, "moved_on");
    if replaces_token {
        let new = run(&net.host(net.server()).chat("server"), &["relay", "--new-token"]).remove(0);
        for chat in [&ann, &bob] {
            run(chat.launch(), &["via", "p/team", new["address"].as_str().unwrap()]);
        }
    }
    run(ann.launch(), &["send", "general", "about eve"]);
    bob.wait_text("about eve");
    eve.stop();
    assert!(!eve.events().iter().any(|event| is_message(event, "about eve")));
    assert_eq!(attempt(eve.launch(), &["history", "general", "--sync"]).code, Some(7));
    assert!(!has_text(&texts(eve.launch(), "general"), "about eve"));
}

#[test]
#[ignore = "slow"]
fn direct_message_arrives_whichever_common_room_was_left() {
    let relay = LocalRelay::start();
    let mut ann = remote("ann").start();
    let mut others = ["bob", "dan"].map(|name| remote(name).start());
    for room in ["p/team", "p/ops"] {
        ann.ask(&format!("/private {room} --via {}", relay.address), "joined");
        let invitation = run(ann.launch(), &["invite", room])[0]["invitation"].as_str().unwrap().to_owned();
        for chat in &others {
            chat.ask(&format!("/accept {invitation}"), "joined");
            talk(&ann, chat, &format!("{room} {}", chat.author()));
        }
    }
    ann.stop();
    for (chat, left) in others.iter_mut().zip(["p/team", "p/ops"]) {
        chat.send(&format!("/leave {left}"));
        ask_until(chat, "/rooms", "rooms", |list| !list["rooms"].to_string().contains(left));
        chat.stop();
    }
    for chat in &mut others {
        run(ann.launch(), &["send", &format!("dm/{}", chat.author()), "psst"]);
        chat.restart();
        chat.wait_text("psst");
    }
}

#[test]
#[ignore = "slow"]
fn members_are_asked_when_the_relay_moves_with_its_key() {
    let old = LocalRelay::start();
    let ann = remote("ann");
    let bob = remote("bob");
    run_plain(&bob, &["accept"], &old.team(&ann), 0);
    let host = Machine::loopback();
    let key = files_below(old.machine.directory()).into_iter().find(|file| file.ends_with("relay.cbor")).unwrap();
    let copy = host.directory().join(key.strip_prefix(old.machine.directory()).unwrap());
    fs::create_dir_all(copy.parent().unwrap()).unwrap();
    fs::copy(key, copy).unwrap();
    let free = std::net::TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
    let launch = host.chat("relay").listen(&format!("/ip4/127.0.0.1/tcp/{}", free.port()));
    let new = Chat::start(launch.options(["relay", "--public", &free.to_string()]));
    let address = wait_event(&new, "relay")["address"].as_str().unwrap().to_owned();
    assert_ne!(address, old.address);
    let moved = ann.clone().without_rooms().options(["via", "p/team", address.as_str()]).run(b"");
    // Shown if the test fails.
    eprintln!("{moved:#?}");
    let has_warning = moved.stderr.iter().any(|line| line.starts_with("* "));
    assert!(!has_warning, "{moved:#?}");
    let place = first_of_kind(&objects(&moved), "via")["relay"].clone();

    let bob = bob.room("p/team").start();
    bob.wait_for("the question", PATIENCE, |event| event["relay"] == place);
    run(bob.launch(), &["via", "p/team", "yes"]);
    drop(old);
    run(&ann, &["send", "p/team", "at the new host"]);
    bob.wait_text("at the new host");
}
