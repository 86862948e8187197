//! What lines that begin with a slash do, as both sides see it.

use distchat_tests::{
    Chat, Key, Machine, Modifier, PATIENCE, Terminal,
    helpers::screen::{SIZE, enter, sit, typed, wait_company, wait_gone, wait_room, write_down},
    is, is_message,
};

const CTRL_UP: Key = Key::With(Modifier::Ctrl, &Key::Up);

/// Ann at a terminal, and bob with a pipe.
fn pair() -> (Terminal, Chat) {
    let machine = Machine::loopback();
    let ann = sit(machine.chat("ann").options(["--memory"]), SIZE);
    let bob = machine.chat("bob").options(["--memory"]).start();
    wait_company(&ann);
    (ann, bob)
}

#[test]
fn action_is_shown_with_its_author() {
    let (ann, bob) = pair();
    enter(&ann, "/me waves");
    bob.wait_for("it", PATIENCE, |event| is_message(event, "waves") && event["form"] == "action");
    ann.wait_text("* │ ann waves");
    bob.send("/me waves back");
    ann.wait_text("* │ bob waves back");
}

#[test]
fn reply_quotes_its_target() {
    let (ann, bob) = pair();
    let question = bob.say_and_wait("who is there?");
    bob.say("anybody?");
    ann.wait_text("anybody?");
    ann.key(CTRL_UP);
    ann.key(CTRL_UP);
    enter(&ann, "/reply me");
    bob.wait_for("the answer", PATIENCE, |event| is_message(event, "me") && event["reply_to"] == question.id.as_str());
    let screen = ann.wait_text("↪ bob: who is there?");
    let (_, row) = screen.find("↪").expect("it is on the screen");
    assert!(screen.row(row + 1).ends_with("│ me"), "{screen}");
    bob.send("/reply good");
    ann.wait_text("↳ 2 replies");
    ann.key(Key::Alt('t'));
    ann.wait_text("↪ ann: me");
}

#[test]
fn reactions_and_topics_are_seen_on_both_sides() {
    let machine = Machine::loopback();
    let [ann, bob] = ["ann", "bob"].map(|name| sit(machine.chat(name).options(["--memory"]), SIZE));
    wait_company(&ann);
    enter(&bob, "a good idea");
    ann.wait_text("a good idea");
    enter(&ann, "/react 👍");
    // Her own reaction is marked.
    ann.wait_text("👍 1*");
    bob.wait_text("👍 1");
    enter(&ann, "/react 🎉");
    ann.wait_text("👍 1*  🎉 1*");
    bob.wait_text("👍 1  🎉 1");
    enter(&ann, "/react 👍");
    bob.wait("only the second", |screen| screen.contains("🎉 1") && !screen.contains("👍"));
    enter(&ann, "/react");
    wait_gone(&bob, "🎉");

    enter(&ann, "/topic whales");
    for terminal in [&ann, &bob] {
        terminal.wait("the topic", |screen| super::title(screen) == "lobby  whales");
    }
    enter(&bob, "/topic -");
    for terminal in [&ann, &bob] {
        terminal.wait("no topic", |screen| super::title(screen) == "lobby");
    }
}

#[test]
fn muted_author_is_hidden_until_unmuted() {
    let (ann, bob) = pair();
    ann.resize(100, 24);
    bob.say("buy this");
    // The chat asks for names at most once a second.
    ann.wait("it, and his name", |screen| screen.contains("│ buy this") && screen.contains("● bob"));
    enter(&ann, "/mute bob");
    ann.wait("nothing of bob's", |screen| screen.contains("hidden now") && !screen.contains("buy this"));
    bob.say("buy that");
    // The message has arrived once a later change has.
    bob.send("/topic sales");
    let screen = ann.wait_text("sales");
    assert!(!screen.contains("buy that"), "{screen}");
    enter(&ann, "/unmute bob");
    ann.wait("all of it", |screen| screen.contains("│ buy this") && screen.contains("│ buy that"));
}

