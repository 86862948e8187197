//! Linking a second computer from the two pages, and loading the page on a bad network.

use std::net::TcpListener;

use distchat_tests::{
    Browser, Machine,
    helpers::{
        command::{author, run, texts},
        page::{DESKTOP, Server, assert_accessible},
    },
    skip,
};
use serde_json::json;

const CODE_FIELD: &str = "Code from your other computer";

/// Takes a code from the old computer's dialog to the new one's.
#[track_caller]
fn enter_code(old: &mut Browser, new: &mut Browser) {
    old.click("Link another device");
    let code = old.text_of("dialog pre");
    new.fill_labelled(CODE_FIELD, &code);
    new.press("Enter");
    new.wait_text("Now confirm on your other computer");
    assert_eq!(new.run_with("common.count", json!(["dialog .error"])), json!(0));
}

#[test]
#[ignore = "slow"]
fn pages_link_a_used_computer_despite_a_refusal_and_a_kill() {
    if !skip::browser_or_skip() {
        return;
    }
    let Some(lan) = skip::lan_or_skip(2) else { return };
    let desk = lan.host(0).chat("ann");
    let laptop = lan.host(1).chat("laptop");
    run(&desk, &["send", "archive", "in a closed room", "--linger", "0"]);
    run(&laptop, &["send", "scribbles", "from before", "--linger", "0"]);
    let former_author = author(&laptop);
    let old_server = Server::start(desk.clone(), &[]);
    // A chat keeps the present profile in use, so linking stops just before its last step.
    let mut chat = laptop.clone().room("general").start();
    let usual_port = lan.on(1, || TcpListener::bind(("127.0.0.1", 7660)).unwrap());
    let mut new_server = Server::start(laptop.clone(), &[]);
    let mut old = Browser::open(lan.host(0), &old_server.url, DESKTOP);
    let mut new = Browser::open(lan.host(1), &new_server.url, DESKTOP);
    for page in [&mut old, &mut new] {
        page.click("Settings");
        page.click("Devices");
    }
    new.click("Enter a code");
    new.fill_labelled(CODE_FIELD, "link-1234");
    new.press("Enter");
    new.wait_text("has a typo");
    assert_accessible(&mut new);

    enter_code(&mut old, &mut new);
    assert_accessible(&mut old);
    old.click("Refuse");
    new.wait_text("has refused");

    enter_code(&mut old, &mut new);
    old.click("Link this device");
    new.wait_text("also runs here");
    old.wait_containing("dialog li", "laptop on");
    new_server.process.kill9();
    chat.kill9();
    assert_eq!(author(&laptop), former_author);

    new_server.process.begin_again();
    new.wait_text("Linking was interrupted");
    // The server must stay on the substitute port, where the page is.
    drop(usual_port);
    new.click("Finish linking");
    new.wait_text("This computer is linked");
    // Nothing is reported as missing, although the old computer has closed its archive by now.
    new.expect_count("dialog .banner", 0);
    assert_accessible(&mut new);
    new.click("Close");
    new.click_on("#rooms [data-id='general']");
    new.say("from the laptop");
    old.click("Close");
    old.wait_line("from the laptop");

    assert_eq!(author(&laptop), author(&desk));
    assert_eq!(texts(&laptop, "archive"), ["in a closed room"]);
    old.expect_count("#rooms [data-id='archive']", 0);
    let kept = lan.host(1).chat("laptop-before-link");
    assert_eq!(author(&kept), former_author);
    assert_eq!(texts(&kept, "scribbles"), ["from before"]);
    assert!(!laptop.profile_dir().with_file_name(".laptop.linking").exists());
}

#[test]
#[ignore = "slow"]
fn page_loads_although_each_request_fails_once() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let server = Server::on_loopback(machine.chat("ann"));
    let mut ann = Browser::open(&machine, "about:blank", DESKTOP);

    assert_eq!(ann.run_with("link.openOnBadNetwork", json!([server.url])), json!([]));
    ann.wait_hidden("#connecting");
    ann.wait_hidden("#too-old");
    assert_eq!(ann.run_with("link.reloadsForAddedScript", json!([])), json!(false));
    ann.say("here at last");
    ann.wait_line("here at last");
}
