//! What the page marks, and what stays unread under a cover.

use distchat_tests::{Browser, Machine, helpers::page::Server, skip};
use serde_json::json;

use crate::web::{GIF, file};

#[test]
#[ignore = "slow"]
fn covered_mention_stays_unread_and_rooms_people_and_files_have_their_marks() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let server = Server::on_loopback(machine.chat("ann"));
    let bob = machine.chat("bob").room("general").start();
    let mut ann = Browser::open_on_phone(&machine, &server.url);
    ann.run("look.joinSecondRoom");
    bob.wait_text("hello");

    for cover in ["drawer", "dialog", "panel"] {
        ann.run_with("look.coverChat", json!([cover]));
        bob.say("for everybody");
        bob.say(&format!("@ann under the {cover}"));
        ann.run_with("look.leaveCoveredMentionUnread", json!([cover]));
    }

    ann.run("look.markDraft");
    ann.run("look.keepNewestMessageClearOfToast");
    ann.expect("look.countColours", 2);
    let picture = file(&machine.chat("ann"), "dot.gif", GIF);
    ann.run_with("look.listPictureWithThumbnail", json!([picture]));
}
