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
    act(&mut ann, REPLY_BOX);
    drop(server);
    act(&mut ann, "await see('#panel #offline'); await page.fill('#thread-text', 'waits'); await click('Send');
        await see('#panel #pending', 'waits'); await click('Close the panel'); await see('#chat #pending', 'waits'); await see('#chat #offline')");
}

/// Commands, drafts and files in replies. It ends in a thread on a narrow screen.
const REPLY_BOX: &str = "
    const send = async (box, text) => (await page.fill(box, text), page.press(box, 'Enter'));
    const holds = (box, text) => page.waitForFunction(([box, text]) => document.querySelector(box)?.value === text, [box, text]);
    const refuses = async (box, text, why) => (await send(box, text), await at('.error', why).click(), holds(box, text));
    const open = async (name) => (await at('#log .text', /^agenda$/).hover(), click(name));
    await say('agenda'); await open('Reply'); await refuses('#text', '/delete', 'in a reply');
    await send('#text', '//pin it'); await see('#log .text', /^.pin it$/);
    await press('ArrowUp'); await holds('#text', '//pin it'); await refuses('#text', '/delete', 'while you edit'); await click('Cancel');
    await open('Thread'); await refuses('#thread-text', '/delete', 'in a reply');
    await refuses('#thread-text', '/nonsense', 'no command'); await holds('#text', '');
    await send('#thread-text', '/topic from a thread'); await see('#topic', 'from a thread');
    await send('#thread-text', '//delete'); await see('#thread .text', /^.delete$/);
    await send('#thread-text', '/etc/hosts'); await see('#thread', '/etc/hosts'); await see('#thread', '3 replies');
    await page.fill('#thread-text', 'kept'); await page.reload(); await open('Thread'); await holds('#thread-text', 'kept');
    await at('#thread-text').evaluate((box) => {
        const dataTransfer = new DataTransfer();
        dataTransfer.items.add(new File(['x'], 'x.txt'));
        box.dispatchEvent(new DragEvent('drop', {dataTransfer, bubbles: true}));
    });
    await see('dialog', 'not to the thread'); await press('Escape');
    await say('/private brief --keep 7d'); await see('#room-state', 'disappear after 7 days'); await say('agenda'); await open('Thread');
    await page.fill('#thread-text', 'fleeting'); await click('Close the panel'); await open('Thread'); await holds('#thread-text', 'fleeting');
    if (await page.evaluate(() => JSON.stringify([localStorage, sessionStorage]).includes('fleeting'))) throw new Error('stored');
    await say('/team create crew'); await see('#room-name', 'crew'); await say('/team room crew/old'); await see('#room-name', 'old');
    await say('agenda'); await open('Thread'); await send('#thread-text', '/team archive crew/old');
    await see('#panel .banner', 'archived'); await gone('#thread-text');
    await enter('brief'); await open('Thread'); await page.setViewportSize({width: 390, height: 700});
    await refuses('#thread-text', '/nothing', 'no command');
";
