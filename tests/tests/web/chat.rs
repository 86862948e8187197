//! The owner's page.

use distchat_tests::{Machine, is_message, skip};

use super::*;
use crate::{common::ask_until, private::wait_event};

fn scene(machine: &Machine) -> (Server, Chat, Browser) {
    let (server, bob) = (Server::on_loopback(machine.chat("ann")), machine.chat("bob").room("general").start());
    let ann = Browser::open(machine, &server.url, DESKTOP);
    (server, bob, ann)
}

#[test]
#[ignore = "slow"]
fn replies_reactions_edits_rooms_and_the_network_view_work() {
    if !skip::browser_or_skip() {
        return;
    }
    let (_server, bob, mut ann) = scene(&Machine::loopback());
    bob.say("lunch, ann? see https://example.org/menu. `ls`");
    ann.run("await line('lunch').hover(); await click('Thumbs up'); await page.locator('.reactions').waitFor()");
    ann.run("await line('lunch').hover(); await click('Reply'); await say('at nono'); await page.locator('.quote').waitFor()");
    ann.run("await page.press('#text', 'ArrowUp'); await say('at noon'); await line('(edited)').locator('.receipt').getByText('✓').waitFor()");
    assert_eq!(wait_event(&bob, "edited")["text"], "at noon");
    ann.expect("return page.getAttribute('.mentions a', 'href')", "https://example.org/menu");

    for (event, field) in [("DragEvent('drop'", "dataTransfer"), ("ClipboardEvent('paste'", "clipboardData")] {
        ann.run(&format!(
            "await page.evaluate(() => {{
                const files = new DataTransfer();
                files.items.add(new File(['content'], '{field}'));
                text.dispatchEvent(new {event}, {{{field}: files, bubbles: true, cancelable: true}}));
            }});
            await click('Share'); await page.locator('dialog').waitFor({{state: 'hidden'}})"
        ));
        bob.wait_text(&format!("[file] {field} (7 B)"));
    }

    // Enter ends a composition, and does not send.
    ann.run(
        "const input = await context.newCDPSession(page); await page.focus('#text');
        await input.send('Input.imeSetComposition', {text: 'にほん', selectionStart: 3, selectionEnd: 3});
        await input.send('Input.dispatchKeyEvent', {type: 'rawKeyDown', key: 'Enter', windowsVirtualKeyCode: 229});
        await input.send('Input.insertText', {text: '日本'}); await page.reload(); await line('at noon').waitFor()",
    );
    ann.expect("return [await page.inputValue('#text'), (await texts()).length]", serde_json::json!(["日本", 2]));
    for scheme in ["dark", "light"] {
        ann.run(&format!("await page.emulateMedia({{colorScheme: '{scheme}'}}); await line('lunch').hover()"));
        assert_accessible(&mut ann);
    }
    ann.run("await page.mouse.move(0, 0); await page.focus('#log'); await page.keyboard.press('ArrowUp'); await click('Delete'); await click('Delete'); await line('was deleted').waitFor()");

    ann.run("await page.evaluate(() => { window.Notification = class { static permission = 'granted'; constructor(title) { window.told = title } } })");
    bob.send("/msg ann just for you");
    ann.run("await page.waitForFunction(() => window.told?.endsWith(' in @bob'))");
    ann.run("await page.locator('.entry', {hasText: '@bob'}).getByText('1 unread').waitFor(); await click('Accept')");
    ann.run("await page.locator('#inbox .card').waitFor({state: 'detached'})");
    bob.ask("/private team", "joined");
    bob.say("the plan");
    bob.send("/invite ann");
    ann.run(
        "await page.getByText('invites you to').waitFor(); await click('Accept'); await line('the plan').waitFor()",
    );
    assert!(
        ann.run("await page.getByText(/^Private · /).waitFor(); return page.content()")
            .as_str()
            .is_some_and(|page| !page.contains("team~"))
    );

    ann.run(
        "await page.fill('#words', 'lunch'); await page.press('#words', 'Enter'); await page.locator('.hit').waitFor()",
    );
    assert_accessible(&mut ann);
    ann.run("await page.click('.hit'); await page.locator('.line:focus', {hasText: 'lunch'}).waitFor()");
    ann.run("await click('Settings'); await click('Network'); await page.locator('.graph :is(.equal, .current)').waitFor({state: 'attached'}); await click('Test crash recovery')");
    let figures =
        ann.run("await page.getByText('1restarts').waitFor(); return page.locator('.figures b').allTextContents()");
    let number = |at: usize| figures[at].as_str().unwrap().parse::<u64>().unwrap();
    assert!((2..=4).contains(&(number(1) + number(2))), "Bob's name and text have arrived, once: {figures}");
    ann.run("await page.getByRole('img', {name: /^Other computers: 1 connected, [01] up to date$/}).waitFor()");
    assert_eq!(number(0), 4, "two texts and two files count; names, the reaction and the edit do not");
    assert_accessible(&mut ann);
}

