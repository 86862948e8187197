//! Uploads that tell too much: photos with a GPS position, and backups.

use distchat_tests::{
    Browser, Machine,
    helpers::{
        command::run,
        files::{AVI, fetched, photo},
        page::{DESKTOP, Server, assert_accessible, parts, request, request_with},
    },
    skip,
};
use serde_json::json;

use super::{cookie, file};

#[test]
#[ignore = "slow"]
fn page_removes_a_position_unless_its_owner_keeps_it() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let [with, without] = photo();
    let launch = machine.chat("ann");
    let server = Server::on_loopback(launch.clone());
    let mut ann = Browser::open(&machine, &server.url, DESKTOP);

    ann.say("ready");
    ann.wait_line("ready");
    for (name, step, shared) in
        [("removed.jpg", "photos.waitForChoice", &without), ("kept.jpg", "photos.keepPosition", &with)]
    {
        let path = file(&launch, name, &with);
        ann.pick_files(&[&path]);
        ann.run(step);
        assert_accessible(&mut ann);
        ann.click("Share");
        ann.run("photos.waitUntilChoiceIsGone");
        assert!(fetched(&launch, name) == *shared, "{name}");
    }

    let [one, two] = ["one.avi", "two.avi"].map(|name| file(&launch, name, AVI));
    ann.pick_files(&[&one, &two]);
    ann.click("Share");
    ann.run_with("photos.waitForWarning", json!(["one.avi"]));
    ann.run("photos.pressEnterInCaption");
    ann.run_with("photos.waitForWarning", json!(["one.avi"]));
    ann.click("Skip this file");
    ann.run_with("photos.waitForWarning", json!(["two.avi"]));
    assert_accessible(&mut ann);

    ann.click("Share anyway");
    ann.wait_line("two.avi");
    assert!(!run(&launch, &["files", "general"])[0].to_string().contains("one.avi"));
}

#[test]
fn photo_of_a_guest_always_loses_its_position() {
    let launch = Machine::loopback().chat("ann");
    let [with, without] = photo();
    let server = Server::on_loopback(launch.clone());
    let (address, code) = parts(&server.guest_url);
    let guest = cookie(request(address, &format!("POST /join?code={code}&name=Cem"), &[]));
    let length = format!("Content-Length: {}", with.len());
    let target = "POST /file?room=general&name=photo.jpg&keep_position=true";
    let (status, _) = request_with(address, target, &[&guest, &length], &with);
    assert_eq!(status, 204);
    assert!(fetched(&launch, "photo.jpg") == without);
}

#[test]
fn backup_is_refused_under_any_name() {
    let server = Server::on_loopback(Machine::loopback().chat("ann"));
    let (address, code) = parts(&server.guest_url);
    let guest = cookie(request(address, &format!("POST /join?code={code}&name=Cem"), &[]));
    let start = b"distchat-backup.json\0\0\0\0";
    let length = format!("Content-Length: {}", start.len());
    let (_, response) = request_with(address, "POST /file?room=general&name=photo.jpg", &[&guest, &length], start);
    assert!(response.contains("is a backup of a profile"), "{response}");
}

#[test]
fn file_of_a_guest_cannot_be_a_reply() {
    let server = Server::on_loopback(Machine::loopback().chat("ann"));
    let (address, code) = parts(&server.guest_url);
    let guest = cookie(request(address, &format!("POST /join?code={code}&name=Cem"), &[]));
    let target = format!("POST /file?room=general&name=a.txt&to={}", "0".repeat(80));
    let (status, _) = request_with(address, &target, &[&guest, "Content-Length: 0"], b"");
    assert_eq!(status, 403);
}
