//! The inbox, notifications, unread marks and search.

use distchat_tests::{Machine, skip};
use serde_json::json;

use super::scene;

#[test]
#[ignore = "slow"]
fn jumps_and_marks_keep_messages_unread() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let (_server, bob, mut ann) = scene(&machine);

    ann.run("inbox.joinDesignTeam");
    for number in 1..90 {
        bob.say(&format!("news {number}"));
    }
    bob.say("<b>needle</b> for @ann");
    ann.run("inbox.waitForMentionAmong90Unread");
    ann.run("inbox.jumpFromNotification");
    ann.run("inbox.jumpFromSearch");
    ann.run("inbox.jumpFromInbox");
    ann.run("inbox.markAllAsRead");
    ann.run("inbox.readFromFirstUnread");

    // Neither this tab nor another, which shows the same lines, takes the mark back.
    ann.run("inbox.markUnreadBesideSecondTab");
    bob.say("one more");
    ann.run("inbox.waitForFourUnreadInBothTabs");
    ann.run("inbox.typeRightAfterEnteringRoom");
    ann.run("inbox.goToUnreadRoomByKeys");
    ann.run("inbox.markUnreadByCommand");
    ann.run("inbox.useRoomSwitcher");
}

#[test]
#[ignore = "slow"]
fn burst_and_invitation_notify_once_and_levels_are_obeyed() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let (_server, mut bob, mut ann) = scene(&machine);

    bob.stop();
    // Written out of reach, and before what Ann reads next: the lines arrive at once, and late.
    let text = |number| if number == 150 { "@Ann look\n".to_owned() } else { format!("filler {number}\n") };
    let far = Machine::loopback();
    let cem = far.chat("cem").room("general");
    let burst: String = (0..400).map(text).collect();
    let written = cem.clone().options(["--linger", "0"]).run(burst.as_bytes());
    assert_eq!(written.code, Some(0));
    ann.say("later");
    ann.wait_line("later");
    ann.say("/join other");
    ann.wait_containing("#room-name", "other");
    let cem = machine.chat("cem").data_dir(cem.profile_dir().parent().unwrap()).room("general").start();
    ann.run("inbox.waitForOneMention");
    // The invitation needs Ann's name, which comes before her text.
    cem.wait_text("later");
    cem.ask("/private plans", "joined");
    cem.send("/invite Ann Lee");
    ann.run("inbox.openInvitationFromNotification");
    ann.run("inbox.searchWithFilters");

    let bob = machine.chat("bob").room("general").start();
    ann.run("inbox.silenceGeneral");
    bob.say("@all silenced");
    ann.run("inbox.findSilencedMention");
    ann.run("inbox.notifyOfAllInGeneral");
    bob.say("ordinary");
    ann.run_with("common.waitForNotifications", json!([3]));
    let told = ann.run("inbox.notificationBodies");
    assert_eq!(told, json!(["@Ann look", told[1], "ordinary"]));
    assert!(told[1].as_str().unwrap().ends_with("invites you to plans"), "{told}");
}
