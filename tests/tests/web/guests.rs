//! Guests, from the QR code to their removal.

use std::fs;

use distchat_tests::{
    Browser, Machine, PATIENCE,
    helpers::{
        command::run,
        page::{DESKTOP, PHONE, Server, assert_accessible, parts, request},
        screen::{SIZE, enter, sit},
        wait::ask_until,
    },
    is, skip,
};
use serde_json::{Value, json};

use super::{GIF, calls, cookie, file, join, status_of};

/// Sends a text with the button, as one does on a phone.
#[track_caller]
fn send(phone: &mut Browser, text: &str) {
    phone.fill("#text", text);
    phone.click("Send");
}

/// Repeats the host's search until it finds this many lines. New lines are indexed in the background.
fn wait_for_hits(host: &mut Browser, words: &str, count: usize) {
    loop {
        let result = calls::call(host, json!({"do": "search", "words": words}));
        if result["answer"]["hits"].as_array().is_some_and(|hits| hits.len() >= count) {
            return;
        }
    }
}

#[test]
#[ignore = "slow"]
fn page_terminal_and_guest_talk_and_exchange_an_image() {
    let Some(lan) = skip::lan_or_skip(3) else { return };
    if !skip::browser_or_skip() {
        return;
    }
    let mut server = Server::start(lan.host(0).chat("ann"), &["--guests", "general"]);
    assert!(server.guest_url.starts_with(&format!("http://{}:7661/", lan.address(0))), "{}", server.guest_url);
    let launch = lan.host(1).chat("bob").room("general");
    let chart = file(&launch, "chart.gif", GIF);
    let photo = file(&launch, "写真.gif", &[GIF, b"more"].concat());
    let bob = sit(launch.clone().options(["--download-dir", chart.with_extension("").to_str().unwrap()]), SIZE);
    let mut ann = Browser::open(lan.host(0), &server.url, DESKTOP);
    let mut cem = Browser::open(lan.host(2), &server.guest_url, PHONE);

    cem.wait_any("#name");
    assert_accessible(&mut cem);

    cem.expect("guests.isSecure", false);
    join(&mut cem, "Cem");

    ann.say("from the page");
    bob.wait_text("from the page");
    enter(&bob, &format!("/share {} from the terminal", chart.display()));
    cem.wait_line("from the page");
    cem.wait_line("from the terminal");
    cem.say("from the phone");
    bob.wait("the guest", |screen| screen.contains("from the phone") && screen.contains("Cem (guest)"));
    cem.pick_files(&[&photo]);
    cem.click("Share");
    for page in [&mut ann, &mut cem] {
        page.run("guests.waitForBothPictures");
        assert_accessible(page);
    }
    bob.wait_text("[file] 写真.gif");
    enter(&bob, "/get");
    bob.wait_text("saved ");
    assert_eq!(fs::read(chart.with_extension("").join("写真.gif")).unwrap(), fs::read(photo).unwrap());

    // What is written while the node is down arrives once, and the guest stays the same author.
    server.process.kill9();
    cem.wait_visible("#offline");
    cem.say("while down");
    cem.say("while down");
    // A reload would fail, and the browser's error page can come late enough to cancel the next navigation.
    cem.goto("about:blank");
    server.process.begin_again();
    server.process.wait_for("its URL", PATIENCE, |event| is(event, "web"));
    cem.goto(&server.guest_url);
    cem.say("last");
    ann.wait_line("last");
    let texts = ann.run("common.lineTexts");
    assert!(texts.to_string().ends_with(r#""from the phone","while down","while down","last"]"#), "{texts}");
    let members = lan.host(0).chat("ann").room("general").start().ask("/who", "members")["members"].clone();
    let guests: Vec<&Value> =
        members.as_array().unwrap().iter().filter(|member| member["nick"] == "Cem (guest)").collect();
    assert_eq!(guests.len(), 1, "{members}");
    assert_eq!(guests[0]["forked"], false, "{members}");
    // Cem has posted a name, a photo and the four texts above.
    assert_eq!(guests[0]["messages"], 6, "{members}");
}

#[test]
#[ignore = "slow"]
fn host_removes_a_guest_and_renews_the_code() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let server = Server::on_loopback(machine.chat("ann"));
    let bob = machine.chat("bob").room("general").start();
    let mut ann = Browser::open(&machine, &server.url, DESKTOP);
    let mut cem = Browser::open(&machine, &server.guest_url, PHONE);
    join(&mut cem, "Cem");
    cem.say("hello");
    ask_until(&bob, "/history", "history", |history| history.to_string().contains("Cem (guest)"));
    let to_guest = bob.ask(&format!("/msg {} psst", bob.wait_text("hello").author), "error");
    assert!(to_guest["message"].as_str().unwrap().contains("guest"), "{to_guest}");

    ann.click("Settings");
    ann.click("Guests");
    ann.run("guests.waitForGuestOnline");
    assert_accessible(&mut ann);

    ann.run("guests.renewCode");
    cem.say("still in");
    cem.wait_line("still in");
    ann.click("Remove");
    cem.wait_text("no longer signed in");
    cem.goto(&server.guest_url);
    cem.wait_text("code is no longer valid");
    cem.goto(&ann.text_of("dialog pre"));
    join(&mut cem, "Cem");
}

#[test]
fn code_and_guests_belong_to_one_room() {
    let launch = Machine::loopback().chat("ann");
    let mut first = Server::with_guests(launch.clone(), "workshop");
    let (address, code) = parts(&first.guest_url);
    let join = format!("POST /join?code={code}&name=Cem");
    let guest = cookie(request(address, &join, &[]));
    first.process.stop();
    for (room, status) in [("staff", 401), ("workshop", 204)] {
        let mut server = Server::with_guests(launch.clone(), room);
        let (address, own_code) = parts(&server.guest_url);
        assert_eq!([status_of(address, &join, &[]), status_of(address, "GET /session", &[&guest])], [status; 2]);
        assert_eq!(status_of(address, &format!("POST /join?code={own_code}&name=Dee"), &[]), 204);
        server.process.stop();
    }
}

#[test]
fn only_a_valid_code_names_room_and_host() {
    let server = Server::with_guests(Machine::loopback().chat("ann"), "workshop");
    let (own, token) = parts(&server.url);
    let (address, code) = parts(&server.guest_url);
    let (status, shown) = request(address, &format!("GET /join?code={code}"), &[]);
    assert_eq!(status, 200, "{shown}");
    assert!(shown.contains(r#""room":"workshop""#), "{shown}");
    assert!(shown.contains(r#""host":"ann""#), "{shown}");
    for (address, code, expected) in [(address, "", 401), (address, token, 401), (own, code, 404)] {
        let (status, shown) = request(address, &format!("GET /join?code={code}"), &[]);
        assert_eq!(status, expected, "{shown}");
        assert!(!shown.contains("workshop"), "{shown}");
    }
    let guest = cookie(request(address, &format!("POST /join?code={code}&name=Cem"), &[]));
    let sign_out = |headers: &[&str]| status_of(address, "POST /sign-out", headers);
    assert_eq!(sign_out(&[]), 401);
    assert_eq!(sign_out(&[&guest, "Origin: http://example.org"]), 403);
    assert_eq!(sign_out(&[&guest]), 204);
    assert_eq!(sign_out(&[&guest]), 401);
}

#[test]
#[ignore = "slow"]
fn guest_renames_themselves_and_signs_out() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let launch = machine.chat("ann").nick("<b>Ann</b>");
    let mut server = Server::on_loopback(launch.clone());
    let bob = machine.chat("bob").room("general").start();
    let mut cem = Browser::open_on_phone(&machine, &server.guest_url);

    cem.run_with("guests.waitForHeading", json!(["Join general"]));
    cem.wait_text("<b>Ann</b> invites you");
    assert_accessible(&mut cem);
    join(&mut cem, "Cem");
    send(&mut cem, &format!("/nick {}", "x".repeat(25)));
    cem.wait_text("1 to 24 characters");
    send(&mut cem, "/nick Cemal (guest)");
    send(&mut cem, "one");
    assert_eq!(bob.wait_text("one").nick, "Cemal (guest)");
    cem.click("Rooms");
    cem.click("You are Cemal");
    cem.wait_any("dialog input");
    assert_accessible(&mut cem);

    cem.type_text("<i>C</i>");
    cem.click("Change");
    cem.wait_hidden("dialog");
    send(&mut cem, "two");
    assert_eq!(bob.wait_text("two").nick, "<i>C</i> (guest)");
    ask_until(&bob, "/who", "members", |members| members.to_string().contains("<b>Ann</b>"));

    // Cookies belong to a host, not to a port.
    server.process.stop();
    let server = Server::on_loopback(launch);
    cem.goto(&server.guest_url);
    cem.fill("#text", "a draft");
    cem.run("guests.openSecondTab");
    cem.click("Rooms");
    cem.wait_text("You are <i>C</i>");
    cem.click("Settings");
    cem.click("Sign out");
    cem.wait_text("cannot come back as the same person");
    assert_accessible(&mut cem);

    cem.click("Sign out");
    cem.wait_text("You have signed out");
    cem.run("guests.waitUntilSecondTabIsSignedOut");
    let kept = cem.run("common.storedLocally");
    assert!(!kept.to_string().contains("a draft"), "{kept}");
    cem.goto(&server.guest_url);
    cem.wait_any("#name");
    cem.goto(&server.url);
    calls::connect(&mut cem);
    assert_eq!(calls::call(&mut cem, json!({"do": "guests"}))["answer"]["guests"], json!([]));
}

#[test]
#[ignore = "slow"]
fn guest_search_tells_nothing_of_other_rooms_or_mutes() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let launch = machine.chat("ann");
    let server = Server::on_loopback(launch.clone());
    run(&launch, &["private", "team"]);
    run(&launch, &["send", "other", "--nick", "Incognito", "lunch elsewhere", "--yes"]);
    run(&launch, &["send", "p/team", "lunch in private"]);
    run(&launch, &["send", "general", "lunch <b>here</b>"]);
    let mut cem = Browser::open(&machine, &server.guest_url, DESKTOP);
    join(&mut cem, "Cem");
    cem.say("lunch for me");
    cem.wait_line("lunch for me");
    let mut ann = Browser::open(&machine, &server.url, DESKTOP);

    ann.wait_line("lunch for me");
    ann.say("/mute Cem (guest)");
    ann.wait_visible(".muted");
    calls::connect(&mut ann);
    wait_for_hits(&mut ann, "lunch", 4);

    calls::connect(&mut cem);
    let mut search =
        |words: &str| calls::call(&mut cem, json!({"do": "search-room", "room": "general", "words": words}));
    for (words, expected) in [
        ("lunch", &["lunch for me", "lunch <b>here</b>"][..]),
        ("in:general since:1d", &["lunch for me", "lunch <b>here</b>"]),
        ("from:cem", &["lunch for me"]),
        ("lunch from:@Ann", &["lunch <b>here</b>"]),
        ("from:Incognito", &[]),
        ("elsewhere", &[]),
    ] {
        let hits = search(words)["answer"].take();
        let texts: Vec<&Value> = hits.as_array().unwrap().iter().map(|hit| &hit["line"]["text"]).collect();
        assert_eq!(texts, expected, "{words}");
    }
    let refusal = search("lunch in:nowhere");
    assert_eq!(refusal["problem"]["message"], "you can search only in general");
    for room in ["other", "team", "p/team", "p/none", "dm/ann", "general in:other"] {
        assert_eq!(search(&format!("lunch in:{room}")), refusal, "{room}");
    }
    assert!(search(" ")["problem"].is_object());

    cem.fill("#words", "lunch");
    cem.press_in("#words", "Enter");
    cem.wait_any(".hit");
    assert_eq!(cem.run_with("common.count", json!([".hit"])), 2);
    assert_accessible(&mut cem);

    cem.click_text_in(".hit", "<b>here</b>");
    cem.say("/search from:Cem");
    cem.run_with("guests.waitForHeading", json!(["Search: from:Cem"]));
    cem.wait_any(".hit");
    cem.expect_count(".hit", 1);
}
