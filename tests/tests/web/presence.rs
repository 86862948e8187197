//! Who is typing, and which guests are online, between pages and terminals.

use std::time::{Duration, Instant};

use distchat_tests::{Key, Machine, skip};

use super::*;
use crate::{
    common::ask_until,
    tui::{bar, enter, sit, stop, wait_company, wait_gone, wait_room, wait_typed},
};

/// Wide enough for the list of members.
const WIDE: (u16, u16) = (120, 24);

#[track_caller]
fn wait_sign(browser: &mut Browser, text: &str) {
    browser.run(&format!(
        "await page.waitForFunction((text) => document.getElementById('typing').textContent == text, {})",
        js(text)
    ));
}

/// Scripts that begin and end pressing keys.
const KEEP_TYPING: &str = "await page.focus('#text'); page.keys = setInterval(() => page.keyboard.type('x'), 300)";
const STOP_TYPING: &str = "clearInterval(page.keys)";

#[test]
#[ignore = "slow"]
fn page_guest_and_terminal_see_each_other_type() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let server = Server::on_loopback(machine.chat("ann"));
    let bob = sit(machine.chat("bob").room("general"), WIDE);
    wait_company(&bob);
    let (mut ann, mut cem) =
        (Browser::open(&machine, &server.url, DESKTOP), Browser::open_on_phone(&machine, &server.guest_url));
    join(&mut cem, "<i>Cem</i>");
    bob.wait_text("● <i>Cem");
    let place = "return page.locator('#log').boundingBox()";
    let before = cem.run(place);

    ann.run(KEEP_TYPING);
    bob.wait("ann's sign", |screen| bar(screen).contains("ann is typing"));
    wait_sign(&mut cem, "ann is typing");
    assert_eq!(cem.run(place), before);
    cem.expect("return page.locator(':is([aria-live], [role=status]) #typing, #typing[role]').count()", 0);
    assert_accessible(&mut cem);
    cem.run(KEEP_TYPING);
    wait_sign(&mut ann, "<i>Cem</i> (guest) is typing");
    bob.wait_text("are typing");
    ann.run(STOP_TYPING);
    wait_sign(&mut cem, "");

    // The host's switch is not the guests'.
    ann.run("await click('Settings'); await click('Turn off typing indicators'); await page.getByText('Turn on typing indicators').waitFor()");
    wait_sign(&mut ann, "");
    bob.wait_text("(guest) is typing");
    cem.run(STOP_TYPING);
    bob.type_text("hello");
    wait_sign(&mut cem, "bob is typing");
    bob.key(Key::Enter);
    cem.run("await line('hello').waitFor()");
    wait_sign(&mut cem, "");
    assert_eq!(machine.chat("ann").room("general").run(b"/typing on\n").code, Some(0));
    ann.run("await page.getByText('Turn off typing indicators').waitFor()");

    cem.run("await page.tap('#show-sidebar'); await click('Settings'); await click('Turn off typing indicators'); await page.reload()");
    cem.run("await page.tap('#show-sidebar'); await click('Settings'); await page.getByText('Turn on typing indicators').waitFor()");
    drop(cem);
    bob.wait_text("○ <i>Cem");
}

#[test]
#[ignore = "slow"]
fn page_tells_only_of_keys_that_write_a_message() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let server = Server::on_loopback(machine.chat("ann").room("other"));
    let mut ann = Browser::open(&machine, &server.url, DESKTOP);
    let told = ann.run(
        "const told = [];
        page.on('websocket', (socket) => socket.on('framesent', ({payload}) => {
            const call = JSON.parse(payload);
            if (call.do == 'typing') told.push(`${call.room} ${call.typing}`);
        }));
        const enter = async (room) => {
            await page.locator('#rooms').getByText(room).click();
            await page.locator('#room-name').getByText(room).waitFor();
        };
        await page.reload();
        await enter('general');
        for (const text of ['/topic secret', '', 'emptied', '', 'a draft']) await page.fill('#text', text);
        await enter('other');
        await enter('general');
        await page.reload();
        await page.waitForFunction(() => document.getElementById('text').value == 'a draft');
        await enter('other');
        await say('sent');
        await line('sent').waitFor();
        return told",
    );
    let expected = ["general true", "general false", "general true", "general false", "other true", "other false"];
    assert_eq!(told, serde_json::json!(expected));
}

#[test]
fn terminal_tells_only_of_messages_and_keeps_its_switch() {
    let machine = Machine::loopback();
    let launch = machine.chat("ann").options(["--linger", "0"]).room("general").room("other");
    let (mut ann, bob) = (sit(launch.clone(), WIDE), sit(machine.chat("bob").room("general"), WIDE));
    let script = machine.chat("cem").room("general").start();
    ann.key(Key::Alt('1'));
    wait_room(&ann, "general");
    bob.wait_text("● ann");
    for end in [Key::Ctrl('u'), Key::Alt('2')] {
        ann.wait_text("● bob");
        ann.type_text("a draft");
        bob.wait_text("ann is typing");
        ann.key(end);
        wait_gone(&bob, "is typing");
    }
    let signs = || String::from_utf8_lossy(&bob.raw()).matches("typing").count();
    let before = signs();
    ann.key(Key::Alt('1'));
    wait_typed(&ann, "a draft");
    ann.key(Key::Ctrl('u'));
    enter(&ann, "/typing off");
    ann.wait_text("typing indicators are off");
    stop(&mut ann);

    let ann = sit(launch, WIDE);
    ann.key(Key::Alt('1'));
    ann.wait_text("● bob");
    ann.type_text("unseen");
    script.say("of a script");
    ann.wait_text("of a script");
    enter(&ann, "");
    enter(&ann, "/typing");
    ann.wait_text("typing indicators are off");
    bob.wait_text("unseen");
    assert_eq!(signs(), before);
}

#[test]
#[ignore = "slow"]
fn guest_who_leaves_the_network_is_away_within_a_minute_and_a_frozen_tab_is_not() {
    let Some(lan) = skip::lan_or_skip(3).filter(|_| skip::browser_or_skip()) else { return };
    let server = Server::start(lan.host(0).chat("ann"), &["--guests", "general"]);
    let [mut dee, mut cem] = [1, 2].map(|host| Browser::open_on_phone(lan.host(host), &server.guest_url));
    join(&mut dee, "Dee");
    // A tab in the background runs hardly any script. This one runs none.
    dee.run(
        "const tab = await context.newCDPSession(page); await tab.send('Debugger.enable'); await tab.send('Debugger.pause')",
    );
    join(&mut cem, "Cem");
    let online = |members: &Value| -> Vec<String> {
        let members = members["members"].as_array().unwrap().iter().filter(|member| member["online"] == true);
        members.filter_map(|member| Some(member["nick"].as_str()?.strip_suffix(" (guest)")?.to_owned())).collect()
    };
    let bob = lan.host(1).chat("bob").room("general").start();
    ask_until(&bob, "/who", "members", |members| online(members).len() == 2);

    lan.cut(2);
    let cut = Instant::now();
    ask_until(&bob, "/who", "members", |members| {
        assert!(online(members).contains(&"Dee".to_owned()), "{members}");
        online(members).len() == 1
    });
    assert!(cut.elapsed() < crate::budget::time(Duration::from_secs(60)));
    lan.join(2);
    ask_until(&bob, "/who", "members", |members| online(members).len() == 2);
}
