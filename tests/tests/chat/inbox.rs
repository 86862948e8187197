//! What concerns the user: the inbox, unread marks, notification levels and threads.

use distchat_tests::{
    Chat, Key, Machine, PATIENCE, Terminal,
    helpers::screen::{
        SIZE, bar, click, enter, sit, wait_company, wait_gone, wait_rings, wait_room, wait_texts, wait_typed,
    },
    is_message,
};

/// Ann looks at `general`, and Bob is in her other room, `rust`, where she has read his greeting.
fn pair(machine: &Machine) -> (Terminal, Chat) {
    let ann = sit(machine.chat("ann").room("rust").room("general").options(["--memory", "--notify", "bell"]), SIZE);
    let bob = machine.chat("bob").room("rust").options(["--memory"]).start();
    wait_company(&ann);
    bob.say("hello");
    ann.wait_text("bob │ hello");
    go_to(&ann, "general");
    (ann, bob)
}

fn go_to(ann: &Terminal, room: &str) {
    ann.key(Key::Ctrl('k'));
    enter(ann, &room[1..]);
    wait_room(ann, room);
}

#[test]
#[ignore = "slow"]
fn inbox_leads_to_a_mention_and_keeps_the_unread_position() {
    let machine = Machine::loopback();
    let (ann, bob) = pair(&machine);
    for number in 1..90 {
        bob.say(&format!("line {number}."));
    }
    bob.say("@ann look");
    wait_rings(&ann, 1);
    click(&ann, "inbox 1");
    click(&ann, "● mention");
    ann.wait("the mention, read", |screen| screen.contains("┃ @ann look") && !bar(screen).contains("inbox"));
    bob.say("one more");
    ann.wait_text("rust 91@1");

    ann.key(Key::Alt('i'));
    ann.wait_text("○ mention");
    ann.key(Key::Tab);
    ann.wait_text("inbox 1");
    click(&ann, "mark all as read");
    wait_gone(&ann, "inbox 1");
    ann.key(Key::Alt('a'));
    ann.wait_text("line 1.");
    enter(&ann, "read it");
    wait_gone(&ann, "rust 9");

    ann.key(Key::Alt('u'));
    ann.wait_text("1 rust 1");
    bob.say("and another");
    ann.wait_text("1 rust 2");
    go_to(&ann, "general");
    ann.key(Key::Alt('a'));
    ann.wait("all read", |screen| screen.contains("─ new ─") && !screen.contains("1 rust 2"));

    enter(&ann, "/notify none");
    ann.wait_text("rust ⊘");
    go_to(&ann, "general");
    bob.say("@all quietly");
    click(&ann, "inbox 1");
    ann.wait_text("quietly");
    bob.send("/delete");
    wait_gone(&ann, "quietly");
    wait_rings(&ann, 1);
    go_to(&ann, "rust");
    enter(&ann, "/notify all");
    ann.wait_text("of all messages");
    go_to(&ann, "general");
    bob.say("anything");
    wait_rings(&ann, 2);
}

/// Ann asks in `rust`, and looks away. Bob mentions her once, and then answers so often.
fn busy_thread(machine: &Machine, replies: usize) -> (Terminal, Chat) {
    let (ann, bob) = pair(machine);
    go_to(&ann, "rust");
    enter(&ann, "lunch?");
    bob.wait_text("lunch?");
    go_to(&ann, "general");
    bob.say("@ann look");
    for number in 1..=replies {
        bob.send(&format!("/reply dish{number:03}"));
    }
    ann.key(Key::Alt('i'));
    wait_texts(&ann, &["inbox 2", "@ann look", &format!("({replies} new)"), "lunch? ↳ dish001"]);
    (ann, bob)
}

fn wait_inbox_read(ann: &Terminal) {
    ann.wait("nothing unread", |screen| !bar(screen).contains("inbox"));
}

/// No event says that a message is indexed, but the result of a search does.
pub(super) fn search(ann: &Terminal, word: &str) {
    loop {
        enter(ann, &format!("/search {word}"));
        let screen =
            ann.wait("the result", |screen| screen.contains("found: ") || screen.contains("still being indexed"));
        if screen.contains("found: ") {
            return;
        }
        ann.key(Key::Escape);
        wait_gone(ann, "found");
    }
}

fn close_thread(ann: &Terminal) {
    click(ann, "← thread");
    wait_gone(ann, "← thread");
}

