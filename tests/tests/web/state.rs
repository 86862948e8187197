//! The page shares the profile's state with other pages and with the terminal.

use distchat_tests::{Machine, skip};
use serde_json::json;

use super::*;
use crate::private::run;
use crate::tui::{SIZE, enter, sit};

const KITCHEN: &str = "page.locator('#rooms .entry', {hasText: 'kitchen'})";

/// Ann's page is in `general`, and has joined `kitchen`, where Bob is.
fn scene(machine: &Machine) -> (Server, Chat, Browser) {
    let (server, bob) = (Server::on_loopback(machine.chat("ann")), machine.chat("bob").room("kitchen").start());
    let mut ann = Browser::open(machine, &server.url, DESKTOP);
    ann.run("await say('/join kitchen'); await page.locator('#room-name').getByText('kitchen').waitFor()");
    bob.say("hello");
    ann.run("await line('hello').waitFor(); await click('general')");
    (server, bob, ann)
}

#[test]
#[ignore = "slow"]
fn reading_in_one_browser_clears_the_count_in_another() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let (server, bob, mut ann) = scene(&machine);
    let mut second = Browser::open(&machine, &server.url, DESKTOP);
    let read_there = format!("await {KITCHEN}.click()");
    let wait_read = format!("await {KITCHEN}.locator('.count').waitFor({{state: 'detached'}})");
    second.run(&format!("{read_there}; await line('hello').waitFor(); {wait_read}; await click('general')"));
    bob.say("one");
    bob.say("two, ann");
    for page in [&mut ann, &mut second] {
        page.run(&format!("await {KITCHEN}.locator('.count.mention').getByText(/^[23] unread/).waitFor()"));
    }
    second.run(&read_there);
    ann.run(&wait_read);
}

#[test]
#[ignore = "slow"]
fn tab_keeps_its_room_until_that_is_left() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let (server, _bob, mut ann) = scene(&machine);
    let shows = |tab: &str, room: &str| format!("await {tab}.locator('#room-name').getByText('{room}').waitFor()");
    ann.run(&format!("await {KITCHEN}.click(); {}", shows("page", "kitchen")));
    ann.run(&format!(
        "const tab = await page.context().newPage(); await tab.goto({}); {};
        await tab.locator('#rooms').getByText('general').click(); {}; await page.reload(); {}; await tab.close()",
        js(&server.url),
        shows("tab", "kitchen"),
        shows("tab", "general"),
        shows("page", "kitchen"),
    ));
    let terminal = machine.chat("ann").room("kitchen").start();
    terminal.send("/leave");
    ann.run(&format!("{}; await page.getByText('You have left kitchen').waitFor()", shows("page", "No room")));
}

#[test]
#[ignore = "slow"]
fn mute_from_the_terminal_folds_lines_and_is_not_counted() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let (_server, bob, mut ann) = scene(&machine);
    ann.run("await page.evaluate(() => { window.told = []; window.Notification = class { static permission = 'granted'; constructor(title) { told.push(title) } } })");
    let terminal = sit(machine.chat("ann").room("kitchen"), SIZE);
    terminal.wait_text("hello");
    enter(&terminal, "/mute bob");
    terminal.wait_text("hidden now");
    drop(terminal);
    bob.say("spam for ann");
    let cem = machine.chat("cem").room("kitchen").start();
    cem.wait_text("spam for ann");
    cem.say("tea, ann?");
    // The count may come first, and a line on the screen causes no notification.
    ann.run("await page.waitForFunction(() => told.length > 0)");
    ann.run(&format!(
        "await {KITCHEN}.getByText('1 unread').waitFor(); await {KITCHEN}.click(); await line('tea').waitFor()"
    ));
    ann.run("await page.locator('.muted').nth(1).waitFor()");
    ann.expect("return [await texts(), await page.evaluate('told')]", json!([["tea, ann?"], ["cem in kitchen"]]));
    assert_accessible(&mut ann);
    ann.run("await say('/unmute bob'); await line('spam for ann').waitFor()");
}

