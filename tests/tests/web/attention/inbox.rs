//! The inbox, notifications, unread marks and search.

use super::*;

const TOLD: &str = "return page.evaluate(() => told.map((it) => it.body))";

#[test]
#[ignore = "slow"]
fn jumps_and_marks_keep_messages_unread() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let (_server, bob, mut ann) = scene(&machine);
    act(&mut ann, "await click('Join or create a room'); await page.getByLabel('Room name, or').fill('Design Team'); await click('Join');
        await see('#room-name', 'design-team'); await see('#text:focus')");
    (1..90).for_each(|number| bob.say(&format!("news {number}")));
    bob.say("<b>needle</b> for @ann");
    act(&mut ann, "await see('#rooms', '90 unread'); await see('#inbox-count', '1'); await told(1);
        const staysUnread = async () => {
            await see('.line.mentions:focus', 'needle'); await see('#kept-unread', '90 new'); await gone('#inbox-count');
            await enter('design-team'); await see('#rooms', '90 unread');
        };
        await page.evaluate(() => told[0].onclick()); await staysUnread();
        await say('/search needle in:#general'); await see('.hit mark', /^needle$/); await check();
        await page.click('.hit'); await staysUnread();
        await say('/inbox'); await click('Mark as unread'); await see('#inbox-count', '1'); await check();
        await at('.unread .hit', 'Mention · general').click(); await staysUnread();
        await click('Mark as unread'); await click('Mark all as read'); await gone('#inbox-count');
        await page.click('.hit'); await click('Go to the first'); await see('[data-rule^=New] .text', /^news 1$/);
        await gone('#kept-unread'); await click('Newest messages ↓'); await gone('#rooms .count')");

    // Neither this tab nor another, which shows the same lines, takes the mark back.
    act(
        &mut ann,
        "const tab = await context.newPage(); await tab.goto(page.url()); await tab.getByText('needle').waitFor();
        await line('news 88').hover(); await click('More actions'); await check(); await click('Mark as unread');
        await tab.getByText('3 new messages').waitFor(); await see('[data-rule^=New]', 'news 88');
        await page.reload(); await see('#kept-unread', '3 new')",
    );
    bob.say("one more");
    act(
        &mut ann,
        "await see('#kept-unread', '4 new'); await context.pages()[1].getByText('4 new messages').waitFor();
        await context.pages()[1].close(); await enter('design-team'); await type('typed at once'); await press('Enter');
        await line('typed at once').waitFor(); await press('Alt+Shift+ArrowDown'); await see('#room-name', 'general');
        await gone('#rooms .count'); await say('/unread'); await see('#kept-unread', '1 new');
        await press('Control+k'); await see('#places'); await see('#places', 'onerror'); await check();
        await type('des'); await press('Enter'); await see('#room-name', 'design-team');
        await click('Next unread room'); await gone('#rooms .count')",
    );
}

#[test]
#[ignore = "slow"]
fn burst_and_invitation_notify_once_and_levels_are_obeyed() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let (_server, mut bob, mut ann) = scene(&machine);
    bob.stop();
    // Written out of reach, and before what Ann reads next: the lines arrive at once, and late.
    let text = |number| if number == 150 { "@Ann look\n".to_owned() } else { format!("filler {number}\n") };
    let far = Machine::loopback();
    let cem = far.chat("cem").room("general");
    assert_eq!(
        cem.clone().options(["--linger", "0"]).run(String::from_iter((0..400).map(text)).as_bytes()).code,
        Some(0)
    );
    act(
        &mut ann,
        "await say('later'); await line('later').waitFor(); await say('/join other'); await see('#room-name', 'other')",
    );
    let cem = machine.chat("cem").data_dir(cem.profile_dir().parent().unwrap()).room("general").start();
    act(&mut ann, "await told(1); await see('#inbox-count', '1')");
    // The invitation needs Ann's name, which comes before her text.
    cem.wait_text("later");
    cem.ask("/private plans", "joined");
    cem.send("/invite Ann Lee");
    act(&mut ann, "await told(2); await page.evaluate(() => told[1].onclick()); await see('#panel .card', 'invites you to plans');
        await see('#panel .unread', 'look'); await check();
        await say('/search from:me'); await see('.hit', 'later'); await say('/search in:nowhere x'); await see('.error', 'nowhere');
        await say('/search from:Ann Lee'); await see('#panel .empty', /in quotes: from:.Ann Lee/); await say('/search filler');
        await click('Show older ones'); await see('.hit', /filler 0$/); await click('Close the panel')");

    let bob = machine.chat("bob").room("general").start();
    let choose = |level: &str, sign: &str| {
        format!(
            "await enter('general'); await click('Notifications'); await click('{level}'); await {sign}('.silent'); await enter('other')"
        )
    };
    act(&mut ann, &choose("Nothing", "see"));
    bob.say("@all silenced");
    act(&mut ann, "await say('/inbox'); await see('#panel .unread', 'silenced')");
    act(&mut ann, &choose("All messages", "gone"));
    bob.say("ordinary");
    act(&mut ann, "await told(3)");
    let told = ann.run(TOLD);
    assert_eq!(told, json!(["@Ann look", told[1], "ordinary"]));
    assert!(told[1].as_str().unwrap().ends_with("invites you to plans"), "{told}");
}
