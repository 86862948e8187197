//! Somebody leaves a private room. All work at home, and meet only through the relay.

use distchat_tests::{
    Key, Launch,
    helpers::{
        command::{assert_has, assert_refused, attempt, patient, run, run_plain, texts},
        disk::is_on_disk,
        relay::{LocalRelay, remote},
        screen::{answer, cancel, enter, sit, stop, wait_gone, wait_posted},
        team::{GENERAL, create_remote_team, create_room, fetch, room_in},
        webhook::{add_hook, post_text},
    },
};

use super::{commands::type_command, post};
use crate::teams::joining_by_mail::{invite, leave_request};

const STILL_READS: &str = "can still read the old one";

fn team(relay: &LocalRelay) -> [Launch; 4] {
    let people = ["ann", "bob", "cyd", "dan"].map(|name| patient(&remote(name)));
    let [ann, bob, cyd, dan] = &people;
    create_remote_team(&relay.address, ann, &[bob, cyd, dan]);
    people
}

/// Creates a private room in which everybody has read a first message.
fn room_of(creator: &Launch, short_name: &str, others: &[(&str, &Launch)]) -> String {
    let names: Vec<&str> = others.iter().map(|(name, _)| *name).collect();
    let room = create_room(creator, short_name, &names);
    post(creator, &room, "welcome");
    for (_, member) in others {
        assert_eq!(fetch(member, &room), ["welcome"]);
    }
    room
}

#[test]
#[ignore = "slow"]
fn old_room_asks_people_and_tells_scripts_until_it_is_dismissed() {
    let relay = LocalRelay::start();
    let [ann, bob, cyd, _] = team(&relay);
    let old = room_of(&ann, "acme/deal", &[("bob", &bob), ("cyd", &cyd)]);
    let url = add_hook(&bob, &old, "ci");
    let new = room_in(&run(&ann, &["remove", &old, "cyd", "--yes"]));

    // Bob's script is the first to run on his computer after that.
    let said = run_plain(&bob, &["send", &old, "from a script"], "", 0);
    assert_has(&said, STILL_READS);
    assert_has(&said, &format!("the new room is {new}"));
    assert_has(&said, &format!("distchat hook move {old} {new}"));

    let mut unanswered = type_command(&bob, &["send", &old, "by mistake"]);
    unanswered.wait_text("so nothing is sent");
    assert_eq!(unanswered.wait_exit(), Some(2));

    let mut chat = sit(bob.clone().room(&old), (200, 30));
    chat.wait_text("ann removed cyd and made a new room");
    enter(&chat, "by mistake");
    cancel(&chat, STILL_READS);
    assert!(!texts(&bob, &old).contains(&"by mistake".to_owned()));
    chat.key(Key::Enter);
    answer(&chat, "go ahead anyway");
    wait_posted(&chat, "by mistake");

    post_text(&url, "before the hook has moved");
    add_hook(&bob, GENERAL, "ci");
    assert_refused(&bob, &["hook", "move", &old, GENERAL], "already has a webhook named ci");
    run(&bob, &["hook", "move", &old, &new]);
    post_text(&url, "after the hook has moved");
    assert_eq!(texts(&bob, &new), ["[bot] ci: after the hook has moved"]);

    enter(&chat, "/dismiss");
    wait_gone(&chat, "/leave or /dismiss");
    stop(&mut chat);
    assert!(!run_plain(&bob, &["send", &old, "on purpose"], "", 0).contains(STILL_READS));
    assert!(fetch(&cyd, &old).contains(&"[bot] ci: before the hook has moved".to_owned()));
    assert!(!is_on_disk(&cyd, "after the hook has moved"));
}

#[test]
#[ignore = "slow"]
fn old_room_that_is_left_gives_its_name_to_the_new_one() {
    let relay = LocalRelay::start();
    let [ann, bob, cyd, dan] = team(&relay);
    let old = room_of(&ann, "acme/deal", &[("bob", &bob), ("cyd", &cyd)]);
    let new = room_in(&run(&ann, &["remove", &old, "cyd", "--yes"]));
    assert_has(&run_plain(&ann, &["send", &old, "goodbye"], "", 0), STILL_READS);
    post(&ann, &new, "for the two of us");
    // The old room does not get the new one's name by taking its title.
    fetch(&cyd, &old);
    run(&cyd, &["team", "rename", &old, "deal without cyd"]);
    fetch(&ann, &old);
    assert_refused(&ann, &["history", "acme/deal-without-cyd"], "may mean");

    run(&ann, &["team", "rename", &old, "deal archive"]);
    run(&ann, &["team", "rename", &new, "deal"]);

    fetch(&bob, &old);
    assert_eq!(fetch(&bob, &new), ["for the two of us"]);
    assert_eq!(texts(&bob, "acme/deal"), ["for the two of us"]);
    assert!(texts(&bob, "acme/deal-archive").contains(&"goodbye".to_owned()));

    // A newer room with another reader does not take the name.
    run(&ann, &["team", "rename", &new, "merger"]);
    let rival = create_room(&dan, "acme/deal", &["bob"]);
    fetch(&bob, &new);
    fetch(&bob, &rival);
    assert_refused(&bob, &["history", "acme/deal"], "may mean");

    run(&ann, &["team", "rename", &old, "--off"]);
    run_plain(&ann, &[], &format!("/leave {old}\n"), 0);
    assert_eq!(texts(&ann, "acme/deal"), ["for the two of us"]);
}

