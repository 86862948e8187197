//! Writing and reading text on the page: markup, links, completion, emoji and the Enter key.

use distchat_tests::{Machine, skip};
use serde_json::json;

use super::*;

/// Types into the empty input, and waits for an option.
#[track_caller]
fn offered(browser: &mut Browser, typed: &str, option: &str) {
    browser.run(&format!(
        "await page.fill('#text', ''); await page.keyboard.type({}); await page.getByRole('option', {{name: {}}}).first().waitFor()",
        js(typed),
        js(option)
    ));
}

/// Presses keys, and returns what the input holds then.
#[track_caller]
fn after(browser: &mut Browser, keys: &[&str]) -> Value {
    browser.run(&format!(
        "for (const key of {}) await page.keyboard.press(key); return page.inputValue('#text')",
        json!(keys)
    ))
}

#[test]
#[ignore = "slow"]
fn markup_and_links_are_drawn_and_stored_as_typed() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let (server, bob) = (Server::on_loopback(machine.chat("ann")), machine.chat("bob").room("general").start());
    let mut ann = Browser::open(&machine, &server.url, DESKTOP);
    let text = "*one* **a<b>c** _two_ ~three~ ~~four~~ `*five*`\n> <i>six\n- a\n- b\n7. c\n7) d\n```sh\nls *\n```";
    ann.run(&format!("await say({}); await line('three').waitFor()", js(text)));
    bob.wait_text(text);
    let drawn = ann.run(
        "return Promise.all(['strong', 'em', 'del', 'code', 'blockquote', 'ul li', 'ol li', 'pre', ':is(b, i)']
            .map((tag) => page.locator(`.text ${tag}`).allTextContents()))",
    );
    let expected = json!([
        ["one", "a<b>c"],
        ["two"],
        ["three", "four"],
        ["*five*"],
        ["<i>six\n"],
        ["• a", "• b"],
        ["7. c", "7) d"],
        ["sh\nls *"],
        []
    ]);
    assert_eq!(drawn, expected);

    let plain = "snake_case 2*3*4 __init__ rm *.o *.a ~/a ~/b >_< -1";
    bob.say(plain);
    assert_eq!(ann.run("return line('snake_case').locator('.text').innerText()"), plain);
    bob.say("Https://example.org (see https://x.org/Blur_(band)) 见https://x.org/东京。«https://x.org/a» ftp://x.org");
    let links = ann.run(
        "await line('Blur').waitFor();
        return page.locator('.text a').evaluateAll((all) => all.map((a) => [a.textContent, a.getAttribute('href')]))",
    );
    let expected = ["Https://example.org", "https://x.org/Blur_(band)", "https://x.org/东京", "https://x.org/a"];
    assert_eq!(links, json!(expected.map(|link| [link, link])));
    assert_accessible(&mut ann);
}