#[test]
#[ignore = "slow"]
fn busy_thread_is_one_card_and_can_be_muted() {
    let machine = Machine::loopback();
    let (ann, bob) = busy_thread(&machine, 40);
    ann.type_text("@");
    ann.wait("only the mention", |screen| screen.contains("@ shows all") && !screen.contains("dish"));
    click(&ann, "● mention");
    wait_texts(&ann, &["┃ @ann look", "inbox 1"]);

    click(&ann, "↳ 40 replies");
    // The replies that were on the screen in the room are read.
    wait_texts(&ann, &["─ new ─", "dish020", "Alt-M mutes"]);
    enter(&ann, "enough");
    bob.wait_text("enough");
    wait_inbox_read(&ann);
    ann.key(Key::Alt('m'));
    ann.wait_text("Alt-M follows");
    close_thread(&ann);
    ann.key(Key::Escape);
    bob.send("/reply dessert");
    bob.send("/reply @ann coffee?");
    wait_texts(&ann, &["dessert", "┃ @ann coffee?"]);
    wait_inbox_read(&ann);

    enter(&ann, "/edit plenty");
    ann.key(Key::Alt('t'));
    ann.wait("the reply, edited", |screen| screen.contains("↪ ann: plenty") && screen.contains("← thread"));
}

#[test]
#[ignore = "slow"]
fn reply_is_found_edited_and_marked_unread_in_its_thread() {
    let machine = Machine::loopback();
    let (ann, bob) = busy_thread(&machine, 150);
    click(&ann, "mark all as read");
    wait_inbox_read(&ann);
    search(&ann, "dish021");
    ann.key(Key::Enter);
    let at_the_reply = ["← thread", "dish020", "dish021", "dish022"];
    wait_texts(&ann, &at_the_reply);

    ann.key(Key::Alt('u'));
    wait_texts(&ann, &["← thread", "─ new ─", "inbox 1"]);
    close_thread(&ann);
    click(&ann, "inbox 1");
    click(&ann, "lunch? ↳ dish021");
    wait_texts(&ann, &at_the_reply);

    enter(&ann, "that one");
    let reply = bob.wait_for("the reply", PATIENCE, |event| is_message(event, "that one"));
    assert!(reply["reply_to"].is_string(), "{reply}");
    ann.wait_text("│ that one");
    enter(&ann, "/edit this one");
    wait_texts(&ann, &["← thread", "this one (edited)"]);
    wait_inbox_read(&ann);
}

#[test]
fn thread_is_answered_on_screen_and_read_by_a_script() {
    let machine = Machine::loopback();
    let (ann, bob) = pair(&machine);
    go_to(&ann, "rust");
    enter(&ann, "lunch?");
    let root = bob.wait_for("the question", PATIENCE, |event| is_message(event, "lunch?"));
    bob.send("/reply pizza");
    click(&ann, "↳ 1 reply");
    ann.wait("the thread alone", |screen| screen.contains("pizza") && !screen.contains("hello"));
    enter(&ann, "at noon");
    assert_eq!(bob.wait_for("the reply", PATIENCE, |event| is_message(event, "at noon"))["reply_to"], root["id"]);
    bob.say("unrelated");
    bob.send("/reply agreed");
    assert!(!ann.wait_text("agreed").contains("unrelated"));
    ann.key(Key::Escape);
    ann.wait_text("↳ 3 replies");
    ann.key(Key::Alt('t'));
    click(&ann, "← thread");

    let thread = bob.ask("/thread", "thread");
    assert_eq!(thread["id"], root["id"]);
    assert_eq!(thread["messages"][3]["text"].as_str(), Some("agreed"));
    let item = &bob.ask("/inbox", "inbox")["messages"][0];
    assert_eq!([&item["text"], &item["concern"]], ["at noon", "thread"]);
    assert_eq!(bob.ask("/unread", "unread")["id"], item["id"]);
    bob.ask("/inbox read", "inbox_read");
    assert_eq!(bob.ask("/inbox", "inbox")["messages"][0]["unread"], false);
    assert_eq!(bob.ask("/notify none", "notify")["level"], "none");

    for line in ["```", "ls", "```"] {
        enter(&ann, line);
    }
    bob.wait_text("```\nls\n```");
    ann.type_text("@b");
    ann.key(Key::Tab);
    wait_typed(&ann, "@bob");
    enter(&ann, "and @nobody");
    let screen = ann.wait_text("│ @bob and @nobody");
    let is_bold = |text| screen.find(text).is_some_and(|(column, row)| screen.cell(column, row).bold());
    assert!(is_bold("@bob") && !is_bold("@nobody"), "{screen}");
}