#[test]
#[ignore = "slow"]
fn markup_stays_text_and_files_run_nothing() {
    if !skip::browser_or_skip() {
        return;
    }
    const MARKUP: &str = "<img src=x onerror=alert(1)>";
    let machine = Machine::loopback();
    let (_server, bob, mut ann) = scene(&machine);
    let room = "<b>&amp;'\"#?";
    bob.ask(&format!("/join {room}"), "room");
    ann.run(&format!(
        "await say({}); await page.getByText(/^Open to this network · 1 other online/).waitFor()",
        js(&format!("/join {room}"))
    ));
    let script = "<svg xmlns='http://www.w3.org/2000/svg'><script>alert(2)</script></svg>";
    let files = ["a&lt;'.svg", "b.html", "c.png"].map(|name| file(bob.launch(), name, script.as_bytes()));
    let text = format!(
        "{MARKUP} javascript:alert(3) [a](javascript:alert(4)) https://x.org/\"onmouseover=alert(5) ```</pre>{MARKUP}```"
    );
    [format!("/nick {MARKUP}"), format!("/topic {MARKUP}"), text].iter().for_each(|line| bob.send(line));
    files.iter().for_each(|path| bob.send(&format!("/share {} {MARKUP}", path.display())));

    ann.run("await page.waitForFunction(() => document.querySelectorAll('a[download]').length == 3); for (const it of ['#topic', '.nick']) await page.locator(it, {hasText: 'onerror'}).first().waitFor()");
    let shown = ann.run("return Promise.all(['#room-name', '#topic', '.nick', 'pre'].map((it) => page.locator(it).first().textContent()))");
    assert_eq!(shown, serde_json::json!([room, MARKUP, MARKUP, format!("</pre>{MARKUP}")]));
    let found = ann.run("return page.evaluate(() => [...document.querySelectorAll('#chat :is(img, b, a:not([download])), #members img')].map((it) => it.href))");
    assert_eq!(found, serde_json::json!(["https://x.org/"]));
    // Opened as pages, they are only saved.
    let saved = ann.run(
        "const names = [];
        for (const href of await page.locator('a[download]').evaluateAll((all) => all.map((it) => it.href))) {
            const [download] = await Promise.all([page.waitForEvent('download'), page.evaluate((to) => { location = to }, href)]);
            names.push(download.suggestedFilename());
        }
        return names.sort()",
    );
    assert_eq!(saved, serde_json::json!(["a&lt;'.svg", "b.html", "c.png"]));
}

