//! Uploads that tell too much: photos with a GPS position, and backups.

use distchat_tests::{Machine, skip};

use super::*;
use crate::files::photos::{AVI, fetched, photo};

#[test]
fn page_removes_a_position_unless_its_owner_keeps_it() {
    if !skip::browser_or_skip() {
        return;
    }
    let (machine, [with, without]) = (Machine::loopback(), photo());
    let launch = machine.chat("ann");
    let server = Server::on_loopback(launch.clone());
    let mut ann = Browser::open(&machine, &server.url, DESKTOP);
    ann.run("await say('ready'); await line('ready').waitFor()");
    for (name, step, shared) in [("removed.jpg", "waitFor", &without), ("kept.jpg", "uncheck", &with)] {
        let path = js(file(&launch, name, &with).to_str().unwrap());
        ann.run(&format!(
            "await page.setInputFiles('#picker', {path}); await page.getByLabel('GPS position').{step}()"
        ));
        assert_accessible(&mut ann);
        ann.run("await click('Share'); await page.getByLabel('GPS position').waitFor({state: 'hidden'})");
        assert!(fetched(&launch, name) == *shared, "{name}");
    }

    let [one, two] = ["one.avi", "two.avi"].map(|name| js(file(&launch, name, AVI).to_str().unwrap()));
    ann.run(&format!(
        "const asked = (name) => page.getByText(name + ' may have a GPS position that cannot be removed').waitFor();
        await page.setInputFiles('#picker', [{one}, {two}]); await click('Share'); await asked('one.avi');
        await page.getByLabel('Caption').press('Enter'); await asked('one.avi');
        await click('Skip this file'); await asked('two.avi')"
    ));
    assert_accessible(&mut ann);
    ann.run("await click('Share anyway'); await line('two.avi').waitFor()");
    assert!(!crate::private::run(&launch, &["files", "general"])[0].to_string().contains("one.avi"));
}

#[test]
fn photo_of_a_guest_always_loses_its_position() {
    let (launch, [with, without]) = (Machine::loopback().chat("ann"), photo());
    let server = Server::on_loopback(launch.clone());
    let (address, code) = parts(&server.guest_url);
    let guest = cookie(request(address, &format!("POST /join?code={code}&name=Cem"), &[]));
    let length = format!("Content-Length: {}", with.len());
    let target = "POST /file?room=general&name=photo.jpg&remove_position=false";
    assert_eq!(request_with(address, target, &[&guest, &length], &with).0, 204);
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
