//! Guests, from the QR code to their removal.

use distchat_tests::{Machine, skip};

use super::*;
use crate::{
    common::ask_until,
    tui::{SIZE, enter, sit},
};

#[test]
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
    assert_eq!(cem.run("return page.evaluate('isSecureContext')"), false);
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

    ann.run("await click('Guests'); await page.getByText(/online$/).waitFor()");
    assert_accessible(&mut ann);
    ann.run("const old = await page.innerText('dialog pre'); await click('Renew the code'); await page.getByText(old).waitFor({state: 'detached'})");
    cem.run("await say('still in'); await line('still in').waitFor()");
    ann.run("await click('Remove')");
    cem.run("await page.getByText('no longer logged in').waitFor()");
    let again = "await page.fill('#name', 'Cem'); await click('Join'); await page.getByText('code is no longer valid').waitFor()";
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
