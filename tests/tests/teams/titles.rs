//! The titles of rooms, and rooms that were created under one name.

use std::fs;

use distchat_tests::{
    Chat, Key, Launch, Machine, Nat, Terminal,
    helpers::{
        command::{assert_has, attempt, first_of_kind, patient, run, run_plain},
        screen::{answer, click, enter, wait_gone, wait_room},
        team::{GENERAL, create_remote_team, create_team},
        wait::{ask_until, eventually},
    },
    skip,
};
use serde_json::{Value, json};

use super::joining_by_mail::{invite, leave_request};

fn wait_titles(chat: &Chat, titles: &Value) {
    ask_until(chat, "/team", "teams", |list| list["teams"][0]["titles"] == *titles);
}

#[test]
#[ignore = "slow"]
fn title_reaches_members_and_commands_keep_the_name() {
    let machine = Machine::loopback();
    let [ann, mut bob] = ["ann", "bob"].map(|name| machine.chat(name).start());
    create_team(&[&ann, &bob], "");
    run(ann.launch(), &["team", "room", "acme/dev", "--keep", "1d"]);
    let window = Terminal::start(machine.chat("ann").room("lobby"), (160, 24));
    wait_room(&window, "lobby");

    run(ann.launch(), &["team", "rename", "acme/dev", "Design Team"]);
    wait_titles(&bob, &json!({"acme/dev": "Design Team"}));
    assert_has(&run_plain(bob.launch(), &["team"], "", 0), "acme/dev “Design Team”");
    window.key(Key::Ctrl('k'));
    click(&window, "acme/Design Team (acme/dev)");
    wait_room(&window, "acme/Design");

    // The name that one sees leads to the room, and not to a second one.
    enter(&window, "/join acme/general");
    wait_room(&window, "acme/general");
    enter(&window, "/join Design Team");
    answer(&window, "go to acme/Design Team");
    wait_room(&window, "acme/Design");

    assert_has(&run_plain(ann.launch(), &["team", "rename", "acme/dve", "Typo"], "", 8), "there is no room acme/dve");
    let unknown_private = run_plain(ann.launch(), &["history", "acme/deal-3fa9c1"], "", 8);
    assert!(!unknown_private.contains("team room"), "{unknown_private}");
    let too_long = "x".repeat(65);
    for (room, title, why) in [
        ("acme/dev", " ", "1 to 64"),
        ("acme/dev", "\u{1b}[2J", "1 to 64"),
        ("acme/dev", too_long.as_str(), "1 to 64"),
        ("acme/dev", "General", "acme/general has this name"),
        ("acme/general", "design team", "acme/dev has this name"),
    ] {
        assert_has(&run_plain(ann.launch(), &["team", "rename", room, title], "", 2), why);
    }

    bob.ask("/team rename acme/dev \"Sales – EU\"", "team_changed");
    window.wait_text("acme/Sales – EU (acme/dev)");

    bob.stop();
    let events = machine.directory().join("events");
    let notify = format!("cat >> {events:?}");
    let _daemon = machine.chat("bob").options(["daemon", "--notify", "off", "--notify-command", &notify]).start();
    run(ann.launch(), &["send", "acme/dev", "@bob look"]);
    let has_title = || fs::read_to_string(&events).is_ok_and(|all| all.contains("ann in acme/Sales – EU"));
    eventually("the notification has the title", has_title);

    enter(&window, "/team rename acme/dev --off");
    wait_gone(&window, "acme/Sales");
    wait_titles(&ann, &json!({}));

    run(ann.launch(), &["team", "rename", "acme/dev", "Ops"]);
    assert_has(&run_plain(ann.launch(), &["team", "room", "acme/ops"], "", 0), "already has acme/Ops (acme/dev)");
}

#[test]
#[ignore = "slow"]
fn rooms_created_apart_under_one_name_can_be_told_apart() {
    let machine = Machine::loopback();
    let [mut ann, mut bob] = ["ann", "bob"].map(|name| machine.chat(name).start());
    create_team(&[&ann, &bob], "");
    bob.stop();
    run(ann.launch(), &["team", "room", "acme/hr"]);
    ann.stop();
    bob.restart();
    run(bob.launch(), &["team", "room", "acme/hr"]);
    ann.restart();

    wait_titles(&ann, &json!({"acme/hr": "hr (by ann)", "acme/hr-2": "hr (by bob)"}));
    wait_titles(&bob, &json!({"acme/hr": "hr (by bob)", "acme/hr-2": "hr (by ann)"}));
    bob.wait_told("2 rooms were created as hr", distchat_tests::PATIENCE);
    assert_has(&run_plain(ann.launch(), &["team"], "", 0), "acme/hr by ann and acme/hr-2 by bob");
    assert_has(&run_plain(bob.launch(), &["send", "acme/hr", "hello"], "", 0), "acme/hr by bob and acme/hr-2 by ann");
    let window = Terminal::start(machine.chat("ann").room("acme/hr"), (160, 24));
    window.wait_text("another room was also created as hr");

    // The shared name as a title settles nothing: for Ann, `acme/hr` is the other room.
    assert_has(&run_plain(bob.launch(), &["team", "rename", "acme/hr-2", "HR"], "", 2), "acme/hr has this name");
    run(bob.launch(), &["team", "rename", "acme/hr", "HR"]);
    ask_until(&ann, "/team", "teams", |list| {
        list["teams"][0]["titles"]["acme/hr-2"].as_str().is_some_and(|title| title.starts_with("HR #"))
    });
    assert_has(&run_plain(ann.launch(), &["team"], "", 0), "acme/hr by ann and acme/hr-2 by bob");

    run(bob.launch(), &["team", "rename", "acme/hr", "Hiring"]);
    wait_titles(&ann, &json!({"acme/hr": "hr (by ann)", "acme/hr-2": "Hiring"}));
    wait_gone(&window, "another room was also created as hr");
    assert_eq!(first_of_kind(&run(ann.launch(), &["team"]), "teams")["teams"][0]["twins"], json!([]));
}

#[test]
#[ignore = "slow"]
fn title_outlasts_the_relays_mail() {
    let net = skip::internet_or_skip(&[(Nat::Symmetric, 1); 3]).filter(|_| skip::clocks_or_skip());
    let Some(net) = net else { return };
    let mut relay = net.relay(&[]);
    let [ann, bob, cyd] =
        [(0, "ann"), (1, "bob"), (2, "cyd")].map(|(host, name)| patient(&net.host(host).chat(name).nick(name)));
    create_remote_team(&relay.address, &ann, &[&bob]);
    run(&ann, &["team", "rename", GENERAL, "Town Hall"]);

    relay.restart_at("+40d");
    let [ann, bob, cyd] = [ann, bob, cyd].map(|launch| launch.clock("+40d"));
    leave_request(&cyd, &invite(&ann));
    let title_at = |launch: &Launch| {
        // This fails for those who have missed days.
        attempt(launch, &["history", GENERAL, "--sync"]);
        first_of_kind(&run(launch, &["team"]), "teams")["teams"][0]["titles"][GENERAL].clone()
    };
    assert_eq!(title_at(&ann), "Town Hall");
    assert_eq!(title_at(&bob), "Town Hall");
    assert_eq!(title_at(&cyd), "Town Hall");
}
