//! Threads, links, the lists of a room, and how a text is shown.

use super::*;

#[test]
#[ignore = "slow"]
fn owner_and_guest_on_a_phone_share_threads_links_and_lists() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let (server, bob, mut ann) = scene(&machine);
    let mut cem = Browser::open_on_phone(&machine, &server.guest_url);
    join(&mut cem, "Cem Kaya");
    calls::connect(&mut cem);
    bob.send("/topic <b>plans</b> for today");
    bob.send(&format!("/share {}", file(bob.launch(), "notes.txt", b"notes").display()));
    act(&mut ann, "await line('notes.txt').waitFor(); await see('#people', 'Cem')");
    bob.say("<b>lunch</b>?");
    act(&mut ann, "await line('lunch').hover(); await click('Thread'); await see('#thread-text:focus');
        await type('noon, @he'); await see('#panel [role=option]', '@here'); await press('Tab'); await type('and @cem?');
        await press('Enter'); await see('#thread .at', '@here'); await see('#thread .at', '@cem'); await see('#log .replies', '1 reply');
        await check(); await type('half'); await press('Escape'); await gone('#panel'); await say('/join other'); await see('#room-name', 'other')");
    act(&mut cem, "await see('#topic', 'plans'); await at('#topic').tap(); await see('.mentions', 'noon'); await click('1 reply');
        await page.fill('#thread-text', 'me too'); await click('Send'); await see('#thread', '2 replies'); await check();
        await page.evaluate(() => history.back()); await gone('#panel'); await check()");
    act(&mut ann, "await told(1); await page.click('#show-inbox'); await at('.hit', 'Thread · general').click(); await click('2 replies');
        await see('#thread', 'me too')");
    ann.expect("return page.inputValue('#thread-text')", "half");
    act(&mut ann, "await context.grantPermissions(['clipboard-read', 'clipboard-write']);
        await line('lunch').hover(); await click('Pin'); await see('#thread', 'Pinned'); await line('lunch').hover();
        await click('More actions'); await click('Copy link'); await see('.card', 'copied');
        const link = await page.evaluate(() => navigator.clipboard.readText());
        await say(link); await see('#log a', 'Link to a message');
        for (const isFresh of [false, true]) {
            await enter('other');
            if (isFresh) await page.goto('about:blank');
            await page.goto(link); await see('.line:focus', 'lunch');
        }
        await click('Files'); await see('.hit', 'notes.txt'); await click('Pinned messages'); await see('.hit', 'lunch'); await check()");
    act(&mut cem, "await at('#log a', 'Link to a message').tap(); await see('.line:focus', 'lunch');
        for (const [list, text] of [['Files', 'notes.txt'], ['Pinned messages', 'lunch']]) {
            await click('About this room'); await see('.menu', 'plans'); await click(list); await at('.hit', text).tap();
            await see('.line:focus', text);
        }");
    bob.send("/delete");
    act(&mut ann, "await see('#panel', 'Nothing is pinned'); await page.focus('#text'); await type('```'); await press('Enter');
        await type('code'); await press('Enter'); await type('```'); await press('Enter'); await see('.line pre', 'code')");
    bob.say("@ann שלום www.example.org");
    act(&mut ann, "await see('.mentions .text:dir(rtl)', 'שלום')");
    ann.expect("return line('שלום').locator('a').getAttribute('href')", "https://www.example.org");
    let heard = act(&mut cem, "await line('שלום').waitFor(); return page.evaluate('heard.join()')").to_string();
    assert!(
        heard.contains("me too") && !["concern", "notification", "inbox"].iter().any(|it| heard.contains(it)),
        "{heard}"
    );
}
