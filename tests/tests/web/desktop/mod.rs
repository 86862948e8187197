//! Starting at login, upgrading and quitting, from the page.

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
    ann.run(
        "await say('anybody?'); await line('anybody?').getByText('○').waitFor();
        await say('/private brief --keep 1d'); await page.locator('#room-state').getByText('disappear').waitFor();
        await page.keyboard.press('Escape');
        await click('Settings'); await click('Devices'); await page.getByText('distchat link CODE').waitFor(); await click('Close')",
    );
    ann.expect("return page.innerText('#alerts')", "");
    fs::rename(file(&launch, "newer", b""), &link).unwrap();
    ann.run(
        "await page.locator('#alerts').getByText(/old version.*Quit/).waitFor();
        await click('Settings'); await click('Quit'); await page.getByText('in lobby have reached nobody').waitFor()",
    );
    let _bob = machine.chat("bob").room("lobby").start();
    ann.run(
        "await page.getByText('have reached nobody').waitFor({state: 'hidden'});
        await click('Quit'); await page.getByText('has quit').waitFor(); await click('Close');
        await page.locator('#offline').getByText('distchat open').waitFor();
        await say('fleeting'); await click('lobby');
        for (const text of ['one', 'p/x~abcdefghijklmnopqrstuvwxyz234567', 'two']) await say(text);
        await page.fill('#text', 'three')",
    );
    ann.expect("return page.innerText('#room-state')", "Not connected · Open to this network");
    ann.expect("return page.locator('.dot:visible, #people h2:visible').count()", 0);
    ann.run("context.closedTab = await page.evaluate(() => Object.entries(sessionStorage))");
    ann.run("await Promise.all([page.waitForEvent('dialog'), page.waitForEvent('close'), page.close({runBeforeUnload: true})])");

    run("service stop");
    let url = click_icon(parts(&url).0.rsplit(':').next().unwrap());
    ann.run(&format!(
        "const tab = await context.newPage(); await tab.goto({});
        await tab.getByText('was not sent. It is a draft in lobby.').waitFor(); await tab.reload()",
        js(&url)
    ));
    ann.expect("return context.pages()[0].inputValue('#text')", "one\ntwo\nthree");

    // The closed tab is reopened, and must not send what is a draft now.
    ann.run(
        "const [tab] = context.pages(); await tab.fill('#text', '');
        await tab.addInitScript((kept) => kept.forEach((entry) => sessionStorage.setItem(...entry)), context.closedTab);
        await tab.reload(); await tab.locator('.line', {hasText: 'anybody?'}).waitFor();
        await tab.locator('#pending p').first().waitFor({state: 'detached'});
        await tab.fill('#text', 'back soon\\n/msg bob a secret'); await tab.press('#text', 'Enter');
        await tab.getByText('All these lines would be posted').waitFor()",
    );
    let history = launch.clone().options(["history", "lobby"]).run(b"").stdout.concat();
    assert!(history.contains("anybody?") && !history.contains("\"one\"") && !history.contains("secret"), "{history}");
    run("service stop");
}