#[test]
#[ignore = "slow"]
fn scrollback_is_bounded_and_late_messages_move_nothing() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let launch = |name| machine.chat(name).room("general");
    let lines = |range: std::ops::Range<usize>| range.map(|number| format!("line {number}\n")).collect::<String>();
    let write =
        |name, input: String| assert_eq!(launch(name).options(["--linger", "0"]).run(input.as_bytes()).code, Some(0));
    write("ann", lines(0..500));
    write("bob", "late one\nlate two\n".to_owned());
    write("ann", lines(500..1200));
    let server = Server::on_loopback(machine.chat("ann"));
    let mut ann = Browser::open(&machine, &server.url, DESKTOP);
    let scroll_to = |text: &str| {
        format!(
            "await line('line 1199').or(line('line 500')).or(line(/^line 0$/)).first().waitFor({{state: 'attached'}}); let most = 0;
            while (!(await line({text}).count())) {{
                most = Math.max(most, await page.evaluate(() => (log.scrollTop = 0, log.childElementCount)));
                await page.evaluate(() => new Promise(requestAnimationFrame));
            }}
            return most"
        )
    };
    assert!(ann.run(&scroll_to("'line 480'")).as_u64().unwrap() <= 300);
    // In one step, because a receipt replaces the line's element.
    let place = "return page.evaluate(async () => {
        await new Promise(requestAnimationFrame);
        return [...log.querySelectorAll('.text')].find((it) => it.textContent === 'line 530').getBoundingClientRect().y
    })";
    let before = ann.run(&format!("await line('line 530').evaluate((it) => it.scrollIntoView()); {place}"));
    let _bob = launch("bob").start();
    ann.run("for (const text of ['late one', 'late two']) await line(text).waitFor({state: 'attached'})");
    assert!((ann.run(place).as_f64().unwrap() - before.as_f64().unwrap()).abs() <= 1.);
    assert!(ann.run("return texts()").to_string().contains(r#""line 499","late one","late two","line 500""#));
    assert!(ann.run(&scroll_to("/^line 0$/")).as_u64().unwrap() <= 300);
    // The window scrolls before the newest lines are loaded.
    ann.run("await page.evaluate(() => void addEventListener('click', () => (log.scrollTop = log.scrollHeight)))");
    ann.run("await click('Newest messages ↓'); await line('line 1199').waitFor()");
}

#[test]
fn lost_answer_repeats_nothing_and_missed_lines_appear() {
    if !skip::browser_or_skip() {
        return;
    }
    let (_server, bob, mut ann) = scene(&Machine::loopback());
    // The first connection ends as soon as it has passed on a post.
    ann.run(
        "await page.waitForSelector('#text'); let isFirst = true;
        await page.routeWebSocket(/socket/, (own) => {
            const program = own.connectToServer();
            own.onMessage((call) => {
                if (isFirst && call.includes('\"submit\"')) {
                    isFirst = false;
                    program.onMessage((answer) => answer.includes('\"posted\":\"') && own.close());
                }
                program.send(call);
            });
        });
        await page.reload(); await say('once'); await say('after')",
    );
    bob.wait_text("once");
    bob.say("meanwhile");
    ask_until(&bob, "/history", "history", |history| history.to_string().contains("after"));
    assert_eq!(bob.events().iter().filter(|event| is_message(event, "once")).count(), 1);
    ann.expect("await line('meanwhile').waitFor(); await line('after').waitFor(); return (await texts()).length", 3);
}

#[test]
#[ignore = "slow"]
fn lines_behind_a_switch_are_given_back_and_an_unconfirmed_command_is_not_repeated() {
    if !skip::browser_or_skip() {
        return;
    }
    let (_server, bob, mut ann) = scene(&Machine::loopback());
    // Commands wait for `release`, and the answer to `/msg` is lost.
    ann.run(
        "await page.waitForSelector('#text'); let isFirst = true;
        await page.routeWebSocket(/socket/, (own) => {
            const program = own.connectToServer();
            own.onMessage((call) => {
                if (isFirst && call.includes('/msg')) {
                    isFirst = false;
                    program.onMessage((answer) => answer.includes('gives_back') && own.close());
                }
                if (/join|private/.test(call)) page.release = () => program.send(call);
                else program.send(call);
            });
        });
        await page.reload(); await page.locator('#people').getByText('bob').waitFor()",
    );
    for (command, room, draft) in
        [("/join p/none", "general", "/join p/none\nsecret\nhalf"), ("/private team", "p/team", "secret\nhalf")]
    {
        ann.run(&format!(
            "await say('{command}'); await say('secret'); await page.fill('#text', 'half'); page.release();
            await page.waitForFunction((draft) => text.value === draft, {}); await page.locator('#room-name').getByText('{room}').waitFor()",
            js(draft)
        ));
    }
    ann.run("await click('general')");
    ann.expect("return page.inputValue('#text')", "");
    ann.run(
        "await say('/msg bob once'); await page.getByText('check whether it was done').waitFor(); await say('last')",
    );
    bob.wait_text("once");
    bob.wait_text("last");
    let count = |text| bob.events().iter().filter(|event| is_message(event, text)).count();
    assert_eq!([count("secret"), count("once")], [0, 1]);
}
