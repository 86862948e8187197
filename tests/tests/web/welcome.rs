//! A new user's first minutes on the page.

use distchat_tests::{Machine, skip};

use super::*;

#[test]
#[ignore = "slow"]
fn newcomer_writes_at_once_under_the_login_name_or_chooses_another() {
    if !skip::browser_or_skip() {
        return;
    }
    for (choice, name) in [(None, "annie"), (Some("Ann"), "Ann")] {
        let machine = Machine::loopback();
        let server = Server::start(machine.chat("default").env("USER", "annie"), &["--port", "0"]);
        let bob = machine.chat("bob").room("general").start();
        let mut ann = Browser::open(&machine, &server.url, DESKTOP);
        ann.run(
            "await page.getByText('You will appear as annie.').waitFor(); await page.getByText('Online · 2').waitFor()",
        );
        assert_accessible(&mut ann);
        assert!(!bob.ask("/who", "members").to_string().contains("annie"));
        if let Some(choice) = choice {
            ann.run(&format!(
                "await click('Choose a name'); await page.fill('dialog input', '{choice}'); await page.keyboard.press('Enter');
                await page.getByText('You are {choice}').waitFor()"
            ));
        }
        ann.run("await say('hello'); await page.locator('#name-note').waitFor({state: 'hidden'})");
        assert_eq!(bob.wait_text("hello").nick, name);
    }
}

#[test]
#[ignore = "slow"]
fn leaving_a_room_and_a_name_with_spaces_need_no_question() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let server = Server::start(machine.chat("ann"), &["--port", "0"]);
    let mut ann = Browser::open(&machine, &server.url, DESKTOP);
    ann.run(
        "await say('/private Our Plans'); await page.locator('#room-name').getByText('p/our-plans').waitFor();
        await say('kept'); await line('kept').waitFor();
        await click('Leave'); await page.getByText('and enter p/our-plans').waitFor();
        await click('Join or create a room'); await page.fill('dialog input', 'p/our-plans'); await page.keyboard.press('Enter');
        await line('kept').waitFor()",
    );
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