#[test]
#[ignore = "slow"]
fn joined_rooms_and_the_name_survive_a_restart() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let (mut server, bob, mut ann) = scene(&machine);
    ann.run("await say('/nick Annie'); await page.locator('#own-nick').getByText('Annie').waitFor()");
    server.process.stop();
    let server = Chat::start(machine.chat("ann").options(["web", "--no-open", "--port", "0"]));
    let url = server.wait_for("its URL", PATIENCE, |event| is(event, "web"))["url"].clone();
    ann.run(&format!("await page.goto({url}); await {KITCHEN}.waitFor()"));
    ann.run(
        "await say('/join garden'); await page.locator('#room-name').getByText('garden').waitFor(); await say('hi')",
    );
    bob.send("/join garden");
    assert_eq!(bob.wait_text("hi").nick, "Annie");
}

#[test]
#[ignore = "slow"]
fn position_and_outbox_of_the_preview_are_taken_over() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let server =
        Chat::start(machine.chat("ann").room("general").room("kitchen").options(["web", "--no-open", "--port", "0"]));
    let url = server.wait_for("its URL", PATIENCE, |event| is(event, "web"))["url"].as_str().unwrap().to_owned();
    let bob = machine.chat("bob").room("kitchen").start();
    bob.wait_peers(1);
    for text in ["one", "two"] {
        run(bob.launch(), &["send", "kitchen", "--wait", "1", text]);
    }
    let (me, first) = (run(&machine.chat("ann"), &["id"])[0]["author"].take(), "0".repeat(80));
    let me = me.as_str().unwrap();
    let mut ann = Browser::open(&machine, &format!("http://{}/icon.svg", parts(&url).0), DESKTOP);
    ann.run(&format!(
        "await page.evaluate(() => {{
            localStorage.setItem('{me} read kitchen', '{first}');
            sessionStorage.setItem('{me} outbox', JSON.stringify([{{room: 'general', draft: {{kind: 'action', text: 'waits'}}}}]));
        }});
        await page.goto({}); await {KITCHEN}.getByText('2 unread').waitFor(); await page.locator('.action').getByText('waits').waitFor()",
        js(&url)
    ));
    assert_eq!(ann.run(&format!("return page.evaluate(() => localStorage.getItem('{me} read kitchen'))")), "");
}

#[test]
#[ignore = "slow"]
fn bot_causes_a_few_notifications_and_hides_nobody() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let (_server, bot, mut ann) = scene(&machine);
    ann.run("await page.evaluate(() => { window.told = []; window.Notification = class { static permission = 'granted'; constructor(title) { told.push(title) } } })");
    // Lines that arrive together notify once anyway.
    for count in 1..=5 {
        (0..8).for_each(|number| bot.say(&format!("ann: build {count}.{number} has failed")));
        ann.run(&format!("await {KITCHEN}.getByText('{} unread').waitFor()", 8 * count));
    }
    let cem = machine.chat("cem").room("kitchen").start();
    cem.say("tea, ann?");
    let told = ann.run(
        "await page.waitForFunction(() => told.length && !told.at(-1).startsWith('bob')); return page.evaluate('told')",
    );
    assert_eq!(told, json!(["bob in kitchen", "bob in kitchen", "bob in kitchen", "cem in kitchen"]));
}

#[test]
#[ignore = "slow"]
fn page_follows_the_time_zone() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let (_server, bob, mut ann) = scene(&machine);
    let minute: u32 = bob.wait_text("hello").time[14..16].parse().unwrap();
    ann.run(&format!(
        "await {KITCHEN}.click(); await line('hello').waitFor();
        const browser = await page.context().newCDPSession(page);
        await browser.send('Emulation.setTimezoneOverride', {{timezoneId: 'Asia/Kathmandu'}});
        await line('hello').locator('.head').getByText(':{:02}').waitFor()",
        (minute + 45) % 60
    ));
}
