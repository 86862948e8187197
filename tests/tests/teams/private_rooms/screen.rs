//! Private rooms and group messages in the full-screen chat.

use distchat_tests::{
    Key, Machine,
    helpers::{
        command::run,
        screen::{answer, click, enter, sit, stop, wait_room, wait_texts, wait_typed},
        team::{GENERAL, create_room},
        wait::wait_line,
    },
};

use super::{post, team_on};

/// Wide enough for a question in one row.
const WIDE: (u16, u16) = (200, 30);

#[test]
#[ignore = "slow"]
fn chat_shows_private_rooms_and_group_messages_by_their_titles() {
    let machine = Machine::loopback();
    let _chats = team_on(&machine, ["ann", "bob", "cyd"]);
    let mut bob = sit(machine.chat("bob").room(GENERAL), WIDE);

    let ann = machine.chat("ann");
    let deal = create_room(&ann, "acme/deal", &["bob"]);
    post(&ann, &deal, "the price is nine");
    bob.wait_text("acme/deal 🔒");
    bob.type_text("/join acme/d");
    bob.key(Key::Tab);
    wait_typed(&bob, "/join acme/deal");
    bob.key(Key::Enter);
    wait_room(&bob, "acme/deal");
    let screen = bob.wait_text("the price is nine");
    assert!(screen.row(0).trim_end().ends_with("private"), "{:#?}", screen.rows());

    // The list has colleagues, and no invitation to the team.
    enter(&bob, "/invite");
    let screen = wait_texts(&bob, &["add to acme/deal", "cyd#"]);
    assert!(!screen.contains("invitation to copy"), "{:#?}", screen.rows());
    click(&bob, "cyd#");
    bob.wait_text("for good");
    answer(&bob, "add cyd");
    wait_line(&machine.chat("cyd"), &deal, "the price is nine");

    enter(&bob, "/msg ann,cyd lunch at noon?");
    bob.wait("the group message", |screen| screen.row(0).contains("dm/ann, cyd") && screen.contains("lunch at noon?"));

    // Names at the start of a text make a group only if the writer says so.
    for (line, choice, text) in [
        ("/msg ann, cyd is fired", "to ann: cyd is fired", "cyd is fired"),
        ("/msg ann cyd", "to ann: cyd", "cyd"),
        ("/msg ann, are you there?", "to ann: are you there?", "are you there?"),
    ] {
        enter(&bob, line);
        answer(&bob, choice);
        wait_line(&ann, "dm/bob", text);
        wait_room(&bob, "dm/ann");
    }
    enter(&bob, "/msg @ann @cyd or at one?");
    answer(&bob, "to ann, cyd: or at one?");
    wait_line(&ann, "dm/bob,cyd", "or at one?");
    wait_room(&bob, "dm/ann,");
    enter(&bob, "/msg ann cyd is late");
    wait_line(&ann, "dm/bob", "cyd is late");
    wait_room(&bob, "dm/ann");
    enter(&bob, "/msg @ann @cyd");
    wait_room(&bob, "dm/ann,");

    enter(&bob, "/join acme/deal");
    wait_room(&bob, "acme/deal");
    run(&ann, &["team", "room", "acme/deal"]);
    bob.wait("the new title", |screen| screen.row(0).contains("deal (private)"));
    enter(&bob, "/join acme/general");
    wait_room(&bob, GENERAL);
    enter(&bob, "/join acme/deal");
    answer(&bob, "go to acme/deal (private)");
    bob.wait_text("the price is nine");

    let ever_shown = String::from_utf8_lossy(&bob.raw()).into_owned();
    let (_, digits) = deal.rsplit_once('-').unwrap();
    assert!(!ever_shown.contains(&format!("-{digits}")));
    assert!(!ever_shown.contains("dm-group"));
    stop(&mut bob);
}
