//! The page shows who is who, and keeps what matters in view.

use distchat_tests::{
    Browser, Launch, Machine,
    helpers::{
        command::{run, string_of},
        page::{DESKTOP, Server, assert_accessible, open_page},
        team::{GENERAL, create_team},
    },
    skip,
};
use serde_json::json;

const BART: &str = "Bartholomew-Maximilian Stone";

fn invitation_by(admin: &Launch) -> String {
    let printed = run(admin, &["team", "invite", "acme"]);
    string_of(&printed.iter().find(|event| event["invitation"].is_string()).unwrap()["invitation"])
}

#[test]
#[ignore = "slow"]
fn person_differs_from_groups_and_the_inbox_has_a_card_for_each() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let people = [("ann", "Ann"), ("bart", BART), ("cyd", "Cyd Young"), ("dee", "Dee Zimmer")];
    let [ann, bart, cyd, dee] = people.map(|(name, nick)| machine.chat(name).nick(nick).room("general").start());
    create_team(&[&ann, &bart, &cyd, &dee], "");
    let server = Server::start(machine.chat("ann"), &["--port", "0"]);
    let mut page = Browser::open(&machine, &server.url, DESKTOP);
    page.wait_room("general");

    let to_ann = format!("dm/{}", ann.author());
    for text in ["one", "two", "three"] {
        run(bart.launch(), &["send", &to_ann, text]);
    }
    for other in [&cyd, &dee] {
        run(bart.launch(), &["send", &format!("{to_ann},{}", other.author()), "in a group"]);
    }
    run(bart.launch(), &["send", GENERAL, "@Ann look"]);
    page.expect_count("#rooms .count.mention", 4);
    page.expect_count("#rooms [data-symbol=group]", 2);
    page.expect_count("#rooms [data-symbol=person]", 1);
    let widths = page.run_with("sending.nameWidths", json!(["#rooms .entry:has-text('Cyd')"]));
    assert!(widths[1].as_u64().unwrap() > 20, "the second name is seen: {widths}");

    page.click_on("#show-inbox");
    page.expect_count("#panel .item.unread", 4);
    page.wait_containing("#panel .item:has-text('Direct message')", "3 new messages");
    page.wait_containing("#panel", "Group message · Bartholomew-Maximilian, Dee");
    assert_accessible(&mut page);
    page.click("Mark all as read");
    page.expect_count("#rooms .count.mention", 0);
    page.expect_count("#rooms [data-id^='dm/'] .count", 0);

    page.click_on("#panel .hit:has-text('look')");
    page.wait_visible(".line:focus");
    page.type_text("on it");
    page.wait_draft("on it");

    page.click_on("#rooms .entry:has-text('Cyd')");
    page.wait_any("#text[placeholder='Message the group Bartholomew-Maximilian, Cyd']");
    page.press("Control+k");
    page.wait_visible("#places");
    page.type_text("bart");
    page.press("Enter");
    page.wait_containing("#room-state", "Only the two of you");
}

#[test]
#[ignore = "slow"]
fn newcomer_pastes_and_presses_enter_and_has_a_name_from_the_start() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let ann = machine.chat("ann").room("general").start();
    create_team(&[&ann], "");
    // The system tells a login name to the first, and none to the second.
    for (login, name) in [("bob", "bob"), ("", "Cyd")] {
        let launch = machine.chat("default").data_dir(machine.directory().join(name)).env("USER", login);
        let (_server, mut page) = open_page(&machine, launch);
        page.wait_visible("#name-note");
        page.click("Join or create a team");
        if login.is_empty() {
            page.fill_labelled("name that your team sees", name);
            page.press("Enter");
        }
        page.wait_text_in("#dialog", "Your invitation");
        page.wait_hidden("#dialog details label:has-text('Relay')");
        page.type_text(&invitation_by(ann.launch()));
        page.press("Enter");
        page.wait_entered(GENERAL, "general");
        let log = json!(run(ann.launch(), &["team", "log", "acme"])).to_string();
        assert!(log.contains(&format!("{name} joined")), "{log}");
        page.wait_hidden("#rooms [data-id=lobby]");
    }
}

#[test]
#[ignore = "slow"]
fn owner_sees_direct_messages_below_twelve_rooms_and_hands_the_team_over() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let [ann, bob] = ["ann", "bob"].map(|name| machine.chat(name).room("general").start());
    create_team(&[&ann, &bob], "");
    for number in 2..12 {
        run(ann.launch(), &["team", "room", &format!("acme/room{number}")]);
    }
    run(bob.launch(), &["send", "dm/ann", "hello"]);
    run(bob.launch(), &["send", GENERAL, "news"]);
    let downloads = machine.directory().join("downloads");
    std::fs::create_dir(&downloads).unwrap();
    let launch = machine.chat("ann").env("XDG_DOWNLOAD_DIR", downloads.to_str().unwrap());
    let server = Server::start(launch, &["--port", "0"]);
    let mut page = Browser::open(&machine, &server.url, (1280, 720));
    page.wait_visible("#backup-due");
    page.expect_count("#rooms li .entry", 13);
    page.expect_with("sending.isInView", json!(["#rooms [data-id='dm/bob']"]), true);

    page.click_on("#rooms [data-id='acme/general']");
    page.act_on("news", "Hide for everybody");
    page.wait_text("bob's message is hidden");

    page.click_on(".team-name button");
    page.wait_button("Make admin: bob");
    page.expect_count("#dialog button:visible:text-is('Make owner')", 0);
    page.click_text_in(".tabs", "Invite");
    page.fill_labelled("Their name", "nobody");
    page.click("Send the invitation");
    page.wait_text_in(".results", "Nobody with this name was found");
    page.click_text_in(".tabs", "Rooms");
    page.click("Export all rooms");
    page.wait_text_in(".results", "left out: 1 hidden message");
    page.expect_count(".results .card", 1);

    page.click_text_in(".tabs", "Settings");
    page.fill_labelled("Relay address", "example.org:7652:cut");
    page.click("Use this relay");
    page.wait_text_in(".results", "Whoever runs the relay");
    page.click_text_in("#dialog", "Hand the team over");
    page.select("The new owner", &bob.author());
    assert_accessible(&mut page);
    page.click("Make owner");
    page.click_on("#dialog .answer");
    page.wait_text_in("#dialog .results", "owner");
    page.wait_hidden("#backup-due");
}
