//! The full-screen chat and the page.

use distchat_tests::{
    Key, Machine,
    helpers::{
        command::{run, texts},
        page::open_page,
        private::{create_private_team, invitation},
        relay::{LocalRelay, remote},
        screen::{answer, enter, sit, stop, wait_gone, wait_room},
        wait::wait_event,
    },
    skip,
};

const WIDE: (u16, u16) = (200, 30);

#[test]
#[ignore = "slow"]
fn chat_holds_back_an_address_and_joins_through_the_relay() {
    let relay = LocalRelay::start();
    let launch = remote("bob").room("general");
    let invitation = relay.team(&remote("ann"));
    let mut bob = sit(launch.clone(), WIDE);
    enter(&bob, &relay.address);
    bob.wait_text("This is a relay's secret address");
    bob.key(Key::Enter);
    bob.key(Key::Ctrl('u'));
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
    assert!(!String::from_utf8_lossy(&remembered).contains(relay.secret()));
    assert!(texts(&launch, "general").is_empty());
}

#[test]
fn chat_asks_about_a_proposal_for_another_room() {
    let relay = LocalRelay::start();
    let office = Machine::loopback();
    let [ann, bob] = ["ann", "bob"].map(|name| office.chat(name).room("general").start());
    create_private_team(&[&ann, &bob]);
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
    let relay = LocalRelay::start();
    let home = Machine::loopback();
    let (_server, mut ann) = open_page(&home, home.chat("ann").nick("ann").room("general"));
    ann.say(&relay.address);
    ann.wait_text("Whoever has it can use that relay");
    ann.click("Cancel");
    ann.click_on("#add-room");
    ann.fill_labelled("Room name, or an invitation", "team");
    ann.click_text_in("#audiences", "Only people I invite");
    ann.fill_labelled("Relay address", &relay.address);
    ann.press_in("#via", "Enter");
    ann.wait_entered("p/team", "team");
    ann.say("anybody?");
    ann.run("via.waitForPromiseOfDelivery");
    let stored = ann.run("common.stored");
    assert!(!stored.to_string().contains(relay.secret()));
    let bob = remote("bob").start();
    bob.ask(&format!("/accept {}", invitation(&home.chat("ann"))), "via");
    ann.click("Settings");
    ann.click("Network");
    ann.run("via.waitForRelayInNetworkView");
    ann.click("Close");
    bob.ask("/via off", "via");
    ann.wait_text_in("#alerts", "has stopped using a relay");
    ann.click("Review");
    ann.click("stop using it, too");
    ann.wait_text("team has no relay");
}

#[test]
#[ignore = "slow"]
fn page_shows_a_lost_relay_and_lines_from_the_future() {
    if !skip::browser_or_skip() || !skip::clocks_or_skip() {
        return;
    }
    let mut relay = LocalRelay::start();
    let home = Machine::loopback();
    let launch = home.chat("ann").nick("ann");
    let bob = remote("bob");
    run(&bob, &["accept", &relay.team(&launch)]);
    run(&bob.clock("+1d"), &["send", "p/team", "from tomorrow"]);
    let (_server, mut ann) = open_page(&home, launch.room("p/team"));
    ann.wait_text_in("#alerts", "1 message dated in the future, from bob");
    relay.process.kill9();
    let lost = "team cannot reach its relay";
    ann.wait_text_in("#alerts", lost);
    ann.reload();
    ann.wait_text_in("#alerts", lost);
}
