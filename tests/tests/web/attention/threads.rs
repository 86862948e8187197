//! Threads, links, the lists of a room, and how a text is shown.

use distchat_tests::{Browser, Machine, skip};
use serde_json::json;

use super::scene;
use crate::web::{calls, file, join};

#[test]
#[ignore = "slow"]
fn owner_and_guest_on_a_phone_share_threads_links_and_lists() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let (server, bob, mut ann) = scene(&machine);
    let mut cem = Browser::open_on_phone(&machine, &server.guest_url);
    join(&mut cem, "Cem Kaya");
    calls::connect(&mut cem);
    bob.send("/topic <b>plans</b> for today");
    bob.send(&format!("/share {}", file(bob.launch(), "notes.txt", b"notes").display()));
    ann.wait_line("notes.txt");
    ann.wait_containing("#people", "Cem");
    bob.say("<b>lunch</b>?");
    ann.run("threads.replyToLunchWithMentions");
    ann.run("threads.leaveDraftInThread");
    cem.run("threads.replyOnPhone");
    ann.run("threads.openThreadFromInbox");
    ann.expect_with("common.inputValue", json!(["#thread-text"]), "half");
    ann.run("threads.pinLunch");
    ann.run("threads.copyAndFollowLink");
    ann.run("threads.listFilesAndPins");
    cem.run("threads.followLinkAndListsOnPhone");
    bob.send("/delete");
    ann.wait_containing("#panel", "Nothing is pinned");
    ann.run("threads.typeCodeBlock");
    bob.say("@ann שלום www.example.org");
    ann.run("threads.waitForRightToLeftMention");
    ann.expect("threads.linkTarget", "https://www.example.org");
    cem.wait_line("שלום");
    let heard = cem.run("calls.heard").to_string();
    assert!(heard.contains("me too"), "{heard}");
    assert!(!["concern", "notification", "inbox"].iter().any(|word| heard.contains(word)), "{heard}");
    ann.run("threads.tryCommandsInReplyAndEdit");
    ann.run("threads.tryCommandsInThread");
    ann.run("threads.reloadWithDraftInThread");
    ann.run("threads.dropFileOnThread");
    ann.run("threads.draftInRoomWithDisappearingMessages");
    ann.run("threads.archiveRoomFromThread");
    ann.run("threads.openThreadOnNarrowScreen");
    drop(server);
    ann.run("threads.replyWhileOffline");
}
