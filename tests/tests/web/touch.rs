//! The page on a phone.

use distchat_tests::{Machine, skip};
use serde_json::json;

use super::*;

#[test]
#[ignore = "slow"]
fn first_tap_only_shows_the_actions_and_back_closes_overlays() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let (server, bob) = (Server::on_loopback(machine.chat("ann")), machine.chat("bob").room("general").start());
    let mut ann = Browser::open_on_phone(&machine, &server.url);
    ["first", "second", "third"].iter().for_each(|text| bob.say(text));
    // Twice on each spot of the upper right: the toolbar comes, and goes.
    let toolbars = ann.run(
        "await line('third').waitFor();
        const [{y}, counts] = [await line('second').boundingBox(), []];
        for (let x = 100; x < 350; x += 30) for (const tap of [1, 2]) {
            await page.touchscreen.tap(x, y + 3);
            await page.locator('.toolbar').waitFor({state: tap == 1 ? 'visible' : 'detached'});
            counts.push(await page.locator('dialog[open], #context:visible, .reactions').count());
        }
        return [...new Set(counts)]",
    );
    assert_eq!(toolbars, json!([0]));
    ann.run("await line('third').tap(); await page.locator('.toolbar').waitFor()");
    assert_accessible(&mut ann);
    ann.run("await page.getByLabel('Thumbs up').tap(); await line('third').locator('.reactions').waitFor()");
    ann.expect("return page.locator('.reactions, .toolbar').count()", 1);

    let back = "await page.evaluate(() => history.back())";
    for panel in ["sidebar", "members"] {
        ann.run(&format!(
            "await page.tap('#show-{panel}'); await page.locator('#{panel}').waitFor(); {back};
            await page.locator('#{panel}').waitFor({{state: 'hidden'}})"
        ));
    }
    ann.run(&format!(
        "await page.tap('#show-sidebar'); await page.tap('#add-room'); await page.locator('dialog').waitFor(); {back};
        await page.locator('dialog').waitFor({{state: 'hidden'}}); await line('third').waitFor()"
    ));
    // A tap beside a drawer closes it, and presses nothing. One Back then leaves, as if the drawer had never been open.
    ann.run(
        "await page.tap('#show-members'); const {x, y} = await page.locator('.reactions button').first().boundingBox();
        await page.touchscreen.tap(x + 10, y + 10); await page.locator('#members').waitFor({state: 'hidden'});
        await page.fill('#text', 'last'); await click('Send'); await line('last').waitFor()",
    );
    ann.expect("return page.locator('.reactions').count()", 1);
    ann.run(&format!("{back}; await page.waitForURL('about:blank')"));
}
