//! A successor shows the rooms before it.

use distchat_tests::{
    Chat, Machine, Terminal,
    helpers::{
        command::{assert_refused, attempt, find_line, run, texts, whole_history},
        devices::link,
        disk::is_on_disk,
        files::{get, share},
        private::create_private_team,
        wait::{eventually, greet, room_of, wait_event},
    },
    is_message,
};

use crate::private::disappearing::search_hits;

/// Waits for an invitation to a successor, and accepts it.
fn follow(chat: &Chat) {
    eventually("an invitation", || !chat.ask("/contacts", "contacts")["invitations"].as_array().unwrap().is_empty());
    chat.ask("/accept", "joined");
}

#[test]
#[ignore = "slow"]
fn member_reads_searches_quotes_and_fetches_through_three_rooms() {
    let machine = Machine::loopback();
    let [ann, bob, eve, fay] = ["ann", "bob", "eve", "fay"].map(|name| machine.chat(name).room(name).start());
    create_private_team(&[&ann, &bob, &eve, &fay]);
    greet(&[&ann, &bob, &eve, &fay]);
    // It is too large to be fetched unasked.
    let large = b"plan".repeat(1_500_000);
    share(ann.launch(), "p/team", "first.bin", &large);
    ann.send("/topic whales");
    eve.say_and_wait("ahoy one");
    ann.wait_text("ahoy one");
    ann.send("/pin");
    eventually("the pin", || find_line(bob.launch(), "p/team", "ahoy one").is_some_and(|line| line["pinned"] == true));

    eve.say("too true");
    for chat in [&ann, &bob] {
        chat.wait_text("too true");
    }

    ann.ask("/remove eve yes", "moved");
    eve.send("/edit too forged");
    eve.say("too late");
    assert_eq!(room_of(&bob, "too late"), "p/team");
    follow(&bob);
    follow(&fay);
    fay.say("ahoy two");
    for chat in [&ann, &bob] {
        chat.wait_text("ahoy two");
    }
    share(ann.launch(), "p/team", "second.txt", b"second");
    eventually("the file", || attempt(bob.launch(), &["files", "p/team"]).stdout.concat().contains("second.txt"));
    ann.ask("/remove fay yes", "moved");
    follow(&bob);
    ann.say("ahoy three");
    bob.wait_text("ahoy three");

    let launch = bob.launch();
    let mut lines = whole_history(launch, "p/team");
    lines.retain(|line| ["ahoy", "too "].iter().any(|start| line["text"].as_str().unwrap().starts_with(start)));
    let shown: Vec<_> = lines.iter().map(|line| (line["text"].as_str().unwrap(), line["earlier"].as_str())).collect();
    let first = Some("p/team-old");
    let second = Some("p/team-old-2");
    // Eve's edit after the move has erased her text, and her new one is not shown.
    assert_eq!(shown, [("ahoy one", first), ("ahoy two", second), ("ahoy three", None)]);
    assert_eq!(whole_history(launch, "p/team").iter().filter(|line| line["deleted"] == true).count(), 1);
    assert!(texts(launch, "p/team-old").contains(&"too late".to_owned()));
    assert_eq!(search_hits(launch, "p/team", "ahoy"), 3);
    assert!(attempt(launch, &["pins", "p/team"]).stdout.concat().contains("ahoy one"));
    run(ann.launch(), &["forget", "p/team-old-2", "--from", "fay", "--yes"]);
    assert_eq!(get(launch, "p/team", "first.bin"), large);
    assert_eq!(get(launch, "p/team", "second.txt"), b"second");

    let old = lines[0]["id"].as_str().unwrap();
    run(launch, &["unpin", "p/team", "--id", old]);
    eventually("no pin", || find_line(ann.launch(), "p/team", "ahoy one").unwrap()["pinned"].is_null());
    assert!(
        attempt(eve.launch(), &["pins", "p/team"]).stdout.concat().contains("ahoy"),
        "nothing goes to the old room"
    );
    assert!([&eve, &fay].iter().all(|chat| !chat.events().iter().any(|event| is_message(event, "ahoy three"))));

    let dan = machine.chat("dan").room("dan").start();
    ann.ask(&format!("/invite {}", dan.author()), "invitation_sent");
    follow(&dan);
    dan.wait_text("ahoy three");
    assert_eq!(whole_history(dan.launch(), "p/team").len(), 1);
    assert_refused(dan.launch(), &["get", "p/team", "first.bin"], "first.bin");
    let topic = || dan.launch().clone().without_rooms().room("p/team").plain().run(b"/topic\n").stderr.concat();
    eventually("the topic", || topic().contains("whales"));
}

