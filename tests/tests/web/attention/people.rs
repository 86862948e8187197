//! Inviting, verifying, muting, blocking and removing people.

use super::*;

/// Each defines `use`, which activates a control, and `write`, which fills in a field.
const MOUSE: &str = "const use = (it) => it.click(), write = async (it, text) => (await it.click(), type(text));";
const KEYBOARD: &str = "
    const reach = async (it) => {
        await it.waitFor();
        for (let count = 0; count < 100; count++) {
            const place = await it.evaluate((it) => document.activeElement.compareDocumentPosition(it));
            if (place === 0) return;
            await press(place & 2 ? 'Shift+Tab' : 'Tab');
        }
        throw new Error(`Tab does not reach ${it}`);
    };
    const use = async (it) => (await reach(it), press('Enter')), write = async (it, text) => (await reach(it), type(text));";

#[test]
#[ignore = "slow"]
fn newcomer_runs_a_team_by_mouse_alone_and_by_keyboard_alone() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let (_server, bob, mut ann) = scene(&machine);
    for (team, means) in [("mice", MOUSE), ("keys", KEYBOARD)] {
        let mut step = |script: &str| {
            let choose = "const choose = (name) => use(page.getByRole('button', {name}).last());";
            act(&mut ann, &format!("const team = '{team}'; {means} {choose} {script}"))
        };
        let invitation = step("await choose('create a team'); await write(page.getByLabel('team’s name'), team); await choose('Create the team');
            await see('#room-name', team); await choose('Invite somebody'); await choose('Create an invitation');
            const invitation = await page.textContent('.invitation');
            await choose(/^Close$/); await choose(/^general$/); return invitation");
        bob.ask(&format!("/accept {}", invitation.as_str().unwrap()), "joined");
        bob.say(&format!("thanks, Ann Lee, for {team}"));
        step("await choose(/^Inbox/); await use(at('.unread .hit', team)); await see('.line:focus', 'thanks');
            await choose('Close the panel'); await choose(/^Notifications/); await choose('Nothing'); await see('[aria-current]', 'silent');
            await use(at('#people button', 'onerror')); await choose('Remove from the team'); await choose(/^remove /);
            await see('#team-results', 'you removed'); await choose(/^Dismiss$/)");
    }
    act(&mut ann, "await say('/private dev'); await see('#room-name', 'p/dev'); await say('earlier'); await line('earlier').waitFor();
        await say('/team room keys/dev --from p/dev'); await at('dialog .primary + button').click();
        await see('#room-name', 'keys/dev'); await see('#rooms', 'keys/dev')");
    ann.expect("return page.locator('#rooms').getByText('-old').count()", 0);
}

#[test]
#[ignore = "slow"]
fn people_are_managed_from_their_menu_and_no_command_is_a_dead_end() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let (_server, bob, mut ann) = scene(&machine);
    let cem = machine.chat("cem").room("general").start();
    act(
        &mut ann,
        "await see('#people', 'cem'); await say('/private plans'); await click('Invite somebody');
        for (const name of ['onerror', 'cem']) await at('.choices label', name).click();
        await check(); await click('Invite')",
    );
    for chat in [&bob, &cem] {
        let id = wait_event(chat, "invited")["id"].clone();
        chat.ask(&format!("/accept {}", id.as_str().unwrap()), "joined");
        chat.say("here I am, Ann Lee");
    }
    bob.say("from Bob");
    act(&mut ann, "await see('.mentions', 'cem'); await line('from Bob').waitFor();
        const choose = async (item) => (await at('#people button', 'onerror').click(), await see('.menu'), click(item));
        await at('#log .nick', 'onerror').click(); await see('.menu h2', 'onerror'); await check(); await click('Verify…');
        await click('The codes match'); await see('.card', ', verified');
        await choose('Mute in this room'); await see('.muted'); await choose('Unmute'); await gone('.muted');
        await choose('Send a message'); await see('#room-name', '@'); await enter('p/plans')");

    // Whatever a command shows, it never tells the user to type a confirmation.
    calls::connect(&mut ann);
    let commands = calls::call(&mut ann, json!({"do": "commands"}))["answer"].take();
    let mut asking = Vec::new();
    for usage in commands.as_array().unwrap().iter().map(|command| command["usage"].as_str().unwrap()) {
        let (name, argument) = usage.split_once(' ').unwrap_or((usage, ""));
        let argument = match name {
            "/leave" | "/crash" | "/restart" | "/help" => "nowhere",
            "/connect" | "/forget" => "127.0.0.1:0",
            "/nick" => "Ann Lee",
            _ if argument.is_empty() || argument.starts_with('[') => "",
            _ if argument.starts_with("WHO") => "cem",
            _ => &name[1..],
        };
        let request = json!({"do": "submit", "room": "p/plans", "input": {"line": format!("{name} {argument}")}});
        let result = calls::call(&mut ann, request);
        assert!(!["yes`", "--yes"].iter().any(|it| result.to_string().contains(it)), "{name}: {result}");
        if let Some(answers) = result["answer"]["question"]["answers"].as_array() {
            assert!(!answers.is_empty(), "{name}: {result}");
            asking.push(name);
        }
    }
    assert!(["/remove", "/move", "/verify"].iter().all(|it| asking.contains(it)), "{asking:?}");

    // As if Cem had joined while the question was open.
    let unseen = json!({
        "do": "submit", "room": "p/plans", "input": {"line": "/move next"},
        "answer": {"label": "move, and invite these people", "invitees": []},
    });
    let asked_again = calls::call(&mut ann, unseen);
    let invitees = asked_again["answer"]["question"]["invitees"].as_array().expect("the question is asked again");
    assert!(invitees.contains(&json!(cem.author())), "{asked_again}");

    act(&mut ann, "await say('/remove cem'); await see('dialog button', 'Remove cem'); await see('dialog', 'onerror'); await check();
        await click('Cancel'); await at('#people button', 'cem').click(); await click('Remove from the room…');
        await click('Remove cem'); await see('#toasts', 'invited to the new'); await gone('#people button', 'cem')");
    wait_event(&cem, "moved_on");

    let eve = machine.chat("eve").room("general").start();
    // A conversation is named by the key of somebody whose name has not arrived yet.
    eve.say("here is Eve");
    act(&mut ann, "await enter('general'); await line('here is Eve').waitFor()");
    eve.send(&format!("/msg {} psst", author(&machine.chat("ann"))));
    act(&mut ann, "await see('#inbox .card'); await click('Block'); await see('#toasts', 'undo this in Settings'); await gone('#inbox .card');
        await click('Settings'); await see('dialog button', 'Unblock'); await check(); await at('dialog button', 'Unblock').click();
        await see('dialog', 'blocked nobody'); await click('Close'); await enter('@eve'); await line('psst').waitFor()");
}
