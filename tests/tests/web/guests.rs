//! Guests, from the QR code to their removal.

use distchat_tests::{Machine, skip};
use serde_json::json;

use super::*;
use crate::{
    common::ask_until,
    private::run,
    tui::{SIZE, enter, sit},
};

#[test]
#[ignore = "slow"]
fn page_terminal_and_guest_talk_and_exchange_an_image() {
    let Some(lan) = skip::lan_or_skip(3).filter(|_| skip::browser_or_skip()) else { return };
    let mut server = Server::start(lan.host(0).chat("ann"), &["--guests", "general"]);
    assert!(server.guest_url.starts_with(&format!("http://{}:7661/", lan.address(0))), "{}", server.guest_url);
    let launch = lan.host(1).chat("bob").room("general");
    let (chart, photo) = (file(&launch, "chart.gif", GIF), file(&launch, "写真.gif", &[GIF, b"more"].concat()));
    let bob = sit(launch.clone().options(["--download-dir", chart.with_extension("").to_str().unwrap()]), SIZE);
    let mut ann = Browser::open(lan.host(0), &server.url, DESKTOP);
    let mut cem = Browser::open(lan.host(2), &server.guest_url, PHONE);
    cem.run("await page.waitForSelector('#name')");
    assert_accessible(&mut cem);
    cem.expect("return page.evaluate('isSecureContext')", false);
    join(&mut cem, "Cem");

    ann.run("await say('from the page')");
    bob.wait_text("from the page");
    enter(&bob, &format!("/share {} from the terminal", chart.display()));
    cem.run(
        "await line('from the page').waitFor(); await line('from the terminal').waitFor(); await say('from the phone')",
    );
    bob.wait("the guest", |screen| screen.contains("from the phone") && screen.contains("Cem (guest)"));
    let path = js(photo.to_str().unwrap());
    cem.run(&format!("await page.setInputFiles('#picker', {path}); await click('Share')"));
    for page in [&mut ann, &mut cem] {
        page.run("await page.waitForFunction(() => [...document.querySelectorAll('.picture img')].filter((i) => i.naturalWidth).length == 2)");
        assert_accessible(page);
    }
    bob.wait_text("[file] 写真.gif");
    enter(&bob, "/get");
    bob.wait_text("saved ");
    assert_eq!(fs::read(chart.with_extension("").join("写真.gif")).unwrap(), fs::read(photo).unwrap());

    // What is written while the node is down arrives once, and the guest stays the same author.
    server.process.kill9();
    cem.run("await page.locator('#offline').waitFor(); await say('while down'); await say('while down')");
    // A reload would fail, and the browser's error page can come late enough to cancel the next navigation.
    cem.run("await page.goto('about:blank')");
    server.process.begin_again();
    server.process.wait_for("its URL", PATIENCE, |event| is(event, "web"));
    cem.run(&format!("await page.goto({}); await say('last')", js(&server.guest_url)));
    let texts = ann.run("await line('last').waitFor(); return texts()");
    assert!(texts.to_string().ends_with(r#""from the phone","while down","while down","last"]"#), "{texts}");
    let members = lan.host(0).chat("ann").room("general").start().ask("/who", "members")["members"].clone();
    let guests: Vec<&Value> =
        members.as_array().unwrap().iter().filter(|member| member["nick"] == "Cem (guest)").collect();
    assert!(guests.len() == 1 && guests[0]["forked"] == false && guests[0]["messages"] == 6, "{members}");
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
    let (mut ann, mut cem) =
        (Browser::open(&machine, &server.url, DESKTOP), Browser::open(&machine, &server.guest_url, PHONE));
    join(&mut cem, "Cem");
    cem.run("await say('hello')");
    ask_until(&bob, "/history", "history", |history| history.to_string().contains("Cem (guest)"));
    let to_guest = bob.ask(&format!("/msg {} psst", bob.wait_text("hello").author), "error");
    assert!(to_guest["message"].as_str().unwrap().contains("guest"), "{to_guest}");

    ann.run("await click('Settings'); await click('Guests'); await page.getByText(/online$/).waitFor()");
    assert_accessible(&mut ann);
    ann.run("const old = await page.innerText('dialog pre'); await click('Make a new code'); await page.getByText(old).waitFor({state: 'detached'})");
    cem.run("await say('still in'); await line('still in').waitFor()");
    ann.run("await click('Remove')");
    cem.run("await page.getByText('no longer signed in').waitFor()");
    let again = "await page.getByText('code is no longer valid').waitFor()";
    cem.run(&format!("await page.goto({}); {again}", js(&server.guest_url)));
    cem.run(&format!("await page.goto({})", ann.run("return page.innerText('dialog pre')")));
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
        assert_eq!([request(address, &join, &[]).0, request(address, "GET /session", &[&guest]).0], [status; 2]);
        assert_eq!(request(address, &format!("POST /join?code={own_code}&name=Dee"), &[]).0, 204);
        server.process.stop();
    }
}

#[test]
fn only_a_valid_code_names_room_and_host() {
    let server = Server::with_guests(Machine::loopback().chat("ann"), "workshop");
    let ((own, token), (address, code)) = (parts(&server.url), parts(&server.guest_url));
    let (status, shown) = request(address, &format!("GET /join?code={code}"), &[]);
    assert!(status == 200 && shown.contains(r#""room":"workshop""#) && shown.contains(r#""host":"ann""#), "{shown}");
    for (address, code, expected) in [(address, "", 401), (address, token, 401), (own, code, 404)] {
        let (status, shown) = request(address, &format!("GET /join?code={code}"), &[]);
        assert!(status == expected && !shown.contains("workshop"), "{shown}");
    }
    let guest = cookie(request(address, &format!("POST /join?code={code}&name=Cem"), &[]));
    let sign_out = |headers: &[&str]| request(address, "POST /sign-out", headers).0;
    let statuses = [&[][..], &[&*guest, "Origin: http://example.org"], &[&*guest], &[&*guest]].map(sign_out);
    assert_eq!(statuses, [401, 403, 204, 401]);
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
    cem.run("await page.getByRole('heading', {name: 'Join general'}).waitFor(); await page.getByText('<b>Ann</b> invites you').waitFor()");
    assert_accessible(&mut cem);
    join(&mut cem, "Cem");
    let send = "const send = async (text) => (await page.fill('#text', text), click('Send'));";
    cem.run(&format!(
        "{send} await send('/nick {}'); await page.getByText('1 to 24 characters').waitFor()",
        "x".repeat(25)
    ));
    cem.run(&format!("{send} await send('/nick Cemal (guest)'); await send('one')"));
    assert_eq!(bob.wait_text("one").nick, "Cemal (guest)");
    cem.run("await click('Rooms'); await click('You are Cemal'); await page.waitForSelector('dialog input')");
    assert_accessible(&mut cem);
    cem.run(&format!(
        "{send} await page.keyboard.type('<i>C</i>'); await click('Change'); await page.locator('dialog').waitFor({{state: 'hidden'}});
        await send('two')"
    ));
    assert_eq!(bob.wait_text("two").nick, "<i>C</i> (guest)");
    ask_until(&bob, "/who", "members", |members| members.to_string().contains("<b>Ann</b>"));

    // Cookies belong to a host, not to a port.
    server.process.stop();
    let server = Server::on_loopback(launch);
    cem.run(&format!(
        "await page.goto({}); await page.fill('#text', 'a draft'); await (await context.newPage()).goto(page.url());
        await context.pages()[1].waitForSelector('#text'); await page.bringToFront();
        await click('Rooms'); await page.getByText('You are <i>C</i>').waitFor(); await click('Settings'); await click('Sign out');
        await page.getByText('cannot come back as the same person').waitFor()",
        js(&server.guest_url)
    ));
    assert_accessible(&mut cem);
    let kept = cem.run(
        "await click('Sign out'); await page.getByText('You have signed out').waitFor();
        await context.pages()[1].waitForSelector('#login'); return page.evaluate('JSON.stringify(localStorage)')",
    );
    assert!(!kept.to_string().contains("a draft"), "{kept}");
    cem.run(&format!("await page.goto({}); await page.waitForSelector('#name')", js(&server.guest_url)));
    cem.run(&format!("await page.goto({})", js(&server.url)));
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
    run(&launch, &["send", "other", "--nick", "Incognito", "lunch elsewhere"]);
    run(&launch, &["send", "p/team", "lunch in private"]);
    run(&launch, &["send", "general", "lunch <b>here</b>"]);
    let mut cem = Browser::open(&machine, &server.guest_url, DESKTOP);
    join(&mut cem, "Cem");
    cem.run("await say('lunch for me'); await line('lunch for me').waitFor()");
    let mut ann = Browser::open(&machine, &server.url, DESKTOP);
    ann.run(
        "await line('lunch for me').waitFor(); await say('/mute Cem (guest)'); await page.locator('.muted').waitFor()",
    );
    calls::connect(&mut ann);
    while calls::call(&mut ann, json!({"do": "search", "words": "lunch"}))["answer"]["hits"][3].is_null() {}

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
        assert_eq!(
            Vec::from_iter(hits.as_array().unwrap().iter().map(|hit| &hit["line"]["text"])),
            expected,
            "{words}"
        );
    }
    let refusal = search("lunch in:nowhere");
    assert_eq!(refusal["problem"]["message"], "you can search only in general");
    for room in ["other", "team", "p/team", "p/none", "dm/ann", "general in:other"] {
        assert_eq!(search(&format!("lunch in:{room}")), refusal, "{room}");
    }
    assert!(search(" ")["problem"].is_object());

    let hits = "await page.locator('.hit').first().waitFor(); return page.locator('.hit').count()";
    assert_eq!(cem.run(&format!("await page.fill('#words', 'lunch'); await page.press('#words', 'Enter'); {hits}")), 2);
    assert_accessible(&mut cem);
    cem.run("await page.locator('.hit').getByText('<b>here</b>').click(); await say('/search from:Cem')");
    cem.run("await page.getByRole('heading', {name: 'Search: from:Cem'}).waitFor()");
    cem.expect(hits, 1);
}
