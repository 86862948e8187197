//! What is half typed, when the user does something else in between.

use distchat_tests::{Machine, skip};
use serde_json::json;

use super::*;

#[test]
#[ignore = "slow"]
fn reply_and_edit_outlive_a_change_of_room_and_a_sent_draft_leaves_other_tabs() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let server = Server::on_loopback(machine.chat("ann"));
    let mut ann = Browser::open(&machine, &server.url, DESKTOP);
    let shows = |room: &str| format!("await page.locator('#room-name').getByText(/^{room}$/).waitFor()");
    ann.run(&format!(
        "await say('lunch?'); await line('lunch?').waitFor();
        await click('Join or create a room'); await page.fill('dialog input', '#Kitchen'); await click('Join'); {}",
        shows("kitchen")
    ));
    let away_and_back = format!("await click('kitchen'); {}; await click('general')", shows("kitchen"));
    ann.run(&format!(
        "await click('general'); await line('lunch?').hover(); await click('Reply'); await page.fill('#text', 'at nono');
        {away_and_back}; await page.press('#text', 'Enter'); await line('at nono').locator('.quote').waitFor();
        await page.press('#text', 'ArrowUp'); await page.fill('#text', 'at noon');
        {away_and_back}; await page.press('#text', 'Enter'); await line('at noon').getByText('(edited)').waitFor()"
    ));
    ann.run(
        "await page.fill('#text', 'once');
        const tab = await context.newPage();
        await tab.goto(page.url()); await tab.waitForFunction(() => text.value === 'once');
        await page.press('#text', 'Enter'); await tab.waitForFunction(() => text.value === '')",
    );
}

#[test]
fn growing_input_keeps_the_newest_line_in_view() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let (server, bob) = (Server::on_loopback(machine.chat("ann")), machine.chat("bob").room("general").start());
    let mut ann = Browser::open_on_phone(&machine, &server.url);
    ann.run("await page.locator('#room-state').getByText('1 other online').waitFor()");
    (1..=40).for_each(|number| bob.say(&format!("line {number}")));
    ann.run("await line('line 40').waitFor(); await page.type('#text', 'one\\ntwo\\nthree\\nfour', {delay: 30})");
    bob.say("newest");
    ann.expect(
        "await line('newest').waitFor();
        return [await page.isVisible('#to-newest'), await page.evaluate(() => log.scrollHeight - log.scrollTop - log.clientHeight < 8)]",
json!([false, true]));
}

#[test]
#[ignore = "slow"]
fn search_finds_names_with_spaces_and_guests() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let server = Server::on_loopback(machine.chat("ann"));
    let mut guest = Browser::open(&machine, &server.guest_url, DESKTOP);
    join(&mut guest, "Ana Maria");
    guest.run("await say('hello'); await line('hello').waitFor()");
    let terminal = machine.chat("ann").room("general").start();
    for who in ["\"ana maria\"", "“Ana Maria (guest)”"] {
        let is_found = |found: &Value| found.to_string().contains("\"hello\"");
        crate::common::ask_until(&terminal, &format!("/search from:{who}"), "found", is_found);
        guest.run(&format!(
            "await page.fill('#words', {}); await page.press('#words', 'Enter'); await page.click('.hit')",
            js(&format!("from:{who}"))
        ));
    }
}
