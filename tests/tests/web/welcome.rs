//! A new user's first minutes on the page.

use distchat_tests::{Machine, skip};

use super::*;

#[test]
#[ignore = "slow"]
fn newcomer_is_asked_for_a_name_until_they_answer_or_decline() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let server = Server::start(machine.chat("default").env("USER", "annie"), &["--port", "0"]);
    let bob = machine.chat("bob").room("general").start();
    let asked = "await page.getByText('What is your name?').waitFor(); return page.inputValue('dialog input')";
    // A line can be sent only while no dialog is open.
    let unasked = |text: &str| {
        format!(
            "await page.reload(); await page.locator('#people li').first().waitFor(); await page.fill('#text', '{text}');
            await click('Send'); await line('{text}').waitFor(); return page.locator('dialog[open]').count()"
        )
    };
    let mut ann = Browser::open(&machine, &server.url, DESKTOP);
    assert_eq!(ann.run(asked), "annie");
    assert_accessible(&mut ann);
    ann.run("await page.keyboard.press('Escape'); await page.waitForFunction(() => Object.keys(localStorage).some((key) => key.endsWith('greeted')))");
    assert_eq!(ann.run(&unasked("nameless")), 0);

    let another_browser = "await page.evaluate('localStorage.clear()')";
    ann.run(&format!("{another_browser}; await page.reload(); {asked}"));
    ann.run("await page.keyboard.type('Ann'); await page.keyboard.press('Enter'); await page.getByText('You are Ann').waitFor()");
    ann.run(another_browser);
    assert_eq!(ann.run(&unasked("named")), 0);
    assert_eq!(bob.wait_text("named").nick, "Ann");
}

#[test]
#[ignore = "slow"]
fn user_is_shown_the_rooms_of_others() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let _bob = machine.chat("bob").room("generals").room("lobby").room("secret-plan").start();
    let server = Server::start(machine.chat("ann"), &["--port", "0"]);
    let mut ann = Browser::open(&machine, &server.url, DESKTOP);
    ann.run("await page.getByRole('button', {name: 'Join generals (1)'}).waitFor()");
    assert_accessible(&mut ann);
    let entered =
        |room: &str| format!("await page.locator('#room-name').getByText('{room}', {{exact: true}}).waitFor()");
    ann.run(&format!(
        "await click('Join generals (1)'); {}; await page.locator('#hint .banner').waitFor({{state: 'detached'}})",
        entered("generals")
    ));

    // The dialog lists them also for a user who has company.
    let listed = ann.run("await click('Join or create a room'); await page.waitForSelector('#nearby li'); return page.locator('#nearby bdi').allTextContents()");
    assert_eq!(listed, serde_json::json!(["lobby"]));
    assert_accessible(&mut ann);
    ann.run(&format!("await page.click('#nearby button'); {}", entered("lobby")));
    ann.run(&format!(
        "await click('Join or create a room'); await page.fill('dialog input', 'notes'); await page.keyboard.press('Enter'); {}",
        entered("notes")
    ));
}

#[test]
#[ignore = "slow"]
fn user_who_stays_alone_is_told_of_the_doctor() {
    let Some(lan) = skip::lan_or_skip(1).filter(|_| skip::browser_or_skip()) else { return };
    let server = Server::start(lan.host(0).chat("ann"), &[]);
    let mut ann = Browser::open(lan.host(0), &server.url, PHONE);
    ann.run("await page.locator('#hint').getByText('distchat doctor').waitFor()");
    assert_accessible(&mut ann);
    ann.run("await click('Dismiss this hint'); await page.locator('#hint .banner').waitFor({state: 'detached'})");
}
