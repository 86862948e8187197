//! Ann's desktop and laptop are never online together, and are in a team with a relay.

use distchat_tests::{
    Launch, Machine,
    helpers::{
        command::{assert_has, has_text, patient, run, run_plain, string_of, texts},
        devices::link,
        disk::is_on_disk,
        relay::{LocalRelay, remote},
        team::{GENERAL, create_remote_team, create_room, fetch},
        wait::wait_line,
    },
};

struct Team {
    relay: LocalRelay,
    desktop: Launch,
    laptop: Launch,
    bob: Launch,
}

fn team() -> Team {
    let relay = LocalRelay::start();
    let home = Machine::loopback();
    let desktop = patient(&home.chat("ann").nick("ann"));
    let laptop = patient(&home.chat("laptop"));
    let [bob, cyd] = ["bob", "cyd"].map(|name| patient(&remote(name)));
    create_remote_team(&relay.address, &desktop, &[&bob, &cyd]);
    link(&desktop, &laptop);
    Team { relay, desktop, laptop, bob }
}

/// Lets the laptop and Bob exchange two direct messages while both are online, so that neither needs an envelope.
fn talk(laptop: &Launch, bob: &Launch, [question, answer]: [&str; 2]) {
    let mut bobs_chat = bob.clone().start();
    let mut laptops_chat = laptop.clone().start();
    laptops_chat.wait_peers(1);
    laptops_chat.send(&format!("/msg bob {question}"));
    bobs_chat.wait_text(question);
    bobs_chat.send(&format!("/msg ann {answer}"));
    wait_line(laptop, "dm/bob", answer);
    laptops_chat.stop();
    bobs_chat.stop();
}

#[test]
#[ignore = "slow"]
fn rooms_begun_on_the_laptop_open_on_the_desktop() {
    let team = team();
    let deal = create_room(&team.laptop, "acme/deal", &["bob"]);
    run(&team.laptop, &["send", &deal, "in private"]);
    run(&team.laptop, &["send", "dm/bob,cyd", "from the laptop"]);

    run(&team.desktop, &["send", "dm/bob,cyd", "from the desktop"]);
    assert_eq!(fetch(&team.desktop, "acme/deal"), ["in private"]);
    assert_eq!(fetch(&team.bob, "dm/ann,cyd"), ["from the laptop", "from the desktop"]);
}

#[test]
#[ignore = "slow"]
fn room_without_colleagues_says_when_the_desktop_gets_it() {
    let team = team();
    let said = run_plain(&team.laptop, &["team", "room", "acme/drafts", "--private"], "", 0);
    assert_has(&said, "your other devices get acme/drafts when they are online together");
    let teams = run(&team.laptop, &["team"]);
    let drafts = string_of(&teams[0]["teams"][0]["private_rooms"][0]["room"]);
    run(&team.laptop, &["send", &drafts, "a draft"]);
    run(&team.laptop, &["invite", &drafts, "bob"]);
    fetch(&team.desktop, GENERAL);
    assert_eq!(fetch(&team.desktop, "acme/drafts"), ["a draft"]);
}

#[test]
#[ignore = "slow"]
fn direct_messages_reach_the_desktop_unless_envelopes_are_off() {
    let team = team();
    talk(&team.laptop, &team.bob, ["lunch?", "at noon"]);
    run(&team.laptop, &["send", "dm/me", "my own note"]);
    assert_eq!(fetch(&team.desktop, "dm/bob"), ["lunch?", "at noon"]);
    assert!(!is_on_disk(&team.desktop, "my own note"));

    talk(&team.laptop.clone().options(["--no-envelopes"]), &team.bob, ["off the relay", "agreed"]);
    fetch(&team.laptop, "dm/bob");
    assert_eq!(fetch(&team.desktop, "dm/bob"), ["lunch?", "at noon"]);
}