#[test]
#[ignore = "slow"]
fn returning_colleague_gets_nothing_new_until_somebody_adds_them() {
    let relay = LocalRelay::start();
    let [ann, bob, cyd, dan] = team(&relay);
    let hr = room_of(&bob, "acme/hr", &[("cyd", &cyd), ("dan", &dan)]);
    let group = room_in(&run(&bob, &["send", "dm/cyd,dan", "lunch?"]));
    fetch(&cyd, &group);
    fetch(&dan, &group);
    add_hook(&bob, &group, "ci");
    run(&ann, &["team", "remove", "acme", "cyd", "--yes"]);
    fetch(&bob, GENERAL);
    post(&bob, &hr, "while she was away");
    post(&bob, &group, "a group without her");

    leave_request(&cyd, &invite(&ann));
    fetch(&ann, GENERAL);
    fetch(&cyd, GENERAL);
    assert_has(&run_plain(&bob, &["send", &hr, "after her return"], "", 0), "back in the team, but not in this room");
    assert_has(&run_plain(&cyd, &["history", &hr], "", 0), "you get nothing new here");
    assert_has(&attempt(&cyd, &["send", &hr, "I am back"]).stderr.concat(), "until one of its members adds you");
    let new_group = room_in(&run(&bob, &["send", "dm/cyd,dan", "lunch again?"]));
    assert_ne!(new_group, group);
    // Dan's computer has been off since before she left.
    assert_eq!(room_in(&run(&dan, &["send", "dm/bob,cyd", "me too"])), new_group);
    assert_eq!(fetch(&cyd, &new_group), ["lunch again?", "me too"]);
    assert_has(&run_plain(&bob, &["send", &group, "still here?"], "", 0), "but not in this group message");
    assert_has(&run_plain(&bob, &["hook", "list"], "", 0), &format!("distchat hook move {group}"));
    assert_has(&attempt(&cyd, &["send", &group, "I am back"]).stderr.concat(), "so write to the same people");

    // The same holds while they are online together.
    let mut bobs_chat = bob.clone().start();
    let mut cyds_chat = cyd.clone().start();
    cyds_chat.wait_peers(1);
    post(&bob, &hr, "while both are online");
    post(&bob, GENERAL, "for everybody");
    cyds_chat.wait_text("for everybody");
    for text in ["while she was away", "a group without her", "after her return", "while both are online"] {
        assert!(is_on_disk(&bob, text));
        assert!(!is_on_disk(&cyd, text), "{text}");
    }
    bobs_chat.stop();
    cyds_chat.stop();

    run(&bob, &["invite", &hr, "cyd"]);
    assert!(fetch(&cyd, &hr).contains(&"while she was away".to_owned()));
    post(&cyd, &hr, "thank you");
    assert!(!run_plain(&bob, &["history", &hr, "--sync"], "", 0).contains("not in this room"));
}

#[test]
#[ignore = "slow"]
fn members_are_told_of_a_file_that_only_the_removed_had() {
    let relay = LocalRelay::with(&["--max-file", "1MB"]);
    let [ann, bob, cyd, _] = team(&relay);
    let room = room_of(&cyd, "acme/design", &[("bob", &bob)]);
    let shared = cyd.clone().options(["share", &room, "--as", "large.bin"]).run(&vec![1; 6 << 20]);
    assert_eq!(shared.code, Some(7), "{shared:?}");
    let said = run_plain(&ann, &["team", "remove", "acme", "cyd", "--yes"], "", 0);
    assert!(!said.contains("large.bin"), "{said}");

    let said = run_plain(&bob, &["history", &room, "--sync"], "", 0);
    assert_has(&said, "may have lost files when cyd left");
    assert_has(&said, "large.bin (6.3 MB)");
    let mut chat = sit(bob.clone().room(&room), (200, 30));
    chat.wait_text("may have lost files when cyd left");
    enter(&chat, "/dismiss");
    wait_gone(&chat, "may have lost files when cyd left");
    stop(&mut chat);
    assert!(!run_plain(&bob, &["history", &room], "", 0).contains("may have lost"));
}
