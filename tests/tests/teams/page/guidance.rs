//! A new room is the team's unless the user says otherwise, and the page gets an owner to make a backup.

use std::{fs, os::unix::fs::PermissionsExt};

use distchat_tests::{
    Browser, Launch, Machine, Terminal,
    helpers::{
        command::{run, texts},
        page::Server,
        screen::{answer, enter, sit, stop, wait_room},
        team::GENERAL,
    },
    skip,
};
use serde_json::json;

const DESKTOP: (u32, u32) = (1280, 800);
/// Wide enough for a refusal in one row.
const WIDE: (u16, u16) = (250, 30);
/// The mark on "Settings".
const REMINDER: &str = "#backup-due";

fn owner(machine: &Machine) -> Launch {
    let ann = machine.chat("ann").nick("Ann").options(["--linger", "0"]);
    run(&ann, &["team", "create", "acme"]);
    ann
}

fn has_room(launch: &Launch, name: &str) -> bool {
    let history = launch.clone().options(["history", name]).run(b"");
    assert!(matches!(history.code, Some(0 | 8)), "{history:?}");
    history.code == Some(0)
}

#[track_caller]
fn name_a_room(page: &mut Browser, name: &str) {
    page.click("Join or create a room");
    page.fill_labelled("Room name, or an invitation", name);
}

#[track_caller]
fn wait_entered(page: &mut Browser, room: &str) {
    page.expect_count(&format!("#rooms [aria-current][data-id='{room}']"), 1);
    page.wait_hidden("#dialog");
}

#[test]
#[ignore = "slow"]
fn new_room_on_the_page_starts_with_the_team() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let ann = owner(&machine);
    let server = Server::start(ann.clone(), &["--port", "0"]);
    let mut page = Browser::open(&machine, &server.url, DESKTOP);
    page.click_on("#rooms [data-id='acme/general']");

    name_a_room(&mut page, "salaries");
    page.wait_text_in("#dialog", "It will be called salaries.");
    assert_eq!(page.violations(), json!([]));
    page.press("Enter");
    wait_entered(&mut page, "acme/salaries");

    page.say("/join bonuses");
    page.click("everybody in the team: create acme/bonuses");
    wait_entered(&mut page, "acme/bonuses");

    // The user has said who can read it, and is not asked again.
    name_a_room(&mut page, "lunch");
    page.click_text_in("#audiences", "Anybody on this network");
    page.click("Join");
    wait_entered(&mut page, "lunch");

    // The team also comes first in a public room, and a room that it has is opened.
    name_a_room(&mut page, "#Salaries");
    page.click("Open the room");
    wait_entered(&mut page, "acme/salaries");

    // Neither a mistyped team nor the name of another room makes a room for the whole team.
    name_a_room(&mut page, "acne/dev");
    page.wait_text_in("#dialog", "You have no team called acne.");
    page.press("Enter");
    page.fill_labelled("Room name, or an invitation", "acme/lunch");
    page.wait_containing("#dialog", "It will be called lunch.");
    page.fill_labelled("Room name, or an invitation", "Lunch");
    page.click_text_in("#dialog", "Create another room with this name");
    page.wait_containing("#dialog", "It will be called lunch.");
    assert_eq!(page.violations(), json!([]));
    page.click_text_in("#dialog", "Create another room with this name");
    page.click("Open the public room lunch");
    wait_entered(&mut page, "lunch");
    page.expect_count("#rooms [data-id='acme/acne-dev']", 0);

    page.click_on("#show-switcher");
    page.fill_labelled("A room or a person", "layoffs");
    page.press("Enter");
    page.wait_text("No room or person with this name was found.");
    for public in ["salaries", "bonuses", "layoffs"] {
        assert!(!has_room(&ann, public), "{public}");
    }
}