#[test]
#[ignore = "slow"]
fn public_room_goes_on_as_a_private_one() {
    let machine = Machine::loopback();
    let [ann, bob, eve] = ["ann", "bob", "eve"].map(|name| machine.chat(name).room("general").start());
    greet(&[&ann, &bob, &eve]);
    eve.say("in public");
    for chat in [&ann, &bob] {
        chat.wait_text("in public");
    }
    let unconfirmed = attempt(ann.launch(), &["move", "general", "team"]);
    assert_eq!(unconfirmed.code, Some(2), "{unconfirmed:?}");
    assert!(unconfirmed.stdout.concat().contains(&eve.author()), "{unconfirmed:?}");
    assert_refused(ann.launch(), &["move", "general", "team", "--without", "eev", "--yes"], "no other member eev");

    assert_eq!(ann.ask("/move team without eve yes", "moved")["members"][0]["author"], bob.author());
    wait_event(&bob, "invited");
    assert_eq!(bob.ask("/accept", "joined")["room"], "p/team");
    eve.say("still public");
    assert_eq!(room_of(&bob, "still public"), "general");
    bob.say("in private");
    assert_eq!(room_of(&ann, "in private"), "p/team");
    run(ann.launch(), &["send", "general", "it stays writable"]);
    eve.wait_text("it stays writable");
    for launch in [ann.launch(), bob.launch()] {
        assert_eq!(find_line(launch, "p/team", "in public").unwrap()["earlier"], "general");
        assert!(find_line(launch, "p/team", "still public").is_none());
    }
    assert!(!eve.events().iter().any(|event| is_message(event, "in private")));
}

#[test]
#[ignore = "slow"]
fn successor_with_another_label_has_both_names() {
    let machine = Machine::loopback();
    let [ann, bob] = ["ann", "bob"].map(|name| machine.chat(name).room(name).start());
    create_private_team(&[&ann, &bob]);
    greet(&[&ann, &bob]);
    run(ann.launch(), &["move", "p/team", "crew", "--yes"]);
    run(ann.launch(), &["send", "p/crew", "by the label"]);
    run(ann.launch(), &["send", "p/team", "by the alias"]);
    follow(&bob);
    assert_eq!([room_of(&bob, "by the label"), room_of(&bob, "by the alias")], ["p/team"; 2]);
    let old = find_line(ann.launch(), "p/team", &format!("hello from {}", ann.author())).unwrap();
    assert_refused(
        ann.launch(),
        &["edit", "p/team", "--id", old["id"].as_str().unwrap(), "x"],
        "written in p/team-old",
    );
}

#[test]
fn history_on_a_terminal_has_its_dividers_between_the_right_lines() {
    let machine = Machine::loopback();
    let ann = machine.chat("ann").nick("ann").options(["--linger", "0"]);
    run(&ann, &["private", "team"]);
    run(&ann, &["send", "p/team", "before the move"]);
    run(&ann, &["move", "p/team", "crew", "--yes"]);
    run(&ann, &["send", "p/team", "after the move"]);
    let expected = ["written in p/team-old", "before the move", "moved here from p/team-old", "after the move"];
    // The streams' threads would race, so one run could be right by chance.
    for _ in 0..10 {
        let terminal = Terminal::start(ann.clone().plain().options(["history", "p/team"]), (200, 30));
        let screen = terminal.wait("all lines", |screen| expected.iter().all(|text| screen.contains(text)));
        let rows = expected.map(|text| screen.find(text).unwrap().1);
        assert!(rows.is_sorted(), "{screen}");
    }
}

#[test]
#[ignore = "slow"]
fn label_of_another_room_is_refused() {
    let machine = Machine::loopback();
    let ann = machine.chat("ann").room("general").start();
    for label in ["team", "ops"] {
        run(ann.launch(), &["private", label]);
    }
    run(ann.launch(), &["move", "p/ops", "crew", "--yes"]);
    for (room, label) in [("general", "team"), ("p/ops", "team"), ("p/team", "crew")] {
        assert_refused(ann.launch(), &["move", room, label], "you already have a room");
    }
    assert_eq!(run(ann.launch(), &["private", "crew"])[0]["room"], "p/crew-2");
}