#[test]
#[ignore = "slow"]
fn keyboard_completes_picks_emoji_and_shows_who_reacted() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let (server, bob) = (Server::on_loopback(machine.chat("ann")), machine.chat("bob").room("general").start());
    let mut ann = Browser::open(&machine, &server.url, DESKTOP);
    bob.send("/nick <b>ob");
    bob.say("lunch?");
    ann.run("await line('lunch').waitFor()");

    offered(&mut ann, "hi @<", "<b>ob");
    ann.expect("return page.getByRole('combobox').getAttribute('aria-activedescendant')", "completion-0");
    assert_accessible(&mut ann);
    assert_eq!(after(&mut ann, &["Enter"]), "hi @<b>ob ");
    offered(&mut ann, "yes :tad", ":tada:");
    assert_eq!(after(&mut ann, &["Tab"]), "yes 🎉 ");
    offered(&mut ann, "/", "/join ROOM");
    ann.expect("return page.getByRole('option', {name: /^.(share|quit)/}).count()", 0);
    assert_accessible(&mut ann);
    assert_eq!(after(&mut ann, &["ArrowDown", "ArrowDown", "Enter"]), "/leave ");

    // Enter ends a composition, and takes no option.
    offered(&mut ann, ":tad", ":tada:");
    ann.run(
        "const input = await context.newCDPSession(page);
        await input.send('Input.dispatchKeyEvent', {type: 'rawKeyDown', key: 'Enter', windowsVirtualKeyCode: 229})",
    );
    assert_eq!(after(&mut ann, &[]), ":tad");
    assert_eq!(after(&mut ann, &["Escape", "Enter"]), "");
    bob.wait_text(":tad");
    offered(&mut ann, "thanks @<b>ob", "<b>ob");
    assert_eq!(after(&mut ann, &["Enter"]), "");
    bob.wait_text("thanks @<b>ob");
    for text in ["fine :)", "at 10:30", "ha :D", "ha :-p", "port :100", "me@a", "`a :tad"] {
        ann.run(&format!("await page.keyboard.type({}); await page.keyboard.press('Enter')", js(text)));
        bob.wait_text(text);
    }

    ann.run(
        "await page.keyboard.type('ab'); await page.keyboard.press('ArrowLeft'); await click('Insert an emoji');
        await page.getByRole('button', {name: 'Food'}).waitFor(); await page.keyboard.type('pizz')",
    );
    assert_accessible(&mut ann);
    assert_eq!(after(&mut ann, &["Enter", "c"]), "a🍕cb");
    ann.run(
        "await line('lunch').hover(); await click('React'); await page.getByRole('button', {name: 'Food'}).waitFor();
        for (const key of ['ArrowDown', 'ArrowRight', 'Enter']) await page.keyboard.press(key);
        await page.getByRole('button', {name: '👍 1'}).waitFor()",
    );
    bob.say("agreed");
    ann.run("await line('agreed').waitFor(); await say('pizza then')");
    bob.wait_text("pizza then");
    bob.send("/react :pizza:");
    ann.run(
        "await page.getByRole('button', {name: '🍕 1'}).hover(); await page.locator('.reactions [title=\"<b>ob\"]').waitFor();
        await page.getByRole('button', {name: '👍 1'}).focus(); await page.keyboard.press('Tab'); await page.keyboard.press('Enter')",
    );
    ann.expect("return page.textContent('.reactors')", "👍 ann (you)");
    assert_accessible(&mut ann);
}

#[test]
#[ignore = "slow"]
fn guest_on_a_phone_writes_lines_and_completes_by_touch() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let (server, bob) = (Server::on_loopback(machine.chat("ann")), machine.chat("bob").room("general").start());
    let mut cem = Browser::open_on_phone(&machine, &server.guest_url);
    join(&mut cem, "Cem");
    bob.say("welcome @cem");
    cem.run("await page.locator('.mentions', {hasText: 'welcome'}).waitFor(); await page.tap('#text')");
    assert_eq!(after(&mut cem, &["a", "Enter", "b"]), "a\nb");
    cem.run("await page.evaluate(() => text.addEventListener('blur', () => window.blurred = true)); await page.tap('#send')");
    bob.wait_text("a\nb");
    assert_eq!(after(&mut cem, &["c", "Control+Enter"]), "");
    bob.wait_text("c");

    offered(&mut cem, "/", "/me ACTION");
    cem.expect("return page.getByRole('option', {name: /^.(join|msg|topic|crash|connect)/}).count()", 0);
    offered(&mut cem, "@b", "bob");
    cem.run("await page.getByRole('option', {name: 'bob'}).tap()");
    assert_eq!(after(&mut cem, &[]), "@bob ");
    assert_eq!(cem.run("return page.evaluate(() => !window.blurred)"), true, "the keyboard stays open");

    let tap = |name: &str| format!("await page.getByRole('button', {{name: '{name}', exact: true}}).tap();");
    cem.run(&["Insert an emoji", "Food", "🍇"].map(tap).concat());
    assert_eq!(after(&mut cem, &[]), "@bob 🍇");
    bob.send("/react :+1:");
    cem.run(&tap("Who reacted"));
    cem.expect("return page.textContent('.reactors')", "👍 bob");
    assert_accessible(&mut cem);
}