#[test]
#[ignore = "slow"]
fn block_on_the_desktop_holds_and_a_lost_cursor_loses_nothing() {
    let team = team();
    talk(&team.laptop, &team.bob, ["first", "second"]);
    assert_eq!(fetch(&team.desktop, "dm/bob"), ["first", "second"]);
    std::fs::write(team.laptop.profile_dir().join("device-mail.cbor"), "damaged").unwrap();
    talk(&team.laptop, &team.bob, ["third", "fourth"]);
    assert_eq!(fetch(&team.desktop, "dm/bob"), ["first", "second", "third", "fourth"]);

    run(&team.desktop, &["block", "bob"]);
    talk(&team.laptop, &team.bob, ["fifth", "unwanted"]);
    fetch(&team.desktop, "acme/general");
    assert!(!is_on_disk(&team.desktop, "unwanted"));
}

#[test]
#[ignore = "slow"]
fn messages_to_a_former_colleague_reach_the_desktop() {
    let team = team();
    talk(&team.laptop, &team.bob, ["lunch?", "at noon"]);
    run(&team.laptop, &["team", "remove", "acme", "bob", "--yes"]);
    run(&team.laptop, &["dismiss", "dm/bob"]);
    // The team's relay no longer serves Bob.
    let said = run_plain(&team.laptop, &["send", "dm/bob", "good luck"], "", 7);
    assert_has(&said, "it has not reached bob yet");
    fetch(&team.desktop, GENERAL);
    assert_eq!(texts(&team.desktop, "dm/bob"), ["lunch?", "at noon", "good luck"]);
}

#[test]
#[ignore = "slow"]
fn forgotten_conversation_stays_forgotten() {
    let team = team();
    talk(&team.laptop, &team.bob, ["forget this", "and this"]);
    run(&team.laptop, &["forget", "dm/bob", "--yes"]);
    fetch(&team.laptop, "acme/general");
    let contacts = run(&team.laptop, &["contacts"]);
    assert!(!contacts[0]["contacts"].to_string().contains("dm/bob"), "{contacts:?}");
}

#[test]
#[ignore = "slow"]
fn linked_owner_replaces_a_relay_that_is_gone() {
    let Team { relay, desktop, .. } = team();
    drop(relay);
    let new_relay = LocalRelay::start();
    run(&desktop, &["team", "via", "acme", &new_relay.address, "--linger", "1"]);
    run(&desktop, &["history", "acme/general", "--sync"]);
}

#[test]
#[ignore = "slow"]
fn delete_means_the_latest_message_of_either_device() {
    let team = team();
    run(&team.desktop, &["send", "dm/bob", "keep me"]);
    let slip = string_of(&run(&team.laptop, &["send", "dm/bob", "a slip"])[0]["id"]);
    assert_has(&run_plain(&team.desktop, &["delete", "dm/bob"], "", 2), &format!("--id {}", &slip[..8]));
    run(&team.desktop, &["delete", "dm/bob", "--id", &slip]);
    let texts = fetch(&team.bob, "dm/ann");
    assert!(has_text(&texts, "keep me") && !has_text(&texts, "a slip"), "{texts:?}");
}

#[test]
#[ignore = "slow"]
fn laptop_follows_a_return_to_the_team() {
    let Team { relay: _relay, desktop, laptop, bob } = team();
    run(&desktop, &["team", "owner", "acme", "bob", "--yes"]);
    run(&laptop, &["team", "leave", "acme", "--yes"]);
    fetch(&bob, GENERAL);
    let invitation = string_of(&run(&bob, &["team", "invite", "acme"])[0]["invitation"]);
    let mut bobs_chat = bob.clone().start();
    run(&desktop, &["team"]);
    run(&desktop, &["accept", &invitation]);
    run(&bob, &["send", GENERAL, "welcome back"]);
    bobs_chat.stop();

    let _laptops_chat = laptop.clone().start();
    wait_line(&laptop, GENERAL, "welcome back");
}
