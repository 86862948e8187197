//! What counts as read, and how the page tells of the rest.

use distchat_tests::{Machine, skip};
use serde_json::json;

use super::*;
use crate::common::ask_until;

/// Puts the tab into the background, or brings it back. A headless browser has no such thing by itself.
fn set_hidden(browser: &mut Browser, is_hidden: bool) {
    browser.run(&format!(
        "await page.evaluate(() => {{
            Object.defineProperty(document, 'hidden', {{value: {is_hidden}, configurable: true}});
            document.dispatchEvent(new Event('visibilitychange'));
        }})"
    ));
}

/// Waits until the rule above this line is near the top of the transcript.
#[track_caller]
fn wait_first_unread(browser: &mut Browser, text: &str) {
    browser.run(&format!(
        "await page.waitForFunction((wanted) => {{
            const row = log.querySelector('[data-rule^=New]'), top = row?.offsetTop - log.scrollTop;
            return row?.querySelector('.text').textContent === wanted && top >= 0 && top < 150;
        }}, '{text}')"
    ));
}

/// Waits until the title counts just the lines below the screen, and returns how many those are.
#[track_caller]
fn wait_unseen_counted(browser: &mut Browser) -> u64 {
    let count = browser.run(
        "return (await page.waitForFunction(() => {
            const below = [...log.children].filter((row) => row.offsetTop + row.offsetHeight > log.scrollTop + log.clientHeight + 1);
            return document.title.startsWith(`(${below.length}) `) && below.length;
        })).jsonValue()",
    );
    count.as_u64().unwrap()
}

/// Waits until Ann's node has a text.
fn wait_stored(machine: &Machine, text: &str) {
    let terminal = machine.chat("ann").room("general").start();
    ask_until(&terminal, "/history", "history", |history| history.to_string().contains(text));
}

fn wait_title(browser: &mut Browser, start: &str) {
    browser.run(&format!("await page.waitForFunction(() => document.title.startsWith('{start}'))"));
}

#[test]
#[ignore = "slow"]
fn room_opens_at_the_first_unread_and_only_what_was_seen_is_read() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let (server, bob) = (Server::on_loopback(machine.chat("ann")), machine.chat("bob").room("general").start());
    let say = |word: &str, count: u32| (1..=count).for_each(|number| bob.say(&format!("{word} {number}")));
    let mut ann = Browser::open(&machine, &server.url, DESKTOP);
    ann.run("await page.locator('#people').getByText('bob').waitFor()");
    say("old", 40);
    ann.run("await line('old 40').waitFor(); await say('/join other'); await page.locator('#room-name').getByText('other').waitFor()");
    say("new", 61);
    wait_title(&mut ann, "(61) other");
    ann.run("await page.locator('#rooms .entry', {hasText: 'general'}).click()");
    wait_first_unread(&mut ann, "new 1");
    let unseen = wait_unseen_counted(&mut ann);
    assert!((20..50).contains(&unseen), "{unseen}");
    assert_accessible(&mut ann);
    ann.run("await page.reload()");
    wait_first_unread(&mut ann, &format!("new {}", 62 - unseen));
    assert!(wait_unseen_counted(&mut ann) < unseen);
    ann.run("await click('Newest messages ↓')");
    wait_title(&mut ann, "general");

    // More than the page holds arrives while the tab is in the background.
    set_hidden(&mut ann, true);
    say("away", 450);
    wait_title(&mut ann, "(99+) general");
    wait_first_unread(&mut ann, "away 1");
    set_hidden(&mut ann, false);
    ann.run("await click('Newest messages ↓'); await line('away 450').waitFor()");
    wait_title(&mut ann, "general");

    // A phone is locked, and has no connection meanwhile.
    ann.run(
        "page.isCut = false;
        await page.routeWebSocket(/socket/, (own) => page.isCut ? own.close() : (page.socket = own, own.connectToServer()));
        await page.reload(); await line('away 450').waitFor(); page.isCut = true; await page.socket.close();
        await page.locator('#offline').waitFor()",
    );
    say("missed", 61);
    wait_stored(&machine, "missed 61");
    ann.run("await say('typed meanwhile')");
    ann.run("page.isCut = false; await page.locator('#pending p').waitFor({state: 'detached'})");
    wait_first_unread(&mut ann, "missed 1");
    ann.run("await page.waitForFunction(() => /^\\([2-4]\\d\\)/.test(document.title))");
}

