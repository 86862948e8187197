//! Finding what concerns the user, getting around, and managing people.

mod inbox;
mod people;
mod threads;

use distchat_tests::{Machine, skip};
use serde_json::json;

use super::*;
use crate::private::{author, wait_event};

const LAPTOP: (u32, u32) = (1366, 650);
/// Bob's name. It must stay text wherever it is shown.
const HOSTILE: &str = "<img src=x onerror=alert(1)>";

/// `check` wants no finding of axe-core of any weight, in both themes, and no element that a user's text has made.
const HELPERS: &str = "
    const at = (where, hasText) => page.locator(where, {hasText}).first();
    const see = (where, text) => at(where, text).waitFor();
    const gone = (where, text) => at(where, text).waitFor({state: 'hidden'});
    const enter = async (room) => (await at('#rooms li .entry', room).click(), see('#room-name', room));
    const press = (key) => page.keyboard.press(key), type = (text) => page.keyboard.type(text);
    const told = (count) => page.waitForFunction((count) => told.length >= count, count);
    const check = async () => {
        await violations();
        for (const theme of ['dark', 'light']) {
            await page.evaluate((theme) => document.documentElement.dataset.theme = theme, theme);
            const [found] = (await page.evaluate('axe.run()')).violations;
            if (found) throw new Error(`${found.id}: ${found.nodes[0].html} ${found.nodes[0].failureSummary}`);
        }
        if (await page.locator('img[src=x], b').count()) throw new Error('a text has become markup');
    };
";

#[track_caller]
fn act(browser: &mut Browser, script: &str) -> Value {
    browser.run(&format!("{HELPERS}{script}"))
}

/// Ann Lee's page and Bob are in `general`. The page's notifications are collected in `told`.
fn scene(machine: &Machine) -> (Server, Chat, Browser) {
    let server = Server::on_loopback(machine.chat("ann").nick("Ann Lee"));
    let bob = machine.chat("bob").nick(HOSTILE).room("general").start();
    let mut ann = Browser::open(machine, &server.url, LAPTOP);
    act(
        &mut ann,
        "await see('#people', 'onerror'); await say('hello'); await page.evaluate(() => {
            window.told = [];
            window.Notification = class {
                static permission = 'granted';
                constructor(title, {body}) { told.push(Object.assign(this, {body})) }
            };
        })",
    );
    bob.wait_text("hello");
    (server, bob, ann)
}
