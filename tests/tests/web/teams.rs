//! Teams on the page, without a slash command.

use distchat_tests::skip;

use super::*;

/// Runs a script with helpers for the teams' dialogs.
#[track_caller]
fn act(browser: &mut Browser, script: &str) -> Value {
    browser.run(&format!(
        "const see = (where, text) => page.locator(where).getByText(text).first().waitFor();
        const fill = (label, text) => page.getByLabel(label).fill(text);
        const team = async (tab) => (await page.click('.team-name button'), page.locator('.tabs').getByText(tab).click());
        {script}"
    ))
}

#[test]
#[ignore = "slow"]
fn team_is_created_joined_and_managed_by_mouse() {
    let Some(lan) = skip::lan_or_skip(2).filter(|_| skip::browser_or_skip()) else { return };
    let servers = [(0, "Ann"), (1, "<b>Bob")].map(|(at, nick)| Server::start(lan.host(at).chat("me").nick(nick), &[]));
    let [mut ann, mut bob] = [0, 1].map(|at| Browser::open(lan.host(at), &servers[at].url, DESKTOP));
    act(&mut bob, "await say('hello')");
    act(
        &mut ann,
        "await line('hello').waitFor(); await click('Join or create a team'); await fill('team’s name', '--Design Team');
        await see('dialog', 'called design-team.'); await click('Create the team'); await see('#room-name', 'design-team/general');
        await say('before Bob'); await line('before Bob').waitFor(); await click('Invite somebody')",
    );
    let invite = "await click('Create an invitation'); return page.locator('.invitation:visible').textContent()";
    let cancelled = act(&mut ann, invite);
    assert_accessible(&mut ann);
    act(&mut ann, "await click('Cancel'); await see('.results', 'is cancelled')");
    let invitation = act(&mut ann, invite);
    let stored = "return page.evaluate('JSON.stringify([localStorage, sessionStorage])')";
    assert!(
        !act(&mut bob, &format!("await page.fill('#text', {invitation}); {stored}")).to_string().contains("~team~")
    );
    let join =
        |invitation: &Value| format!("await fill('Your invitation', {invitation}); await click('Join the team')");
    act(&mut bob, "await click('Join or create a team')");
    act(&mut bob, &format!("{}; await see('.results', 'was cancelled')", join(&cancelled)));
    assert_accessible(&mut bob);
    act(&mut bob, &format!("{}; await line('before Bob').waitFor()", join(&invitation)));

    // An open dialog follows the user's role.
    act(&mut bob, "await click('Invite somebody'); await see('dialog', 'Ask Ann.')");
    act(&mut ann, "await click('Members'); await click('Make admin: <b>Bob'); await see('.results', 'is an admin')");
    assert_accessible(&mut ann);
    act(
        &mut bob,
        "await see('dialog', 'Create an invitation'); await click('Rooms'); await fill('room’s name', 'Dev');
        await page.getByLabel('Disappearing').selectOption('1d'); await click('Create the room'); await see('#room-state', 'disappear after 1 day')",
    );
    assert!(
        !act(&mut bob, &format!("await page.fill('#text', 'fleeting'); {stored}")).to_string().contains("fleeting")
    );
    act(&mut ann, "await click('Rooms'); await click('Archive design-team/dev'); await see('.results', 'archived')");
    assert_eq!(act(&mut bob, "await see('#read-only', 'archived'); return page.isVisible('#text')"), false);
    act(&mut ann, "await click('Unarchive design-team/dev'); await see('.results', 'open again')");
    act(&mut bob, "await page.waitForSelector('#text')");

    act(
        &mut ann,
        "await click('Members'); await click('Remove: <b>Bob'); await click('remove <b>Bob'); await see('.results', 'you removed');
        await click('Changes'); await see('.team', 'Ann removed <b>Bob')",
    );
    assert_eq!(act(&mut bob, "await see('#read-only', 'you were removed'); return page.isVisible('#text')"), false);
    assert_accessible(&mut bob);

    // Bob comes back by an invitation that is sent to him, and leaves.
    act(
        &mut ann,
        "await click('Invite'); await page.getByLabel('Or send one to').selectOption({index: 1}); await click('Send the invitation')",
    );
    act(
        &mut bob,
        "await page.locator('#inbox .card', {hasText: 'the team design-team'}).getByText('Accept').click();
        await see('#room-name', 'design-team/general'); await team('Settings'); await click('Leave the team');
        await click('leave design-team'); await see('#read-only', 'you have left')",
    );
    act(&mut ann, "await click('Changes'); await see('.team', '<b>Bob left')");
}
