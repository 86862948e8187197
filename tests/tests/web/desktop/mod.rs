//! Starting at login, from the page.

use std::os::unix::fs::PermissionsExt;

use distchat_tests::{Machine, skip};

use super::*;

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
        Vec::from_iter(paths.filter(|path| path.is_file()))
    };
    let server = Server::on_loopback(launch);
    let mut ann = Browser::open(&machine, &server.url, DESKTOP);
    let toggle = "await page.getByRole('switch', {name: 'Start at login'}).click()";
    let shows = |on: bool| format!("await page.getByRole('switch', {{checked: {on}}}).waitFor()");

    ann.run(&format!(
        "await click('Settings'); {toggle}; await page.getByText(/not be turned on.*no bus today/).waitFor(); {}",
        shows(false)
    ));
    assert_accessible(&mut ann);
    assert!(units().is_empty());

    fs::write(&systemctl, "#!/bin/sh\n").unwrap();
    for on in [true, false, true] {
        ann.run(&format!("{toggle}; {0}; await click('Close'); await click('Settings'); {0}", shows(on)));
        assert_eq!(units().len(), usize::from(on));
    }
    // A program in a terminal is ended there.
    ann.expect("return page.getByRole('button', {name: 'Quit'}).count()", 0);
    fs::remove_file(&units()[0]).unwrap();
    ann.run(&format!("await page.evaluate(() => dispatchEvent(new Event('focus'))); {}", shows(false)));

    let mut guest = ann;
    guest.run(&format!("await page.goto({})", js(&server.guest_url)));
    join(&mut guest, "Cem");
    guest.run("await click('Settings'); await page.getByText('Leave this chat').waitFor()");
    guest.expect("return page.locator('[role=switch]').count()", 0);
}
