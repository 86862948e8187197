//! Starting at login, upgrading and quitting, from the page.

use std::{fs, os::unix::fs::PermissionsExt};

use distchat_tests::{
    Browser, Machine,
    helpers::page::{DESKTOP, Server, assert_accessible},
    skip,
};
use serde_json::json;

use super::{address_of, file, join};

#[test]
#[ignore = "slow"]
fn start_at_login_shows_the_true_state_and_only_to_the_owner() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    // The program finds only this `systemctl`, and has the test's own home, so the real system stays as it is.
    let systemctl = file(&machine.chat("ann"), "systemctl", b"#!/bin/sh\necho 'no bus today' >&2; exit 1\n");
    fs::set_permissions(&systemctl, fs::Permissions::from_mode(0o755)).unwrap();
    let launch = machine.chat("ann").env("PATH", systemctl.parent().unwrap().to_str().unwrap());
    let folder = machine.config_file().ancestors().nth(2).unwrap().join("systemd/user");
    let units = || {
        let paths = fs::read_dir(&folder).into_iter().flatten().map(|entry| entry.unwrap().path());
        paths.filter(|path| path.is_file()).collect::<Vec<_>>()
    };
    let server = Server::on_loopback(launch);
    let mut ann = Browser::open(&machine, &server.url, DESKTOP);

    ann.click("Settings");
    ann.run("desktop.toggleStartAtLogin");
    ann.run("desktop.waitForFailureOfSystemctl");
    ann.run_with("desktop.waitForSwitch", json!([false]));
    assert_accessible(&mut ann);
    assert!(units().is_empty());

    fs::write(&systemctl, "#!/bin/sh\n").unwrap();
    for on in [true, false, true] {
        ann.run("desktop.toggleStartAtLogin");
        ann.run_with("desktop.waitForSwitch", json!([on]));
        ann.click("Close");
        ann.click("Settings");
        ann.run_with("desktop.waitForSwitch", json!([on]));
        assert_eq!(units().len(), usize::from(on));
    }
    // A program in a terminal is ended there.
    ann.expect("desktop.countQuitButtons", 0);
    fs::remove_file(&units()[0]).unwrap();
    ann.run("desktop.focusWindow");
    ann.run_with("desktop.waitForSwitch", json!([false]));

    let mut guest = ann;
    guest.goto(&server.guest_url);
    join(&mut guest, "Cem");
    guest.click("Settings");
    guest.wait_text("Leave this chat");
    guest.expect_count("[role=switch]", 0);
}

#[test]
#[ignore = "slow"]
fn upgrade_and_quit_are_explained_and_unsent_text_outlives_its_tab() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let browser = file(&machine.chat("ann"), "xdg-open", b"#!/bin/sh\nprintf %s \"$1\" > \"$0.got\"\n");
    fs::set_permissions(&browser, fs::Permissions::from_mode(0o755)).unwrap();
    // The program knows itself by its link in `PATH`, so replacing that link is an upgrade.
    let link = browser.with_file_name("distchat");
    std::os::unix::fs::symlink(distchat_tests::binary::distchat(), &link).unwrap();
    let launch = machine.chat("ann").env("PATH", browser.parent().unwrap().to_str().unwrap());
    let run = |line: &str| assert_eq!(launch.clone().options(line.split(' ')).run(b"").code, Some(0), "{line}");
    let click_icon = |port: &str| {
        run(&format!("open --nick Ann --port {port}"));
        fs::read_to_string(browser.with_extension("got")).unwrap()
    };
    let url = click_icon("0");
    let mut ann = Browser::open(&machine, &url, DESKTOP);

    ann.say("anybody?");
    ann.wait_in_line("anybody?", "○");
    ann.say("/private brief --keep 1d");
    ann.wait_text_in("#room-state", "disappear");
    ann.press("Escape");
    ann.click("Settings");
    ann.click("Devices");
    ann.click("Enter a code");
    ann.wait_button("Replace and link");
    ann.click("Close");
    ann.expect_with("common.textOf", json!(["#alerts"]), "");
    fs::rename(file(&launch, "newer", b""), &link).unwrap();
    ann.run("desktop.waitForUpgradeNotice");
    ann.click("Settings");
    ann.click("Quit");
    ann.wait_text("in lobby have reached nobody");
    let _bob = machine.chat("bob").room("lobby").start();
    ann.run("desktop.waitUntilDeliveryWarningIsGone");
    ann.click("Quit");
    ann.wait_text("has quit");
    ann.click("Close");
    ann.wait_text_in("#offline", "open it again");
    ann.say("fleeting");
    ann.click("lobby");
    for text in ["one", "p/x~abcdefghijklmnopqrstuvwxyz234567", "two"] {
        ann.say(text);
    }
    ann.fill("#text", "three");
    ann.expect_with("common.textOf", json!(["#room-state"]), "Not connected · Open to this network");
    ann.expect_count(".dot:visible, #people h2:visible", 0);
    ann.run("desktop.rememberSessionStorage");
    ann.run("desktop.closeTabDespiteWarning");

    run("service stop");
    let url = click_icon(address_of(&url).rsplit(':').next().unwrap());
    ann.run_with("desktop.findUnsentTextInNewTab", json!([url]));
    ann.expect("desktop.draftOfNewTab", "one\ntwo\nthree");

    // The closed tab is reopened, and must not send what is a draft now.
    ann.run("desktop.restoreClosedTab");
    ann.run("desktop.sendLinesWithCommand");
    let history = launch.clone().options(["history", "lobby"]).run(b"").stdout.concat();
    assert!(history.contains("anybody?"), "{history}");
    assert!(!history.contains("\"one\""), "{history}");
    assert!(!history.contains("secret"), "{history}");
    run("service stop");
}
