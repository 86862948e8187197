//! Earlier rooms and lifetimes in the full-screen chat and on the page.

use distchat_tests::{
    Key, Machine,
    helpers::{
        command::{run, texts},
        disk::is_on_disk,
        page::open_page,
        screen::{SIZE, enter, sit, stop, wait_gone, wait_room, wait_texts},
        wait::{eventually, greet, wait_event},
    },
    skip,
};

use super::{PeriodClock, forgetting_team, say_after_jump};

#[test]
fn chat_asks_before_a_move_and_quotes_across_the_divider() {
    let machine = Machine::loopback();
    let bob = machine.chat("bob").room("general").start();
    let mut ann = sit(machine.chat("ann").room("general"), SIZE);
    bob.say("an old question");
    ann.wait_text("an old question");
    enter(&ann, "/move team");
    ann.wait_text("move, and invite these people");
    ann.key(Key::Down);
    ann.key(Key::Enter);
    wait_room(&ann, "p/team");
    wait_texts(&ann, &["moved here from general", "an old question"]);
    enter(&ann, "/reply a new answer");
    ann.wait_text("↪ bob: an old question");
    enter(&ann, "/search old question");
    ann.wait_text("found: old question");
    ann.key(Key::Enter);
    enter(&ann, "/reply a private answer");
    // The text alone is also in the input, before it is posted.
    ann.wait_text("│ a private answer");
    assert_eq!(texts(&machine.chat("ann"), "p/team"), ["an old question", "a new answer", "a private answer"]);
    wait_event(&bob, "invited");
    run(&machine.chat("ann"), &["forget", "general", "--yes"]);
    wait_gone(&ann, "an old question");
    stop(&mut ann);
}

#[test]
fn chat_saves_nothing_typed_in_a_room_that_was_forgotten_meanwhile() {
    let machine = Machine::loopback();
    let launch = machine.chat("ann").room("general");
    let mut chat = sit(launch.clone(), SIZE);
    enter(&chat, "/private team --keep 1h");
    chat.wait_text("private, disappears after 1h");
    enter(&chat, "zqtyped");
    eventually("the line", || texts(&launch, "p/team") == ["zqtyped"]);
    chat.type_text("zqdraft");
    chat.wait_text("zqdraft");
    run(&launch, &["forget", "p/team", "--yes"]);
    wait_gone(&chat, "disappears after 1h");
    stop(&mut chat);
    assert!(!is_on_disk(&launch, "zqtyped"));
    assert!(!is_on_disk(&launch, "zqdraft"));
}

#[test]
#[ignore = "slow"]
fn chat_counts_across_periods_drops_expired_lines_and_keeps_no_draft() {
    if !skip::clocks_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let time = PeriodClock::new(&machine, "time");
    let [mut ann, bob] = ["ann", "bob"].map(|name| time.chat(&machine, name).start());
    forgetting_team(&[&ann, &bob]);
    ann.stop();
    let mut chat = sit(ann.launch().clone(), SIZE);
    enter(&chat, "/join p/team");
    // What arrives before a room is first shown counts as read.
    wait_texts(&chat, &["private, disappears after 1h", &format!("hello from {}", &bob.author()[..8])]);
    enter(&chat, "/topic zqtopic");
    chat.wait_text("set the topic: zqtopic");
    enter(&chat, "zqtyped");
    bob.wait_text("zqtyped");
    chat.type_text("zqdraft");
    chat.key(Key::Alt('1'));
    wait_room(&chat, "ann");
    bob.say("one");
    chat.wait_text("p/team 1");
    time.set(35);
    say_after_jump(&bob, "two", "two");
    chat.wait_text("p/team 2");
    time.set(70);
    chat.wait_text("p/team 1");
    chat.key(Key::Alt('2'));
    chat.wait_text("two");
    for text in ["zqtyped", "zqtopic"] {
        wait_gone(&chat, text);
    }
    time.set(76);
    eventually("the line is erased", || !is_on_disk(ann.launch(), "zqtyped"));
    stop(&mut chat);
    assert!(!is_on_disk(ann.launch(), "zqtyped"));
    assert!(!is_on_disk(ann.launch(), "zqdraft"));
}

#[test]
#[ignore = "slow"]
fn page_moves_a_room_and_makes_one_that_forgets() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let bob = machine.chat("bob").room("general").start();
    greet(&[&bob]);
    let (_server, mut ann) = open_page(&machine, machine.chat("ann").room("general"));
    ann.wait_line("hello from");
    ann.click("Move to a new room");
    ann.fill_labelled("Name of the new room", "team");
    ann.click("Choose people");
    ann.wait_text_in("dialog", "bob");
    ann.click("move, and invite these people");
    ann.wait_entered("p/team", "team");
    ann.say("a new line");
    ann.wait_containing(".line[data-rule*=\"The new room begins\"]", "a new line");
    ann.wait_containing(".line[data-rule*=\"Old room: general\"]", "hello from");
    ann.click_on("#add-room");
    ann.fill_labelled("Room name, or an invitation", "ops");
    ann.click_text_in("#audiences", "Only people I invite");
    ann.run("years.keepForSevenDays");
    ann.click("Create the room");
    ann.wait_containing("#room-state", "disappear after 7 days");
    ann.fill("#text", "zqdraft");
    let stored = ann.run("common.storedLocally");
    assert!(!stored.to_string().contains("zqdraft"), "{stored}");
}

#[test]
#[ignore = "slow"]
fn expired_line_leaves_every_list_of_the_page() {
    if !skip::browser_or_skip() || !skip::clocks_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let time = PeriodClock::new(&machine, "time");
    let [ann, bob] = ["ann", "bob"].map(|name| time.chat(&machine, name).start());
    forgetting_team(&[&ann, &bob]);
    let (_server, mut browser) = open_page(&machine, ann.launch().clone());
    bob.say("zqfleeting, @ann");
    bob.send("/pin");
    browser.click_on("#rooms [data-id='p/team']");
    browser.run("years.hoverOverPinnedLine");
    browser.click("Reply");
    browser.wait_visible("#thread .line");
    browser.run("years.openEachListInATab");
    time.set(76);
    browser.run("years.waitUntilLineHasLeftAllTabs");
}
