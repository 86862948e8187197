//! A room that one author fills.

use distchat_tests::{
    Launch, Machine, PATIENCE,
    helpers::{
        command::{assert_refused, find_line, run},
        disk::{is_on_disk, size_of_folder},
        files::share,
        private::create_private_team,
        wait::{eventually, greet, room_of, wait_event},
    },
    is_room,
};
use serde_json::Value;

fn spam(launch: &Launch, room: &str, lines: usize) -> distchat_tests::Finished {
    let input: String = (0..lines).map(|number| format!("zqspam {number} {}\n", "x".repeat(8000))).collect();
    launch.clone().without_rooms().options(["send", room, "--lines"]).run(input.as_bytes())
}

fn usage(launch: &Launch, room: &str) -> Value {
    let printed = run(launch, &["usage"]);
    let rooms = printed[0]["rooms"].as_array().unwrap();
    rooms.iter().find(|usage| usage["room"] == room).unwrap().clone()
}

#[test]
#[ignore = "slow"]
fn full_room_is_moved_and_thinned_out_and_the_spam_does_not_return() {
    let machine = Machine::loopback();
    let start = |name, limit| machine.chat(name).room(name).env("DISTCHAT_ROOM_LIMIT", limit).start();
    let mut ann = start("ann", "2M");
    let bob = start("bob", "2M");
    let bot = start("bot", "1G");
    create_private_team(&[&ann, &bob, &bot]);
    greet(&[&ann, &bob, &bot]);
    bob.say("a line of value");
    ann.wait_text("a line of value");
    share(bot.launch(), "p/team", "junk.txt", b"zqjunk");
    eventually("the file", || is_on_disk(ann.launch(), "zqjunk"));
    assert_eq!(spam(bot.launch(), "p/team", 400).code, Some(0));
    for chat in [&ann, &bob] {
        chat.wait_for("a full room", PATIENCE, |event| is_room(event, "p/team", "paused"));
    }
    let full = usage(ann.launch(), "p/team");
    assert_eq!(full["authors"][0]["nick"], "bot", "{full}");
    assert!(full["bytes"].as_u64() > Some(2_000_000), "{full}");
    assert_eq!(full["file_bytes"], 6, "{full}");
    assert_refused(ann.launch(), &["forget", "p/team", "--from", "bot", "--yes"], "`move` to a new room first");

    run(ann.launch(), &["move", "p/team", "team", "--without", "bot", "--yes"]);
    wait_event(&bob, "invited");
    bob.ask("/accept", "joined");
    assert_refused(ann.launch(), &["forget", "p/team-old", "--from", "bot"], "is kept");
    let thinned = run(ann.launch(), &["forget", "p/team-old", "--from", "bot", "--yes"]);
    assert!(thinned[0]["messages"].as_u64() > Some(200), "{thinned:?}");

    ann.restart_as(|launch| launch.env("DISTCHAT_ROOM_LIMIT", "1G").room("p/team-old"));
    bob.say("afterwards");
    assert_eq!(room_of(&ann, "afterwards"), "p/team");
    run(ann.launch(), &["send", &format!("dm/{}", bot.author()), "you are connected"]);
    bot.wait_text("you are connected");
    assert_eq!(find_line(ann.launch(), "p/team", "a line of value").unwrap()["earlier"], "p/team-old");
    let rooms = ann.ask("/rooms", "rooms");
    let old_room = rooms["rooms"].as_array().unwrap().iter().find(|room| room["room"] == "p/team-old").unwrap();
    assert_eq!(old_room["peers"], 0);
    ann.stop();
    assert!(!is_on_disk(ann.launch(), "zqspam"));
    assert!(!is_on_disk(ann.launch(), "zqjunk"));
    assert!(size_of_folder(&ann.launch().profile_dir()) < 1_000_000);
    assert!(usage(ann.launch(), "p/team-old")["bytes"].as_u64() < Some(5000));
    run(ann.launch(), &["verify"]);
}

#[test]
#[ignore = "slow"]
fn bot_stops_itself_and_leaves_space_to_the_others() {
    let machine = Machine::loopback();
    let start = |name| machine.chat(name).room("general").room(name).env("DISTCHAT_ROOM_LIMIT", "1M").start();
    let ann = start("ann");
    let bot = start("bot");
    greet(&[&ann, &bot]);
    let stopped = spam(bot.launch(), "general", 300);
    assert_ne!(stopped.code, Some(0), "{:?}", stopped.stderr);
    assert!(stopped.stderr.concat().contains("more than half"), "{:?}", stopped.stderr);
    for _ in 0..40 {
        spam(bot.launch(), "general", 1);
    }
    let bytes = usage(bot.launch(), "general")["bytes"].as_u64().unwrap();
    assert!((940_000..1 << 20).contains(&bytes), "{bytes}");
    ann.say("there is space");
    bot.wait_text("there is space");
    assert!(spam(bot.launch(), "bot", 300).stderr.concat().contains("--room-limit"), "alone, it may fill a room");
}