#[test]
fn all_members_can_be_listed() {
    let (ann, bob) = pair();
    bob.say("hello");
    ann.wait_text("hello");
    enter(&ann, "hello yourself");
    bob.wait_text("hello yourself");
    enter(&ann, "/who");
    ann.wait("the list", |screen| screen.contains("┌─") && screen.contains("│ ann"));
    ann.key(Key::Enter);
    wait_gone(&ann, "┌─");
    let members = bob.ask("/who", "members");
    assert_eq!(members["members"].as_array().map(Vec::len), Some(2), "{members}");
    enter(&ann, "/nonsense");
    ann.wait_text("there is no command /nonsense");
}

#[test]
fn search_hit_opens_in_any_room() {
    let machine = Machine::loopback();
    // The other lines push the first one far above the screen.
    let hay = (1..=300).map(|number| format!("line {number}."));
    let lines = std::iter::once("a needle in the hay".to_owned()).chain(hay);
    write_down(machine.chat("ann").room("rust"), lines);
    let ann = sit(machine.chat("ann").room("general"), SIZE);
    enter(&ann, "a pin is no needle");
    ann.wait_text("│ a pin is no needle");
    // What has just been written may not be indexed yet. Then the program says so.
    loop {
        enter(&ann, "/search needle");
        let screen = ann.wait("what is found", |screen| screen.contains("found") && typed(screen).is_empty());
        let has_old_hit = screen.contains("a needle in the hay");
        let has_new_hit = screen.contains("ann#") && screen.contains(" a pin is no needle");
        if has_old_hit && has_new_hit {
            break;
        }
        assert!(screen.contains("still being indexed"), "{screen}");
        ann.key(Key::Escape);
        wait_gone(&ann, "found");
    }
    let screen = ann.screen();
    let (column, row) = screen.find("a needle in the hay").unwrap();
    // Either of the two may be listed first.
    if !screen.cell(column, row).inverse() {
        ann.key(Key::Down);
    }
    ann.wait("it pointed at", |screen| screen.cell(column, row).inverse());
    ann.key(Key::Enter);
    wait_room(&ann, "rust");
    ann.wait("it", |screen| screen.contains("│ a needle in the hay") && screen.contains("│ line 10."));
    enter(&ann, "/search nothing-like-that");
    ann.wait_text("nothing was found for nothing-like-that");
}

#[test]
fn help_lists_keys_and_commands() {
    let ann = sit(Machine::loopback().chat("ann").options(["--memory"]), SIZE);
    ann.key(Key::F(1));
    ann.wait("the keys", |screen| screen.contains("─ help ─") && screen.contains("Ctrl-U, Ctrl-Z"));
    for command in ["/reply TEXT", "/search WORDS"] {
        ann.key(Key::PageDown);
        ann.wait_text(command);
    }
    ann.key(Key::End);
    ann.wait_text("/fingerprint");
    ann.key(Key::Escape);
    wait_gone(&ann, "/fingerprint");
    // Typed text goes to the input again.
    enter(&ann, "thank you");
    ann.wait_text("│ thank you");
}

#[test]
fn lines_can_be_shown_bare_to_be_copied() {
    let (ann, bob) = pair();
    let link = format!("https://example.org/{}", "long/".repeat(20));
    bob.say(&link);
    ann.wait_text("https://example.org/");
    ann.wait_text("bob │");
    ann.key(Key::Alt('l'));
    // The terminal itself wraps it, so that a copy has it in one piece.
    let bare = ann.wait("the line alone, with the mouse released", |screen| {
        screen.contains(" bob: https://") && !screen.contains("│") && !screen.mouse()
    });
    assert!(bare.rows().concat().contains(&link), "{bare}");
    ann.type_text("x");
    let screen = ann.wait("all the rest", |screen| screen.contains("│") && screen.mouse());
    assert!(screen.row(0).starts_with(" lobby"), "{screen}");
    let mark = bob.mark();
    enter(&ann, "I have it");
    bob.wait_from(mark, "what she says", PATIENCE, |event| is(event, "message") && event["text"] == "I have it");
}
