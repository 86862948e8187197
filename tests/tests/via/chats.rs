//! The full-screen chat and the page.

use distchat_tests::{Key, skip};

use super::*;
use crate::{
    private::{team, texts},
    slips::answer,
    state::page,
    tui::{enter, sit, stop, wait_gone, wait_room},
};

const WIDE: (u16, u16) = (200, 30);

#[test]
#[ignore = "slow"]
fn chat_holds_back_an_address_and_joins_through_the_relay() {
    let (relay, launch) = (Relay::start(), remote("bob").room("general"));
    let invitation = relay.team(&remote("ann"));
    let mut bob = sit(launch.clone(), WIDE);
    enter(&bob, &relay.address);
    bob.wait_text("This is a relay's secret address");
    [Key::Enter, Key::Ctrl('u')].into_iter().for_each(|key| bob.key(key));
    wait_gone(&bob, "Esc cancels");
    enter(&bob, &invitation);
    answer(&bob, "accept it, and join p/team");
    wait_room(&bob, "p/team");
    bob.wait_text("relay connected, nobody else online");
    enter(&bob, "anybody?");
    bob.wait_text("→");
    enter(&bob, &format!("/private ops --via {} --keep 1h", relay.address));
    bob.wait_text("private, disappears after 1h");
    bob.wait_text("p/ops uses the relay");
    stop(&mut bob);
    let remembered = std::fs::read(launch.profile_dir().join("chat.cbor")).unwrap();
    assert!(!String::from_utf8_lossy(&remembered).contains(relay.secret()) && texts(&launch, "general").is_empty());
}

#[test]
fn chat_asks_about_a_proposal_for_another_room() {
    let (relay, office) = (Relay::start(), Machine::loopback());
    let [ann, bob] = ["ann", "bob"].map(|name| office.chat(name).room("general").start());
    team(&[&ann, &bob]);
    ann.ask(&format!("/via {}", relay.address), "via");
    wait_event(&bob, "relay_proposed");
    let mut chat = distchat_tests::Terminal::start(bob.launch().clone(), WIDE);
    chat.wait_text("A relay sees");
    answer(&chat, "use this relay");
    chat.wait_text("p/team uses the relay");
    ann.ask("/via off", "via");
    answer(&chat, "change nothing");
    chat.wait_text("p/team stays as it is");
    stop(&mut chat);
}

#[test]
#[ignore = "slow"]
fn page_makes_a_room_with_a_relay_and_answers_a_proposal() {
    if !skip::browser_or_skip() {
        return;
    }
    let (relay, home) = (Relay::start(), Machine::loopback());
    let (_server, mut ann) = page(&home, home.chat("ann").nick("ann").room("general"));
    let stored = ann.run(&format!(
        "await say('{0}'); await page.getByText('Whoever has it can use that relay').waitFor(); await click('Cancel');
        await page.locator('#add-room').click();
        await page.getByLabel('Room name, or an invitation').fill('team');
        await page.locator('#via').fill('{0}');
        await page.locator('#via').press('Enter');
        await page.locator('#room-name', {{hasText: 'p/team'}}).waitFor();
        await say('anybody?'); await page.getByTitle('Will be delivered').waitFor();
        return page.evaluate(() => JSON.stringify([{{...localStorage}}, {{...sessionStorage}}]))",
        relay.address
    ));
    assert!(!stored.to_string().contains(relay.secret()));
    let bob = remote("bob").start();
    bob.ask(&format!("/accept {}", invitation(&home.chat("ann"))), "via");
    ann.run(
        "await click('Settings'); await click('Network'); await page.locator('dialog p', {hasText: 'uses the relay'}).first().waitFor();
        await page.locator('.graph text', {hasText: /direct|relayed/}).waitFor(); await click('Close')",
    );
    bob.ask("/via off", "via");
    ann.run(
        "await page.locator('#alerts').getByText('has stopped using a relay').waitFor(); await click('Review');
        await click('stop using it, too'); await page.getByText('p/team has no relay').waitFor()",
    );
}

#[test]
#[ignore = "slow"]
fn page_shows_a_lost_relay_and_lines_from_the_future() {
    if !skip::browser_or_skip() || !skip::clocks_or_skip() {
        return;
    }
    let (mut relay, home) = (Relay::start(), Machine::loopback());
    let (launch, bob) = (home.chat("ann").nick("ann"), remote("bob"));
    run(&bob, &["accept", &relay.team(&launch)]);
    run(&bob.clock("+1d"), &["send", "p/team", "from tomorrow"]);
    let (_server, mut ann) = page(&home, launch.room("p/team"));
    ann.run("await page.locator('#alerts').getByText('1 message dated in the future, from bob').waitFor()");
    relay.process.kill9();
    let lost = "page.locator('#alerts').getByText('p/team cannot reach its relay')";
    ann.run(&format!("await {lost}.waitFor(); await page.reload(); await {lost}.waitFor()"));
}