#[test]
fn guest_in_the_background_gets_a_count_a_sound_and_a_highlight() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let (server, bob) = (Server::on_loopback(machine.chat("ann")), machine.chat("bob").room("general").start());
    let mut cem = Browser::open(&machine, &server.guest_url, DESKTOP);
    join(&mut cem, "Cem");
    cem.run(
        "await page.evaluate(() => {
            const start = OscillatorNode.prototype.start;
            window.sounds = 0;
            OscillatorNode.prototype.start = function () { sounds++; start.call(this) };
        });
        await say('a question'); await line('a question').waitFor()",
    );
    bob.wait_text("a question");
    set_hidden(&mut cem, true);
    bob.send("/reply an answer");
    wait_title(&mut cem, "(1) general");
    cem.run(
        "await page.locator('.mentions').getByText('an answer').waitFor(); await page.waitForFunction('sounds == 1')",
    );
    bob.say("about something else");
    wait_title(&mut cem, "(2) general");
    cem.run("await click('Settings'); await click('Turn the sound off'); await click('Close')");
    bob.say("Cem, are you there?");
    wait_title(&mut cem, "(3) general");
    cem.expect("return [await page.evaluate('sounds'), await page.locator('.mentions').count()]", json!([1, 2]));
    set_hidden(&mut cem, false);
    wait_title(&mut cem, "general");

    cem.run("await page.goto('about:blank')");
    (1..=61).for_each(|number| bob.say(&format!("new {number}")));
    wait_stored(&machine, "new 61");
    cem.run(&format!(
        "await page.goto({}); await click('Settings'); await page.getByText('Turn the sound on').waitFor(); await click('Close')",
        js(&server.guest_url)
    ));
    wait_first_unread(&mut cem, "new 1");
    assert!(wait_unseen_counted(&mut cem) >= 20);
}

#[test]
#[ignore = "slow"]
fn long_text_unfolds_and_stays_so() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let (server, bob) = (Server::on_loopback(machine.chat("ann")), machine.chat("bob").room("general").start());
    let mut ann = Browser::open(&machine, &server.url, DESKTOP);
    let (rows, prose) = ((1..=37).map(|row| format!("row {row}\n")).collect::<String>(), "some words ".repeat(100));
    ann.run(&format!("await say('{prose}'); await say({}); await page.getByText('Show more').waitFor()", js(&rows)));
    // In one step, because a receipt replaces the element.
    let hidden = "await page.evaluate(() => {
        const text = [...log.querySelectorAll('.text')].find((it) => it.textContent.includes('row 37'));
        return text.scrollHeight - text.clientHeight;
    })";
    assert!(ann.run(&format!("return {hidden}")).as_u64().unwrap() > 100);
    assert_accessible(&mut ann);
    ann.run("await click('Show more')");
    bob.wait_text(rows.trim_end());
    bob.send("/react 👍");
    assert_eq!(ann.run(&format!("await page.locator('.reactions').waitFor(); return {hidden}")), 0);
    ann.run("await click('Show less'); await page.getByText('Show more').waitFor()");
    // What is too long depends on the width.
    for (width, cut) in [(320, 2), (1280, 1)] {
        ann.run(&format!(
            "await page.setViewportSize({{width: {width}, height: 800}});
            await page.waitForFunction(() => log.querySelectorAll('.more').length == {cut})"
        ));
    }
}

#[test]
#[ignore = "slow"]
fn row_that_grows_by_itself_moves_nothing() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let lines: String = (0..90).map(|number| format!("line {number} {}\n", "word ".repeat(40))).collect();
    assert_eq!(machine.chat("ann").room("general").options(["--linger", "0"]).run(lines.as_bytes()).code, Some(0));
    let server = Server::on_loopback(machine.chat("ann"));
    let mut ann = Browser::open(&machine, &server.url, DESKTOP);
    // Like an image that has loaded: above the screen while reading, and on it while following.
    let moved = ann.run(
        "await line('line 89 ').waitFor();
        return page.evaluate(async () => {
            const frames = async () => { for (let count = 0; count < 3; count++) await new Promise(requestAnimationFrame) };
            const moves = async (grown, read) => {
                await frames();
                const before = log.children[read].getBoundingClientRect().y;
                log.children[grown].style.height = '200px';
                await frames();
                return Math.abs(Math.round(log.children[read].getBoundingClientRect().y - before)) > 1;
            };
            const following = await moves(85, 89);
            log.children[40].scrollIntoView();
            return [following, await moves(5, 45)];
        })",
    );
    assert_eq!(moved, json!([false, false]));
}
