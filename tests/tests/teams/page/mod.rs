//! Teams on the page, without a slash command.

mod guidance;
mod people;

use distchat_tests::{
    Browser,
    helpers::{
        command::run,
        page::{DESKTOP, Server, assert_accessible},
    },
    skip,
};
use serde_json::{Value, json};

/// Waits for a text in a part of the page, where it may be shown several times.
#[track_caller]
fn see(browser: &mut Browser, selector: &str, text: &str) {
    browser.run_with("teams.see", json!([selector, text]));
}

#[track_caller]
fn join_team(browser: &mut Browser, invitation: &Value) {
    browser.fill_labelled("Your invitation", invitation.as_str().unwrap());
    browser.click("Join the team");
}

#[test]
#[ignore = "slow"]
fn team_is_created_joined_and_managed_by_mouse() {
    let Some(lan) = skip::lan_or_skip(2) else { return };
    if !skip::browser_or_skip() {
        return;
    }
    let anns_server = Server::start(lan.host(0).chat("me").nick("Ann"), &[]);
    let bobs_server = Server::start(lan.host(1).chat("me").nick("<b>Bob"), &[]);
    let mut ann = Browser::open(lan.host(0), &anns_server.url, DESKTOP);
    let mut bob = Browser::open(lan.host(1), &bobs_server.url, DESKTOP);

    bob.say("hello");
    ann.wait_line("hello");
    ann.click("Join or create a team");
    ann.fill_labelled("team’s name", "--Design Team");
    see(&mut ann, "dialog", "called design-team.");
    ann.click("Create the team");
    see(&mut ann, "#room-name", "general (design-team)");
    ann.say("before Bob");
    ann.wait_line("before Bob");
    ann.click("Invite somebody");
    let cancelled = ann.run("teams.createInvitation");
    assert_accessible(&mut ann);

    ann.click("Cancel");
    see(&mut ann, ".results", "is cancelled");
    let invitation = ann.run("teams.createInvitation");
    bob.fill("#text", invitation.as_str().unwrap());
    assert!(!bob.run("common.stored").to_string().contains("~team~"));
    // The dialog for rooms passes a team's invitation on, also one that has lost its tildes.
    bob.click("Join or create a room");
    bob.fill_labelled("Room name, or an invitation", &cancelled.as_str().unwrap().replace('~', ""));
    bob.press("Enter");
    see(&mut bob, ".results", "was cancelled");
    bob.click_on("#dialog header button");
    bob.click("Join or create a team");
    assert_accessible(&mut bob);
    join_team(&mut bob, &invitation);
    bob.wait_line("before Bob");

    // A closed room is opened by mouse, and comes back with a mention.
    let listed = "#rooms [data-id='design-team/general']";
    bob.click("Close this room");
    bob.wait_hidden(listed);
    bob.click("Browse all rooms");
    bob.click_text_in("dialog li", "general");
    bob.wait_line("before Bob");
    bob.wait_hidden("#rooms li .entry:not([data-id])");
    bob.click("Close this room");
    bob.wait_hidden(listed);
    bob.wait_any("#no-room");
    bob.click("Browse all rooms");
    bob.click("Open general");
    bob.wait_line("before Bob");
    bob.wait_hidden("#rooms li .entry:not([data-id])");
    bob.click("Close this room");
    bob.wait_hidden(listed);
    run(&lan.host(0).chat("me").nick("Ann"), &["send", "design-team/general", "@all look"]);
    bob.click_on(listed);
    bob.wait_line("@all look");

    // A forgotten room says that no mentions arrive.
    run(&lan.host(1).chat("me"), &["forget", "design-team/general", "--yes"]);
    bob.wait_hidden(listed);
    bob.click("Browse all rooms (you miss mentions in 1)");
    see(&mut bob, "dialog", "left, no mentions arrive");
    bob.click("Open general");
    bob.wait_line("@all look");

    // An open dialog follows the user's role.
    bob.click("Invite somebody");
    see(&mut bob, "dialog", "Ask Ann.");
    ann.click("Members");
    ann.click("Make admin: <b>Bob");
    see(&mut ann, ".results", "is an admin");
    assert_accessible(&mut ann);
    see(&mut bob, "dialog", "Create an invitation");
    bob.click("Rooms");
    bob.click("New room");
    bob.fill_labelled("Room name, or an invitation", "Ops");
    bob.click("Create the room");
    bob.wait_entered("design-team/ops", "ops");

    // Closing a room leads to another one of its team.
    bob.click("Close this room");
    bob.wait_text_in("#room-name", "general (design-team)");
    bob.click("Browse all rooms");
    bob.click("New room");
    bob.fill_labelled("Room name, or an invitation", "Dev");
    bob.select("Disappearing", "1d");
    bob.click("Create the room");
    see(&mut bob, "#room-state", "new messages disappear after 1 day");
    bob.fill("#text", "fleeting");
    assert!(!bob.run("common.stored").to_string().contains("fleeting"));
    ann.click("Rooms");
    ann.click("Archive dev");
    see(&mut ann, ".results", "archived");
    see(&mut bob, "#read-only", "archived");
    bob.expect_with("common.isVisible", json!(["#text"]), false);
    ann.click("Unarchive dev");
    see(&mut ann, ".results", "open again");
    bob.wait_any("#text");

    ann.click("Rename dev");
    ann.fill_labelled("title that all members see", "<b>R&D");
    ann.click("Save the title");
    see(&mut ann, "dialog li", "<b>R&D");
    bob.wait_entered("design-team/dev", "<b>R&D");
    bob.wait_any("#text[placeholder='Message <b>R&D']");
    ann.click("Rename <b>R&D");
    ann.click("Remove the title");
    bob.wait_entered("design-team/dev", "dev");
    ann.wait_button("Rename dev");

    ann.click("Members");
    ann.click("Remove: <b>Bob");
    ann.click("remove <b>Bob");
    see(&mut ann, ".results", "you removed");
    ann.click("Changes");
    see(&mut ann, ".team", "Ann removed <b>Bob");
    see(&mut bob, "#read-only", "you were removed");
    bob.expect_with("common.isVisible", json!(["#text"]), false);
    assert_accessible(&mut bob);

    // Bob comes back by an invitation that is sent to him, and leaves.
    ann.click("Invite");
    ann.run("teams.chooseFirstRecipient");
    ann.click("Send the invitation");
    bob.run("teams.acceptInvitation");
    see(&mut bob, "#room-name", "general (design-team)");
    bob.click_on(".team-name button");
    bob.click_text_in(".tabs", "Settings");
    bob.click("Leave the team");
    bob.click("leave design-team");
    see(&mut bob, "#read-only", "you have left");
    ann.click("Changes");
    see(&mut ann, ".team", "<b>Bob left");
}
