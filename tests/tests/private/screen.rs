//! Private rooms, conversations and edits in the full-screen chat.

use distchat_tests::{
    Key, Machine,
    helpers::{
        command::author,
        private::invitation_to,
        screen::{SIZE, bar, click, enter, sit, stop, wait_gone, wait_room, wait_typed},
        wait::{room_of, settle, wait_event},
    },
};

use super::secret;

#[test]
fn screen_says_who_can_read_and_never_shows_the_secret() {
    let machine = Machine::loopback();
    let bob = machine.chat("bob").room("general").start();
    bob.ask("/private team", "joined");
    bob.say_and_wait("the plan");
    let invitation = invitation_to(bob.launch(), "p/team");
    let mut ann = sit(machine.chat("ann").room("general"), SIZE);
    assert!(ann.screen().row(0).ends_with("open to this network"));
    bob.send(&format!("/invite {}", author(&machine.chat("ann"))));
    ann.wait_text("invites you to the private room team");
    enter(&ann, "/accept");
    ann.wait_text("the plan");
    assert!(wait_room(&ann, "p/team").row(0).ends_with("private"));
    ann.resize(40, 15);
    ann.wait("the narrow bar", |screen| screen.size() == (40, 15) && bar(screen).starts_with(" private · "));
    assert!(!String::from_utf8_lossy(&ann.raw()).contains(&secret(&invitation)[..8]));

    ann.resize(80, 24);
    // A resize that the chat sees late would hide the invitation.
    ann.wait_text("1 general");
    enter(&ann, "/invite");
    click(&ann, "show an invitation to copy");
    ann.wait_text(&invitation);
    ann.type_text(" ");
    wait_gone(&ann, &invitation);
    enter(&ann, &format!("/accept {invitation}"));
    wait_typed(&ann, "");
    ann.type_text(&format!("/join {invitation}"));
    wait_typed(&ann, &format!("/join {invitation}"));
    stop(&mut ann);
    let memory = std::fs::read(machine.chat("ann").profile_dir().join("chat.cbor")).unwrap();
    assert!(!String::from_utf8_lossy(&memory).contains(secret(&invitation)));
}

#[test]
#[ignore = "slow"]
fn direct_message_rings_and_a_click_on_a_name_answers() {
    let machine = Machine::loopback();
    let ann = sit(machine.chat("ann").room("general").options(["--notify", "bell"]), SIZE);
    let bob = machine.chat("bob").room("general").start();
    enter(&ann, "morning");
    bob.wait_text("morning");
    settle(&[&bob]);
    bob.say("hello all");
    ann.wait_text("bob │ hello all");
    bob.send("/msg ann just for you");
    // The notice of the request pushes the rows up, so it must be there before the click is aimed.
    let screen = ann
        .wait("the count and the notice", |screen| screen.contains("dm/bob 1@1") && screen.contains("writes to you"));
    ann.wait_bell();
    let (column, row) = screen.find("bob │").unwrap();
    ann.click(column, row);
    click(&ann, "send a direct message");
    ann.wait_text("just for you");
    ann.wait_text("request: /accept or /block");
    enter(&ann, "thanks");
    assert_eq!(room_of(&bob, "thanks"), "dm/ann");
    enter(&ann, "/verify bob yes");
    ann.wait("the result", |screen| screen.row(0).ends_with(", verified"));

    enter(&ann, "/leave");
    wait_room(&ann, "general");
    enter(&ann, "/msg nobody for nobody");
    ann.wait_text("nobody is known as nobody");
    bob.send("/msg ann again");
    ann.wait_text("dm/bob 1@1");
    assert!(bob.history().iter().all(|message| !message.text.contains("for nobody")));
}

#[test]
fn partner_is_listed_by_name_before_answering() {
    let machine = Machine::loopback();
    let ann = sit(machine.chat("ann").room("general"), (120, 24));
    let bob = machine.chat("bob").room("general").start();
    enter(&ann, "morning");
    bob.wait_text("morning");
    settle(&[&bob]);
    bob.say("hello all");
    ann.wait_text("bob │ hello all");
    enter(&ann, "/msg bob just for you");
    assert_eq!(room_of(&bob, "just for you"), "dm/ann");
    enter(&ann, "/join dm/bob");
    wait_room(&ann, "dm/bob");
    ann.wait("bob among the members", |screen| screen.contains("just for you") && screen.contains("● bob"));
}

#[test]
fn edited_and_deleted_text_leaves_screen_and_quotes() {
    let machine = Machine::loopback();
    let ann = sit(machine.chat("ann").room("general"), SIZE);
    let bob = machine.chat("bob").room("general").start();
    enter(&ann, "at tne");
    bob.wait_text("at tne");
    bob.send("/reply when?");
    ann.wait_text("↪ ann: at tne");
    enter(&ann, "/edit");
    wait_typed(&ann, "/edit at tne");
    ann.key(Key::Backspace);
    ann.key(Key::Backspace);
    enter(&ann, "en");
    ann.wait("the edit", |screen| screen.contains("at ten (edited)") && screen.contains("↪ ann: at ten"));
    assert_eq!(wait_event(&bob, "edited")["text"], "at ten");

    // A chat that starts later may take over the selection.
    let again = sit(machine.chat("ann").room("general"), SIZE);
    again.wait_text("at ten (edited)");
    click(&ann, "when?");
    enter(&ann, "/delete");
    ann.wait_text("only your own messages");
    // The edit may have been kept as a draft.
    again.key(Key::Ctrl('u'));
    enter(&again, "/delete");
    again.wait_text("may have read or copied");
    ann.wait("the retraction", |screen| screen.contains("↪ ann: (deleted)") && !screen.contains("at ten"));
}