#[test]
#[ignore = "slow"]
fn join_in_a_team_asks_a_person_and_refuses_a_script() {
    let machine = Machine::loopback();
    let ann = owner(&machine);
    let in_team = ann.clone().room(GENERAL);

    let mut chat = sit(in_team.clone(), WIDE);
    enter(&chat, "/join salaries");
    answer(&chat, "everybody in the team");
    wait_room(&chat, "acme/salaries");
    enter(&chat, "/join lunch");
    answer(&chat, "anybody on this network: open");
    wait_room(&chat, "lunch");
    stop(&mut chat);
    assert!(!has_room(&ann, "salaries"));

    let script = in_team.clone().run(b"/join builds\ngreen\n");
    assert_eq!(script.code, Some(1), "{script:?}");
    assert!(script.stdout.concat().contains("builds would be a new public room"), "{script:?}");
    assert!(!has_room(&ann, "builds"));

    let lines = Terminal::start(in_team.env("TERM", "dumb"), WIDE);
    enter(&lines, "/join bonuses");
    lines.wait_text("`/team room acme/bonuses` creates one");
    enter(&lines, "meant for the new room");
    lines.wait_text("a room that did not open");
    assert!(!has_room(&ann, "bonuses"));
    enter(&lines, "/join bonuses");
    lines.wait_text("bonuses is open");

    // Whoever is out of the team cannot create a room there.
    run(&ann, &["team", "leave", "acme", "--yes"]);
    let former = ann.room(GENERAL).run(b"/join alumni\n");
    let refusal = former.stdout.concat();
    assert!(refusal.contains("alumni would be a new public room"), "{former:?}");
    assert!(!refusal.contains("/team room"), "{former:?}");
}

#[test]
#[ignore = "slow"]
fn owner_is_reminded_until_a_backup_has_the_team() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let ann = owner(&machine);
    run(&ann, &["send", GENERAL, "worth keeping"]);
    let downloads = machine.directory().join("downloads");
    let server = Server::start(ann.clone().env("XDG_DOWNLOAD_DIR", downloads.to_str().unwrap()), &["--port", "0"]);
    let mut page = Browser::open(&machine, &server.url, DESKTOP);

    // The folder does not exist yet.
    page.wait_visible(REMINDER);
    page.click_on(".team-name button");
    page.wait_visible("#backup-reminder");
    page.press("Escape");
    page.click("Settings");
    page.click_text_in("#backup-reminder", "Make a backup");
    page.click("Save to Downloads");
    page.wait_containing("#backup-status", "no backup was made");
    assert!(!ann.profile_dir().join("backed-up.json").exists());

    fs::create_dir(&downloads).unwrap();
    let older = downloads.join("distchat-ann.backup");
    fs::write(&older, "precious").unwrap();
    let file = downloads.join("distchat-ann-2.backup");
    page.click("Save to Downloads");
    page.wait_containing("#backup-status", &format!("Your backup is {}", file.display()));
    assert_eq!(page.violations(), json!([]));
    page.click_on("#dialog header button");
    page.wait_hidden(REMINDER);
    assert_eq!(fs::read_to_string(older).unwrap(), "precious");
    assert_eq!(fs::metadata(&file).unwrap().permissions().mode() & 0o777, 0o600);

    // That backup lacks a later team. One from the shell counts, too.
    run(&ann, &["team", "create", "club"]);
    page.wait_visible(REMINDER);
    run(&ann, &["backup", downloads.join("by-hand").to_str().unwrap()]);
    page.wait_hidden(REMINDER);

    // Whoever restores a backup has one.
    let new_machine = Machine::loopback();
    let restored = new_machine.chat("ann").options(["--linger", "0"]);
    run(&restored, &["restore", file.to_str().unwrap()]);
    assert_eq!(texts(&restored, GENERAL), ["worth keeping"]);
    let new_server = Server::start(restored, &["--port", "0"]);
    page.goto(&new_server.url);
    page.click_on(".team-name button");
    page.wait_text_in("#dialog-title", "Team acme");
    page.wait_hidden(REMINDER);
}