#[test]
#[ignore = "slow"]
fn new_label_takes_over_the_alias_by_a_printed_invitation_and_after_a_missed_move() {
    let machine = Machine::loopback();
    let [mut ann, mut bob, mut cem] = ["ann", "bob", "cem"].map(|name| machine.chat(name).room(name).start());
    create_private_team(&[&ann, &bob, &cem]);
    greet(&[&ann, &bob, &cem]);
    bob.stop();
    run(ann.launch(), &["move", "p/team", "crew", "--yes"]);
    let printed = run(ann.launch(), &["invite", "p/team"]).remove(0);
    run(ann.launch(), &["move", "p/team", "band", "--yes"]);
    let last = run(ann.launch(), &["invite", "p/team"]).remove(0);
    eventually("both invitations", || {
        let invitations = cem.ask("/contacts", "contacts")["invitations"].as_array().unwrap().clone();
        invitations.iter().any(|invitation| invitation["label"] == "band" && invitation["replaces"] == "p/team")
    });
    ann.stop();
    cem.stop();
    for (launch, invitation) in [(bob.launch(), printed), (cem.launch(), last)] {
        assert_eq!(run(launch, &["accept", invitation["invitation"].as_str().unwrap()])[0]["room"], "p/team");
        assert_eq!(
            find_line(launch, "p/team", &format!("hello from {}", ann.author())).unwrap()["earlier"],
            "p/team-old"
        );
    }
}

#[test]
#[ignore = "slow"]
fn script_gets_the_files_since_the_move_first_and_old_copies_go_with_their_room() {
    let machine = Machine::loopback();
    let [ann, bob] = ["ann", "bob"].map(|name| machine.chat(name).room(name).start());
    create_private_team(&[&ann, &bob]);
    greet(&[&ann, &bob]);
    share(bob.launch(), "p/team", "plan.txt", b"old plan");
    // They are too large to be fetched unasked, so they come through the successor.
    let content = |word| format!("{word} content").repeat(300_000).into_bytes();
    for word in ["zqdeleted", "zqthinned"] {
        share(bob.launch(), "p/team", &format!("{word}.txt"), &content(word));
    }
    let listed = |launch| run(launch, &["files", "p/team"])[0]["files"].as_array().unwrap().clone();
    eventually("the files", || listed(ann.launch()).len() == 3);
    run(ann.launch(), &["move", "p/team", "team", "--yes"]);
    follow(&bob);
    share(ann.launch(), "p/team", "plan.txt", b"new plan");
    assert_eq!(get(ann.launch(), "p/team", "plan.txt"), b"new plan");
    assert_refused(bob.launch(), &["delete", "p/team"], "written in p/team-old");

    for word in ["zqdeleted", "zqthinned"] {
        assert!(get(ann.launch(), "p/team", &format!("{word}.txt")) == content(word), "{word}");
    }
    let old = listed(ann.launch()).into_iter().find(|file| file["name"] == "zqdeleted.txt").unwrap();
    assert_eq!(old["earlier"], "p/team-old");
    let deleted = attempt(bob.launch(), &["delete", "p/team-old", "--id", old["id"].as_str().unwrap()]);
    assert_eq!(deleted.code, Some(0), "{deleted:?}");
    assert!(deleted.stderr.concat().contains("moved on from p/team-old may still see the old text"), "{deleted:?}");
    eventually("the deleted file is gone", || !is_on_disk(ann.launch(), "zqdeleted content"));
    assert!(is_on_disk(ann.launch(), "zqthinned content"));
    run(ann.launch(), &["forget", "p/team-old", "--from", "bob", "--yes"]);
    assert!(!is_on_disk(ann.launch(), "zqthinned content"));
    assert!(is_on_disk(ann.launch(), "new plan"));
}

#[test]
#[ignore = "slow"]
fn device_that_is_linked_after_a_move_shows_the_same_earlier_lines() {
    let machine = Machine::loopback();
    let [ann, eve] = ["ann", "eve"].map(|name| machine.chat(name).room(name).start());
    create_private_team(&[&ann, &eve]);
    greet(&[&ann, &eve]);
    ann.ask("/remove eve yes", "moved");
    eve.say("too late");
    ann.wait_text("too late");
    let laptop = machine.chat("laptop");
    link(ann.launch(), &laptop);
    let laptop = laptop.start();
    eventually("the old room", || texts(laptop.launch(), "p/team-old").contains(&"too late".to_owned()));
    let ids = |launch| -> Vec<_> { whole_history(launch, "p/team").iter().map(|line| line["id"].clone()).collect() };
    assert!(find_line(laptop.launch(), "p/team", &format!("hello from {}", eve.author())).is_some());
    assert!(find_line(laptop.launch(), "p/team", "too late").is_none());
    assert!(ids(laptop.launch()).iter().all(|id| ids(ann.launch()).contains(id)));
}
